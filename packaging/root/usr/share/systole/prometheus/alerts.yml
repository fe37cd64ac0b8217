# SPDX-License-Identifier: GPL-2.0-or-later
# Alerting rules for the metrics of 'systole web'. Those of the drill need its option --drill.
groups:
  - name: systole
    rules:
      - alert: SystoleCritical
        expr: systole_health == 2
        # A failover takes less.
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "A service or a node is down; run 'systole status' on {{ $labels.instance }}" }
      - alert: SystoleDegraded
        expr: systole_health == 1 or systole_health == 3
        for: 30m
        labels: { severity: warning }
        annotations: { summary: "The cluster is degraded, or its state is unknown; run 'systole status' on {{ $labels.instance }}" }
      - alert: SystoleNotReady
        expr: systole_drill_fault == 2
        # Two hourly drills agree, so a node's planned restart does not alert.
        for: 90m
        labels: { severity: warning }
        annotations: { summary: "Services would not survive if {{ $labels.kind }} {{ $labels.name }} failed; run 'systole drill'" }
      - alert: SystoleDrillUnknown
        expr: systole_drill == 3
        for: 3h
        labels: { severity: info }
        annotations: { summary: "The drill cannot tell whether the services would survive; run 'systole drill --quiet'" }

<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!--
  Reduces a CIB of any schema to one that every later schema accepts, for programs that read its status through
  Pacemaker's libraries. sbd is one: it upgrades each CIB in memory, and never sees a healthy node if that fails.

  The result keeps options, nodes, resources and status, and drops constraints, ACLs and obsolete settings. So it is
  no configuration to store: `cibadmin` upgrades one without loss, and does not use this file.
-->
<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
  <xsl:output method="xml" encoding="UTF-8" omit-xml-declaration="yes"/>

  <xsl:variable name="obsolete-names">
    can_fail cluster-infrastructure cluster_recheck_interval crmd-finalization-timeout crmd-integration-timeout
    crmd-transition-delay dc_deadtime default-action-timeout default_action_timeout default-migration-threshold
    default_migration_threshold default-resource-failure-stickiness default_resource_failure_stickiness
    default-resource-stickiness default_resource_stickiness election_timeout expected-quorum-votes is-managed-default
    is_managed_default isolation isolation-host isolation-instance isolation-wrapper no_quorum_policy notification-agent
    notification-recipient pcmk_arg_map pcmk_list_cmd pcmk_monitor_cmd pcmk_off_cmd pcmk_on_cmd pcmk_reboot_cmd
    pcmk_status_cmd remove-after-stop remove_after_stop requires restart-type role_after_failure shutdown_escalation
    startup_fencing stonith-action stonith_action stonith_enabled stop_orphan_actions stop_orphan_resources
    symmetric_cluster transition_idle_timeout
  </xsl:variable>
  <xsl:variable name="obsolete" select="concat(' ', normalize-space($obsolete-names), ' ')"/>

  <xsl:template match="@*|node()">
    <xsl:copy><xsl:apply-templates select="@*|node()"/></xsl:copy>
  </xsl:template>

  <xsl:template match="/cib/status">
    <xsl:copy-of select="."/>
  </xsl:template>

  <xsl:template match="constraints/*|acls|tags|alerts|fencing-topology|op/instance_attributes"/>
  <xsl:template match="op/@requires|date_spec/@moon|node/@type[. = 'normal' or . = 'ping']|bundle/*/@masters"/>

  <!-- The target of a reference may have been dropped, so references are resolved or dropped. -->
  <xsl:template match="nvpair">
    <xsl:variable name="pair" select="self::*[@id] | //nvpair[@id = current()/@id-ref]"/>
    <xsl:variable name="name" select="string(@name | $pair/@name[not(current()/@name)])"/>
    <xsl:if test="$pair/@value and not(contains($obsolete, concat(' ', $name, ' ')))">
      <nvpair id="{concat(@id, @id-ref, substring(generate-id(), 1, 99 * boolean(@id-ref)))}" name="{$name}"
              value="{$pair/@value}"/>
    </xsl:if>
  </xsl:template>
  <xsl:template match="*[@id-ref][not(self::nvpair)]" priority="1">
    <xsl:variable name="target" select="//*[@id = current()/@id-ref]"/>
    <xsl:if test="$target[not(ancestor::constraints or ancestor::alerts or ancestor-or-self::instance_attributes/parent::op)]
                  and not(parent::op and self::instance_attributes)">
      <xsl:copy-of select="."/>
    </xsl:if>
  </xsl:template>

  <!-- A rule needs a condition, so one that always holds stands in for a constraint's rule. -->
  <xsl:template match="rule/rule[@id-ref = //constraints//rule/@id]" priority="2">
    <date_expression id="always-{generate-id()}" operation="gt" start="1970-01-01"/>
  </xsl:template>

  <xsl:template match="master">
    <clone>
      <xsl:apply-templates select="@*|node()"/>
      <meta_attributes id="{@id}-{generate-id()}">
        <nvpair id="{@id}-{generate-id()}-promotable" name="promotable" value="true"/>
      </meta_attributes>
    </clone>
  </xsl:template>

  <!-- Any class or container engine shows where a resource is active. -->
  <xsl:template match="@class[. = 'upstart' or . = 'nagios']">
    <xsl:attribute name="class">service</xsl:attribute>
  </xsl:template>
  <xsl:template match="rkt">
    <docker><xsl:apply-templates select="@*"/></docker>
  </xsl:template>
</xsl:stylesheet>

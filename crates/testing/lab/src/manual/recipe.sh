# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in a recipe's image after the tour's agents.sh, so that the trace has all resources of the recipe.

trace_agents heartbeat/pgsqlms heartbeat/galera heartbeat/nfsserver heartbeat/exportfs linbit/drbd pacemaker/controld \
    systole/address systole/postgresql
# DRBD's agent reads this file from its own folder.
[ ! -d /usr/lib/ocf/told/linbit ] || ln -s /usr/lib/ocf/resource.d/linbit/drbd.shellfuncs.sh /usr/lib/ocf/told/linbit

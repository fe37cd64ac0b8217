# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in a recipe's image after the tour's agents.sh, so that the trace has all resources of the recipe.

trace_agents heartbeat/pgsqlms heartbeat/galera heartbeat/nfsserver heartbeat/exportfs linbit/drbd pacemaker/controld \
    systole/address systole/postgresql
# These agents read a file from their own folder.
for helper in linbit/drbd.shellfuncs.sh pacemaker/.common.sh; do
    [ ! -d "/usr/lib/ocf/told/${helper%/*}" ] || ln -s "/usr/lib/ocf/resource.d/$helper" "/usr/lib/ocf/told/$helper"
done

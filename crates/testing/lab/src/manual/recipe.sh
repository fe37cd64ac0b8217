# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in a recipe's image after the tour's agents.sh, so that the trace has all resources of the recipe.

for agent in heartbeat/pgsqlms heartbeat/galera heartbeat/nfsserver heartbeat/exportfs linbit/drbd pacemaker/controld; do
    [ -e "/usr/lib/ocf/resource.d/$agent" ] || continue
    mkdir -p "/usr/lib/ocf/told/${agent%/*}"
    mv "/usr/lib/ocf/resource.d/$agent" "/usr/lib/ocf/told/$agent"
    cp /usr/lib/ocf/tell "/usr/lib/ocf/resource.d/$agent"
done

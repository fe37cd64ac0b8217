#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Takes the place of a vendor's agent: runs it unchanged, and records the call with its variables. The agent finds tool.sh in
# place of the cluster's tools.
folder=/usr/local/lib/vendors
agent=$folder/${0##*/}
[ "$1" != meta-data ] || exec "$agent" "$1"

read -r node < /proc/sys/kernel/hostname
read -r began _ < /proc/uptime
file=$node.$began.$$
export -p > "/lab/calls/$file"
export TWIN_CALL="/lab/calls/$file" TWIN_PATH="$PATH" HA_SBIN_DIR=$folder/tools
PATH=$folder/tools:$PATH "$agent" "$1"
code=$?
read -r now _ < /proc/uptime
echo "$now $node vendor $file ${OCF_RESOURCE_INSTANCE:?} $1 $code" >> /lab/trace
exit $code

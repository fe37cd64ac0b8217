# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Sends a number to node $1 every second, and records those that it acknowledges, with the time.

number=${1}000000
while sleep 1; do
    number=$((number + 1))
    if [ "$(echo $number | nc -N -w 3 "node$1" 7100)" = $number ]; then
        read -r now _ < /proc/uptime
        echo "$now $number" >> /lab/acknowledged
    fi
done

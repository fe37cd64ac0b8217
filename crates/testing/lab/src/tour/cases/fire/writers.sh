# SPDX-License-Identifier: GPL-2.0-or-later
# Run on each machine, from its boot on: several users at once change the configuration, and write into the lab's trace what
# was acknowledged. A change is named by the time at which it was asked for. It has an entry of its own, and is its writer's
# last one of the ten seconds that have a set together: one set for all would be slow to compare.
read -r node < /proc/sys/kernel/hostname
tell() {
    read -r now _ < /proc/uptime
    echo "$now $node $*" >> /lab/trace
}
entry() {
    echo "<nvpair id=\"$1\" name=\"fire\" value=\"$2\"/>"
}
write() {
    until [ -e /lab/fire/out ]; do
        while [ -e /lab/fire/pause ]; do
            sleep 0.5
        done
        read -r now _ < /proc/uptime
        number=${now%.*}${now#*.}
        set=$node-$1-${number%???}
        if cibadmin --modify --allow-create --scope crm_config --xml-text \
            "<cluster_property_set id=\"fire-$set\">$(entry "last-$set" "$number")$(entry "$node-$1-$number" 1)</cluster_property_set>"; then
            tell changed "$1" "$number"
        else
            sleep 0.2
        fi
    done
}
# What Corosync says of quorum, as soon as it does; none if there is no Corosync.
watch() {
    while :; do
        stdbuf -oL corosync-quorumtool -m | while read -r what answer; do
            [ "$what" != Quorate: ] || tell quorum "$answer"
        done
        tell quorum No
        sleep 0.2
    done
}
exec 2> /dev/null
tell quorum No
watch &
writers=
for writer in 1 2 3; do
    write $writer &
    writers="$writers $!"
done
wait $writers

#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# A resource agent for one process with a pid file. Its monitor starts no program, so that a small host can run a
# hundred of them each second.
file=/run/watched-$OCF_RESOURCE_INSTANCE.pid
is_running() { [ -s "$file" ] && read -r pid < "$file" && kill -0 "$pid" 2> /dev/null; }
case $1 in
start)
    is_running && exit 0
    setsid sleep infinity < /dev/null > /dev/null 2>&1 &
    echo $! > "$file"
    ;;
stop)
    if is_running; then kill -KILL "$pid"; fi
    rm -f "$file"
    ;;
monitor) is_running || exit 7 ;;
meta-data)
    cat << 'END'
<?xml version="1.0"?>
<resource-agent name="process" version="1.0">
<version>1.1</version>
<parameters/>
<actions>
<action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/>
<action name="monitor" timeout="20s" interval="10s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
END
    ;;
*) exit 3 ;;
esac

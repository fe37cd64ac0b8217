# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in a bare image after the tour's agents.sh. The site's address is to be traced, although a page has yet to install its agent.

agent=/usr/lib/ocf/resource.d/heartbeat/IPaddr2
mkdir -p "${agent%/*}" /usr/lib/ocf/told/heartbeat
dpkg-divert --local --no-rename --divert /usr/lib/ocf/told/heartbeat/IPaddr2 --add $agent
cp /usr/lib/ocf/tell $agent

# The web page names the machine that serves it.
printf '%s\n' 'd /var/www/html 0755' 'f /var/www/html/index.html 0644 - - - %H' > /etc/tmpfiles.d/site.conf

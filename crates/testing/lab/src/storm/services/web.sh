# shellcheck shell=sh disable=SC2154,SC2034
# SPDX-License-Identifier: GPL-2.0-or-later
# The web server of the first cluster and of two servers.

processes=nginx
settings=/etc/nginx/nginx.conf
unit=nginx

request() { curl --silent --fail --max-time 2 "http://$address/"; }

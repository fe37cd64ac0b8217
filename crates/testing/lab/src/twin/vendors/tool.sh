#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the cluster's tool of the same name for an agent, and adds a line to the record of the call:
# `asked COMMAND -> CODE [OUTPUT] [ERRORS]`, with `|` for each line break.
file=/run/twin-errors.$$
# The dot keeps the last line break.
output=$(PATH=${TWIN_PATH:?} "/usr/sbin/${0##*/}" "$@" 2> "$file"; code=$?; echo .; exit $code)
code=$? output=${output%.}
IFS= read -rd '' errors < "$file"
line="asked ${0##*/} $* -> $code [$output] [$errors]"
echo "${line//$'\n'/|}" >> "${TWIN_CALL:?}"
printf %s "$output"
printf %s "$errors" >&2
exit $code

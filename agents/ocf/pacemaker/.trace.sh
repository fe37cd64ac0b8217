# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
#
# Traces an agent when OCF_TRACE_RA or the parameter trace_ra is true ('crm resource trace'). Variables and file names are those
# of ocf-shellfuncs in ClusterLabs' resource-agents. An agent sources this after it has set $action and defined reason().

# Prints the path of the trace file, or nothing for the standard error.
trace_path() {
    case $OCF_TRACE_FILE in
        /dev/stderr) ;;
        /*/*) printf '%s\n' "$OCF_TRACE_FILE" ;;
        *)
            [ -t 0 ] || [ -z "$OCF_RESOURCE_INSTANCE" ] || printf '%s/%s/%s.%s.%s\n' \
                "${OCF_RESKEY_trace_dir:-${HA_VARLIB:-$SYSTOLE_ROOT/var/lib/heartbeat}/trace_ra}" \
                "${OCF_RESOURCE_TYPE:-${0##*/}}" "$OCF_RESOURCE_INSTANCE" "${action:-}" "$(date +%F.%T)"
            ;;
    esac
}

start_trace() {
    case $OCF_TRACE_FILE in
        [3-9]) trace_path=/dev/fd/$OCF_TRACE_FILE ;;
        *) trace_path=$(trace_path) ;;
    esac
    if [ -n "$trace_path" ]; then
        # The trace contains the parameters, which may be passwords. A failed redirection of 'exec' would end the agent.
        if ! (umask 077 && mkdir -p "${trace_path%/*}" && true >>"$trace_path"); then
            echo "cannot write $trace_path: not tracing" >&2
            return
        fi
        # The shell traces to its standard error, so exit reasons need a copy of the original one.
        exec 9>>"$trace_path" 8>&2 2>&9 9>&-
        # shellcheck disable=SC2317
        reason() {
            echo "${OCF_EXIT_REASON_PREFIX:-ocf-exit-reason:}$*" >&8
        }
    fi
    set -x
    : "$(env | sort)"
}

case ${OCF_TRACE_RA:-${OCF_RESKEY_trace_ra:-}} in
    yes | true | 1 | YES | TRUE | True | ja | on | ON) start_trace ;;
esac

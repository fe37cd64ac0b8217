#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Runs unit tests, and the test against a real Corosync, for another processor under qemu-user. See CONTRIBUTING.md.
set -eu

case ${1:-} in
    aarch64 | s390x) emulator=qemu-$1 ;;
    powerpc64le) emulator=qemu-ppc64le ;;
    *)
        echo "usage: $0 aarch64|powerpc64le|s390x CARGO-OPTION..." >&2
        exit 64
        ;;
esac
cpu=$1
target=$cpu-unknown-linux-gnu
shift

export TARGET_CC="$cpu-linux-gnu-gcc" SYSTOLE_TEST_RUNNER="$emulator" CARGO_PROFILE_DEV_DEBUG=0
export QEMU_LD_PREFIX="${QEMU_LD_PREFIX:-/usr/$cpu-linux-gnu}"
# The cross C library comes without GnuTLS and PAM, and the emulator ignores madvise(2).
exec cargo test --no-fail-fast --target "$target" --config "target.$target.linker='$TARGET_CC'" \
    --config "target.$target.runner='$emulator'" --lib "$@" -- --skip tls:: --skip pam:: --skip huge_pages

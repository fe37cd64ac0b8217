#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Usage: deb.sh PACKAGE
#
# Tests the maintainer scripts against Debian's own packages, with dpkg in a throwaway overlay of this machine's root. No systemd
# runs there: the test sees which units are enabled, and the lab sees them run. Needs root, and Debian's pacemaker and sbd installed.
set -euo pipefail
[ -n "${IN_NAMESPACE:-}" ] || IN_NAMESPACE=1 exec unshare --mount "$0" "$@"
# shellcheck source=packaging/tests/lib.sh
. "$(dirname "$0")/lib.sh"
export DEBIAN_FRONTEND=noninteractive
dpkg-deb --fsys-tarfile "$1" | tar --list | cut -c2- | has_manual

work=$(mktemp -d)
trap 'umount --lazy "$work"; rmdir "$work"' EXIT
mount -t tmpfs tmpfs "$work"
root=$work/root
mkdir "$work"/{root,upper,overlay}
mount -t overlay overlay -o "lowerdir=/,upperdir=$work/upper,workdir=$work/overlay" "$root"
mount -t tmpfs tmpfs "$root/run"
mount -t proc proc "$root/proc"
mount --bind /dev "$root/dev"
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root/usr/sbin/policy-rc.d"
cp "$1" "$root/run/systole.deb"
mkdir "$root/run/empty"
cp "${1%/*}"/pacemaker*_all.deb "$root/run/empty"
(cd "$root/run" && quietly apt-get download pacemaker{,-remote,-cli-utils,-common,-resource-agents})

shared=(pacemaker-cli-utils pacemaker-common pacemaker-resource-agents)
inside() { quietly chroot "$root" "$@"; }
dpkg_inside() { inside dpkg --force-depends --force-unsafe-io --no-triggers "$@"; }
install_ours() { dpkg_inside --install /run/systole.deb; }
install_debians() {
    local name files=()
    for name in "$1" "${shared[@]}"; do files+=("/run/$(basename "$root/run/$name"_*.deb)"); done
    dpkg_inside --install "${files[@]}"
}
units_are() { expect "units enabled after $1" "$2" "$(enabled_units "$root")"; }
cib=$root/var/lib/pacemaker/cib/cib.xml

dpkg_inside --purge pacemaker pacemaker-remote "${shared[@]}"
inside systemctl disable sbd sbd_remote
install_ours
units_are "the first installation" pacemaker
chosen=$root/etc/default/systole
grep -q '^SYSTOLE_OUTPUT=[23]' "$chosen" || fail "the first installation chose no output"
rm "$chosen"
install_ours
inside /usr/lib/ocf/resource.d/systole/address meta-data
inside /usr/lib/ocf/resource.d/systole/postgresql meta-data
inside systemctl enable systole-sbd systole-sbd-remote systole-web
inside test /etc/systemd/system/sbd.service -ef /usr/lib/systemd/system/systole-sbd.service
guard=/etc/systemd/system/shop.service.d/40-systole-guard.conf
add_guard() { inside sh -c "mkdir -p ${guard%/*}; ln -s /usr/lib/systole/guard.conf $guard"; }
add_guard
install_ours
[ -L "$root$guard" ] || fail "an upgrade removed a unit's guard"
inside /var/lib/dpkg/info/systole.prerm upgrade 0.3.0
[ ! -L "$root$guard" ] || fail "a downgrade to 0.3.0 left a unit's guard"
add_guard
drop_in=$root/etc/systemd/system/sbd.service.d/systole-sbd.conf
install -D "$root/usr/lib/systemd/system/systole-sbd.conf" "$drop_in"
pact=$root/var/lib/systole-arbiter/pact
install -D /dev/null "$pact"
! (dpkg_inside --remove systole) 2>/dev/null || fail "a node with a witness and SBD was left to Debian's sbd"
[ -e "$drop_in" ] || fail "a refused removal has taken the drop-in for sbd.service"
rm "$pact"
dpkg_inside --remove systole
[ ! -e "$drop_in" ] || fail "the removal left sbd.service with a program that is gone"
[ ! -L "$root$guard" ] || fail "the removal left a unit's guard"
[ ! -L "$root/etc/systemd/system/sbd.service" ] || fail "the removal left the alias sbd.service"
units_are "the removal" "pacemaker sbd sbd_remote systole-web"
install_ours
[ ! -e "$chosen" ] || fail "an upgrade or a reinstallation changed the output"
units_are "a reinstallation" "pacemaker systole-sbd systole-sbd-remote systole-web"
[ -e "$drop_in" ] || fail "the drop-in for sbd.service has not come back"
dpkg_inside --purge systole
units_are "the purge" ""
for path in var/lib/{pacemaker,systole} etc/pam.d/systole etc/default/pacemaker; do
    [ ! -e "$root/$path" ] || fail "the purge left /$path"
done

# A cluster node with sbd that does not start at boot. dpkg removes Debian's packages after it has unpacked ours.
install_debians pacemaker
inside systemctl disable pacemaker
inside systemctl enable sbd
echo PCMK_debug=yes >>"$root/etc/default/pacemaker"
install_ours
units_are "a cluster node's change-over" sbd
[ -e "$chosen" ] || fail "the change-over chose no output"
[ -e "$root/usr/lib/systemd/system/pacemaker.service" ] || fail "pacemaker.service was lost"
dpkg_inside --remove systole
install_debians pacemaker
units_are "a cluster node's way back" sbd
grep -q ^PCMK_debug=yes "$root/etc/default/pacemaker" || fail "the settings were lost"

# A remote node that was a cluster node before: Debian's package has left pacemaker.service enabled.
inside systemctl disable sbd
inside systemctl enable pacemaker
dpkg_inside --remove pacemaker
sleep 1
inside env DPKG_MAINTSCRIPT_PACKAGE=test deb-systemd-helper purge pacemaker_remote.service
install_debians pacemaker-remote
dpkg_inside --remove pacemaker-remote "${shared[@]}"
install_ours
units_are "a remote node's change-over" pacemaker_remote
install_ours
units_are "a remote node's upgrade" pacemaker_remote
[ -L "$root/etc/systemd/system/pacemaker-remote.service" ] || fail "the alias pacemaker-remote.service is missing"
touch "$cib"
dpkg_inside --purge pacemaker pacemaker-remote "${shared[@]}"
units_are "the purge of Debian's packages" pacemaker_remote
[ -e "$cib" ] || fail "the purge of Debian's packages deleted the CIB"
dpkg_inside --remove systole
install_debians pacemaker-remote
dpkg_inside --purge systole
units_are "a remote node's way back" pacemaker_remote
[ -e "$cib" ] || fail "our purge deleted the CIB of Debian's packages"

# The documented installation: apt upgrades Debian's packages to the empty ones, and only then unpacks ours.
names=(pacemaker pacemaker-remote "${shared[@]}")
apt_inside() { inside sh -c "apt-get -y --no-install-recommends -o DPkg::Options::=--force-unsafe-io $*"; }
install_all() { apt_inside install '/run/systole.deb /run/empty/*.deb'; }
install_all
units_are "a remote node's change-over with the empty packages" pacemaker_remote
[ -e "$chosen" ] || fail "the change-over with the empty packages chose no output"
expect "the packages that dpkg lists" "installed installed installed installed installed" \
    "$(chroot "$root" dpkg-query --show --showformat="\${db:Status-Status}\n" "${names[@]}" | xargs)"
for command in "install ${names[*]}" full-upgrade; do
    plan=$(chroot "$root" sh -c "apt-get --simulate $command")
    ! grep -E '^(Remv|Inst) (systole|pacemaker)' <<<"$plan" || fail "apt-get $command changes our packages"
done
dpkg_inside --remove "${names[@]}"
inside systemctl disable pacemaker_remote
inside systemctl enable pacemaker
apt_inside install pacemaker pacemaker-cli-utils
expect "the owner of pacemakerd" pacemaker "$(chroot "$root" dpkg-query --search /usr/sbin/pacemakerd | cut -d: -f1)"
install_all
units_are "a cluster node's change-over with the empty packages" pacemaker
[ ! -e "$root/run/systole-install" ] || fail "the installation left its notes"
dpkg_inside --purge "${names[@]}"
[ -e "$cib" ] || fail "the purge of the empty packages deleted the CIB"
echo "deb: passed"

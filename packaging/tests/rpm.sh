#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Usage: rpm.sh PACKAGE
#
# Installs, upgrades and removes the package with rpm in an empty root that holds only the tools that its scriptlets run. The
# distribution's packages are stand-ins with the dependencies and scriptlets of the real spec files. Needs root.
set -euo pipefail
# shellcheck source=packaging/tests/lib.sh
. "$(dirname "$0")/lib.sh"
package=$(readlink -f "$1")
rpm --query --list --package "$package" | has_manual
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root

output=2.1.7
case $package in
    *.sles15.*) daemons=/usr/lib/pacemaker pam=common-auth config='' output=2.1.7+compat-2.0 ;;
    *.sles16.*) daemons=/usr/libexec/pacemaker pam=common-auth config='' ;;
    *) daemons=/usr/libexec/pacemaker pam=password-auth config='%config(noreplace) /etc/sysconfig/pacemaker' ;;
esac

mkdir -p "$root"/{usr/{bin,sbin,lib,lib64},etc/{systemd/system,sysconfig},dev,run,var/tmp}
ln -s usr/bin usr/sbin usr/lib usr/lib64 "$root"
echo 'root:x:0:0::/:/bin/sh' >"$root/etc/passwd"
echo 'root:x:0:' >"$root/etc/group"
touch "$root/dev/null"
mapfile -t tools < <(type -P sh getent groupadd useradd chmod find install ln mkdir mv rm sed sort tail touch systemctl)
cp "${tools[@]}" "$root/usr/bin"
ldd "${tools[@]}" | grep -o '/[^ ]*\.so[^ ]*' | sort -u | xargs cp --parents --target-directory "$root"

# NAME HEADERS [SECTIONS]
stand_in() {
    printf '%s\n' "Name: $1" "Version: ${version:-2.1.7}" 'Release: 1' 'Summary: -' 'License: -' 'AutoReqProv: no' "$2" %description \
        "${3:-%files}" >"$work/$1.spec"
    quietly rpmbuild -bb --define "_topdir $work" --define "_rpmdir $work" --define "_rpmfilename $1.rpm" "$work/$1.spec"
}
# The files of pacemaker and pacemaker-cli, with the expansions of %systemd_post and %systemd_preun.
pacemaker="%install
install -D /dev/null %{buildroot}/usr/sbin/pacemakerd
${config:+install -D -m 644 /dev/null %{buildroot\}/etc/sysconfig/pacemaker}
printf '[Install]\nWantedBy=multi-user.target\n' | install -D -m 644 /dev/stdin %{buildroot}/usr/lib/systemd/system/pacemaker.service
%post
systemctl --no-reload preset pacemaker.service
%preun
systemctl --no-reload disable pacemaker.service
%files
/usr/sbin/pacemakerd
/usr/lib/systemd/system/pacemaker.service
$config"
provides='Provides: pacemaker-cli = 2.1.7, pcmk-cluster-manager = 2.1.7, pacemaker-ticket-support = 2.0'
stand_in system "Provides: /bin/sh /usr/bin/curl coreutils findutils sed shadow shadow-utils systemd procps procps-ng resource-agents corosync = 3.1.8
Provides: $(rpm -qp --requires "$package" | grep -E '^(lib.*\.so|ld-|rtld)' | xargs)"
schemas='%install
install -D /dev/null %{buildroot}/usr/share/pacemaker/api/api-result.rng
install -D /dev/null %{buildroot}/usr/share/pacemaker/pacemaker-3.9.rng
echo Version: %{version}+2023 | install -D /dev/stdin %{buildroot}/usr/share/pkgconfig/pacemaker-schemas.pc
%files
/usr/share/pacemaker
/usr/share/pkgconfig/*'
version=2.1.8 stand_in pacemaker-schemas '' "$schemas"
mv "$work/pacemaker-schemas.rpm" "$work/newer-schemas.rpm"
stand_in pacemaker-schemas '' "$schemas"
stand_in pacemaker-libs 'Requires: pacemaker-schemas = 2.1.7-1'
stand_in neighbours 'Requires: pacemaker-libs, pacemaker, pacemaker-cli >= 2.1.0, pcmk-cluster-manager >= 2.1.0, pacemaker-ticket-support >= 2.0'
# rpm has no "swap": Obsoletes gives the transaction of "dnf swap systole pacemaker".
stand_in pacemaker "$provides"$'\nObsoletes: systole' "$pacemaker"
mv "$work/pacemaker.rpm" "$work/back.rpm"
stand_in pacemaker "$provides" "$pacemaker"
echo 'disable *' | install -D /dev/stdin "$root/usr/lib/systemd/system-preset/99-default.preset"

# rpm only warns when a scriptlet fails after the files are in place.
rpm_inside() {
    local output
    output=$(rpm --root "$root" "$@" 2>&1) || fail "rpm $*"$'\n'"$output"
    ! grep -Eq 'scriptlet failed|not found|does not exist - using' <<<"$output" || fail "rpm $*"$'\n'"$output"
}
units_are() { expect "units enabled after $1" "$2" "$(enabled_units "$root")"; }
inode() { stat --format %i "$root$1"; }
settings_are_kept() { expect "settings after $1" PCMK_debug=yes "$(cat "$root/etc/sysconfig/pacemaker")"; }

rpm_inside --install "$work"/{system,pacemaker-schemas,pacemaker-libs}.rpm
rpm_inside --install "$package"
units_are "the first installation" ""
expect "the owner of the CIB's directory" "$(grep ^hacluster "$root/etc/passwd" | cut -d: -f3)" \
    "$(stat --format %u "$root/var/lib/pacemaker/cib")"
expect "the controller's inode" "$(inode /usr/sbin/cibadmin)" "$(inode $daemons/pacemaker-controld)"
expect "the address agent's inode" "$(inode /usr/sbin/cibadmin)" "$(inode /usr/lib/ocf/resource.d/systole/address)"
for daemon in pacemakerd pacemaker-remoted; do
    expect "the files that share $daemon's SELinux label" "" \
        "$(find "$root/usr" -samefile "$root/usr/sbin/$daemon" ! -name pacemakerd ! -name pacemaker-remoted 2>&1)"
done
grep -q "include $pam" "$root/etc/pam.d/systole" || fail "the PAM file does not include $pam"
[ -e "$root/etc/sysconfig/pacemaker" ] || fail "/etc/sysconfig/pacemaker is missing"
while read -r program; do
    [ -x "$root$program" ] || fail "a unit runs $program, which is not installed"
done < <(sed -n 's/^ExecStart=\([^ ]*\).*/\1/p' "$root"/usr/lib/systemd/system/*.service)
while read -r file; do
    [ -e "$root$file" ] || fail "the manual uses $file, which is not installed"
done < <(grep -ohE '/usr/(share/systole|lib/systemd/system)/[[:alnum:]_./-]*[[:alnum:]]' "$(dirname "$0")"/../../docs/*.md | sort -u)
expect "the host's settings" "SYSTOLE_OUTPUT=$output SYSTOLE_LOCAL_RULE_TIME=yes SYSTOLE_INITIAL_STICKINESS=1" \
    "$(grep ^S "$root/etc/default/systole" | xargs)"
rpm_inside --upgrade --nodeps "$work/newer-schemas.rpm"
expect "the output after an update of the schemas" "SYSTOLE_OUTPUT=${output/2.1.7/2.1.8}" "$(grep OUTPUT "$root/etc/default/systole")"
rpm_inside --upgrade --oldpackage "$work/pacemaker-schemas.rpm"
[[ $package != *.sles* || -L $root/usr/lib/ocf/resource.d/pacemaker/NodeUtilization ]] || fail "SUSE's link to NodeUtilization is missing"
rm "$root/etc/default/systole"
quietly systemctl --root "$root" enable pacemaker systole-sbd systole-web
rpm_inside --upgrade --replacepkgs "$package"
[ ! -e "$root/etc/default/systole" ] || fail "an upgrade changed the output"
units_are "an upgrade" "pacemaker systole-sbd systole-web"
drop_in=$root/etc/systemd/system/sbd.service.d/systole-sbd.conf
install -D "$root/usr/lib/systemd/system/systole-sbd.conf" "$drop_in"
rpm_inside --erase systole
[ ! -e "$drop_in" ] || fail "the removal left sbd.service with a program that is gone"
units_are "the removal" sbd
rm "$root/etc/systemd/system/pacemaker.service.requires/sbd.service"
[ ! -e "$root$daemons" ] || fail "the removal left $daemons"

rpm_inside --install "$work"/{pacemaker,neighbours}.rpm
quietly systemctl --root "$root" enable pacemaker
echo PCMK_debug=yes >"$root/etc/sysconfig/pacemaker"
release=$(rpm -qp --qf '%{RELEASE}' "$package")
empty=("${package%/*}"/pacemaker-*".${release##*.}.noarch.rpm") names=(pacemaker pacemaker-cli pacemaker-remote)
rpm_inside --upgrade "$package" "${empty[@]}"
rpm_inside --query "${names[@]}"
expect "the owner of pacemakerd" systole "$(rpm --root "$root" -qf --qf '%{NAME}' /usr/sbin/pacemakerd)"
units_are "the change-over" pacemaker
[ -e "$drop_in" ] || fail "the drop-in for sbd.service has not come back"
settings_are_kept "the change-over"
rpm_inside --erase "${names[@]}"
rpm_inside --install "${empty[@]}"
[ ! -e "$root/run/systole-rpm" ] || fail "an empty package was taken for the way back"
rpm_inside --upgrade --replacepkgs "$package"
rpm_inside --query "${names[@]}"
rpm_inside --erase "${names[@]}"
rpm_inside --upgrade "$work/back.rpm"
expect "the owner of pacemakerd" pacemaker "$(rpm --root "$root" -qf --qf '%{NAME}' /usr/sbin/pacemakerd)"
units_are "the way back" pacemaker
settings_are_kept "the way back"
echo "${package##*/}: passed"

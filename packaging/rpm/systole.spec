# SPDX-License-Identifier: GPL-2.0-or-later
#
# Packs a tree that `cargo xtask rpm` has laid out. That command defines tree, systole_version, revision, dist, daemon_dir,
# pacemaker_version, corosync_version, and suse (0 or 1).

# The program is already stripped, and the man pages are compressed.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none

# A swap with Pacemaker's packages loses the state of these units: the package that goes disables and stops them, and the one that
# comes applies the presets. So their state is saved before the transaction and restored after it.
%global sbd_drop_in /etc/systemd/system/sbd.service.d/systole-sbd.conf
%global shared_units pacemaker.service pacemaker_remote.service crm_mon.service
%global own_units systole-web.service systole-witness.service systole-sbd.service systole-sbd-remote.service
%global saved /run/systole-rpm
%global save_units \
mkdir -p %{saved} \
for unit in %{shared_units}; do \
    [ ! -L /etc/systemd/system/multi-user.target.wants/$unit ] || touch %{saved}/$unit.enabled \
    if [ -d /run/systemd/system ] && systemctl --quiet is-active $unit; then touch %{saved}/$unit.active; fi \
done \
%{nil}
%global restore_units \
[ ! -d /run/systemd/system ] || systemctl daemon-reload || : \
for unit in %{shared_units}; do \
    [ -e /usr/lib/systemd/system/$unit ] || continue \
    [ ! -e %{saved}/$unit.enabled ] || systemctl --quiet enable $unit || : \
    [ ! -e %{saved}/$unit.active ] || systemctl start $unit || : \
done \
rm -rf %{saved} \
%{nil}

# The release of the distribution's Pacemaker; empty if it is unknown.
%global host_release $(sed -n '/^Version:/{s/^Version: *//;s/[^0-9.].*//;p}' /usr/share/pkgconfig/pacemaker-schemas.pc 2>/dev/null)

Name:           systole
Version:        %{systole_version}
Release:        %{revision}%{dist}
Summary:        High-availability cluster stack, in place of Pacemaker
License:        GPL-2.0-or-later

Requires:       corosync >= %{corosync_version}
Requires:       resource-agents
Requires:       systemd
# Loaded at run time, so rpm cannot find them in the program.
Requires:       libgnutls.so.30()(64bit)
Requires:       libpam.so.0()(64bit)
# dlm_stonith loads libstonithd. The libraries require their own release of pacemaker-schemas, where crmsh and pcs also find the
# schemas; so this package neither replaces that one nor has files in its places.
%if %{suse}
Requires:       (pacemaker-libs or libpacemaker3)
Requires:       procps
Requires(pre):  shadow
Recommends:     cluster-glue
%else
Requires:       pacemaker-libs
Requires:       procps-ng
Requires(pre):  shadow-utils
%endif
Requires(pre):  coreutils
Requires(post): coreutils findutils sed
Requires(preun): coreutils sed systemd
Requires:       /usr/bin/curl
Recommends:     logrotate

# pcs requires pcmk-cluster-manager and pacemaker-cli, crmsh requires pacemaker, and booth requires pacemaker-ticket-support.
Provides:       pacemaker = %{pacemaker_version}
Provides:       pacemaker%{?_isa} = %{pacemaker_version}
Provides:       pacemaker-cli = %{pacemaker_version}
Provides:       pacemaker-remote = %{pacemaker_version}
Provides:       pcmk-cluster-manager = %{pacemaker_version}
Provides:       pcmk-cluster-manager%{?_isa} = %{pacemaker_version}
Provides:       pacemaker-ticket-support = 2.0
# Obsoletes matches package names only, and also keeps those packages from being installed beside this one.
Obsoletes:      pacemaker < 4
Obsoletes:      pacemaker-cli < 4
Obsoletes:      pacemaker-remote < 4

%description
Keeps services available on a cluster: when a node, disk or network link
fails, databases, file servers and IP addresses fail over to another node.
Fencing prevents a service from running twice on shared data.

It takes the place of ClusterLabs Pacemaker, with the same configuration,
resource and fence agents, commands and files.

%install
cp -a "%{tree}/." "%{buildroot}"

%pre
getent group haclient >/dev/null || groupadd --system haclient
getent passwd hacluster >/dev/null ||
    useradd --system --gid haclient --home-dir /var/lib/pacemaker --shell /sbin/nologin --comment "cluster user" hacluster
if [ "$1" = 1 ]; then
%{save_units}
fi

%post
/usr/lib/systole/close-logs || :
[ ! -e %{sbd_drop_in}.removed ] || mv %{sbd_drop_in}.removed %{sbd_drop_in}
if [ "$1" = 1 ]; then
    release=%{host_release} distribution=%{dist}
    /usr/lib/systole/adopt-host "${release:-%{pacemaker_version}}" "${distribution#.}"
fi
%if %{suse}
# SUSE's packages do not own these files. If this one did, rpm would rename them to *.rpmsave on the way back.
for file in crm_mon pacemaker; do
    [ -e /etc/sysconfig/$file ] || install -D -m 644 /usr/share/systole/etc/sysconfig/$file /etc/sysconfig/$file
done
%endif

%posttrans
%{restore_units}

%triggerprein -- pacemaker < 4, pacemaker-cli < 4, pacemaker-remote < 4
%{save_units}

# pcs checks our XML against this package's schema, which refuses the form of some earlier releases.
%triggerprein -- pacemaker-schemas
echo "%{host_release}" > /run/systole-schemas

%triggerin -- pacemaker-schemas
read -r earlier < /run/systole-schemas || :
rm -f /run/systole-schemas
/usr/lib/systole/follow-host "$earlier" "%{host_release}" || :

%preun
[ "$1" = 0 ] || exit 0
/usr/lib/systole/check-removal || exit
corosync_was_stopped=false
if [ -d /run/systemd/system ]; then
    systemctl stop %{shared_units} systole-notify.service systole-web.service systole-witness.service || :
    # SBD stops only together with Corosync.
    if systemctl --quiet is-active systole-sbd.service || { [ -e %{sbd_drop_in} ] && systemctl --quiet is-active sbd.service; }; then
        systemctl stop corosync.service || :
        corosync_was_stopped=true
    fi
fi
# It names our program, without which neither sbd.service nor Corosync would start. A new installation brings it back.
if [ -e %{sbd_drop_in} ]; then
    mv %{sbd_drop_in} %{sbd_drop_in}.removed
    [ ! -d /run/systemd/system ] || systemctl daemon-reload || :
fi
# The other nodes go on counting this one's watchdog as fencing, so it must not join without SBD.
for link in /etc/systemd/system/pacemaker*.requires/systole-sbd*.service; do
    [ -L "$link" ] || continue
    case $link in *-remote.service) theirs=sbd_remote ;; *) theirs=sbd ;; esac
    ln -sf /usr/lib/systemd/system/$theirs.service "${link%%/*}"
    echo "Disabling ${link##*/}. Pacemaker will not start without $theirs: install and enable that." >&2
done
# Anyone may start the cluster's units again.
for link in /etc/systemd/system/*.d/40-systole-guard.conf; do
    [ -L "$link" ] || continue
    rm "$link"
    rmdir --ignore-fail-on-non-empty "${link%%/*}"
done
# Corosync would not start while it requires a unit that is gone.
systemctl --quiet disable %{shared_units} %{own_units} || :
if $corosync_was_stopped; then
    systemctl start corosync.service || :
fi
release=%{host_release}
/usr/lib/systole/downgrade-cib "${release:-2.1.2}" || :

%postun
if [ "$1" = 0 ]; then
%{restore_units}
elif [ -d /run/systemd/system ]; then
    systemctl daemon-reload || :
    systemctl try-restart %{shared_units} systole-notify.service systole-web.service systole-witness.service || :
fi

%files
/usr/sbin/*
%{daemon_dir}
/usr/lib/systole
/usr/lib/systemd/system/*
/usr/lib/ocf/resource.d/*
/usr/share/pacemaker/alerts
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
%doc /usr/share/man/man8/*
%doc /usr/share/doc/systole
%license /usr/share/licenses/systole
%config(noreplace) /etc/logrotate.d/pacemaker
%config(noreplace) /etc/pam.d/systole
%config(noreplace) /etc/sysconfig/systole-web
/usr/share/systole
%if ! %{suse}
%config(noreplace) /etc/sysconfig/crm_mon
%config(noreplace) /etc/sysconfig/pacemaker
%endif
%dir %attr(750, root, haclient) /etc/pacemaker
%dir %attr(750, hacluster, haclient) /var/lib/pacemaker
%dir %attr(750, hacluster, haclient) /var/lib/pacemaker/blackbox
%dir %attr(750, hacluster, haclient) /var/lib/pacemaker/cib
%dir %attr(750, hacluster, haclient) /var/lib/pacemaker/cores
%dir %attr(750, hacluster, haclient) /var/lib/pacemaker/pengine
%dir %attr(750, hacluster, haclient) /var/log/pacemaker
%dir %attr(700, hacluster, haclient) /var/log/pacemaker/bundles

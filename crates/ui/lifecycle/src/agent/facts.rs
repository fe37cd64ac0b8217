// SPDX-License-Identifier: GPL-2.0-or-later
//! Examines this machine.

use super::{files, keys, programs, ring, units};
use crate::decide::backup::Settings;
use crate::decide::facts::{Facts, Live, Watchdog};
use crate::decide::keys::next_key_file;
use crate::decide::pause::Pause;
use crate::decide::request::{STORED_CIB, digest};
use crate::decide::timeouts::Platform;
use crate::decide::view::{View, has_resources};
use compat::{Host, RunningSbd};
use corosync_conf::{Conf, FILE, FILE_BYTES_MAX, KEY_FILE};
use model::NodeName;
use std::collections::BTreeSet;
use std::net::{IpAddr, ToSocketAddrs as _};
use std::path::Path;

const REMOTE_UNIT: &str = "pacemaker_remote";
const ADDRESSES_MAX: usize = 32;

pub fn all(nodes: &[NodeName], hosts: &[String], paths: &[String]) -> Result<Facts, String> {
    let conf = files::read_text(FILE, FILE_BYTES_MAX)?;
    let parsed = conf.as_deref().map(Conf::new);
    let key = files::read(parsed.as_ref().map_or(KEY_FILE, Conf::key_file), FILE_BYTES_MAX)?;
    let next_key =
        parsed.as_ref().map_or(Ok(None), |conf| files::read(&next_key_file(conf), FILE_BYTES_MAX))?;
    let own_hosts = parsed.iter().flat_map(Conf::entries).flat_map(|entry| entry.addresses.into_values());
    let hosts = BTreeSet::from_iter(
        hosts.iter().cloned().chain(own_hosts).chain(nodes.iter().map(NodeName::to_string)),
    );
    let (host, live) = (Host::new(Path::new("/")), live(nodes));
    let running = host.sbd_files().running();
    let has_sbd = running.is_some() || units::is_sbd_enabled();
    let sbd = files::read_text(files::sbd_file(), FILE_BYTES_MAX)?;
    let stored =
        files::read_text(STORED_CIB, model::limits::CIB_BYTES_MAX as u64)?.map(|text| xml::parse(&text).ok());
    Ok(Facts {
        host_name: compat::host_name(),
        machine: compat::machine_digest(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        // It prints: Corosync Cluster Engine, version '3.1.7'
        corosync_version: programs::run(&["corosync", "-v"])
            .ok()
            .and_then(|text| Some(text.split('\'').nth(1)?.to_owned())),
        has_quorum_device_program: units::exists(units::QUORUM_DEVICE),
        platform: Platform::of(runtime::platform::of(Path::new("/"))),
        addresses: own_addresses()
            .map_err(|error| format!("cannot list the machine's addresses: {error}"))?,
        resolved: hosts.into_iter().map(|host| (host.clone(), resolve(&host))).collect(),
        missing_paths: paths.iter().filter(|path| !Path::new(path).exists()).cloned().collect(),
        watchdog: watchdog(&host),
        key_digest: key.as_deref().map(digest),
        next_key_digest: next_key.as_deref().map(digest),
        // A file that cannot be parsed may have had resources.
        has_stored_resources: live.view.as_ref().is_some_and(|view| view.has_resources)
            || stored.as_ref().is_some_and(|cib| cib.as_ref().is_none_or(has_resources)),
        // The disk may lag behind a CIB that runs.
        is_being_restored: match &live.view {
            Some(view) => view.pause == Some(Pause::Restore),
            None => stored.flatten().is_some_and(|cib| Pause::Restore.is_in(&cib)),
        },
        starts_at_boot: units::is_enabled("pacemaker"),
        is_remote_node: units::is_enabled(REMOTE_UNIT)
            || programs::succeeds(&["systemctl", "is-active", REMOTE_UNIT]),
        sbd: has_sbd.then(|| sbd.clone().unwrap_or_default()),
        unused_sbd: sbd.filter(|_| !has_sbd),
        runs_dlm_unit: programs::succeeds(&["systemctl", "is-active", "dlm"]),
        runs_own_sbd: matches!(running, Some(RunningSbd::Systole(_))),
        conf,
        live,
    })
}

pub fn live(strangers: &[NodeName]) -> Live {
    Live { ring: ring::read(), view: view(strangers).ok(), stored_witness_key: keys::stored_witness_key() }
}

pub fn view(strangers: &[NodeName]) -> Result<View, String> {
    let cib = cib_client::live::query_cib().map_err(|error| error.to_string())?;
    Ok(View::read(&cib, cib_client::now(), strangers))
}

pub fn backup() -> Result<(Settings, String), String> {
    let Facts { conf, sbd, starts_at_boot, .. } = all(&[], &[], &[])?;
    let mut cib = cib_client::live::query_cib().map_err(|error| error.to_string())?;
    cib.child_or_insert("status").clear();
    let settings = Settings { conf: conf.unwrap_or_default(), sbd, starts_at_boot, files: files::shared()? };
    Ok((settings, xml::write_indented(&cib)))
}

fn own_addresses() -> nix::Result<BTreeSet<IpAddr>> {
    let addresses = nix::ifaddrs::getifaddrs()?.filter_map(|interface| interface.address);
    Ok(addresses
        .filter_map(|it| {
            it.as_sockaddr_in()
                .map(|v4| IpAddr::from(v4.ip()))
                .or(it.as_sockaddr_in6().map(|v6| v6.ip().into()))
        })
        .collect())
}

fn resolve(host: &str) -> Vec<IpAddr> {
    (host, 0).to_socket_addrs().into_iter().flatten().map(|it| it.ip()).take(ADDRESSES_MAX).collect()
}

fn watchdog(host: &Host) -> Watchdog {
    let device = host.sbd_settings().remove("SBD_WATCHDOG_DEV").filter(|path| !path.is_empty());
    let device = device.unwrap_or_else(|| "/dev/watchdog".to_owned());
    Watchdog {
        exists: Path::new(&device).exists(),
        is_software: runtime::watchdog::is_softdog_configured(),
        blacklist: runtime::watchdog::blacklists(Path::new("/"))
            .first()
            .map(|path| path.display().to_string()),
        driver: runtime::watchdog::configured_driver().unwrap_or_default(),
        device,
    }
}

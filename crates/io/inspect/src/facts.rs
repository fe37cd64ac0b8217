// SPDX-License-Identifier: GPL-2.0-or-later
//! Looks for the things that resources need.

use super::firewall::Firewall;
use super::needs::is_volatile;
use super::network::{self, Listener};
use super::packages::Packages;
use super::paths::{Lookup, Paths};
use super::{boot, certificates, images, workers};
use advice::drill::inspection::{Fact, Kind, Outline, Thing};
use advice::names::listed;
use agents::Finder;
use agents::secrets::md5;
use agents::systemd::Definition;
use nix::sys::stat::{major, minor};
use nix::sys::statvfs::{FsFlags, statvfs};
use nix::unistd::{Gid, Group, Uid, User};
use std::fs::Metadata;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::Path;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A file system is full with less than this, and less than a hundredth of its size.
const FREE_BYTES_MIN: u64 = 16 << 20;
/// Limits the outlines in a report, to a quarter of its size.
const OUTLINES_BYTES_MAX: usize = 256 << 10;
/// If one of these is not mounted, its mount point is still there.
const NETWORK_KINDS: [&str; 6] = ["nfs", "cifs", "smb", "ceph", "gfs2", "ocfs2"];

pub(super) struct Host {
    paths: Paths,
    finder: Finder,
    packages: LazyLock<Packages>,
    listeners: LazyLock<Vec<Listener>>,
    firewall: LazyLock<Firewall>,
    outlines_bytes: AtomicUsize,
}

fn has(version: String) -> Fact {
    Fact { version: Some(version), ..Fact::default() }
}

impl Host {
    pub fn new(paths: Paths) -> Host {
        Host {
            paths,
            finder: Finder::from_environment(),
            packages: LazyLock::new(Packages::read),
            listeners: LazyLock::new(network::listeners),
            firewall: LazyLock::new(Firewall::read),
            outlines_bytes: AtomicUsize::new(0),
        }
    }

    pub fn look_for(&self, Thing { kind, name }: &Thing) -> Fact {
        let (units, missing) = (&self.finder.units, || Fact::problem("is missing"));
        let id = |found: nix::Result<Option<u32>>| {
            found.ok().flatten().map_or_else(missing, |id| has(format!("the ID {id}")))
        };
        match kind {
            Kind::Program
            | Kind::Library
            | Kind::Extension
            | Kind::Code
            | Kind::File
            | Kind::Folder
            | Kind::Output
            | Kind::Space
            | Kind::Replication => self.path(*kind, name),
            Kind::Configuration => match name.rsplit_once('/').filter(|(_, last)| last.contains('*')) {
                Some((folder, _)) => {
                    let files = self.paths.matches(name);
                    let outline = self.within_limit(Outline::of_entries(
                        files.iter().filter_map(|it| it.rsplit('/').next()),
                    ));
                    let digest = Some(md5(&files.join("\n")));
                    Fact { digest, outline, version: None, problem: None, ..self.path(*kind, folder) }
                }
                None => self.path(*kind, name),
            },
            Kind::Device => device_path(name).map_or_else(missing, |path| self.path(*kind, &path)),
            Kind::Link => match Path::new(name).symlink_metadata() {
                Ok(found) if !found.is_symlink() => Fact::problem("is taken by a file or folder"),
                _ => Fact::default(),
            },
            Kind::Driver => {
                if has_driver(name) {
                    Fact::default()
                } else {
                    missing()
                }
            }
            Kind::User => id(User::from_name(name).map(|it| it.map(|it| it.uid.as_raw()))),
            Kind::Group => id(Group::from_name(name).map(|it| it.map(|it| it.gid.as_raw()))),
            Kind::Unit => match boot::definition(units, name) {
                Ok(Some(unit)) if unit.file_state.starts_with("masked") => Fact::problem("is masked"),
                Ok(Some(unit)) => self.unit(&unit),
                Ok(None) => Fact::problem("is not installed"),
                Err(why) => Fact::unread(format!("systemd did not answer: {why}")),
            },
            Kind::Port => network::port(&self.listeners, name),
            Kind::Firewall => self.firewall.judge(name),
            Kind::Address => network::bindable(name),
            Kind::Route => network::route(name),
            Kind::Image => images::look_for(&self.paths, units, name),
            Kind::Host => network::host(name),
            Kind::Interface => network::interface(name),
            Kind::Network => network::network(name),
            Kind::IdleUnit | Kind::IdleNamesake => boot::unit(units, name, *kind == Kind::IdleNamesake),
            Kind::IdleMount => boot::mount(&self.paths, units, name),
            Kind::FreeAddress => network::free(name),
            Kind::IdleAddress => boot::address(&self.paths, name),
        }
    }

    /// The drop-ins in `/run` are the cluster's own.
    fn unit(&self, unit: &Definition) -> Fact {
        let files = Vec::from_iter(unit.files.iter().filter(|file| !is_volatile(file)));
        let drop_ins = Vec::from_iter(
            files.iter().filter(|it| it.ends_with(".conf")).filter_map(|it| it.rsplit('/').next()),
        );
        let version = if drop_ins.is_empty() {
            "no drop-in".to_owned()
        } else {
            format!("the drop-in {}", listed(drop_ins))
        };
        let changed_s = files.iter().filter_map(|file| self.paths.metadata(file)).map(|it| it.ctime()).max();
        Fact { changed_s, ..has(version) }
    }

    fn path(&self, kind: Kind, name: &str) -> Fact {
        let (real, lookup) = self.paths.look_up(name);
        let (mount, path) = (self.paths.mount_of(&real), real.to_string_lossy());
        let fact = match lookup {
            Lookup::Found(metadata) => {
                let network =
                    mount.and_then(|(_, kind)| NETWORK_KINDS.into_iter().find(|it| kind.starts_with(it)));
                Fact { changed_s: Some(metadata.ctime()), ..self.found(kind, &path, &metadata, network) }
            }
            // The need for the folder itself reports that, and the service creates its output.
            Lookup::Missing if matches!(kind, Kind::Space | Kind::Output) => Fact::default(),
            Lookup::Missing => Fact::problem("is missing"),
            Lookup::Later => Fact::default(),
            Lookup::Unread(why) => Fact::unread(why),
        };
        Fact {
            real_path: (path != name).then(|| path.to_string()),
            mount_point: mount.map(|(point, _)| point.to_string_lossy().into_owned()),
            ..fact
        }
    }

    fn within_limit(&self, outline: Outline) -> Outline {
        let bytes = outline.to_string().len();
        let fits = self.outlines_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes <= OUTLINES_BYTES_MAX;
        if fits { outline } else { Outline::default() }
    }

    /// Describes the settings in a file.
    fn settings(&self, lines: &[(usize, &str)], is_private: bool) -> Fact {
        let words = Vec::from_iter(lines.iter().flat_map(|(_, line)| line.split_whitespace()));
        let outline = Outline::of_lines(lines.iter().copied());
        let outline = self.within_limit(if is_private { outline.without_keys() } else { outline });
        Fact { digest: Some(md5(&words.join(" "))), outline, is_private, ..Fact::default() }
    }

    fn found(&self, kind: Kind, path: &str, metadata: &Metadata, network: Option<&str>) -> Fact {
        let is_private = metadata.mode() & 0o004 == 0;
        let with_digest =
            |fact| Fact { digest: self.paths.read(path).map(|text| md5(&text)), is_private, ..fact };
        let packaged = || Fact { version: self.packages.of(path), ..Fact::default() };
        match kind {
            Kind::Program if metadata.mode() & 0o111 == 0 => Fact::problem("is not executable"),
            Kind::Program if statvfs(path).is_ok_and(|it| it.flags().contains(FsFlags::ST_NOEXEC)) => {
                Fact::problem("is on a file system with noexec")
            }
            Kind::Program => with_digest(packaged()),
            Kind::Code => with_digest(Fact::default()),
            Kind::Library | Kind::Extension => packaged(),
            Kind::Configuration => {
                let content = self.paths.read(path).map(|text| Fact {
                    expired: certificates::expired(path, &text),
                    ..self.settings(&Vec::from_iter(without_comments(&text)), is_private)
                });
                Fact { version: Some(access(metadata, network)), ..content.unwrap_or_default() }
            }
            Kind::File if certificates::may_be_one(path) => Fact {
                expired: self.paths.read(path).and_then(|text| certificates::expired(path, &text)),
                ..has(access(metadata, network))
            },
            Kind::Space => space(path),
            Kind::Device if metadata.file_type().is_block_device() => disk(metadata.rdev()),
            Kind::Replication => match self.paths.read(path) {
                Some(rules) if !admits_standbys(&rules) => Fact::problem("admits no standby"),
                Some(rules) => self.settings(&for_clients(&rules), true),
                None => Fact::default(),
            },
            Kind::Output if metadata.is_file() => has(format!("the owner {}", owner(metadata))),
            Kind::File if std::fs::read_dir(path).is_ok_and(|mut all| all.next().is_none()) => {
                Fact { is_empty: true, ..has(access(metadata, network)) }
            }
            Kind::File | Kind::Folder => has(access(metadata, network)),
            _ => Fact::default(),
        }
    }
}

/// Returns the other lines that are not empty, with their numbers.
fn without_comments(text: &str) -> impl Iterator<Item = (usize, &str)> {
    (1..).zip(text.lines().map(str::trim)).filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
}

/// Returns the rules of `pg_hba.conf` that are not for standbys. Under PAF, each node rejects its own.
fn for_clients(rules: &str) -> Vec<(usize, &str)> {
    without_comments(rules)
        .filter(|(_, line)| line.split_whitespace().nth(1) != Some("replication"))
        .collect()
}

fn owner(metadata: &Metadata) -> String {
    User::from_uid(Uid::from_raw(metadata.uid()))
        .ok()
        .flatten()
        .map_or(metadata.uid().to_string(), |it| it.name)
}

/// Describes who may use a file. The owner of one that all may read makes no difference.
fn access(metadata: &Metadata, network: Option<&str>) -> String {
    let place = network.map(|kind| format!(" on {kind}")).unwrap_or_default();
    if metadata.is_file() && metadata.mode() & 0o004 != 0 {
        return format!("a mode that lets all read{place}");
    }
    let user = owner(metadata);
    let group = Group::from_gid(Gid::from_raw(metadata.gid()))
        .ok()
        .flatten()
        .map_or(metadata.gid().to_string(), |it| it.name);
    format!("the owner {user}:{group} with the mode {:o}{place}", metadata.mode() & 0o777)
}

fn space(folder: &str) -> Fact {
    match statvfs(folder) {
        Err(error) => Fact::unread(format!("the free space in {folder} could not be read: {error}")),
        Ok(it) if it.flags().contains(FsFlags::ST_RDONLY) => Fact::problem("is read-only"),
        Ok(it) if it.files() > 0 && it.files_available() == 0 => Fact::problem("has no free inode"),
        Ok(it)
            if it.blocks_available()
                < (FREE_BYTES_MIN / it.fragment_size().max(1)).min(it.blocks().div_ceil(100)) =>
        {
            Fact::problem("is full")
        }
        Ok(_) => Fact::default(),
    }
}

/// Reads what the kernel knows of a block device, without opening it (Documentation/ABI/stable/sysfs-block).
fn disk(number: u64) -> Fact {
    let read = |name: &str| {
        let text =
            std::fs::read_to_string(format!("/sys/dev/block/{}:{}/{name}", major(number), minor(number)));
        Some(text.ok()?.trim().to_owned()).filter(|it| !it.is_empty())
    };
    if read("ro").is_some_and(|it| it == "1") {
        return Fact::problem("is read-only");
    }
    // A partition has its disk's ID.
    let id = ["dm/uuid", "wwid", "device/wwid", "../wwid", "../device/wwid"].into_iter().find_map(read);
    Fact { version: id.map(|id| format!("the ID {id}")), ..Fact::default() }
}

/// Returns the path for a device, which may be named by a tag as in mount(8).
pub(super) fn device_path(name: &str) -> Option<String> {
    let Some((tag, value)) = name.split_once('=').filter(|_| !name.starts_with('/')) else {
        return name.starts_with('/').then(|| name.to_owned());
    };
    let link = format!("/dev/disk/by-{}/{value}", tag.to_lowercase());
    if Path::new(&link).exists() {
        return Some(link);
    }
    // udev has no link for a file system that another node has made since this one booted. `mount` then probes the disks too.
    let found = workers::output(
        "blkid",
        &["--cache-file", "/dev/null", "--output", "device", "--match-token", name],
    )?;
    found.lines().next().map(str::to_owned)
}

/// A file system has its driver in the kernel, in a module, or in a helper of mount(8).
fn has_driver(kind: &str) -> bool {
    let lists = |file: &str, word: &str| {
        std::fs::read_to_string(file).is_ok_and(|it| it.split_whitespace().any(|it| it == word))
    };
    let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    lists("/proc/filesystems", kind)
        || lists(&format!("/lib/modules/{}/modules.alias", release.trim()), &format!("fs-{kind}"))
        || Path::new(&format!("/sbin/mount.{kind}")).exists()
}

/// By PostgreSQL's manual, "The pg_hba.conf File". `all` does not match replication.
fn admits_standbys(rules: &str) -> bool {
    rules.lines().any(|line| {
        match Vec::from_iter(line.split('#').next().unwrap_or_default().split_whitespace())[..] {
            [kind, databases, _, address, ref rest @ ..] if kind.starts_with("host") => {
                let is_local = address.starts_with("127.")
                    || ["::1/128", "::1", "localhost", "samehost"].contains(&address);
                databases.split(',').any(|it| it == "replication" || it.starts_with('@'))
                    && !is_local
                    && !rest.contains(&"reject")
            }
            [kind, ..] => kind.starts_with("include"),
            [] => false,
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn facts_name_the_problem() {
        let folder = tempfile::tempdir().unwrap();
        let (host, file) =
            (Host::new(Paths::new([].into()).unwrap()), format!("{}/file", folder.path().display()));
        let problem =
            |kind, name: &str| host.look_for(&Thing { kind, name: name.into() }).problem.unwrap_or_default();
        assert_eq!(problem(Kind::Configuration, &file), "is missing");
        let own = "host replication all 127.0.0.1/32 trust\nhost replication all 10.0.0.1/32 reject\nhost all all all md5\n";
        std::fs::write(&file, own).unwrap();
        assert_eq!(problem(Kind::Program, &file), "is not executable");
        assert_eq!(problem(Kind::Link, &file), "is taken by a file or folder");
        assert_eq!(problem(Kind::Replication, &file), "admits no standby");
        assert!(admits_standbys("hostssl a,replication all 10.0.0.0 255.0.0.0 md5"));
        assert_eq!([problem(Kind::User, "root"), problem(Kind::Driver, "proc")], ["", ""]);
        assert_eq!([problem(Kind::User, "no such"), problem(Kind::Driver, "nofs")], ["is missing"; 2]);
    }
}

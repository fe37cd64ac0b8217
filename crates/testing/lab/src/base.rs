// SPDX-License-Identifier: GPL-2.0-or-later
//! The Debian base layer of all images: Corosync, the usual resource agents, their dependencies and the lab's own
//! files. It has no cluster manager.

use super::image::{layer, lock};
use super::paths::LabPaths;
use super::release::Release;
use super::root::{self, Root};
use anyhow::{Context, Result};
use std::fs::File;
use std::path::Path;
use std::process::Command;

pub const NAME: &str = "base";
const PACKAGES: [&str; 21] = [
    "systemd",
    "systemd-sysv",
    "dbus",
    "ca-certificates",
    "iproute2",
    "iputils-ping",
    "procps",
    "psmisc",
    "lsof",
    "e2fsprogs",
    "kmod",
    "nftables",
    "netcat-openbsd",
    "curl",
    "python3",
    "libxml2-utils",
    "openssh-server",
    "corosync",
    "resource-agents",
    "nginx-light",
    "less",
];

/// Files to install: path, content and mode.
const FILES: [(&str, &str, u32); 6] = [
    ("usr/sbin/fence_lab", include_str!("files/fence_lab"), 0o755),
    ("usr/share/fence_lab.xml", include_str!("files/fence_lab.xml"), 0o644),
    ("etc/systemd/system/lab-address.service", include_str!("files/lab-address.service"), 0o644),
    ("root/.ssh/config", include_str!("files/ssh_config"), 0o600),
    // Containers inside a machine can have neither their own cgroups nor nested overlay file systems.
    ("etc/containers/containers.conf", "[containers]\ncgroups = \"disabled\"\n", 0o644),
    (
        "etc/containers/storage.conf",
        "[storage]\ndriver = \"vfs\"\nrunroot = \"/run/containers/storage\"\ngraphroot = \"/var/lib/containers/storage\"\n",
        0o644,
    ),
];

/// The final set-up script. All machines share one SSH key, the journal survives a power cut, and the host sets each
/// machine's host name.
const SETTLE: &str = r#"
systemctl disable nginx
systemctl enable lab-address ssh corosync
ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
chmod 700 /root/.ssh
mkdir -p /var/log/journal
rm -f /etc/hostname
: > /etc/machine-id
apt-get clean
"#;

/// The file that records the inputs of the base image.
pub const RECIPE: &str = "base.recipe";

fn recipe(release: Release) -> String {
    format!("{} {PACKAGES:?} {FILES:?} {SETTLE}", release.name())
}

/// Builds the base image unless it is up to date. Concurrent callers wait for the first.
pub fn ensure_made(paths: &LabPaths) -> Result<()> {
    let folder = layer(paths, NAME);
    let turn = File::create(paths.images().join("base.turn"))?;
    turn.lock().context("cannot take the build lock of the base image")?;
    let recipe = paths.images().join(RECIPE);
    if std::fs::read_to_string(&recipe).is_ok_and(|made| made == self::recipe(paths.release())) {
        return Ok(());
    }
    let _mine = lock(paths, NAME, true)?;
    println!("building the base image (once; takes two to three minutes)");
    let (fresh, log) = (paths.images().join("base.new"), paths.images().join("base.log"));
    root::remove(&fresh)?;
    debootstrap(paths.release(), &fresh, &log)?;
    for (path, text, mode) in FILES {
        let path = fresh.join(path);
        std::fs::create_dir_all(path.parent().context("the file has no parent directory")?)?;
        std::fs::write(&path, text)?;
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(mode))?;
    }
    std::fs::write(fresh.join("etc/resolv.conf"), "")?;
    let root = Root::open(&fresh, &log)?;
    root.run(&["sh", "-ec", SETTLE])?;
    root.close()?;
    root::remove(&recipe)?;
    root::remove(&folder)?;
    std::fs::rename(&fresh, folder)?;
    Ok(std::fs::write(recipe, self::recipe(paths.release()))?)
}

fn debootstrap(release: Release, folder: &Path, log: &Path) -> Result<()> {
    let out = File::create(log).with_context(|| format!("cannot create {}", log.display()))?;
    let mut command = Command::new("debootstrap");
    command
        .args(["--variant=minbase", &format!("--include={}", PACKAGES.join(",")), release.name()])
        .arg(folder);
    command.stdin(std::process::Stdio::null()).stdout(out.try_clone()?).stderr(out).envs(root::proxy());
    root::logged(&mut command, log)
}

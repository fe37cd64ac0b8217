// SPDX-License-Identifier: GPL-2.0-or-later
//! The Debian that all images have in common: Corosync, the usual resource agents, what they need, and what makes a machine of
//! a lab out of it. No cluster manager.

use super::image::{layer, lock};
use super::place::Place;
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

/// What is put in, where, and whether it can be run.
const FILES: [(&str, &str, u32); 6] = [
    ("usr/sbin/fence_lab", include_str!("files/fence_lab"), 0o755),
    ("usr/share/fence_lab.xml", include_str!("files/fence_lab.xml"), 0o644),
    ("etc/systemd/system/lab-address.service", include_str!("files/lab-address.service"), 0o644),
    ("root/.ssh/config", include_str!("files/ssh_config"), 0o600),
    // Containers in machines: they may have no control groups of their own, and no layers over layers.
    ("etc/containers/containers.conf", "[containers]\ncgroups = \"disabled\"\n", 0o644),
    (
        "etc/containers/storage.conf",
        "[storage]\ndriver = \"vfs\"\nrunroot = \"/run/containers/storage\"\ngraphroot = \"/var/lib/containers/storage\"\n",
        0o644,
    ),
];

/// What is done in there at last. One key lets every machine into every other. The journal outlives a power cut; the name of a
/// machine is its host's to give.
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

/// The file that says what it was made from.
pub const RECIPE: &str = "base.recipe";

fn recipe(release: Release) -> String {
    format!("{} {PACKAGES:?} {FILES:?} {SETTLE}", release.name())
}

/// Makes it unless it is there. Whoever comes second waits for the first.
pub fn ensure_made(place: &Place) -> Result<()> {
    let folder = layer(place, NAME);
    let turn = File::create(place.images().join("base.turn"))?;
    turn.lock().context("cannot wait for another one who makes the base image")?;
    let recipe = place.images().join(RECIPE);
    if std::fs::read_to_string(&recipe).is_ok_and(|made| made == self::recipe(place.release())) {
        return Ok(());
    }
    let _mine = lock(place, NAME, true)?;
    println!("making what all images have in common: two to three minutes, once");
    let (fresh, log) = (place.images().join("base.new"), place.images().join("base.log"));
    root::remove(&fresh)?;
    debootstrap(place.release(), &fresh, &log)?;
    for (path, text, mode) in FILES {
        let path = fresh.join(path);
        std::fs::create_dir_all(path.parent().context("a file without a folder")?)?;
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
    Ok(std::fs::write(recipe, self::recipe(place.release()))?)
}

fn debootstrap(release: Release, folder: &Path, log: &Path) -> Result<()> {
    let out = File::create(log).with_context(|| format!("cannot make {}", log.display()))?;
    let mut command = Command::new("debootstrap");
    command
        .args(["--variant=minbase", &format!("--include={}", PACKAGES.join(",")), release.name()])
        .arg(folder);
    command.stdin(std::process::Stdio::null()).stdout(out.try_clone()?).stderr(out).envs(root::proxy());
    root::logged(&mut command, log)
}

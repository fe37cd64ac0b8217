// SPDX-License-Identifier: GPL-2.0-or-later
//! The commands of the witness's own machine: `serve`, `invite`, `list` and `revoke`.

use crate::block_on;
use crate::invitation::Invitation;
use diagnostics::Failure;
use model::ExitCode;
use nix::errno::Errno;
use nix::sys::socket::{AddressFamily, SockFlag, SockType, socket};
use nix::unistd::{Gid, Uid, geteuid, getuid, seteuid, setgid, setgroups, setresuid};
use output::confirm::confirm;
use output::{Entry, Output};
use std::fs::File;
use std::io::{self, ErrorKind, IsTerminal, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::time::Duration;
use witness_server::{Folder, Guest, Server};
use witness_store::Address;
use witness_store::wire::DEFAULT_PORT;

/// With `DynamicUser=`, the folder's owner cannot pass through its parent (systemd.exec(5), `StateDirectory=`).
const CURRENT_FOLDER: &str = "/proc/self/cwd";
/// A command may follow the server's first start at once.
const START_POLLS: u32 = 50;
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Root becomes the folder's owner. So the server can read what it writes, and no link in there can mislead it. It can return to
/// its real user ID.
fn enter(path: &Path) -> io::Result<Folder> {
    let Some(owner) = path.metadata().ok().filter(|owner| geteuid().is_root() && owner.uid() != 0) else {
        return Ok(Folder::new(path));
    };
    std::env::set_current_dir(path)?;
    setgroups(&[])?;
    setgid(Gid::from_raw(owner.gid()))?;
    seteuid(Uid::from_raw(owner.uid()))?;
    Ok(Folder::new(CURRENT_FOLDER))
}

fn failure(path: &Path) -> impl Fn(io::Error) -> Failure {
    move |error| {
        let code = match error.kind() {
            ErrorKind::PermissionDenied => ExitCode::INSUFFICIENT_PRIV,
            ErrorKind::AlreadyExists => ExitCode::EXISTS,
            ErrorKind::InvalidInput => ExitCode::USAGE,
            _ => ExitCode::ERROR,
        };
        Failure::new(code, error.to_string().replace(CURRENT_FOLDER, &path.to_string_lossy()))
    }
}

/// Returns the folder of a server that has run, and its port.
fn open(path: &Path) -> Result<(Folder, u16), Failure> {
    let exists = path
        .try_exists()
        .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())));
    let polls = if exists.map_err(failure(path))? { START_POLLS } else { 0 };
    let folder = enter(path).map_err(failure(path))?;
    for _ in 0..polls {
        match folder.port().map_err(failure(path))? {
            Some(port) => return Ok((folder, port)),
            None => std::thread::sleep(POLL_INTERVAL),
        }
    }
    let text = format_args!(
        "no witness has run in {}; start it: systemctl enable --now systole-witness",
        path.display()
    );
    Err(Failure::new(ExitCode::UNAVAILABLE, text))
}

fn any_address() -> IpAddr {
    match socket(AddressFamily::Inet6, SockType::Stream, SockFlag::SOCK_CLOEXEC, None) {
        Err(Errno::EAFNOSUPPORT) => Ipv4Addr::UNSPECIFIED.into(),
        _ => Ipv6Addr::UNSPECIFIED.into(),
    }
}

pub fn serve(path: &Path, listen: Option<SocketAddr>, out: &mut Output<'_>) -> Result<(), Failure> {
    let folder = enter(path).map_err(failure(path))?;
    let owner = geteuid();
    setresuid(owner, owner, owner).map_err(|error| failure(path)(error.into()))?;
    block_on(async {
        let address = listen.unwrap_or_else(|| (any_address(), DEFAULT_PORT).into());
        let server = Server::bind(folder.clone(), address).map_err(failure(path))?;
        let (address, fingerprint) =
            (server.address().map_err(failure(path))?, folder.fingerprint().map_err(failure(path))?);
        out.info(format_args!("Listening on {address} with the certificate {fingerprint}"))?;
        out.flush()?;
        match server.serve().await {}
    })?
}

/// Returns `HOST:PORT` for a URL; `None` unless that is safe in a shell's quotes.
fn authority(address: &str, port: u16) -> Option<String> {
    let is_plain = address.chars().all(|letter| letter.is_ascii_alphanumeric() || ".-_:[]".contains(letter));
    let authority = match address.parse::<IpAddr>() {
        Ok(ip) => SocketAddr::new(ip, port).to_string(),
        Err(_) if address.contains(':') && !address.ends_with(']') => address.to_owned(),
        Err(_) => format!("{address}:{port}"),
    };
    (is_plain && Address::of_record(&format!("systole://{authority}/name/record")).is_ok())
        .then_some(authority)
}

/// A terminal does not get the key, which would stay in its scrollback and in recordings. The invitation then goes into a file.
pub fn invite(path: &Path, name: &str, address: Option<&str>, out: &mut Output<'_>) -> Result<(), Failure> {
    if !io::stdout().is_terminal() {
        let invitation = make_invitation(path, name, address)?;
        let line = invitation.line();
        out.add_once(entry(&invitation).attr("key", &invitation.key).attr("command", &line));
        return out.info(format_args!(
            "Run this as root on one node of {name}. It has the key, which cannot be shown again.\n{line}"
        ));
    }
    let short = format!("{}.invitation", name.replace('/', "_"));
    let file = std::path::absolute(&short).map_err(failure(path))?;
    let unwritable = |error: io::Error| {
        let why = diagnostics::os_error_text(&error);
        Failure::new(ExitCode::CANTCREAT, format_args!("cannot write the invitation into {short}: {why}"))
    };
    let mut draft =
        File::options().write(true).create_new(true).mode(0o600).open(&file).map_err(unwritable)?;
    let invitation = make_invitation(path, name, address).inspect_err(|_| {
        // The failure says more than an empty file that stays.
        let _ = seteuid(getuid()).map(|()| std::fs::remove_file(&file));
    })?;
    writeln!(draft, "{}", invitation.line()).and_then(|()| draft.sync_all()).map_err(unwritable)?;
    out.add_once(entry(&invitation).attr("file", file.display().to_string()));
    out.info(format_args!(
        "The invitation is in {}. It has the key, so move it to one node of {name}, and delete it after this:\n\
         systole witness add {short}",
        file.display()
    ))
}

fn make_invitation(path: &Path, name: &str, address: Option<&str>) -> Result<Invitation, Failure> {
    let (folder, port) = open(path)?;
    let authority = authority(&address.map_or_else(compat::host_name, str::to_owned), port)
        .ok_or_else(|| Failure::usage("--address takes a host's name or address, and perhaps a port"))?;
    let certificate = Some(folder.fingerprint().map_err(failure(path))?.to_string());
    let (key, url) = (folder.invite(name).map_err(failure(path))?, format!("systole://{authority}/{name}"));
    Ok(Invitation { key, url, certificate })
}

fn entry(invitation: &Invitation) -> Entry {
    Entry::new("invitation")
        .attr("url", &invitation.url)
        .attr_opt("certificate", invitation.certificate.as_ref())
}

pub fn list(path: &Path, out: &mut Output<'_>) -> Result<(), Failure> {
    let guests = open(path)?.0.guests().map_err(failure(path))?;
    if guests.is_empty() {
        out.info("No cluster has been invited")?;
    }
    for Guest { name, records } in guests {
        let mut entry = Entry::new("cluster").attr("name", &name);
        if records.is_empty() {
            out.info(format_args!("{name}: no record"))?;
        }
        for (record, written) in records {
            let age_s = u32::try_from(written.elapsed().unwrap_or_default().as_secs()).unwrap_or(u32::MAX);
            out.info(format_args!("{name}: {record}, written {age_s} s ago"))?;
            entry = entry.item(Entry::new("record").attr("name", record).attr("age_s", age_s));
        }
        out.add([entry]);
    }
    Ok(())
}

pub fn revoke(path: &Path, name: &str, is_confirmed: bool, out: &mut Output<'_>) -> Result<(), Failure> {
    let (folder, _) = open(path)?;
    let guest = folder.guests().map_err(failure(path))?.into_iter().find(|guest| guest.name == name);
    let guest =
        guest.ok_or_else(|| Failure::new(ExitCode::NOSUCH, format_args!("{name} has not been invited")))?;
    if !is_confirmed && !guest.records.is_empty() {
        confirm(&format!("{name} has a record here, and will lose its witness"), out)?;
    }
    folder.revoke(name).map_err(failure(path))?;
    out.info(format_args!("The key and the records of {name} are deleted"))
}

#[cfg(test)]
mod tests {
    use super::authority;

    #[test]
    fn an_address_gets_the_port_unless_it_has_one() {
        for (address, expected) in
            [("w", "w:7"), ("w:8", "w:8"), ("::1", "[::1]:7"), ("[::1]", "[::1]:7"), ("[::1]:8", "[::1]:8")]
        {
            assert_eq!(authority(address, 7).as_deref(), Some(expected));
        }
        for wrong in ["", "w/x", "$(w)", "w:port", "u@w"] {
            assert_eq!(authority(wrong, 7), None, "{wrong}");
        }
    }
}

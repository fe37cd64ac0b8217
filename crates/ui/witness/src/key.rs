// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the key and the certificate for a new witness. No option takes the key itself, which would show in the list of processes.

use crate::invitation::Invitation;
use diagnostics::Failure;
use model::ExitCode;
use model::witness::Place;
use std::fs::File;
use std::io::{self, BufRead, BufReader, IsTerminal, Read};
use std::path::{Path, PathBuf};
use tls::Trust;
use witness_store::{Address, Kind};

const KEY_BYTES_MAX: u64 = 1024;
/// The authorities become a cluster option.
const CERTIFICATE_BYTES_MAX: u64 = 16 << 10;

#[derive(Clone, Default, clap::Args)]
pub struct Credentials {
    /// Check the witness by this SHA-256 fingerprint, or by the authority in this PEM file (default: by the system's authorities)
    #[arg(long, value_name = "FINGERPRINT|FILE")]
    certificate: Option<String>,
    /// Read the key from the first line of this file
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// Take the key from SYSTOLE_WITNESS_KEY or, for a bucket, from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
    #[arg(long, conflicts_with = "key_file")]
    key_from_env: bool,
    /// The key of an invitation.
    #[arg(skip)]
    given: Option<String>,
}

impl From<&Invitation> for Credentials {
    fn from(invitation: &Invitation) -> Credentials {
        let (certificate, given) = (invitation.certificate.clone(), Some(invitation.key.clone()));
        Credentials { certificate, given, ..Credentials::default() }
    }
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Credentials").field("certificate", &self.certificate).finish_non_exhaustive()
    }
}

impl Credentials {
    /// Returns the URL and the credentials for an argument that is either a URL or names the file of an invitation.
    pub fn resolve(&self, argument: &str) -> Result<(String, Credentials), Failure> {
        if argument.contains("://") {
            return Ok((argument.to_owned(), self.clone()));
        }
        let invitation = Invitation::read(argument.as_ref()).map_err(|why| {
            Failure::usage(format_args!(
                "expected systole://HOST:PORT/NAME, https://HOST/BUCKET, or a file with the invitation: {why}"
            ))
        })?;
        if self.certificate.is_some() || self.key_file.is_some() || self.key_from_env {
            return Err(Failure::usage("an invitation has its own key and certificate"));
        }
        Ok((invitation.url.clone(), Credentials::from(&invitation)))
    }

    pub fn place(&self, address: &Address) -> Result<Place, Failure> {
        let certificate = self.trust()?.to_string();
        Ok(Place {
            url: address.to_string(),
            secret: self.key(address.kind())?.trim().to_owned(),
            certificate,
        })
    }

    fn trust(&self) -> Result<Trust, Failure> {
        let Some(argument) = &self.certificate else { return Ok(Trust::System) };
        if let Ok(pinned @ Trust::Pinned(_)) = argument.parse() {
            return Ok(pinned);
        }
        let mut text = String::new();
        let read = File::open(argument)
            .and_then(|file| file.take(CERTIFICATE_BYTES_MAX + 1).read_to_string(&mut text));
        let problem = match (read, text.parse()) {
            (Err(error), _) => error.to_string(),
            (Ok(bytes), _) if bytes as u64 > CERTIFICATE_BYTES_MAX => "it has over 16 KiB".to_owned(),
            (Ok(_), Ok(trust @ Trust::Authorities(_))) => return Ok(trust),
            (Ok(_), _) => "it has no certificate".to_owned(),
        };
        Err(Failure::usage(format_args!(
            "--certificate is neither a SHA-256 fingerprint nor a PEM file: {problem}"
        )))
    }

    fn key(&self, kind: Kind) -> Result<String, Failure> {
        if let Some(key) = &self.given {
            return Ok(key.clone());
        }
        if self.key_from_env {
            return from_environment(kind);
        }
        let line = match &self.key_file {
            Some(path) => cib_client::read_secret(path).and_then(|text| first_line(text.as_bytes())),
            None if io::stdin().is_terminal() => {
                cib_client::ask_for_password("Key (not shown): ").and_then(|line| first_line(line.as_bytes()))
            }
            None => first_line(io::stdin()),
        };
        let source = self.key_file.as_deref().unwrap_or(Path::new("standard input")).display();
        match line {
            Ok(line) if !line.trim().is_empty() => Ok(line),
            Ok(_) => Err(Failure::usage(format_args!("expected the key in the first line of {source}"))),
            Err(error) => Err(Failure::new(ExitCode::NOINPUT, format_args!("cannot read {source}: {error}"))),
        }
    }
}

fn from_environment(kind: Kind) -> Result<String, Failure> {
    let variable = |name| {
        let value = std::env::var(name).ok().filter(|value| !value.is_empty());
        value.ok_or_else(|| Failure::usage(format_args!("{name} is not set")))
    };
    match (variable("SYSTOLE_WITNESS_KEY"), kind) {
        (Err(_), Kind::Bucket) if variable("AWS_SESSION_TOKEN").is_ok() => {
            Err(Failure::usage("AWS_SESSION_TOKEN is set, but a witness needs a key that does not expire"))
        }
        (Err(_), Kind::Bucket) => {
            Ok(format!("{}:{}", variable("AWS_ACCESS_KEY_ID")?, variable("AWS_SECRET_ACCESS_KEY")?))
        }
        (own, _) => own,
    }
}

fn first_line(source: impl Read) -> io::Result<String> {
    let mut line = String::new();
    match BufReader::new(source.take(KEY_BYTES_MAX + 1)).read_line(&mut line)? as u64 {
        ..=KEY_BYTES_MAX => Ok(line),
        _ => Err(io::Error::other(format!("a key has at most {KEY_BYTES_MAX} bytes"))),
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! The demo's example service.
//!
//! `lab-service journal FILE` appends a line to shared data twenty times a second. `lab-service web ADDRESS FILE`
//! serves its node name and the last journal line over HTTP on a loopback address. Both exit on SIGTERM.

use crate::trace::now_us;
use anyhow::{Context, Result, bail};
use model::ExitCode;
use std::ffi::OsString;
use std::fs::OpenOptions;
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::time::Duration;

/// The interval between journal lines.
pub const BEAT: Duration = Duration::from_millis(50);

pub fn main(arguments: Vec<OsString>) -> ExitCode {
    let words: Vec<String> = arguments.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let result = match words.as_slice() {
        [_, "journal", file] => journal(Path::new(file)),
        [_, "web", address, file] => web(address, Path::new(file)),
        _ => {
            eprintln!("Usage: lab-service journal FILE | lab-service web ADDRESS FILE");
            return ExitCode::USAGE;
        }
    };
    match result {
        Ok(()) => ExitCode::OK,
        Err(error) => {
            eprintln!("lab-service: {error:#}");
            ExitCode::ERROR
        }
    }
}

fn node() -> String {
    std::env::var("SYSTOLE_NODE").unwrap_or_else(|_| "?".to_owned())
}

fn journal(file: &Path) -> Result<()> {
    let mut out = OpenOptions::new()
        .create(true)
        .append(true)
        .open(file)
        .with_context(|| format!("cannot open {}", file.display()))?;
    let (node, pid) = (node(), std::process::id());
    for number in 1u64.. {
        let now = now_us();
        out.write_all(
            format!("{}.{:06} {node} {pid} {number}\n", now / 1_000_000, now % 1_000_000).as_bytes(),
        )?;
        std::thread::sleep(BEAT);
    }
    Ok(())
}

fn web(address: &str, file: &Path) -> Result<()> {
    let address: SocketAddr = address.parse().with_context(|| format!("invalid address '{address}'"))?;
    if !address.ip().is_loopback() {
        bail!("{address} is not a loopback address; the demo service is local only");
    }
    let listener = TcpListener::bind(address).with_context(|| format!("cannot listen on {address}"))?;
    for stream in listener.incoming().flatten() {
        // A failed client connection must not stop the server.
        let _ = serve(stream, file);
    }
    Ok(())
}

fn serve(mut stream: TcpStream, file: &Path) -> Result<()> {
    stream.set_read_timeout(Some(Duration::from_secs(1)))?;
    let mut request = String::new();
    BufReader::new((&stream).take(4096)).read_line(&mut request)?;
    let body =
        format!("served by {} (process {}); last entry: {}\n", node(), std::process::id(), last_line(file));
    write!(
        stream,
        "HTTP/1.0 200 OK\r\nContent-Type: text/plain\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )?;
    Ok(())
}

fn last_line(file: &Path) -> String {
    let read = || -> std::io::Result<String> {
        let mut file = std::fs::File::open(file)?;
        let start = file.seek(SeekFrom::End(0))?.saturating_sub(256);
        file.seek(SeekFrom::Start(start))?;
        let mut tail = String::new();
        file.read_to_string(&mut tail)?;
        Ok(tail.lines().next_back().unwrap_or_default().to_owned())
    };
    read().unwrap_or_default()
}

/// Sends an HTTP request, and returns the serving node; `None` on error or timeout.
pub fn ask(address: SocketAddr, timeout: Duration) -> Option<String> {
    let mut stream = TcpStream::connect_timeout(&address, timeout).ok()?;
    stream.set_read_timeout(Some(timeout)).ok()?;
    stream.write_all(b"GET / HTTP/1.0\r\n\r\n").ok()?;
    let mut answer = String::new();
    stream.take(4096).read_to_string(&mut answer).ok()?;
    let served_by = answer.split("served by ").nth(1)?;
    Some(served_by.split_whitespace().next()?.to_owned())
}

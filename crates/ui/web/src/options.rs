// SPDX-License-Identifier: GPL-2.0-or-later
//! The program: its options, and what it begins.

use crate::app::App;
use crate::server::Server;
use crate::session::{Login, secret};
use crate::{link, tls};
use clap::{CommandFactory, FromArgMatches, Parser, ValueEnum};
use model::ExitCode;
use std::ffi::{CString, OsString};
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use watch::{Site, Watch};

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum How {
    /// What they do is done as whoever started the page.
    Key,
    /// What they do is done as them; only root can have that.
    Password,
}

#[derive(Parser)]
#[command(
    name = "systole web",
    about = "The cluster in a browser: how it is, why, and what a change would do"
)]
#[command(
    after_help = "Started by root, users of this machine log in with their passwords: those in the group haclient, and \
root. What they change is changed with their own rights, which the CIB's ACLs may limit. Started by anybody else, it prints an \
address with a key, and who has that acts as who started it.

Without a setting only this machine is served. Others are served by TLS alone, with a certificate that is made if there is none."
)]
struct Arguments {
    /// Serve this address
    #[arg(long, value_name = "ADDRESS:PORT", default_value = "127.0.0.1:7631")]
    listen: SocketAddr,
    /// Serve metrics, and nothing else, at this address, to all who ask, without TLS
    #[arg(long, value_name = "ADDRESS:PORT")]
    metrics: Option<SocketAddr>,
    /// The certificate, as PEM
    #[arg(long, value_name = "FILE", default_value = "/var/lib/systole/web.crt")]
    certificate: PathBuf,
    /// Its key, as PEM
    #[arg(long, value_name = "FILE", default_value = "/var/lib/systole/web.key")]
    key: PathBuf,
    /// How people log in: by the key that is printed, or by their passwords on this machine [default: password for root]
    #[arg(long, value_name = "HOW")]
    login: Option<How>,
    /// Only show the cluster: change nothing, whoever asks
    #[arg(long)]
    read_only: bool,
    /// Make changes also where Pacemaker's daemons run the cluster; else it is only shown there
    #[arg(long)]
    change_pacemaker: bool,
}

/// Its definition, for the man page and completion.
pub fn command() -> clap::Command {
    Arguments::command().name("web").override_usage("systole web [OPTION...]")
}

/// The program.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    let understood =
        command().try_get_matches_from(arguments).and_then(|matches| Arguments::from_arg_matches(&matches));
    let arguments = match understood {
        Ok(arguments) => arguments,
        Err(error) => {
            let _ = error.print();
            return if error.use_stderr() { ExitCode::USAGE } else { ExitCode::OK };
        }
    };
    match run(&arguments) {
        Ok(()) => ExitCode::OK,
        Err(why) => {
            eprintln!("web: {why}");
            ExitCode::ERROR
        }
    }
}

fn run(arguments: &Arguments) -> Result<(), String> {
    let text = |error: std::io::Error| error.to_string();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(text)?;
    let bind = |address: SocketAddr| {
        let bound = runtime.block_on(TcpListener::bind(address));
        bound.map_err(|error| format!("cannot serve {address}: {error} (--listen and --metrics name others)"))
    };
    let listener = bind(arguments.listen)?;
    let metrics = arguments.metrics.map(bind).transpose()?;
    let address = listener.local_addr().map_err(text)?;
    let far = !address.ip().is_loopback();
    let tls = far.then(|| {
        let host = nix::unistd::gethostname().map(|name| name.to_string_lossy().into_owned());
        let names = vec![host.unwrap_or_default(), "localhost".to_owned(), address.ip().to_string()];
        let names = names.into_iter().filter(|name| !name.is_empty()).collect();
        tls::acceptor(&arguments.certificate, &arguments.key, names)
    });
    let tls = tls.transpose()?;
    let is_root = nix::unistd::geteuid().is_root();
    let login = match arguments.login {
        Some(How::Password) if !is_root => {
            return Err("only root can check passwords: use --login=key".into());
        }
        Some(How::Key) => Login::Key(secret()),
        None if !is_root => Login::Key(secret()),
        Some(How::Password) | None => Login::Pam,
    };
    let watch = Watch::start(Site::here().map_err(text)?).map_err(text)?;
    // Who opens the page at once is to see something.
    let mut sights = watch.subscribe();
    let first = async { tokio::time::timeout(Duration::from_secs(1), sights.changed()).await };
    let _late = runtime.block_on(first);
    match (&login, far) {
        (Login::Key(key), false) => println!("{}", link(&address, key)),
        (Login::Key(key), true) => println!("{}", link(&address, key).replacen("http:", "https:", 1)),
        (Login::Pam, false) => println!("http://{address}/"),
        (Login::Pam, true) => println!("https://{address}/"),
    }
    let mut app = App::new(watch, login);
    app.read_only = arguments.read_only;
    app.changes_pacemaker = arguments.change_pacemaker;
    app.only_loopback = !far;
    app.is_secure = far;
    app.port = address.port();
    let app = Arc::new(app);
    runtime.block_on(async {
        if let Some(listener) = metrics {
            tokio::spawn(Arc::new(Server::of_metrics(Arc::clone(&app))).serve(listener, None));
        }
        let serve = Arc::new(Server::new(app)).serve(listener, tls);
        let mut terminate =
            tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate()).map_err(text)?;
        tokio::select! {
            () = serve => Ok(()),
            _ = terminate.recv() => Ok(()),
            interrupted = tokio::signal::ctrl_c() => interrupted.map_err(text),
        }
    })
}

/// Runs one of our tools as a user, which only root can: `as-user USER TOOL [ARGUMENT]...`. From then on the kernel tells every
/// daemon that this is that user, and nobody else.
pub fn as_user(arguments: Vec<OsString>) -> ExitCode {
    let (Some(name), Some(tool)) = (arguments.get(1).and_then(|name| name.to_str()), arguments.get(2)) else {
        eprintln!("Usage: as-user USER TOOL [ARGUMENT]...");
        return ExitCode::USAGE;
    };
    if let Err(error) = become_user(name) {
        eprintln!("as-user: cannot become {name}: {error}");
        return ExitCode::INSUFFICIENT_PRIV;
    }
    let program = std::env::current_exe().unwrap_or_else(|_| PathBuf::from("systole"));
    let error = std::process::Command::new(program).arg0(tool).args(arguments.iter().skip(3)).exec();
    eprintln!("as-user: cannot run {}: {error}", tool.display());
    ExitCode::ERROR
}

fn become_user(name: &str) -> Result<(), String> {
    let text = |error: nix::Error| error.desc().to_owned();
    let user = nix::unistd::User::from_name(name).map_err(text)?.ok_or("there is no such user")?;
    let c_name = CString::new(name).map_err(|error| error.to_string())?;
    // In this order: who is no longer root can change nothing of it any more.
    nix::unistd::initgroups(&c_name, user.gid).map_err(text)?;
    nix::unistd::setgid(user.gid).map_err(text)?;
    nix::unistd::setuid(user.uid).map_err(text)
}

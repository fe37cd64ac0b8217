// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole web`: the cluster in a browser, an API behind it, and metrics.
//!
//! Decides: who is served where, and what a stranger can take of us. Given: a cluster that is watched (`watch`). Leaves to
//! others: every word about the cluster (`tools`, `advice`), every right (PAM and the daemons).

mod api;
mod app;
mod bench;
mod guard;
mod metrics;
mod options;
mod page;
mod reply;
mod routes;
mod server;
mod session;
mod shape;
mod tls;

pub use bench::{Bench, Machine};
pub use options::{as_user, command, main};

use app::App;
use server::Server;
use session::{Login, secret};
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;
use watch::{Site, Watch};

/// Serves a cluster that is there to be tried out, for as long as this process lives: on loopback, at a free port, with these
/// machines to be switched off and on. Returns the page's address, with the key in it.
pub fn demonstrate(site: Site, bench: Arc<dyn Bench>) -> std::io::Result<String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let listener = runtime.block_on(TcpListener::bind(SocketAddr::from(([127, 0, 0, 1], 0))))?;
    let address = listener.local_addr()?;
    let key = secret();
    let mut app = App::new(Watch::start(site)?, Login::Key(key.clone()));
    app.bench = Some(bench);
    app.port = address.port();
    let server = Arc::new(Server::new(Arc::new(app)));
    let serve = move || runtime.block_on(server.serve(listener, None));
    std::thread::Builder::new().name("web".into()).spawn(serve)?;
    Ok(link(&address, &key))
}

/// Where the page is opened. What stands behind `#` never leaves the browser, so no log has the key.
fn link(address: &SocketAddr, key: &str) -> String {
    format!("http://{address}/#key={key}")
}

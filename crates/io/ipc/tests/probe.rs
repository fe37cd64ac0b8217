// SPDX-License-Identifier: GPL-2.0-or-later
//! The liveness check of a server.

use crate::common::Place;
use ipc::{ClientOptions, ConnectError, Dialect, Probe, ServerOptions, Sockets};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use std::time::Duration;

fn impatient(place: &Place) -> ClientOptions {
    ClientOptions { connect_timeout: Duration::from_millis(200), ..place.client_options(Dialect::Multipart) }
}

#[tokio::test]
async fn a_probe_is_no_client_and_follows_the_server() {
    let (place, mut probe) = (Place::new(), Probe::default());
    let options = place.client_options(Dialect::Multipart);
    for _ in 0..2 {
        let (server, mut events) = place.serve(place.server_options());
        for _ in 0..3 {
            assert_eq!(probe.check("cib_rw", &options).await.unwrap().pid, std::process::id());
        }
        assert!(events.try_recv().is_err());
        server.close(Duration::ZERO).await;
        let error = probe.check("cib_rw", &options).await.unwrap_err();
        assert!(matches!(error, ConnectError::NotRunning { .. }), "{error}");
    }
}

#[test]
fn a_hung_server_fails_every_check_until_it_continues() {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (place, mut probe, daemon, supervisor) = (Place::new(), Probe::default(), runtime(), runtime());
    let _server = daemon.block_on(async { place.serve(place.server_options()) });
    for is_hung in [false, true, true, false, false] {
        let options = if is_hung { impatient(&place) } else { place.client_options(Dialect::Multipart) };
        let (running, stop) = tokio::sync::oneshot::channel::<()>();
        let result = std::thread::scope(|scope| {
            if !is_hung {
                scope.spawn(|| daemon.block_on(stop));
            }
            let _running = running;
            supervisor.block_on(probe.check("cib_rw", &options))
        });
        match result {
            Err(ConnectError::Timeout { .. }) if is_hung => {}
            Ok(_) if !is_hung => {}
            other => panic!("hung: {is_hung}, {other:?}"),
        }
    }
}

#[tokio::test]
async fn a_removed_socket_file_fails_the_next_check() {
    let (place, mut probe) = (Place::new(), Probe::default());
    let sockets = Sockets::Files(vec![place.folder.path().to_owned()]);
    let _server = place.serve(ServerOptions { sockets: sockets.clone(), ..place.server_options() });
    let options = ClientOptions { sockets, ..place.client_options(Dialect::Multipart) };
    probe.check("cib_rw", &options).await.unwrap();
    std::fs::remove_file(place.folder.path().join(format!("{}cib_rw", place.prefix))).unwrap();
    assert!(probe.check("cib_rw", &options).await.is_err());
}

#[tokio::test]
async fn a_server_without_descriptors_fails_the_check_once_a_client_is_waiting() {
    if !dev_support::is_rerun() {
        // The limit applies to the whole process.
        let output = dev_support::rerun_command(&[], std::env::current_exe().unwrap()).output().unwrap();
        return assert!(output.status.success(), "{output:?}");
    }
    let (place, mut probe) = (Place::new(), Probe::default());
    let (_server, options) = (place.serve(place.server_options()), place.client_options(Dialect::Multipart));
    probe.check("cib_rw", &options).await.unwrap();
    setrlimit(Resource::RLIMIT_NOFILE, 64, getrlimit(Resource::RLIMIT_NOFILE).unwrap().1).unwrap();
    let mut files = Vec::from_iter(std::iter::from_fn(|| std::fs::File::open("/dev/null").ok()));
    probe.check("cib_rw", &options).await.expect("a kept connection needs no descriptor");

    // The client takes the last descriptor, so the server cannot accept it.
    files.pop();
    assert!(ipc::Client::connect("cib_rw", &impatient(&place)).await.is_err());
    // Without this, the probe's new connection would get the descriptors of its old one.
    setrlimit(Resource::RLIMIT_NOFILE, 3, getrlimit(Resource::RLIMIT_NOFILE).unwrap().1).unwrap();
    assert!(probe.check("cib_rw", &options).await.is_err());

    setrlimit(Resource::RLIMIT_NOFILE, 128, getrlimit(Resource::RLIMIT_NOFILE).unwrap().1).unwrap();
    probe.check("cib_rw", &options).await.unwrap();
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks against servers on loopback, and real commands.

use super::*;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::rustls::pki_types::PrivatePkcs8KeyDer;
use tokio_rustls::{TlsAcceptor, rustls};

const LONG: Duration = Duration::from_secs(600);

async fn answer(check: &str, timeout: Duration) -> Answer {
    ask(&check.parse().unwrap(), timeout, std::future::pending()).await
}

async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

/// Returns the request.
async fn respond(mut stream: impl AsyncRead + AsyncWrite + Unpin, response: &str) -> String {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        request.push(stream.read_u8().await.unwrap());
    }
    // The check leaves a response that is too long.
    let _ = stream.write_all(response.as_bytes()).await;
    let _ = stream.shutdown().await;
    String::from_utf8(request).unwrap()
}

#[tokio::test]
async fn a_url_passes_with_a_status_from_200_to_399() {
    let endless = format!("HTTP/1.1 200 OK\r\nA: {}", "a".repeat(1 << 20));
    for (response, failure) in [
        ("HTTP/1.0 200 OK\r\n\r\nbody", None),
        ("HTTP/1.1 302 Found\r\nLocation: /elsewhere\r\nodd header\r\n\r\n", None),
        ("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n", None),
        ("HTTP/1.1 403 Forbidden\r\n\r\n", Some("HTTP status 403")),
        ("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 503 Busy\r\n\r\n", Some("HTTP status 503")),
        ("SSH-2.0-OpenSSH\r\n", Some("no HTTP response (invalid HTTP version)")),
        ("", Some("no complete HTTP response")),
        (&endless, Some("no complete HTTP response")),
    ] {
        let (listener, address) = listen().await;
        let url = format!("http://{address}/health?token=sesame");
        let server = async { respond(listener.accept().await.unwrap().0, response).await };
        let (found, request) = tokio::join!(answer(&url, LONG), server);
        assert_eq!(
            found,
            failure.map_or(Answer::Passed, |text| Answer::Failed(format!("{address}: {text}")))
        );
        assert!(request.starts_with(&format!("GET /health?token=sesame HTTP/1.1\r\nHost: {address}\r\n")));
    }
}

#[tokio::test]
async fn https_accepts_a_certificate_for_another_name() {
    let made = rcgen::generate_simple_self_signed(["shop.example".to_owned()]).unwrap();
    let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
    let config = rustls::ServerConfig::builder_with_provider(Arc::new(tls::provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key.into());
    let (acceptor, (listener, address)) = (TlsAcceptor::from(Arc::new(config.unwrap())), listen().await);
    let server = async {
        let stream = acceptor.accept(listener.accept().await.unwrap().0).await.unwrap();
        respond(stream, "HTTP/1.1 200 OK\r\n\r\n").await
    };
    let url = format!("https://{address}");
    assert_eq!(tokio::join!(answer(&url, LONG), server).0, Answer::Passed);
}

/// OpenSSL's test server. It answers `/NAME` with the file of that name, which has the whole response.
struct Openssl {
    server: std::process::Child,
    address: SocketAddr,
    _folder: tempfile::TempDir,
}

impl Openssl {
    async fn serve(key: &str, options: &str) -> Openssl {
        let folder = tempfile::tempdir().unwrap();
        let openssl = |arguments: String| {
            let mut command = std::process::Command::new("openssl");
            command.args(arguments.split_whitespace()).current_dir(folder.path());
            command
        };
        let request = format!("req -x509 -nodes -subj /CN=shop -keyout key -out certificate -newkey {key}");
        dev_support::output(&mut openssl(request)).unwrap();
        for (name, status) in [("up", 200), ("busy", 503)] {
            std::fs::write(folder.path().join(name), format!("HTTP/1.0 {status} Any\r\n\r\nbody")).unwrap();
        }
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, dev_support::reserve_port().unwrap()));
        let serve = format!("s_server -quiet -HTTP -key key -cert certificate -accept {address} {options}");
        let mut server = openssl(serve).stderr(std::process::Stdio::null()).spawn().unwrap();
        while TcpStream::connect(address).await.is_err() {
            assert!(server.try_wait().unwrap().is_none(), "openssl has ended at once");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        Openssl { server, address, _folder: folder }
    }
}

impl Drop for Openssl {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

#[tokio::test]
async fn https_accepts_the_servers_that_curl_does() {
    if !dev_support::all_installed(&[("openssl", "openssl"), ("curl", "curl")]) {
        return;
    }
    for (key, options) in [
        ("ec -pkeyopt ec_paramgen_curve:P-521", ""),
        ("ec -pkeyopt ec_paramgen_curve:P-521", "-tls1_2"),
        ("rsa-pss", ""),
        ("rsa:2048", "-groups P-521"),
        ("rsa:2048", "-tls1_2 -cipher ECDHE-RSA-AES128-SHA256"),
        ("rsa:2048", "-tls1_2 -cipher AES128-GCM-SHA256"),
    ] {
        let server = Openssl::serve(key, options).await;
        let address = server.address;
        assert_eq!(answer(&format!("https://{address}/up"), LONG).await, Answer::Passed, "{key} {options}");
        let busy = Answer::Failed(format!("{address}: HTTP status 503"));
        assert_eq!(answer(&format!("https://{address}/busy"), LONG).await, busy, "{key} {options}");
    }
    let server = Openssl::serve("rsa:2048", "-Verify 1").await;
    let found = answer(&format!("https://{}/up", server.address), LONG).await;
    assert!(matches!(found, Answer::Failed(_)), "a server that demands a client's certificate: {found:?}");
}

#[tokio::test]
async fn a_hung_server_passes_as_a_port_but_not_as_a_url() {
    let (listener, address) = listen().await;
    assert_eq!(answer(&address.port().to_string(), LONG).await, Answer::Passed);
    let found = answer(&format!("http://{address}"), Duration::from_millis(100)).await;
    assert_eq!(found, Answer::Failed(format!("{address}: no answer within 100ms")));
    drop(listener);
    // The port is taken, and nothing listens.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let closed = socket.local_addr().unwrap();
    assert_eq!(
        answer(&closed.to_string(), LONG).await,
        Answer::Failed(format!("{closed}: Connection refused"))
    );
}

#[tokio::test]
async fn a_command_is_judged_by_its_exit_code_and_never_runs_as_root() {
    let failed = |text: &str| Answer::Failed(text.to_owned());
    assert_eq!(answer("/bin/sh -c '[ $(id -u) != 0 ] && ! id -G | grep -qw 0'", LONG).await, Answer::Passed);
    assert_eq!(answer("/bin/false", LONG).await, failed("exit code 1"));
    let noisy = "/bin/echo one; echo 'no login with password=sesame' >&2; exit 3";
    assert_eq!(answer(noisy, LONG).await, failed("exit code 3: no login with password=****"));
    assert_eq!(answer("/bin/sleep 600", Duration::from_millis(100)).await, failed("no result within 100ms"));
    let cancelled = ask(&"/bin/sleep 600".parse().unwrap(), LONG, async {}).await;
    assert!(matches!(cancelled, Answer::Unknown(_)));
}

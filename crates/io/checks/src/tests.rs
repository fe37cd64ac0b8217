// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks against servers on loopback, and real commands.

use super::*;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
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
    for (response, failure) in [
        ("HTTP/1.0 200 OK\r\n\r\nbody", None),
        ("HTTP/1.1 302 Found\r\nLocation: /elsewhere\r\nodd header\r\n\r\n", None),
        ("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n", None),
        ("HTTP/1.1 403 Forbidden\r\n\r\n", Some("HTTP status 403")),
        ("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 503 Busy\r\n\r\n", Some("HTTP status 503")),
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

/// Runs a check while each connection gets the result of `serve`.
async fn answer_beside(check: &str, listener: TcpListener, serve: impl AsyncFn(TcpStream)) -> Answer {
    let server = async {
        loop {
            serve(listener.accept().await.unwrap().0).await;
        }
    };
    tokio::select! {
        found = answer(check, LONG) => found,
        never = server => never,
    }
}

#[tokio::test]
async fn http_accepts_the_responses_that_curl_does() {
    if !dev_support::installed("curl", "curl") {
        return;
    }
    for response in [
        format!("HTTP/1.1 200 OK\r\n{}\r\n", "Set-Cookie: a=b\r\n".repeat(300)),
        format!("HTTP/1.1 200 OK\r\nPolicy: {}\r\n\r\n", "a".repeat(70_000)),
        "HTTP/1.0 200 OK\r\n".to_owned(),
        "HTTP/1.1 200 OK\nFolded: a\n b\n\n".to_owned(),
        "HTTP/1.1 200 \x01\r\n\r\n".to_owned(),
    ] {
        let (listener, address) = listen().await;
        let serve = async |stream| _ = respond(stream, &response).await;
        let found = answer_beside(&format!("http://{address}"), listener, serve).await;
        assert_eq!(found, Answer::Passed, "{response:.40}");
    }
    for response in ["", "SSH-2.0-OpenSSH\r\n", "HTTP/1.1 103 Early Hints\r\n\r\n", "HTTP/1.0 503 Busy\r\n"] {
        let (listener, address) = listen().await;
        let serve = async |stream| _ = respond(stream, response).await;
        let found = answer_beside(&format!("http://{address}/sesame"), listener, serve).await;
        assert!(matches!(&found, Answer::Failed(why) if !why.contains("sesame")), "{response}: {found:?}");
    }
}

/// Node.js' server for HTTP/2 answers 403 to a client that offers no protocol.
#[tokio::test]
async fn https_offers_protocols_and_accepts_a_certificate_for_another_name() {
    if !dev_support::installed("curl", "curl") {
        return;
    }
    let made = rcgen::generate_simple_self_signed(["shop.example".to_owned()]).unwrap();
    let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
    #[expect(deprecated, reason = "the other provider is a large C library")]
    let provider = rustls::crypto::ring::default_provider();
    let mut config = rustls::ServerConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key.into())
        .unwrap();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let serve = async |stream| {
        let stream = acceptor.accept(stream).await.unwrap();
        let status = if stream.get_ref().1.alpn_protocol().is_some() { 200 } else { 403 };
        let request = respond(stream, &format!("HTTP/1.1 {status} Any\r\n\r\n")).await;
        assert!(request.starts_with("GET /a/../{b}?c=\"\\ HTTP/1.1\r\n"), "{request}");
    };
    for host in ["127.0.0.1", "localhost"] {
        let (listener, address) = listen().await;
        let url = format!("https://{host}:{}/a/../{{b}}?c=\"\\", address.port());
        assert_eq!(answer_beside(&url, listener, &serve).await, Answer::Passed);
    }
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
        ("ed25519", ""),
        ("rsa:2048", "-groups P-521"),
        ("rsa:2048", "-verify 1"),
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
    let refused = Answer::Failed(format!("{closed}: Connection refused"));
    assert_eq!(answer(&closed.to_string(), LONG).await, refused);
}

#[tokio::test]
async fn https_fails_on_a_server_that_hangs_or_is_gone() {
    if !dev_support::installed("curl", "curl") {
        return;
    }
    let (_listener, hung) = listen().await;
    let found = answer(&format!("https://{hung}"), Duration::from_millis(100)).await;
    assert_eq!(found, Answer::Failed(format!("{hung}: no answer within 100ms")));
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let closed = socket.local_addr().unwrap();
    let refused = Answer::Failed(format!("{closed}: Connection refused"));
    assert_eq!(answer(&format!("https://{closed}"), LONG).await, refused);
}

#[tokio::test]
async fn an_address_that_drops_packets_does_not_hide_the_next() {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    // Linux ignores further connections once one waits in this queue.
    let full = socket.listen(0).unwrap();
    let _waiting = TcpStream::connect(full.local_addr().unwrap()).await.unwrap();
    let (_listener, open) = listen().await;
    let endpoint = Endpoint { host: "localhost".to_owned(), port: open.port() };
    // That is less than the kernel takes to give up.
    let mut server = Server::find(&endpoint, Duration::from_secs(60)).await.continue_value().unwrap();
    server.addresses = vec![full.local_addr().unwrap(), open];
    assert_eq!(server.connect().await.continue_value().unwrap().peer_addr().unwrap(), open);
}

#[tokio::test]
async fn no_check_fails_for_lack_of_descriptors() {
    if !dev_support::is_rerun() {
        return dev_support::rerun(&["sh", "-c", "ulimit -n 64 && exec \"$@\"", "sh"]);
    }
    let (_listener, address) = listen().await;
    let _all = Vec::from_iter(std::iter::from_fn(|| std::fs::File::open("/dev/null").ok()));
    for check in ["/bin/true", "@", "http://@", "https://@"] {
        let found = answer(&check.replace('@', &format!("localhost:{}", address.port())), LONG).await;
        assert!(matches!(found, Answer::Unknown(_)), "{check}: {found:?}");
    }
}

#[tokio::test]
async fn no_check_fails_for_lack_of_local_ports() {
    if !dev_support::is_rerun() {
        if dev_support::all_installed(&[("ip", "iproute2"), ("curl", "curl")])
            && let Some(namespaces) = dev_support::Namespaces::as_root(&["--net"])
        {
            let script = "ip link set lo up && echo 40000 40001 > /proc/sys/net/ipv4/ip_local_port_range && exec \"$@\"";
            namespaces.rerun(&["sh", "-c", script, "sh"]);
        }
        return;
    }
    let _listener = TcpListener::bind("127.0.0.1:8000").await.unwrap();
    let _all = [(); 2].map(|()| std::net::TcpStream::connect("127.0.0.1:8000").unwrap());
    for check in ["8000", "http://127.0.0.1:8000", "https://localhost:8000"] {
        let found = answer(check, LONG).await;
        assert!(matches!(found, Answer::Unknown(_)), "{check}: {found:?}");
    }
}

#[tokio::test]
async fn https_cannot_be_run_without_curl() {
    if !dev_support::is_rerun() {
        return dev_support::rerun(&["PATH=/nonexistent"]);
    }
    let (_listener, address) = listen().await;
    assert!(matches!(answer(&format!("https://{address}"), LONG).await, Answer::Unknown(_)));
}

#[tokio::test]
async fn a_command_that_is_missing_cannot_be_run() {
    for command in ["/nonexistent/check", "/dev/null"] {
        assert!(matches!(answer(command, LONG).await, Answer::Unknown(_)), "{command}");
    }
}

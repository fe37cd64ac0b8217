// SPDX-License-Identifier: GPL-2.0-or-later
//! Two ends of a connection in one process.

use super::*;

const PRIORITIES: &str = "NORMAL:+DHE-PSK:+PSK";

fn session(side: TlsSide, name: &str, key: &[u8], priorities: &str) -> TlsSession {
    let credentials = Arc::new(TlsCredentials::shared_key(side, name, key).unwrap());
    TlsSession::new(&credentials, priorities, None).unwrap()
}

fn carry(from: &mut TlsSession, to: &mut TlsSession) {
    let bytes = std::mem::take(from.outgoing());
    if !bytes.is_empty() {
        to.received(&bytes);
    }
}

/// Runs the handshake between two sessions.
fn introduce(client: &mut TlsSession, server: &mut TlsSession) -> Result<(), TlsError> {
    for _ in 0..20 {
        let one = client.handshake();
        carry(client, server);
        let other = server.handshake();
        carry(server, client);
        if one? & other? {
            return Ok(());
        }
    }
    panic!("they do not come to an end");
}

#[test]
fn who_has_the_key_is_heard() {
    // The key size from Pacemaker's manual.
    let key: Vec<u8> = (0..4096).map(|place| (place % 251) as u8).collect();
    for priorities in [PRIORITIES, "NORMAL:-VERS-TLS1.3:+DHE-PSK:+PSK"] {
        let mut client = session(TlsSide::Client, "lrmd", &key, priorities);
        let mut server = session(TlsSide::Server, "lrmd", &key, priorities);
        introduce(&mut client, &mut server).unwrap();
        let text: Vec<u8> = (0..100_000).map(|place| (place % 7) as u8).collect();
        client.write(&text).unwrap();
        let mut wire = std::mem::take(client.outgoing());
        assert!(!wire.windows(14).any(|part| part == &text[..14]), "in clear text");
        let (mut heard, mut room) = (Vec::new(), [0; 5000]);
        // In pieces, as from a network.
        while !wire.is_empty() {
            let piece: Vec<u8> = wire.drain(..wire.len().min(777)).collect();
            server.received(&piece);
            while let Some(count) = server.read(&mut room).unwrap() {
                heard.extend_from_slice(&room[..count]);
            }
        }
        assert_eq!(heard, text);
        client.finish();
        carry(&mut client, &mut server);
        assert_eq!(server.read(&mut room).unwrap(), Some(0));
    }
}

#[test]
fn who_has_another_key_or_name_is_not() {
    for (name, key) in [("lrmd", "other"), ("root", "key")] {
        let mut client = session(TlsSide::Client, name, key.as_bytes(), PRIORITIES);
        let mut server = session(TlsSide::Server, "lrmd", b"key", PRIORITIES);
        assert!(introduce(&mut client, &mut server).is_err(), "{name} {key}");
    }
}

#[test]
fn a_server_may_know_several_names() {
    let keys = [("ann", &b"one"[..]), ("bob", &b"two"[..])];
    for (name, key, is_known) in [("bob", "two", true), ("ann", "two", false), ("eve", "one", false)] {
        let mut client = session(TlsSide::Client, name, key.as_bytes(), PRIORITIES);
        let credentials = Arc::new(TlsCredentials::known_keys(keys).unwrap());
        let mut server = TlsSession::new(&credentials, PRIORITIES, None).unwrap();
        assert_eq!(introduce(&mut client, &mut server).is_ok(), is_known, "{name} {key}");
    }
}

#[test]
fn strangers_can_talk_in_private() {
    let session = |side| {
        let credentials = Arc::new(TlsCredentials::anonymous(side).unwrap());
        assert_eq!(credentials.trust(), TlsTrust::None);
        TlsSession::new(&credentials, "NORMAL:+ANON-ECDH:+ANON-DH", None).unwrap()
    };
    let (mut client, mut server) = (session(TlsSide::Client), session(TlsSide::Server));
    introduce(&mut client, &mut server).unwrap();
    client.write(b"password").unwrap();
    assert!(!client.outgoing().windows(8).any(|part| part == b"password"));
    carry(&mut client, &mut server);
    let mut room = [0; 100];
    assert_eq!(server.read(&mut room).unwrap(), Some(8));
    assert_eq!(&room[..8], b"password");
}

#[test]
fn nonsense_is_refused_with_words() {
    let mut server = session(TlsSide::Server, "lrmd", b"key", PRIORITIES);
    server.received(b"GET / HTTP/1.0\r\n\r\n");
    assert!(!server.handshake().unwrap_err().to_string().is_empty());
    let credentials = Arc::new(TlsCredentials::shared_key(TlsSide::Client, "lrmd", b"key").unwrap());
    let error = TlsSession::new(&credentials, "NONSENSE", None).unwrap_err();
    assert!(error.to_string().starts_with("TLS priorities 'NONSENSE': "), "{error}");
    assert_eq!(
        TlsCredentials::shared_key(TlsSide::Client, "lrmd", b"").unwrap_err().to_string(),
        "the key is empty"
    );
    let missing = Path::new("/nonexistent/ca.pem");
    let files = CertificateFiles { authority: missing, certificate: missing, key: missing, revoked: None };
    let error = TlsCredentials::certificates(TlsSide::Server, &files).unwrap_err().to_string();
    assert!(error.starts_with("certificate authority /nonexistent/ca.pem: "), "{error}");
}

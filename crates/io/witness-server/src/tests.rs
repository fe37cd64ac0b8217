// SPDX-License-Identifier: GPL-2.0-or-later
//! The server and its client together, on loopback.

use crate::records::RECORDS_MAX;
use crate::{Folder, Server, rate};
use model::witness::Place;
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::JoinSet;
use witness_store::{Error, Store, Version};

struct Witness {
    root: tempfile::TempDir,
    folder: Folder,
    address: SocketAddr,
    server: JoinSet<std::convert::Infallible>,
}

impl Witness {
    fn start() -> Witness {
        let root = tempfile::tempdir().unwrap();
        let (folder, address) =
            (Folder::new(root.path()), ([127, 0, 0, 1], dev_support::reserve_port().unwrap()).into());
        let mut witness = Witness { root, folder, address, server: JoinSet::new() };
        witness.resume();
        witness
    }

    fn resume(&mut self) {
        self.server.spawn(Server::bind(self.folder.clone(), self.address).unwrap().serve());
    }

    fn place(&self, cluster: &str, record: &str, key: &str) -> Place {
        let url = format!("systole://{}/{cluster}/{record}", self.address);
        Place { url, secret: key.to_owned(), certificate: self.folder.fingerprint().unwrap().to_string() }
    }

    fn invite(&self, cluster: &str) -> Place {
        self.place(cluster, "r", &self.folder.invite(cluster).unwrap())
    }

    fn file(&self, name: &str) -> PathBuf {
        self.root.path().join("clusters").join(name)
    }

    /// Sends a request that the client would not, and returns the answer's status.
    async fn status_of(&self, line: &str, key: &str, rest: &str) -> String {
        let connector = tls::Trust::Pinned(self.folder.fingerprint().unwrap()).connector().unwrap();
        let stream = tokio::net::TcpStream::connect(self.address).await.unwrap();
        let mut stream = connector.connect("w".try_into().unwrap(), stream).await.unwrap();
        let request = format!("{line} HTTP/1.1\r\nAuthorization: Bearer {key}\r\n{rest}");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut start = [0; 12];
        stream.read_exact(&mut start).await.unwrap();
        String::from_utf8_lossy(&start[9..]).into_owned()
    }
}

fn open(place: &Place) -> Store {
    Store::new(place).unwrap()
}

fn status<T: std::fmt::Debug>(outcome: Result<T, Error>) -> u16 {
    match outcome {
        Err(Error::Refused { status, .. }) => status,
        other => panic!("not refused: {other:?}"),
    }
}

#[tokio::test]
async fn the_proof_passes_and_leaves_only_the_real_record() {
    let witness = Witness::start();
    let mut store = open(&witness.invite("shop"));
    let version = store.write(&[0xff; 1024], None).await.unwrap();
    let mut store = tokio::spawn(async move { store.prove().await.map(|()| store) }).await.unwrap().unwrap();
    assert_eq!(store.read().await, Ok(Some((vec![0xff; 1024], version.clone()))));
    assert_eq!(fs::read_dir(witness.file("shop/records")).unwrap().count(), 1);
    assert_ne!(store.write(&[0xff; 1024], Some(&version)).await.unwrap(), version);
    assert!(matches!(store.write(&[0; 1025], None).await, Err(Error::Invalid(_))));
    assert_eq!([store.delete().await, store.delete().await], [Ok(()), Ok(())]);
    assert_eq!(store.read().await, Ok(None));
}

#[tokio::test]
async fn a_restart_keeps_the_record_and_the_client_reconnects() {
    let mut witness = Witness::start();
    let mut store = open(&witness.invite("shop"));
    let version = store.write(b"a", None).await.unwrap();
    let second = Server::bind(witness.folder.clone(), ([127, 0, 0, 1], 0).into());
    assert!(second.err().unwrap().to_string().contains("another witness"));
    witness.server.shutdown().await;
    witness.resume();
    fs::write(witness.file("shop/records/.tmp1"), "unfinished").unwrap();
    let version = store.write(b"b", Some(&version)).await.unwrap();
    assert!(!witness.file("shop/records/.tmp1").exists());
    witness.server.shutdown().await;
    assert!(matches!(store.read().await, Err(Error::Unreachable { .. })));
    witness.resume();
    assert_eq!(store.read().await, Ok(Some((b"b".to_vec(), version))));
}

#[tokio::test]
async fn a_key_opens_only_its_own_cluster_until_it_is_revoked() {
    let witness = Witness::start();
    let (shop, mail) = (witness.invite("shop"), witness.invite("mail"));
    let mut own = open(&shop);
    let version = own.write(b"a", None).await.unwrap();
    for cluster in ["shop", "unknown"] {
        let mut other = open(&witness.place(cluster, "r", &mail.secret));
        assert_eq!(status(other.read().await), 403);
        assert_eq!(status(other.write(b"b", Some(&version)).await), 403);
        assert_eq!(status(other.delete().await), 403);
    }
    assert_eq!(open(&mail).read().await, Ok(None));
    assert_eq!(own.read().await, Ok(Some((b"a".to_vec(), version))));
    assert!(!fs::read_to_string(witness.file("shop/key")).unwrap().contains(&shop.secret));
    assert_eq!(witness.folder.invite("shop").unwrap_err().kind(), std::io::ErrorKind::AlreadyExists);
    assert!(witness.folder.invite("../x").is_err() && witness.folder.revoke("..").is_err());
    witness.folder.revoke("shop").unwrap();
    assert_eq!(status(own.read().await), 403);
    assert_eq!(fs::read_dir(witness.file("")).unwrap().count(), 1);
}

#[tokio::test]
async fn the_client_refuses_another_certificate() {
    let (witness, other) = (Witness::start(), Witness::start());
    let place = witness.invite("shop");
    let authority = fs::read_to_string(other.root.path().join("witness.crt")).unwrap();
    for certificate in [other.folder.fingerprint().unwrap().to_string(), authority] {
        let error = open(&Place { certificate, ..place.clone() }).read().await.unwrap_err().to_string();
        assert!(error.contains("certificate"), "{error}");
    }
}

#[tokio::test]
async fn malformed_requests_change_nothing() {
    let witness = Witness::start();
    let key = witness.invite("shop").secret;
    let chunked =
        format!("If-None-Match: *\r\nTransfer-Encoding: chunked\r\n\r\n401\r\n{}\r\n", "x".repeat(1025));
    for (line, rest, expected) in [
        ("GET /v1/shop/../key", "\r\n", "400"),
        ("GET /v1/shop/..", "\r\n", "400"),
        ("GET /v2/shop/r", "\r\n", "400"),
        ("POST /v1/shop/r", "\r\n", "400"),
        ("PUT /v1/shop/r", "Content-Length: 1\r\n\r\nx", "400"),
        ("PUT /v1/shop/r", "If-Match: *\r\nContent-Length: 1\r\n\r\nx", "412"),
        ("PUT /v1/shop/r", "If-None-Match: *\r\nContent-Length: 1025\r\n\r\n", "413"),
        ("PUT /v1/shop/r", &chunked, "413"),
        ("GET /v1/shop/r", &"x".repeat(8200), "431"),
    ] {
        assert_eq!(witness.status_of(line, &key, rest).await, expected, "{line}");
    }
    assert_eq!(witness.folder.guests().unwrap()[0].records, []);
}

#[tokio::test]
async fn a_hanging_disk_holds_up_only_its_cluster() {
    let witness = Witness::start();
    let (mut slow, mut other) = (open(&witness.invite("shop")), open(&witness.invite("mail")));
    assert_eq!(slow.read().await, Ok(None));
    // Reading a pipe waits until its writer closes it.
    let pipe = witness.file("shop/records/r");
    nix::unistd::mkfifo(&pipe, nix::sys::stat::Mode::S_IRWXU).unwrap();
    let writer = tokio::select! {
        outcome = slow.write(b"a", None) => panic!("{outcome:?}"),
        writer = tokio::fs::File::create(&pipe) => writer.unwrap(),
    };
    other.prove().await.unwrap();
    fs::remove_file(&pipe).unwrap();
    drop(writer);
    // The dropped write has left no answer for this request to find.
    assert_eq!(slow.read().await, Ok(None));
}

#[tokio::test]
async fn a_flood_is_refused_and_spares_the_others() {
    let witness = Witness::start();
    let (mut flood, mut other) = (open(&witness.invite("shop")), open(&witness.invite("mail")));
    let mut served = 0;
    let refusal = loop {
        match flood.read().await {
            Ok(_) => served += 1,
            refused => break refused,
        }
    };
    assert!(status(refusal) == 429 && served >= rate::BURST);
    other.prove().await.unwrap();
}

#[tokio::test]
async fn records_are_limited_and_old_scratch_records_make_room() {
    let witness = Witness::start();
    let key = witness.invite("shop").secret;
    let create = async |record: &str| open(&witness.place("shop", record, &key)).write(b"", None).await;
    for number in 0..RECORDS_MAX {
        create(&format!("r.proof-{number}")).await.unwrap();
    }
    assert_eq!(status(create("r").await), 507);
    let scratch = fs::File::open(witness.file("shop/records/r.proof-0")).unwrap();
    scratch.set_modified(SystemTime::now() - Duration::from_secs(3600)).unwrap();
    create("r").await.unwrap();
}

#[tokio::test]
async fn format_1_is_read_and_a_later_one_is_left_alone() {
    let witness = Witness::start();
    fs::create_dir_all(witness.file("shop/records")).unwrap();
    let digest_of_abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    fs::write(witness.file("shop/key"), format!("systole-witness 1 {digest_of_abc}\n")).unwrap();
    let (record, mut store) = (witness.file("shop/records/r"), open(&witness.place("shop", "r", "abc")));
    fs::write(&record, b"systole-witness 1 7f\nline\n\0").unwrap();
    let version = Version("\"7f\"".into());
    assert_eq!(store.read().await, Ok(Some((b"line\n\0".to_vec(), version.clone()))));
    let Version(new) = store.write(b"x", Some(&version)).await.unwrap();
    assert_eq!(
        fs::read_to_string(&record).unwrap(),
        format!("systole-witness 1 {}\nx", new.trim_matches('"'))
    );
    for unreadable in ["systole-witness 2 7f\nx", "systole-witness 1 7f", ""] {
        fs::write(&record, unreadable).unwrap();
        assert_eq!([status(store.read().await), status(store.write(b"y", None).await)], [500, 500]);
    }
}

#[tokio::test]
async fn a_cluster_changes_its_key_and_keeps_its_record() {
    let witness = Witness::start();
    let (old, other) = (witness.invite("shop"), witness.invite("mail"));
    let [abandoned, new] = ["a", "b"].map(|letter| Place { secret: letter.repeat(64), ..old.clone() });
    let version = open(&old).write(b"held", None).await.unwrap();
    let record = Ok(Some((b"held".to_vec(), version)));
    assert_eq!(status(open(&new).set_keys(None).await), 403);
    assert_eq!(status(open(&old).set_keys(Some("short")).await), 422);
    for next in [&abandoned, &new] {
        open(&old).set_keys(Some(&next.secret)).await.unwrap();
        assert_eq!([&open(&old).read().await, &open(next).read().await], [&record; 2]);
    }
    assert_eq!(status(open(&abandoned).read().await), 403);
    assert_eq!(status(open(&Place { secret: new.secret.clone(), ..other.clone() }).read().await), 403);
    for _ in 0..2 {
        open(&new).set_keys(None).await.unwrap();
        assert_eq!((status(open(&old).read().await), &open(&new).read().await), (403, &record));
    }
    assert_eq!(open(&other).read().await, Ok(None));
}

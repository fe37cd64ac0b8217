// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of a whole server on loopback, with its own accounts, files and tools.
#![allow(clippy::unwrap_used, clippy::panic)] // a test may

mod acls;
mod logins;
mod manual;

use crate::app::{App, lock};
use crate::password::PasswordLogins;
use crate::server::Server;
use crate::session::{Login, Rechecks};
use crate::view::Views;
use remote::login::{Account, Accounts, Applicant, PamError, Prompt};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use watch::{Source, Sources, Watch};

/// Ends a test that would hang.
const PATIENCE: Duration = Duration::from_secs(120);

/// Accounts whose password is `pw`. The user `otp` is also asked for the code `123`.
#[derive(Debug, Default)]
struct Directory {
    accounts: Mutex<BTreeMap<String, Account>>,
    expired: Mutex<BTreeSet<String>>,
    /// Every host that PAM was told.
    hosts: Mutex<BTreeSet<IpAddr>>,
}

impl Accounts for Directory {
    fn find(&self, name: &str) -> Option<Account> {
        lock(&self.accounts).get(name).cloned()
    }

    fn authenticate(
        &self,
        applicant: Applicant<'_>,
        answer: &mut dyn FnMut(Prompt) -> Option<String>,
    ) -> Result<(), PamError> {
        let questions = [("Password: ", "pw"), ("Password: ", "pw"), ("Code: ", "123")];
        for (text, right) in questions.into_iter().take(if applicant.user == "otp" { 3 } else { 1 }) {
            if answer(Prompt { notes: Vec::new(), text: text.into(), is_secret: true }).as_deref()
                != Some(right)
            {
                return Err(PamError::Refused(7));
            }
        }
        self.check(applicant)
    }

    fn check(&self, applicant: Applicant<'_>) -> Result<(), PamError> {
        lock(&self.hosts).insert(applicant.host);
        if lock(&self.expired).contains(applicant.user) { Err(PamError::Refused(13)) } else { Ok(()) }
    }
}

/// A node's files. Its tools are a script that, like the daemons, shows the CIB unless it runs as a user.
struct Node {
    root: tempfile::TempDir,
}

impl Node {
    fn new() -> Node {
        let node = Node { root: tempfile::tempdir().unwrap() };
        let script = "#!/bin/sh\nif [ \"$1\" = as-user ]; then echo '{}'; exit; fi\n\
                      while read -r line || [ -n \"$line\" ]; do echo \"$line\"; done < \"$CIB_file\"; exit 1\n";
        // Another process writes it: a file that one of our threads has had open during a fork cannot be executed.
        let mut write = std::process::Command::new("/bin/sh");
        write.args(["-c", "printf %s \"$1\" > \"$2\"", "sh", script]).arg(node.path("tool"));
        assert!(write.status().unwrap().success());
        std::fs::set_permissions(node.path("tool"), std::os::unix::fs::PermissionsExt::from_mode(0o700))
            .unwrap();
        node
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        std::fs::write(self.path("new"), content).unwrap();
        std::fs::rename(self.path("new"), self.path(name)).unwrap();
    }

    /// Serves the CIB in `file`, or else a cluster that is stopped.
    fn serve(&self, file: Option<&Path>, configure: impl FnOnce(&mut App)) -> Site {
        let mut place = Source {
            environment: file.iter().map(|file| ("CIB_file".to_owned(), file.into())).collect(),
            file: file.map(Path::to_owned),
            root: self.root.path().to_owned(),
            ..Source::local()
        };
        place.ipc.name_prefix = format!("stopped-{}-", std::process::id());
        let views =
            Views::new(Watch::start(Sources { places: vec![place], program: self.path("tool") }).unwrap());
        let directory = Arc::new(Directory::default());
        for (uid, name) in (0..).zip(["root", "auditor", "viewer", "guest", "otp"]) {
            let account =
                Account { name: name.into(), uid, gid: uid, is_administrator: uid > 0, password: Some(1) };
            lock(&directory.accounts).insert(name.into(), account);
        }
        let mut app = App::new(Login::Pam(PasswordLogins::new(directory.clone())));
        app.rechecks = Rechecks::every(Duration::from_millis(20));
        configure(&mut app);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = listener.local_addr().unwrap();
        let server = Arc::new(Server::new(Arc::new(app), views));
        std::thread::spawn(move || runtime.block_on(server.serve(listener, None)));
        Site { address, directory }
    }
}

struct Site {
    address: SocketAddr,
    directory: Arc<Directory>,
}

#[derive(Debug)]
struct Answer {
    status: u16,
    head: String,
    /// Of a stream, the first event.
    body: String,
    rest: BufReader<TcpStream>,
}

impl Site {
    /// `line` is the method and the path; `headers` are whole lines.
    fn ask(&self, line: &str, headers: &str, body: &Value) -> Answer {
        let mut stream = TcpStream::connect(self.address).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let host = if headers.contains("Host:") { "" } else { "Host: localhost\r\n" };
        let request =
            format!("{line} HTTP/1.0\r\n{host}{headers}Content-Length: {}\r\n\r\n{body}", body.len());
        stream.write_all(request.as_bytes()).unwrap();
        let (mut rest, mut head) = (BufReader::new(stream), String::new());
        while rest.read_line(&mut head).unwrap() > 2 {}
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        let mut answer = Answer { status, head, body: String::new(), rest };
        if answer.head.contains("text/event-stream") {
            answer.body = answer.next_event().unwrap();
        } else {
            answer.rest.read_to_string(&mut answer.body).unwrap();
        }
        answer
    }

    fn get(&self, path: &str, cookie: &str) -> Answer {
        self.ask(&format!("GET {path}"), cookie, &Value::Null)
    }

    /// Returns the header with the session's cookie.
    fn log_in(&self, user: &str) -> String {
        self.ask("POST /api/v1/session", "", &json!({"user": user, "password": "pw"})).cookie()
    }

    /// Repeats a request until its answer is as wanted.
    fn wait_for(&self, path: &str, cookie: &str, is_wanted: impl Fn(&Answer) -> bool) {
        let since = Instant::now();
        while !is_wanted(&self.get(path, cookie)) {
            assert!(since.elapsed() < PATIENCE, "{:?}", self.get(path, cookie));
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Answer {
    fn cookie(&self) -> String {
        let cookie = self.head.lines().find_map(|line| line.strip_prefix("set-cookie: "));
        format!("Cookie: {}\r\n", cookie.unwrap_or_else(|| panic!("{self:?}")).split(';').next().unwrap())
    }

    fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap()
    }

    /// `None` at the end of the stream.
    fn next_event(&mut self) -> Option<String> {
        let since = Instant::now();
        let mut lines = self.rest.by_ref().lines().map(Result::unwrap);
        lines.find(|line| {
            assert!(since.elapsed() < PATIENCE, "the stream has neither an event nor an end");
            line.starts_with("data: ")
        })
    }
}

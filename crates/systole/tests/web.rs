// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests that the web server rejects unauthenticated, cross-origin, oversized, incomplete and too frequent requests
//! with a reason, and keeps serving other clients.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// A server of its own for each test, that shows a file.
pub struct Server {
    child: Child,
    /// `127.0.0.1:PORT`.
    address: String,
    key: String,
    cookie: String,
    cib: PathBuf,
    _folder: tempfile::TempDir,
}

impl Server {
    pub fn start(options: &[&str]) -> Result<Server> {
        let folder = tempfile::tempdir()?;
        let cib = folder.path().join("cib.xml");
        std::fs::copy(dev_support::root().join("docs/example.xml"), &cib)?;
        let mut command = Command::new(env!("CARGO_BIN_EXE_systole"));
        command.env("CIB_file", &cib);
        Server::of(command, options, cib, folder)
    }

    /// Serves the cluster of a node. `on` is the script that runs a command there.
    pub fn on_node(on: &Path, node: &str) -> Result<Server> {
        let mut command = Command::new(on);
        command.args([node, "systole"]);
        Server::of(command, &[], PathBuf::new(), tempfile::tempdir()?)
    }

    fn of(mut command: Command, options: &[&str], cib: PathBuf, folder: tempfile::TempDir) -> Result<Server> {
        command.args(["web", "--listen=127.0.0.1:0", "--login=key"]).args(options);
        let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
        let mut line = String::new();
        BufReader::new(child.stdout.take().context("no output")?).read_line(&mut line)?;
        let (address, key) = line.trim().split_once("/#key=").context("no address was printed")?;
        let address = address.trim_start_matches("http://").to_owned();
        let mut server =
            Server { child, key: key.to_owned(), cookie: String::new(), cib, address, _folder: folder };
        let body = format!("{{\"key\":\"{}\"}}", server.key);
        let answer = server.ask("POST", "/api/v1/session", &[], &body)?;
        ensure!(answer.status == 200, "{answer:?}");
        let cookie = answer.header("set-cookie").context("no cookie")?;
        ensure!(cookie.contains("HttpOnly") && cookie.contains("SameSite=Strict"), "{cookie}");
        server.cookie = cookie.split(';').next().unwrap_or_default().to_owned();
        Ok(server)
    }

    /// The URL that logs a browser in.
    pub fn link(&self) -> String {
        format!("http://{}/#key={}", self.address, self.key)
    }

    fn connect(&self) -> Result<TcpStream> {
        let stream = TcpStream::connect(&self.address)?;
        stream.set_read_timeout(Some(Duration::from_secs(30)))?;
        Ok(stream)
    }

    /// Asks as a program does that has logged in, unless another `cookie` is given.
    fn ask(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> Result<Answer> {
        let mut text = format!("{method} {path} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n", self.address);
        if !headers.iter().any(|(name, _)| *name == "cookie") {
            text.push_str(&format!("Cookie: {}\r\n", self.cookie));
        }
        for (name, value) in headers {
            text.push_str(&format!("{name}: {value}\r\n"));
        }
        let mut stream = self.connect()?;
        write!(stream, "{text}Content-Length: {}\r\n\r\n{body}", body.len())?;
        Answer::read(stream)
    }

    pub fn get(&self, path: &str) -> Result<Value> {
        let answer = self.ask("GET", path, &[], "")?;
        ensure!(answer.status == 200, "{path}: {answer:?}");
        Ok(serde_json::from_str(&answer.body)?)
    }

    pub fn post(&self, path: &str, body: &Value) -> Result<Value> {
        let answer = self.ask("POST", path, &[], &body.to_string())?;
        ensure!(answer.status == 200, "{path}: {answer:?}");
        Ok(serde_json::from_str(&answer.body)?)
    }

    /// Returns the configuration's text, once the server has read the file.
    fn configuration(&self) -> Result<String> {
        let answer = demo::cluster::wait_for("the configuration", Duration::from_secs(30), || {
            Ok(self.get("/api/v1/configuration").ok())
        })?;
        Ok(answer["text"].as_str().context("no text")?.to_owned())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[derive(Debug)]
struct Answer {
    status: u16,
    head: String,
    body: String,
}

impl Answer {
    fn read(mut stream: TcpStream) -> Result<Answer> {
        let mut bytes = Vec::new();
        stream.read_to_end(&mut bytes)?;
        let text = String::from_utf8(bytes)?;
        let (head, body) = text.split_once("\r\n\r\n").context("no answer")?;
        let status = head.split(' ').nth(1).and_then(|code| code.parse().ok()).context("no status")?;
        Ok(Answer { status, head: head.to_owned(), body: body.to_owned() })
    }

    fn header(&self, name: &str) -> Option<&str> {
        let mut lines = self.head.lines().filter_map(|line| line.split_once(": "));
        lines.find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value)
    }

    /// Refused with this status, and with words that say why.
    fn refused(&self, status: u16, why: &str) -> Result<()> {
        let told: Value = serde_json::from_str(&self.body)?;
        let error = told["error"].as_str().unwrap_or_default();
        ensure!(self.status == status && error.contains(why), "expected {status} and '{why}': {self:?}");
        Ok(())
    }
}

#[test]
fn who_has_not_logged_in_sees_and_does_nothing() -> Result<()> {
    let server = Server::start(&[])?;
    let stranger = [("cookie", "")];
    for path in
        ["state", "watch", "explain", "lint", "configuration", "moments", "journal", "bench", "session"]
    {
        server.ask("GET", &format!("/api/v1/{path}"), &stranger, "")?.refused(401, "log in")?;
    }
    for path in ["agents", "agent", "meta-attributes", "revisions", "history"] {
        server.ask("GET", &format!("/api/v1/{path}"), &stranger, "")?.refused(401, "log in")?;
    }
    server.ask("GET", "/metrics", &stranger, "")?.refused(401, "log in")?;
    server
        .ask("POST", "/api/v1/do", &stranger, "{\"action\":\"maintenance-all\"}")?
        .refused(401, "log in")?;
    server.ask("POST", "/api/v1/session", &stranger, "{\"key\":\"guess\"}")?.refused(401, "invalid key")?;
    let page = server.ask("GET", "/", &stranger, "")?;
    ensure!(page.status == 200 && !page.body.contains("systemd:postfix"), "the page itself knows nothing");
    let policy = page.header("content-security-policy").context("no policy")?;
    ensure!(policy.contains("default-src 'none'") && !policy.contains("unsafe"), "{policy}");
    ensure!(server.ask("DELETE", "/api/v1/session", &[], "")?.status == 200);
    server.ask("GET", "/api/v1/state", &[], "")?.refused(401, "log in")
}

#[test]
fn other_sites_are_refused() -> Result<()> {
    let server = Server::start(&[])?;
    let elsewhere = [("origin", "http://elsewhere.example")];
    server
        .ask("POST", "/api/v1/do", &elsewhere, "{\"action\":\"maintenance-all\"}")?
        .refused(403, "cross-site")?;
    let fetched = [("sec-fetch-site", "cross-site"), ("sec-fetch-mode", "no-cors")];
    server.ask("GET", "/api/v1/state", &fetched, "")?.refused(403, "cross-site")?;
    let mut stream = server.connect()?;
    write!(stream, "GET /api/v1/state HTTP/1.1\r\nHost: elsewhere.example\r\nConnection: close\r\n\r\n")?;
    Answer::read(stream)?.refused(403, "only loopback host names")
}

#[test]
fn too_much_half_of_it_or_nonsense_is_refused_and_the_others_are_served() -> Result<()> {
    let server = Server::start(&[])?;
    // Half a head, and half of what was announced: each waits, and holds up nobody.
    let mut half = server.connect()?;
    write!(half, "GET / HTTP/1.1\r\nHo")?;
    let mut rest = server.connect()?;
    let head = format!(
        "POST /api/v1/plan HTTP/1.1\r\nHost: {}\r\nCookie: {}\r\nConnection: close\r\n",
        server.address, server.cookie
    );
    write!(rest, "{head}Content-Length: 100\r\n\r\n{{")?;
    server.get("/api/v1/state")?;
    for waiting in [&half, &rest] {
        waiting.set_nonblocking(true)?;
        ensure!(waiting.peek(&mut [0]).is_err(), "an incomplete request had to time out first");
        waiting.set_nonblocking(false)?;
    }

    let mut large = server.connect()?;
    write!(large, "{head}Content-Length: 99999999\r\n\r\n")?;
    Answer::read(large)?.refused(413, "body exceeds")?;
    let stranger = [("cookie", "")];
    server.ask("POST", "/api/v1/session", &stranger, &"x".repeat(5000))?.refused(413, "body exceeds")?;
    server.ask("POST", "/api/v1/plan", &[], "[]")?.refused(400, "not a JSON object")?;
    server
        .ask("POST", "/api/v1/plan", &[], "{\"action\":\"explode\"}")?
        .refused(400, "expected one of: move")?;
    server
        .ask("POST", "/api/v1/do", &[], "{\"action\":\"command\",\"command\":\"cibadmin --erase --force\"}")?
        .refused(400, "offered")?;
    server.ask("GET", "/api/v1/explain?tries=x", &[], "")?.refused(400, "expected a number from 0 to 200")?;
    server
        .ask("GET", "/api/v1/state?at=../../etc/passwd", &[], "")?
        .refused(404, "is not a saved scheduler input")?;
    server.ask("GET", "/api/v1/nothing", &[], "")?.refused(404, "openapi.json")?;
    server.ask("PUT", "/api/v1/state", &[], "")?.refused(405, "takes GET")?;
    Answer::read(rest)?.refused(408, "body timed out")?;
    let mut nothing = Vec::new();
    half.read_to_end(&mut nothing)?;
    server.get("/api/v1/state").map(drop)
}

#[test]
fn who_asks_too_often_waits() -> Result<()> {
    let server = Server::start(&[])?;
    let guess = || server.ask("POST", "/api/v1/session", &[("cookie", "")], "{\"key\":\"guess\"}");
    // One login was made at the start.
    for _ in 0..7 {
        guess()?.refused(401, "invalid key")?;
    }
    guess()?.refused(429, "try again in")?;
    let mut stream = server.connect()?;
    let mut answers = BufReader::new(stream.try_clone()?);
    for _ in 0..1500 {
        stream.write_all(format!("GET /nothing HTTP/1.1\r\nHost: {}\r\n\r\n", server.address).as_bytes())?;
        let (mut status, mut line, mut length) = (String::new(), String::new(), 0);
        answers.read_line(&mut status)?;
        while answers.read_line(&mut line)? > 2 {
            if let Some(value) = line.to_lowercase().strip_prefix("content-length: ") {
                length = value.trim().parse()?;
            }
            line.clear();
        }
        std::io::copy(&mut answers.by_ref().take(length), &mut std::io::sink())?;
        if status.contains(" 429 ") {
            return Ok(());
        }
    }
    anyhow::bail!("1500 requests one after the other, and none was too many")
}

#[test]
fn the_watch_tells_what_changes_and_goes_on_where_it_broke_off() -> Result<()> {
    let server = Server::start(&[])?;
    let listen = |since: &str| -> Result<BufReader<TcpStream>> {
        let mut stream = server.connect()?;
        let head = format!("Host: {}\r\nCookie: {}\r\nLast-Event-ID: {since}", server.address, server.cookie);
        write!(stream, "GET /api/v1/watch HTTP/1.1\r\n{head}\r\n\r\n")?;
        Ok(BufReader::new(stream))
    };
    let next = |stream: &mut BufReader<TcpStream>| -> Result<(String, Value)> {
        let (mut kind, mut line) = (String::new(), String::new());
        loop {
            line.clear();
            ensure!(stream.read_line(&mut line)? > 0, "the watch has ended");
            if let Some(event) = line.strip_prefix("event: ") {
                kind = event.trim().to_owned();
            }
            if let Some(data) = line.strip_prefix("data: ") {
                return Ok((kind, serde_json::from_str(data)?));
            }
        }
    };
    let mut watch = listen("")?;
    let (mut kind, mut first) = next(&mut watch)?;
    // The file may not have been read yet when the first listener comes.
    while first["state"]["node"].is_null() && first["set"]["node"].is_null() {
        (kind, first) = next(&mut watch)?;
    }
    ensure!(kind == "state" || kind == "change");
    let revision = first["revision"].as_str().context("no revision")?.to_owned();
    drop(watch);
    let text = std::fs::read_to_string(&server.cib)?;
    let replacement = server.cib.with_extension("new");
    std::fs::write(&replacement, text.replace("\"mail\"", "\"post\""))?;
    std::fs::rename(replacement, &server.cib)?;
    let mut resumed = listen(&revision)?;
    let (mut kind, mut change) = next(&mut resumed)?;
    // The log of changes is not filtered, so a user to whom ACLs can apply gets the state instead.
    let is_resumable = !cib::acl::is_restricted(&dev_support::output(Command::new("id").arg("-un"))?);
    ensure!(kind == if is_resumable { "change" } else { "state" }, "{kind}");
    if !change["state"]["resource"]["post"].is_object() {
        if !is_resumable {
            (kind, change) = next(&mut resumed)?;
        }
        ensure!(kind == "change" && change["set"]["resource"]["post"]["id"] == "post", "{change}");
        ensure!(change["gone"]["resource"][0] == "mail", "{change}");
    }
    let (kind, whole) = next(&mut listen("another-7")?)?;
    ensure!(kind == "state" && whole["state"]["resource"]["post"].is_object());
    Ok(())
}

#[test]
fn a_change_is_planned_then_made_and_only_on_what_it_was_planned_for() -> Result<()> {
    let server = Server::start(&[])?;
    let wish = "{\"action\":\"ban\",\"resource\":\"mail\",\"node\":\"node3\"";
    let planned = server.ask("POST", "/api/v1/plan", &[], &format!("{wish}}}"))?;
    let planned: Value = serde_json::from_str(&planned.body)?;
    ensure!(planned["report"]["plan"]["interrupts"] == true, "{planned}");
    ensure!(planned["command"] == "crm_resource --resource=mail --ban --node=node3");
    let old = format!("{wish},\"configuration\":\"0.0\"}}");
    server.ask("POST", "/api/v1/do", &[], &old)?.refused(409, "has changed since")?;
    let now = format!("{wish},\"configuration\":{}}}", planned["configuration"]);
    let done: Value = serde_json::from_str(&server.ask("POST", "/api/v1/do", &[], &now)?.body)?;
    ensure!(done["ok"] == true, "{done}");
    ensure!(std::fs::read_to_string(&server.cib)?.contains("cli-ban-mail-on-node3"));
    let reader = Server::start(&["--read-only"])?;
    reader.ask("POST", "/api/v1/do", &[], &format!("{wish}}}"))?.refused(403, "is read-only")
}

#[test]
fn a_masked_copy_can_be_edited_and_a_replacement_keeps_state() -> Result<()> {
    let server = Server::start(&[])?;
    let first = server.configuration()?;
    let mark = "uname=\"node2\"><instance_attributes id='n'><nvpair id='m' name='data' value='STALE'/></instance_attributes></node>";
    let text = first.replace("name=\"fstype\"", "name=\"db_pass\"").replace("uname=\"node2\"/>", mark);
    ensure!(
        server.post("/api/v1/do", &json!({"action": "edit", "base": first, "text": text}))?["ok"] == true
    );
    let base = demo::cluster::wait_for("the masked secret", Duration::from_secs(30), || {
        let answer = server.get("/api/v1/configuration?secrets=masked")?;
        Ok(answer["text"].as_str().filter(|text| text.contains("****")).map(str::to_owned))
    })?;
    ensure!(!base.contains("ext4"), "{base}");
    let renamed = json!({"action": "edit", "base": base, "text": base.replace("disk-fstype", "other")});
    server.ask("POST", "/api/v1/do", &[], &renamed.to_string())?.refused(409, "other is masked")?;
    let text = base.replace("/srv", "/data").replace("STALE", "SYNC");
    let baseless = json!({"action": "edit", "text": text});
    server.ask("POST", "/api/v1/do", &[], &baseless.to_string())?.refused(400, "the action 'replace'")?;
    let replaced = json!({"action": "replace", "text": text});
    ensure!(server.post("/api/v1/do", &replaced)?["ok"] == true);
    let cib = std::fs::read_to_string(&server.cib)?;
    ensure!(["ext4", "/data", "STALE"].iter().all(|value| cib.contains(value)), "{cib}");
    Ok(())
}

#[test]
fn an_edit_keeps_what_others_changed_and_names_a_conflict() -> Result<()> {
    let server = Server::start(&[])?;
    let base = server.configuration()?;
    let edit = |old: &str, new: &str| json!({"action": "edit", "base": base, "text": base.replace(old, new)});
    for change in [edit("ext4", "xfs"), edit("/srv", "/data")] {
        let planned = server.post("/api/v1/plan", &change)?;
        ensure!(planned["report"]["plan"]["difference"].as_array().map(Vec::len) == Some(1), "{planned}");
        let done = server.post("/api/v1/do", &change)?;
        ensure!(done["ok"] == true, "{done}");
    }
    let conflicting = edit("ext4", "btrfs");
    server.ask("POST", "/api/v1/plan", &[], &conflicting.to_string())?.refused(409, "disk-fstype")?;
    ensure!(server.post("/api/v1/do", &conflicting)?["ok"] == false);
    let cib = std::fs::read_to_string(&server.cib)?;
    ensure!(cib.contains("\"xfs\"") && cib.contains("\"/data\""), "{cib}");
    Ok(())
}

#[test]
fn a_read_only_server_previews_but_refuses_every_action() -> Result<()> {
    let server = Server::start(&["--read-only"])?;
    let base = server.configuration()?;
    let before = std::fs::read(&server.cib)?;
    let request = |action: &str| {
        let text = base.replace("ext4", "xfs");
        json!({"action": action, "resource": "mail", "node": "node3", "revision": "0.2", "base": base, "text": text})
    };
    let fencing = server.post("/api/v1/plan", &request("fence"))?;
    let plan = &fencing["report"]["plan"];
    ensure!(plan["fenced"][0]["node"] == "node3" && plan["complete"] == true, "{fencing}");
    server.post("/api/v1/plan", &request("edit"))?;
    let actions =
        "edit undo restart rolling-restart relocate drain fence release maintenance-resource ready-resource";
    for action in actions.split(' ') {
        server.ask("POST", "/api/v1/do", &[], &request(action).to_string())?.refused(403, "is read-only")?;
    }
    ensure!(std::fs::read(&server.cib)? == before, "a preview changed the CIB");
    Ok(())
}

#[test]
fn errors_in_a_configuration_have_their_place() -> Result<()> {
    let server = Server::start(&[])?;
    let base = server.configuration()?;
    let errors = |text: &str| {
        Ok::<_, anyhow::Error>(server.post("/api/v1/validate", &json!({"text": text}))?["errors"].take())
    };
    ensure!(errors(&base)? == json!([]));
    let misspelt = base.replace("with-rsc=\"disk\"", "with-rsc=\"disc\"");
    let (index, line) =
        misspelt.lines().enumerate().find(|(_, line)| line.contains("disc")).context("no colocation")?;
    let found = errors(&misspelt)?;
    ensure!(found[0]["line"] == index + 1, "{found}");
    ensure!(found[0]["column"] == json!(line.find("with-rsc").map(|offset| offset + 1)), "{found}");
    ensure!(errors("<configuration>\n<nodes>\n</configuration>")?[0]["line"] == 3);
    Ok(())
}

#[test]
fn only_installed_agents_are_run_for_their_meta_data() -> Result<()> {
    let server = Server::start(&[])?;
    server.configuration()?;
    let describe = |name: &str| server.ask("GET", &format!("/api/v1/agent?name={name}"), &[], "");
    describe("stonith:nologin")?.refused(404, "is not installed")?;
    describe("IPaddr2")?.refused(400, "expected one such as ocf:heartbeat:IPaddr2")
}

#[test]
fn only_the_proxy_with_the_key_names_a_client() -> Result<()> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, "0123456789abcdef\n")?;
    let server = Server::start(&[
        "--public-url=https://ha.example",
        &format!("--proxy-key={}", file.path().display()),
    ])?;
    let client = ("X-Forwarded-For", "192.0.2.7");
    server.ask("GET", "/", &[client], "")?.refused(403, "X-Proxy-Key")?;
    server
        .ask("GET", "/", &[client, ("X-Proxy-Key", "0123456789abcdeg")], "")?
        .refused(403, "X-Proxy-Key")?;
    ensure!(server.ask("GET", "/", &[client, ("X-Proxy-Key", "0123456789abcdef")], "")?.status == 200);
    ensure!(server.ask("GET", "/", &[], "")?.status == 200);
    Ok(())
}

#[test]
fn metrics_go_only_to_the_named_clients() -> Result<()> {
    for (client, is_served) in [("127.0.0.1", true), ("127.0.0.2", false)] {
        let free = format!("127.0.0.1:{}", dev_support::reserve_port()?);
        let _server = Server::start(&[&format!("--metrics={free}"), &format!("--metrics-client={client}")])?;
        let mut stream = TcpStream::connect(&free)?;
        let sent = write!(stream, "GET /metrics HTTP/1.1\r\nHost: node1\r\nConnection: close\r\n\r\n");
        let has_metrics =
            sent.is_ok() && Answer::read(stream).is_ok_and(|it| it.body.contains("systole_health"));
        ensure!(has_metrics == is_served, "{client}");
    }
    Ok(())
}

#[test]
fn metrics_can_be_had_without_a_login_where_that_is_wanted() -> Result<()> {
    let free = format!("127.0.0.1:{}", dev_support::reserve_port()?);
    let server = Server::start(&[&format!("--metrics={free}")])?;
    let ask = |path: &str| -> Result<Answer> {
        let mut stream = TcpStream::connect(&free)?;
        write!(stream, "GET {path} HTTP/1.1\r\nHost: node1\r\nConnection: close\r\n\r\n")?;
        Answer::read(stream)
    };
    ensure!(
        ask("/metrics")?
            .body
            .contains("ha_cluster_pacemaker_nodes{node=\"node1\",status=\"online\",type=\"member\"} 1")
    );
    ask("/api/v1/state")?.refused(404, "no route for")?;
    ask("/")?.refused(404, "no route for")?;
    ensure!(server.ask("GET", "/metrics", &[], "")?.status == 200);
    Ok(())
}

/// `packaging/README.md` has the reasons, and the lab's case `web-pam` runs the web server's unit.
#[test]
fn the_units_have_only_the_sandbox_settings_that_were_checked() -> Result<()> {
    /// The beginnings of the names in systemd.exec(5), from "Capabilities" to "System Call Filtering", and of those for paths.
    const SANDBOX: &str = "Protect Private Restrict Capability NoNewPriv SecureBits SystemCall Lock Memory Read Inaccessible \
                           Bind Temporary Root Dynamic NoExec Device IPAddress Mount Proc RemoveIPC";
    const OF_WEB: [&str; 3] = ["ProtectKernelModules", "ProtectKernelTunables", "ProtectControlGroups"];
    for file in std::fs::read_dir(dev_support::root().join("packaging/root/usr/lib/systemd/system"))? {
        let path = file?.path();
        let unit = std::fs::read_to_string(&path)?;
        let settings = unit.lines().filter_map(|line| Some(line.split_once('=')?.0));
        let found =
            Vec::from_iter(settings.filter(|name| SANDBOX.split_whitespace().any(|it| name.starts_with(it))));
        if path.ends_with("systole-witness.service") {
            // No other code runs in it.
            ensure!(found.contains(&"DynamicUser"), "{}: {found:?}", path.display());
            continue;
        }
        let expected = match path.file_name().and_then(|name| name.to_str()) {
            Some("systole-web.service") => &OF_WEB[..],
            Some("systole-arbiter.service") => &["NoNewPrivileges"],
            _ => &[],
        };
        ensure!(found == expected, "{}: {found:?}", path.display());
    }
    Ok(())
}

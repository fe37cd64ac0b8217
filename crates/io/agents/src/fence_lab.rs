// SPDX-License-Identifier: GPL-2.0-or-later
//! `fence_lab`: the fence agent for single-machine clusters, which controls their virtual power switch.
//!
//! Options come from standard input or from arguments. The agent is not a script because a POSIX shell cannot use a
//! Unix socket.
//!
//! The switch listens on a Unix socket. Each request is one line, `ACTION NODE`, and each reply is one line that
//! starts with `ok` or `error`:
//!
//! - `off NODE`, `on NODE`, `reboot NODE`: replies on completion (for `reboot`, once the node has been off).
//! - `status NODE`: `ok on` or `ok off`.
//! - `list`: `ok` and the node names.
//! - `monitor`: `ok`.

use model::ExitCode;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::OpenOptions;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// The exit code of `status` for a node that is off.
const STATUS_OFF: ExitCode = ExitCode::new(2);

/// The maximum size of a reply or of standard input, in bytes.
const ANSWER_LIMIT: u64 = 1 << 16;

/// The interval between status checks while a node powers off.
const POLL: Duration = Duration::from_millis(50);

#[derive(Debug, thiserror::Error)]
enum FenceLabError {
    #[error("required option '{0}' is missing")]
    Missing(&'static str),
    #[error("unknown action '{0}' (expected off, on, reboot, status, list, monitor, metadata)")]
    UnknownAction(String),
    #[error("cannot reach the power switch at {path}: {source}")]
    Switch { path: String, source: std::io::Error },
    #[error("the switch at {path} refused '{request}': {answer}")]
    Refused { path: String, request: String, answer: String },
    #[error("{node} is still on {seconds} s after it was turned off")]
    StillOn { node: String, seconds: u64 },
}

/// Runs the agent. `args[0]` is the program's name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    let options = match Options::gather(args) {
        Ok(options) => options,
        Err(error) => {
            eprintln!("fence_lab: cannot read options: {error}");
            return ExitCode::ERROR;
        }
    };
    let action = options.text("action").unwrap_or("reboot").to_owned();
    if matches!(action.as_str(), "metadata" | "meta-data") {
        print(METADATA);
        return ExitCode::OK;
    }
    let code = match perform(&options, &action) {
        Ok(code) => code,
        Err(error) => {
            eprintln!("fence_lab: {error}");
            ExitCode::ERROR
        }
    };
    if let Some(trace) = options.text("trace") {
        append_trace(trace, options.node().unwrap_or("-"), &action, code);
    }
    code
}

/// Ignores write errors: a closed stdout does not change the action's result.
fn print(text: &str) {
    let _ = std::io::stdout().write_all(text.as_bytes());
}

/// Options, by name.
struct Options(BTreeMap<String, String>);

impl Options {
    /// Reads the options from the arguments, or from standard input if there are none.
    fn gather(args: Vec<OsString>) -> std::io::Result<Options> {
        let mut options = BTreeMap::new();
        let mut args = args.into_iter().skip(1).map(|arg| arg.to_string_lossy().into_owned()).peekable();
        if args.peek().is_none() {
            let mut text = String::new();
            std::io::stdin().take(ANSWER_LIMIT).read_to_string(&mut text)?;
            let lines = text.lines().map(str::trim).filter(|line| !line.starts_with('#'));
            let pairs = lines.filter_map(|line| line.split_once('='));
            options.extend(pairs.map(|(name, value)| (name.trim().to_owned(), value.trim().to_owned())));
            return Ok(Options(options));
        }
        while let Some(arg) = args.next() {
            let (name, value) =
                match (arg.as_str(), arg.strip_prefix("--").and_then(|long| long.split_once('='))) {
                    (_, Some((name, value))) => (name.to_owned(), value.to_owned()),
                    ("-o", None) => ("action".to_owned(), args.next().unwrap_or_default()),
                    ("-n", None) => ("plug".to_owned(), args.next().unwrap_or_default()),
                    (other, None) => {
                        let message = format!(
                            "unrecognized argument '{other}' (expected --NAME=VALUE, -o ACTION, -n NODE)"
                        );
                        return Err(std::io::Error::new(std::io::ErrorKind::InvalidInput, message));
                    }
                };
            options.insert(name, value);
        }
        Ok(Options(options))
    }

    fn text(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    fn node(&self) -> Option<&str> {
        self.text("plug").or_else(|| self.text("port")).or_else(|| self.text("nodename"))
    }

    fn power_timeout_s(&self) -> u64 {
        self.text("power_timeout").and_then(|text| text.parse().ok()).unwrap_or(20)
    }
}

fn perform(options: &Options, action: &str) -> Result<ExitCode, FenceLabError> {
    let from_environment = std::env::var("SYSTOLE_SWITCH").ok();
    let path =
        options.text("switch").or(from_environment.as_deref()).ok_or(FenceLabError::Missing("switch"))?;
    let switch = Switch { path, timeout: Duration::from_secs(options.power_timeout_s().max(1)) };
    let node = || options.node().ok_or(FenceLabError::Missing("plug"));
    match action {
        "off" => {
            switch.ask("off", node()?)?;
            switch.wait_until_off(node()?)?;
        }
        "on" | "reboot" => {
            switch.ask(action, node()?)?;
        }
        "status" => {
            return Ok(if switch.is_off(node()?)? { STATUS_OFF } else { ExitCode::OK });
        }
        "list" | "list-status" => {
            let names = switch.ask("list", "")?;
            print(&names.split_whitespace().map(|name| format!("{name},\n")).collect::<String>());
        }
        "monitor" => {
            switch.ask("monitor", "")?;
        }
        "validate-all" => {}
        other => return Err(FenceLabError::UnknownAction(other.to_owned())),
    }
    Ok(ExitCode::OK)
}

struct Switch<'a> {
    path: &'a str,
    timeout: Duration,
}

impl Switch<'_> {
    /// Sends a request, and returns the reply after its `ok`.
    fn ask(&self, action: &str, node: &str) -> Result<String, FenceLabError> {
        let request = format!("{action} {node}").trim_end().to_owned();
        let answer = self
            .exchange(&request)
            .map_err(|source| FenceLabError::Switch { path: self.path.to_owned(), source })?;
        match answer.split_once(' ').unwrap_or((&answer, "")) {
            ("ok", rest) => Ok(rest.trim().to_owned()),
            _ => Err(FenceLabError::Refused { path: self.path.to_owned(), request, answer }),
        }
    }

    fn exchange(&self, request: &str) -> std::io::Result<String> {
        let mut stream = UnixStream::connect(Path::new(self.path))?;
        stream.set_read_timeout(Some(self.timeout))?;
        stream.set_write_timeout(Some(self.timeout))?;
        stream.write_all(format!("{request}\n").as_bytes())?;
        let mut answer = String::new();
        BufReader::new(stream.take(ANSWER_LIMIT)).read_line(&mut answer)?;
        Ok(answer.trim_end().to_owned())
    }

    fn is_off(&self, node: &str) -> Result<bool, FenceLabError> {
        let answer = self.ask("status", node)?;
        match answer.split_whitespace().next() {
            Some("off") => Ok(true),
            Some("on") => Ok(false),
            _ => Err(FenceLabError::Refused {
                path: self.path.to_owned(),
                request: format!("status {node}"),
                answer: format!("neither on nor off: '{answer}'"),
            }),
        }
    }

    /// Polls until the status is `off`; the reply to the `off` request alone is not trusted.
    fn wait_until_off(&self, node: &str) -> Result<(), FenceLabError> {
        let begin = Instant::now();
        while !self.is_off(node)? {
            if begin.elapsed() >= self.timeout {
                let seconds = self.timeout.as_secs();
                return Err(FenceLabError::StillOn { node: node.to_owned(), seconds });
            }
            std::thread::sleep(POLL);
        }
        Ok(())
    }
}

/// Appends the completion time, node, action and exit code. A single write keeps concurrent agents' lines apart.
fn append_trace(path: &str, node: &str, action: &str, code: ExitCode) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let line = format!("{}.{:06} {node} {action} {}\n", now.as_secs(), now.subsec_micros(), code.value());
    let written = OpenOptions::new()
        .create(true)
        .append(true)
        .open(path)
        .and_then(|mut file| file.write_all(line.as_bytes()));
    if let Err(error) = written {
        eprintln!("fence_lab: cannot write the trace {path}: {error}");
    }
}

/// The output of the `metadata` action.
pub const METADATA: &str = r#"<?xml version="1.0" ?>
<resource-agent name="fence_lab" shortdesc="Fence agent for single-machine test clusters">
<longdesc>Powers nodes off and on through the Unix socket of a virtual power switch. A node counts as off only when the switch confirms it.</longdesc>
<parameters>
	<parameter name="action" unique="0" required="1">
		<content type="string" default="reboot"/>
		<shortdesc lang="en">Fencing action</shortdesc>
	</parameter>
	<parameter name="plug" unique="0" required="1">
		<content type="string"/>
		<shortdesc lang="en">Name of the node on the power switch</shortdesc>
	</parameter>
	<parameter name="switch" unique="0" required="0">
		<content type="string"/>
		<shortdesc lang="en">Socket of the power switch (default: $SYSTOLE_SWITCH)</shortdesc>
	</parameter>
	<parameter name="power_timeout" unique="0" required="0">
		<content type="second" default="20"/>
		<shortdesc lang="en">Timeout for each reply, and for a node to power off</shortdesc>
	</parameter>
	<parameter name="trace" unique="0" required="0">
		<content type="string"/>
		<shortdesc lang="en">Log file with one line per action: time, node, action, exit code</shortdesc>
	</parameter>
</parameters>
<actions>
	<action name="off"/>
	<action name="on" automatic="0"/>
	<action name="reboot"/>
	<action name="status"/>
	<action name="list"/>
	<action name="monitor"/>
	<action name="metadata"/>
	<action name="validate-all"/>
</actions>
</resource-agent>
"#;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Description;
    use std::os::unix::net::UnixListener;
    use std::sync::mpsc;

    /// A mock switch that sends one of these replies per connection, and reports the requests.
    fn switch(answers: &'static [&'static str]) -> (tempfile::TempDir, String, mpsc::Receiver<String>) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("switch").to_string_lossy().into_owned();
        let listener = UnixListener::bind(&path).unwrap();
        let (tell, asked) = mpsc::channel();
        std::thread::spawn(move || {
            for answer in answers {
                let (mut stream, _) = listener.accept().unwrap();
                let mut line = String::new();
                BufReader::new(stream.try_clone().unwrap()).read_line(&mut line).unwrap();
                tell.send(line).unwrap();
                stream.write_all(format!("{answer}\n").as_bytes()).unwrap();
            }
        });
        (folder, path, asked)
    }

    fn run(path: &str, action: &str) -> Result<ExitCode, FenceLabError> {
        let options = [("switch", path), ("plug", "n2"), ("power_timeout", "1")];
        let options = options.map(|(name, value)| (name.to_owned(), value.to_owned()));
        perform(&Options(BTreeMap::from(options)), action)
    }

    #[test]
    fn off_is_believed_only_when_the_node_is_off() {
        let (_folder, path, asked) = switch(&["ok", "ok on", "ok off"]);
        assert_eq!(run(&path, "off").unwrap(), ExitCode::OK);
        assert_eq!(asked.iter().collect::<Vec<_>>(), ["off n2\n", "status n2\n", "status n2\n"]);
    }

    #[test]
    fn every_failure_says_what_failed() {
        let (_folder, path, _asked) = switch(&["error no such node n2", "ok maybe"]);
        let refused = run(&path, "reboot").unwrap_err().to_string();
        assert!(refused.ends_with("refused 'reboot n2': error no such node n2"), "{refused}");
        let unclear = run(&path, "status").unwrap_err().to_string();
        assert!(unclear.ends_with("neither on nor off: 'maybe'"), "{unclear}");
        assert!(
            run("/nowhere", "off")
                .unwrap_err()
                .to_string()
                .starts_with("cannot reach the power switch at /nowhere")
        );
        assert!(run("/nowhere", "dance").unwrap_err().to_string().starts_with("unknown action 'dance'"));
    }

    #[test]
    fn status_tells_by_its_code() {
        let (_folder, path, _asked) = switch(&["ok on", "ok off"]);
        assert_eq!(run(&path, "status").unwrap(), ExitCode::OK);
        assert_eq!(run(&path, "status").unwrap(), STATUS_OFF);
    }

    #[test]
    fn it_describes_itself() {
        let description = Description::parse(METADATA).unwrap();
        assert_eq!(description.host_argument(), Some("plug"));
        assert!(
            ["off", "on", "reboot", "list", "status"].iter().all(|name| description.action(name).is_some())
        );
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs a page's commands in a temporary directory with the example configuration, and with our tools first in `PATH`.
//! Until the page runs `systole demo`, they behave as on a node of the example cluster.

use crate::manual::terminal::typed;
use dev_support::root;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

const BINARY: &str = env!("CARGO_BIN_EXE_systole");
const EXAMPLE: &str = "docs/example.xml";
/// No command may take longer, nor a page's cluster live longer, whatever happens to who has started it.
const LIMIT_S: &str = "600";

pub struct Desk {
    folder: tempfile::TempDir,
    /// What the last command has ended with.
    code: i32,
    demo: Option<Child>,
}

impl Desk {
    pub fn new() -> Desk {
        let folder = tempfile::Builder::new().prefix("man-").tempdir().unwrap();
        let desk = Desk { folder, code: 0, demo: None };
        fs::create_dir(desk.names()).unwrap();
        let listed = Command::new(BINARY).arg("names").output().unwrap().stdout;
        let listed = String::from_utf8(listed).unwrap();
        for name in listed.lines().filter_map(|line| line.split(' ').nth(1)).chain(["systole"]) {
            symlink(BINARY, desk.names().join(name)).unwrap();
        }
        for script in fs::read_dir(root().join("packaging/root/usr/sbin")).unwrap().map(Result::unwrap) {
            symlink(script.path(), desk.names().join(script.file_name())).unwrap();
        }
        symlink(BINARY, desk.folder.path().join("systole")).unwrap();
        fs::create_dir(desk.folder.path().join("docs")).unwrap();
        fs::copy(root().join(EXAMPLE), desk.folder.path().join(EXAMPLE)).unwrap();
        symlink(root().join("crates/systole/tests/cli/fixtures/fence"), desk.folder.path().join(".fence"))
            .unwrap();
        fs::write(desk.session(), format!("export CIB_file=$PWD/{EXAMPLE} SYSTOLE_FENCE_PATH=$PWD/.fence\n"))
            .unwrap();
        desk
    }

    /// Where its commands are typed.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The folder with our names.
    pub fn names(&self) -> PathBuf {
        self.folder.path().join(".names")
    }

    /// Whether it is one of ours that Pacemaker has, too.
    pub fn is_tool(&self, name: &str) -> bool {
        let target = fs::read_link(self.names().join(name)).ok();
        name != "systole" && target.is_some_and(|target| target == Path::new(BINARY))
    }

    /// Where the shell's variables and folder are kept from one command to the next.
    fn session(&self) -> PathBuf {
        self.folder.path().join(".session")
    }

    pub fn has_cluster(&self) -> bool {
        self.demo.is_some()
    }

    /// What a command prints; of one that stays, what it has printed until now.
    pub fn run(&mut self, command: &str) -> String {
        if command.starts_with("systole demo") {
            let log = self.folder.path().join("demo.log");
            if self.demo.is_none() {
                fs::write(self.session(), "").unwrap();
                let out = File::create(&log).unwrap();
                let mut demo = self.shell(&format!("exec {command}"));
                self.demo = Some(demo.stderr(out.try_clone().unwrap()).stdout(out).spawn().unwrap());
            }
            return fs::read_to_string(&log).unwrap();
        }
        let session = self.session().display().to_string();
        let script = format!(
            ". {session}\n(exit {})\n{command}\ncode=$?\n{{ export -p; echo \"cd '$PWD'\"; }} > {session}\nexit $code",
            self.code
        );
        let (said, code) = typed(&mut self.shell(&script));
        self.code = code;
        said
    }

    /// A shell that ends even if nobody is there any more to end it.
    fn shell(&self, script: &str) -> Command {
        let mut shell = Command::new("timeout");
        let path = format!("{}:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", self.names().display());
        shell.args(["--kill-after=5", LIMIT_S, "sh", "-c", script]).current_dir(&self.folder);
        shell.stdin(Stdio::null()).env_clear().env("HOME", self.folder.path()).env("PATH", path);
        // What agents advise is not the same on all machines.
        shell.env("OCF_ROOT", self.folder.path());
        shell.envs([("LC_ALL", "C"), ("TZ", "UTC"), ("USER", "root"), ("PAGER", "cat"), ("NO_COLOR", "1")]);
        shell
    }
}

impl Drop for Desk {
    /// Ends the demo as people do, with ctrl-C, before its folder goes.
    fn drop(&mut self) {
        if let Some(mut demo) = self.demo.take() {
            let _ = kill(Pid::from_raw(i32::try_from(demo.id()).unwrap()), Signal::SIGINT);
            let _ = demo.wait();
        }
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the binaries under each of their names.

#[cfg(test)]
mod tests {
    use std::os::unix::process::CommandExt;
    use std::process::{Command, Output};

    fn run(name: &str, argument: &str) -> Output {
        Command::new(env!("CARGO_BIN_EXE_agent-tools")).arg0(name).arg(argument).output().unwrap()
    }

    #[test]
    fn each_name_runs_its_tool() {
        let names = String::from_utf8(run("agent-tools", "names").stdout).unwrap();
        assert!(names.lines().any(|name| name == "attrd_updater"), "{names}");
        for name in names.lines() {
            let help = run(&format!("/usr/sbin/{name}"), "--help");
            assert!(help.status.success(), "{name}");
            assert!(String::from_utf8_lossy(&help.stdout).contains(&format!("{name} ")), "{name}");
        }
    }

    #[test]
    fn pacemakerd_prints_the_version() {
        let output = Command::new(env!("CARGO_BIN_EXE_pacemakerd")).arg("-$").output().unwrap();
        assert!(output.stdout.starts_with(b"Pacemaker "), "{output:?}");
    }

    #[test]
    fn crm_resource_is_also_the_worker_of_its_restarts() {
        for ([name, argument], expected) in [
            (["crm_resource", "--help"], "crm_resource "),
            (operations::WORKER_COMMAND, "the worker got no valid job"),
        ] {
            let output =
                Command::new(env!("CARGO_BIN_EXE_crm_resource")).arg0(name).arg(argument).output().unwrap();
            assert!(String::from_utf8_lossy(&output.stdout).contains(expected), "{output:?}");
        }
    }

    /// The constructor of mimalloc would slow down each start.
    #[test]
    fn no_binary_links_mimalloc() {
        for path in [
            env!("CARGO_BIN_EXE_agent-tools"),
            env!("CARGO_BIN_EXE_crm_resource"),
            env!("CARGO_BIN_EXE_pacemakerd"),
        ] {
            let output = Command::new(path).arg("--help").env("MIMALLOC_VERBOSE", "1").output().unwrap();
            assert!(!String::from_utf8_lossy(&output.stderr).contains("mimalloc"), "{path}");
        }
    }

    #[test]
    fn another_name_is_a_usage_error() {
        let output = run("crm_mon", "--help");
        assert_eq!(output.status.code(), Some(64));
        assert!(String::from_utf8_lossy(&output.stderr).contains("'crm_mon'; expected"));
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the binary under each of its names.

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
    fn another_name_is_a_usage_error() {
        let output = run("crm_mon", "--help");
        assert_eq!(output.status.code(), Some(64));
        assert!(String::from_utf8_lossy(&output.stderr).contains("'crm_mon'; expected"));
    }
}

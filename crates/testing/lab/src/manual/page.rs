// SPDX-License-Identifier: GPL-2.0-or-later
//! The commands of a manual page: its `sh` blocks that begin with a comment such as `# On node2 and node3`.

use super::STEP_TIMEOUT;
use crate::recipes;
use crate::tour::testbed::Testbed;
use anyhow::{Context, Result, anyhow, ensure};
use std::time::Duration;

const FAILED_NODE: &str = "the failed node";
const PASSWORD_PROMPTS: [&str; 2] = ["passwd ", "pcs host auth "];
const INSTALL_COMMAND: &str = "apt install ";

pub(crate) struct Block {
    /// The title of its section.
    heading: String,
    nodes: String,
    script: String,
}

pub(crate) struct Page {
    pub setup: Vec<Block>,
    /// The steps after a failed node has booted.
    pub repair: Vec<Block>,
}

impl Page {
    pub fn read(name: &str) -> Result<Page> {
        let file = dev_support::root().join(format!("docs/{name}.md"));
        let text =
            std::fs::read_to_string(&file).with_context(|| format!("cannot read {}", file.display()))?;
        let blocks = text.split("\n## ").flat_map(|section| {
            let heading = section.lines().next().unwrap_or_default();
            let blocks =
                section.split("```").filter_map(|block| block.strip_prefix("sh\n# On ")?.split_once('\n'));
            blocks.map(|(nodes, script)| Block {
                heading: heading.to_owned(),
                nodes: nodes.to_owned(),
                script: with_installation_joined(&recipes::adapted(script)),
            })
        });
        let (repair, setup) = blocks.partition(|block| block.nodes == FAILED_NODE);
        Ok(Page { setup, repair })
    }

    /// Leaves out the set-up's blocks outside this section.
    pub fn section(mut self, heading: &str) -> Result<Page> {
        self.setup.retain(|block| block.heading == heading);
        ensure!(!self.setup.is_empty(), "the page has no commands under '{heading}'");
        Ok(self)
    }

    /// Returns the blocks of a section. Fails unless there are `N`, so that none stays untyped.
    pub fn blocks<const N: usize>(name: &str, heading: &str) -> Result<[Block; N]> {
        let blocks = Page::read(name)?.section(heading)?.setup;
        let found = blocks.len();
        blocks.try_into().map_err(|_| anyhow!("{name}.md has {found} blocks under '{heading}', expected {N}"))
    }

    /// The titles of the sections that have commands.
    #[cfg(test)]
    pub fn headings(&self) -> Vec<&str> {
        let mut headings = Vec::from_iter(self.setup.iter().map(|block| block.heading.as_str()));
        headings.dedup();
        headings
    }

    pub fn packages(&self) -> Vec<&str> {
        self.setup.iter().flat_map(Block::packages).collect()
    }

    /// The arguments of the installations on one machine.
    pub fn packages_of(&self, node: &str) -> Vec<&str> {
        self.setup.iter().filter(|block| block.is_for(node)).flat_map(Block::packages).collect()
    }

    /// Leaves out the installation, for an image that has the packages.
    pub fn without_installation(mut self) -> Page {
        for block in &mut self.setup {
            block.script = block
                .script
                .split_inclusive('\n')
                .filter(|line| !line.starts_with(INSTALL_COMMAND))
                .collect();
        }
        self
    }
}

/// Puts each [`INSTALL_COMMAND`] on one line.
fn with_installation_joined(script: &str) -> String {
    let lines = script.split_inclusive('\n');
    String::from_iter(lines.map(|line| match line.starts_with(INSTALL_COMMAND) {
        true => line.strip_suffix("\\\n").unwrap_or(line),
        false => line,
    }))
}

impl Block {
    /// Whether its comment names a machine. "each node" leaves out those with other names, such as an arbiter.
    pub fn is_for(&self, node: &str) -> bool {
        (self.nodes == "each node" && node.starts_with("node"))
            || self.nodes.split(' ').any(|word| word == node)
    }

    fn packages(&self) -> impl Iterator<Item = &str> {
        let lines = self.script.lines();
        lines.filter_map(|line| line.strip_prefix(INSTALL_COMMAND)).flat_map(str::split_whitespace)
    }

    /// The first line of each command. An indented line continues one.
    pub fn commands(&self) -> impl Iterator<Item = &str> {
        self.script.lines().filter(|line| !line.starts_with(' '))
    }

    /// Replaces a text in its commands.
    pub fn replace(&mut self, from: &str, to: &str) {
        self.script = self.script.replace(from, to);
    }

    /// Runs it on the members that it names, one after the other.
    pub fn run(&self, testbed: &Testbed) -> Result<()> {
        let mut named = testbed.members().iter().filter(|node| self.is_for(node));
        named.try_for_each(|node| self.run_on(testbed, node))
    }

    pub fn run_on(&self, testbed: &Testbed, node: &str) -> Result<()> {
        self.run_within(STEP_TIMEOUT, testbed, node)
    }

    pub fn run_within(&self, limit: Duration, testbed: &Testbed, node: &str) -> Result<()> {
        let asks = |line: &str| PASSWORD_PROMPTS.iter().any(|command| line.starts_with(command));
        let lines = self
            .script
            .lines()
            .flat_map(|line| [if asks(line) { "yes lab-only | setsid -w " } else { "" }, line, "\n"]);
        // An error has only stderr. The `sync` stands for the time that passes before a real power cut.
        let script = format!(
            "exec >&2; cd; export DEBIAN_FRONTEND=noninteractive\n{}sync -f /etc",
            String::from_iter(lines)
        );
        testbed.run_within(limit, node, &script).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_cluster_with_pcs_takes_ten_commands_besides_its_fencing_tests() {
        let page = Page::read("pcs").unwrap();
        let blocks = page.setup.iter().filter(|block| !block.script.contains("--for-real"));
        assert_eq!(blocks.flat_map(Block::commands).count(), 10);
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole commands`: a configuration is made again by `crm` and by `pcs`, from the commands that are printed for them.
//!
//! Both are Debian's, and run our tools. They have ids of their own for what is inside of objects, and an order of their own;
//! everything else has to be the same. The configurations are those of the corpus, found by `SYSTOLE_CORPUS` or beside the
//! workspace, some at a time (`SYSTOLE_SEED` and `SYSTOLE_ROUNDS` say which and how many), and one that is made to be hard
//! to quote.

use dev_support::installed;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use tempfile::TempDir;
use xml::Element;

/// Words that programs take apart, if they are not quoted.
pub(super) const HARD: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>
<cluster_property_set id="cib-bootstrap-options"><nvpair id="o1" name="fencing-enabled" value="false"/></cluster_property_set>
</crm_config><nodes><node id="1" uname="n1"/></nodes><resources>
<primitive id="plain" class="ocf" provider="pacemaker" type="Dummy"><instance_attributes id="i1">
<nvpair id="i1-1" name="state" value="/tmp/a b;  $(date) * # &lt;x&gt; `y` ~ !1 {}[]"/></instance_attributes></primitive>
<primitive id="hard" class="ocf" provider="pacemaker" type="Dummy"><instance_attributes id="i2">
<nvpair id="i2-1" name="state" value="it's &quot;so&quot; \ é&#10;END"/><nvpair id="i2-2" name="fake" value=""/>
</instance_attributes><operations><op id="op1" name="monitor" interval="10s" timeout="20s"/></operations></primitive>
</resources><constraints><rsc_location id="where" rsc="hard" role="Started" node="n1" score="-INFINITY"/></constraints></configuration>
<status/></cib>"#;

/// The same without what `crm` cannot read at all.
fn milder() -> String {
    HARD.replace("&#10;", " ")
}

/// A folder with an empty CIB, and all our programs by their names.
pub(super) struct Stage(TempDir);

impl Stage {
    pub fn new() -> Stage {
        let folder = tempfile::tempdir().unwrap();
        let binary = env!("CARGO_BIN_EXE_systole");
        let bin = folder.path().join("bin");
        fs::create_dir(&bin).unwrap();
        let listed = Command::new(binary).arg("names").output().unwrap();
        let listed = String::from_utf8(listed.stdout).unwrap();
        for name in
            listed.lines().filter_map(|line| line.split_once(' ')).map(|(_, name)| name).chain(["systole"])
        {
            std::os::unix::fs::symlink(binary, bin.join(name)).unwrap();
        }
        let schemas = dev_support::root().join("schemas").canonicalize().unwrap();
        fs::create_dir_all(folder.path().join(".config/crm")).unwrap();
        let settings = format!("[path]\ncrm_dtd_dir = {}\n", schemas.display());
        fs::write(folder.path().join(".config/crm/crm.conf"), settings).unwrap();
        Stage(folder)
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn shell(&self, script: &str) -> Output {
        let path = format!("{}:/usr/sbin:/usr/bin:/bin", self.path("bin").display());
        let mut shell = Command::new("/bin/sh");
        shell.args(["-e", "-c", script]).env_clear().env("PATH", path).env("HOME", self.0.path());
        shell.env("LC_ALL", "C.UTF-8").env("CIB_file", self.path("cib.xml")).current_dir(self.0.path());
        shell.output().unwrap()
    }

    /// The configuration that the commands for a program make, beside what they were.
    fn made(&self, program: &str, input: &Path) -> (Element, String) {
        let print = format!("systole commands --for {program} '{}'", input.display());
        let printed = self.shell(&print);
        assert!(printed.status.success(), "{print}: {}", String::from_utf8_lossy(&printed.stderr));
        let commands = String::from_utf8(printed.stdout).unwrap();
        fs::remove_file(self.path("cib.xml")).ok();
        let pcs = format!("pcs() {{ /usr/sbin/pcs -f '{}' \"$@\"; }}\n", self.path("cib.xml").display());
        // pcs has the tools in /usr/sbin look at the file, which may be of an older Pacemaker.
        let cibadmin = if program == "pcs" { "/usr/sbin/cibadmin" } else { "cibadmin" };
        let ran = self.shell(&format!("CIB_file= {cibadmin} --empty > cib.xml\n{pcs}{commands}"));
        let said = String::from_utf8_lossy(&ran.stderr).into_owned() + &String::from_utf8_lossy(&ran.stdout);
        assert!(ran.status.success(), "{}:\n{commands}\n{said}", input.display());
        let made = xml::parse(&fs::read_to_string(self.path("cib.xml")).unwrap()).unwrap();
        (made.child("configuration").unwrap().clone(), commands)
    }
}

/// What a configuration says, without the ids and the order of what is inside of objects.
pub(super) fn meaning(element: &Element) -> Vec<String> {
    let mut lines = Vec::new();
    for section in element.elements() {
        for object in section.elements() {
            lines.push(format!("{}: {}", section.name(), plain(object, true)));
        }
    }
    lines.sort();
    lines
}

fn plain(element: &Element, is_named: bool) -> String {
    const NAMED: [&str; 6] = ["primitive", "group", "clone", "bundle", "resource_ref", "obj_ref"];
    let has_id = is_named && !element.name().ends_with("_attributes") || NAMED.contains(&element.name());
    let mut attributes: Vec<(&str, &str)> =
        element.attributes().iter().map(|one| (one.name().as_str(), one.value())).collect();
    if element.name() == "rsc_order" {
        // Said or not, these are what it does.
        let first = element.attr("first-action").unwrap_or("start");
        let given = |name: &str| element.attr(name).is_some();
        attributes.extend((!given("first-action")).then_some(("first-action", first)));
        attributes.extend((!given("then-action")).then_some(("then-action", first)));
    }
    attributes.retain(|(name, _)| *name != "id" || has_id);
    attributes.sort_unstable();
    let mut inside: Vec<String> = Vec::new();
    for (place, child) in element.elements().enumerate() {
        let is_set =
            child.name().ends_with("_attributes") || ["operations", "utilization"].contains(&child.name());
        // An empty set, or none.
        if is_set && child.children().is_empty() {
            continue;
        }
        let counts =
            element.name() == "group" && child.name() == "primitive" || child.name() == "resource_set";
        let place = if counts { format!("{place:04} ") } else { String::new() };
        inside.push(place + &plain(child, false));
    }
    // Of the members of a group, only their order among themselves counts.
    inside.sort_unstable();
    let inside: Vec<&str> =
        inside.iter().map(|one| one.trim_start_matches(|c: char| c.is_ascii_digit() || c == ' ')).collect();
    format!("{}{attributes:?}{inside:?}", element.name())
}

/// Some CIBs of the corpus; none if it is not here, which has been said then.
pub(super) fn some_of_corpus(rounds: usize) -> Vec<PathBuf> {
    let Some(files) = dev_support::corpus_files(&["scheduler/xml"]) else { return Vec::new() };
    let number = |name: &str, usual: usize| std::env::var(name).map_or(usual, |text| text.parse().unwrap());
    let (seed, rounds) = (number("SYSTOLE_SEED", 1), number("SYSTOLE_ROUNDS", rounds));
    // Steps of a length that has nothing in common with the number of files reach all of them.
    (0..rounds).map(|round| files[(seed * 7919 + round * 263) % files.len()].clone()).collect()
}

/// `pcs` clones only what has an agent that is installed here.
fn is_cloned_by_pcs(input: &Path) -> bool {
    let cib = xml::parse_bytes(&fs::read(input).unwrap()).unwrap();
    let cloned = cib.descendants().filter(|one| ["clone", "master"].contains(&one.name()));
    let agent = |one: &Element| Some(format!("{}/{}", one.attr("provider")?, one.attr("type")?));
    let mut agents = cloned.flat_map(Element::descendants).filter_map(agent);
    agents.all(|agent| Path::new("/usr/lib/ocf/resource.d").join(agent).is_file())
}

fn comes_out_again(program: &str, rounds: usize) {
    let stage = Stage::new();
    fs::write(stage.path("hard.xml"), HARD).unwrap();
    fs::write(stage.path("milder.xml"), milder()).unwrap();
    let mut own = 0;
    for input in
        ["hard.xml", "milder.xml"].map(|name| stage.path(name)).into_iter().chain(some_of_corpus(rounds))
    {
        if program == "pcs" && !is_cloned_by_pcs(&input) {
            continue;
        }
        let (expected, _) = stage.made("cibadmin", &input);
        let (made, commands) = stage.made(program, &input);
        let (expected, made) = (meaning(&expected), meaning(&made));
        let missing: Vec<&String> = expected.iter().filter(|line| !made.contains(line)).collect();
        let added: Vec<&String> = made.iter().filter(|line| !expected.contains(line)).collect();
        assert!(
            missing.is_empty() && added.is_empty(),
            "{}:\n{commands}\n-{missing:#?}\n+{added:#?}",
            input.display()
        );
        own += commands.lines().filter(|line| line.starts_with(program)).count();
    }
    assert!(own > 0, "nothing was said in {program}'s own words");
}

#[test]
fn crm_makes_it_again() {
    if !installed("/usr/sbin/crm", "crmsh") {
        return;
    }
    comes_out_again("crm", 4);
}

#[test]
fn pcs_makes_it_again() {
    if !installed("/usr/sbin/pcs", "pcs") {
        return;
    }
    comes_out_again("pcs", 1);
}

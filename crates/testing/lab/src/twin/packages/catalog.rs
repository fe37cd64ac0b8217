// SPDX-License-Identifier: GPL-2.0-or-later
//! The packages of the file `catalog`, and their resources.

use super::watcher::ADDRESS;
use anyhow::{Result, bail};
use xml::Element;

pub struct Package {
    pub name: &'static str,
    pub shape: &'static str,
    /// The names of Debian's packages.
    pub debs: &'static str,
    resources: &'static str,
    /// As the kernel names it.
    pub process: &'static str,
    /// `-` if the service has none.
    port: &'static str,
    /// A script that succeeds on a node that serves.
    pub client: &'static str,
}

pub fn all() -> Result<Vec<Package>> {
    include_str!("catalog").lines().filter(|line| !line.starts_with('#')).map(Package::parse).collect()
}

impl Package {
    fn parse(line: &'static str) -> Result<Package> {
        let [name, shape, debs, resources, process, port, client] = *Vec::from_iter(line.splitn(7, " | "))
        else {
            bail!("a line of the catalog needs seven fields: {line}");
        };
        Ok(Package { name, shape, debs, resources, process, port, client })
    }

    pub fn has_socket(&self) -> bool {
        self.shape.contains("socket")
    }

    /// Returns the variables that `admin.sh` needs.
    pub fn variables(&self) -> String {
        let Package { name, debs, process, port, client, .. } = self;
        let unit = self.resources.rsplit(':').next().unwrap_or_default();
        format!(
            "name={name} debs='{debs}' unit={unit} process={process} port={port}\nclient() {{ {client}; }}\n"
        )
    }

    /// Returns the group. `admin.sh` replaces the word INTERVAL.
    pub fn group(&self) -> Element {
        let address =
            primitive("address", "ocf:heartbeat:IPaddr2", &[("ip", ADDRESS), ("cidr_netmask", "24")]);
        let member = |(index, agent)| match agent {
            "disk" => primitive(
                "disk",
                "ocf:heartbeat:Delay",
                &[("startdelay", "0"), ("stopdelay", "3"), ("mondelay", "0")],
            ),
            _ => primitive(&format!("{}-{index}", self.name), agent, &[]),
        };
        let members = (1..).zip(self.resources.split(' ')).map(member);
        Element::new("group").with_attr("id", "site").with_child(address).with_children(members)
    }
}

fn primitive(id: &str, agent: &str, parameters: &[(&str, &str)]) -> Element {
    let part = |tag, name| Element::new(tag).with_attr("id", format!("{id}-{name}"));
    // A stop has Pacemaker's default, which a timer's job outlasts.
    let timeout = |name| if name == "stop" { "20s" } else { "100s" };
    let operations = [("start", "0"), ("stop", "0"), ("monitor", "INTERVAL")].map(|(name, interval)| {
        part("op", name)
            .with_attr("name", name)
            .with_attr("interval", interval)
            .with_attr("timeout", timeout(name))
    });
    let parameters = parameters
        .iter()
        .map(|&(name, value)| part("nvpair", name).with_attr("name", name).with_attr("value", value));
    let mut primitive = Element::new("primitive").with_attr("id", id);
    let names: &[_] =
        if agent.starts_with("ocf:") { &["class", "provider", "type"] } else { &["class", "type"] };
    for (name, value) in names.iter().zip(agent.split(':')) {
        primitive.set_attr(*name, value);
    }
    primitive
        .with_child(part("instance_attributes", "parameters").with_children(parameters))
        .with_child(Element::new("operations").with_children(operations))
}

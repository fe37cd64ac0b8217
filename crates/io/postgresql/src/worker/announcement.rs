// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster property with a database's newest era (rule D21). It reaches the members that were stopped, drained or offline when
//! that began, and outlasts a restart of the cluster.

use crate::cib;
use crate::resource::Resource;
use agents::native::Result;
use merge::state::{AUTHOR_ATTRIBUTE, Author};
use messages::cib::{Command, option};
use replication::Era;
use std::time::Duration;
use xml::Element;

/// The time that the CIB manager gets to have all nodes apply a change.
const WRITE_TIME: Duration = Duration::from_secs(5);
const SET: &str = "systole-postgresql";

/// The property, as it was last read or written.
#[derive(Default)]
pub enum Announcement {
    #[default]
    Unknown,
    Absent,
    Made {
        /// The identifier of the database. The resource may have another by now.
        system: u64,
        era: Era,
    },
}

impl Announcement {
    /// As in a [`replication::View`].
    pub fn era_of(&self, database: Option<u64>) -> Option<Era> {
        match self {
            Announcement::Unknown => None,
            Announcement::Made { system, era } if Some(*system) == database => Some(*era),
            _ => Some(Era::default()),
        }
    }

    pub fn read(&mut self, resource: &Resource) -> Result<()> {
        let options = cib::query("crm_config", 0)?;
        let name = name(resource);
        let pair = options.descendants().find(|it| it.attr("name") == Some(&name));
        *self = pair.and_then(|it| parse(it.attr("value")?)).unwrap_or(Announcement::Absent);
        Ok(())
    }

    pub fn write(&mut self, resource: &Resource, system: u64, era: Era) -> Result<()> {
        let pair = Element::new("nvpair")
            .with_attr("id", format!("{SET}-{}", name(resource)))
            .with_attr("name", name(resource))
            .with_attr("value", format!("{system}:{}:{}:{}", era.number, era.timeline, era.origin));
        let set = Element::new("cluster_property_set").with_attr("id", SET).with_child(pair);
        let change = Command::new("cib_modify", 2, option::SYNC)
            .section("crm_config")
            .data(Element::new("crm_config").with_child(set));
        // As an agent's state, it stays when the configuration is applied from a file, or a change is undone.
        cib::ask("cib_rw", &change.to_xml().with_attr(AUTHOR_ATTRIBUTE, Author::Agent.as_str()), WRITE_TIME)?;
        *self = Announcement::Made { system, era };
        Ok(())
    }
}

fn name(resource: &Resource) -> String {
    format!("{}-era", resource.id)
}

fn parse(text: &str) -> Option<Announcement> {
    let [system, number, timeline, origin] = Vec::from_iter(text.split(':'))[..] else { return None };
    let era =
        Era { number: number.parse().ok()?, timeline: timeline.parse().ok()?, origin: origin.parse().ok()? };
    Some(Announcement::Made { system: system.parse().ok()?, era })
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! The `stop-all-resources` that a command sets. Its ID tells it from an administrator's, which no command takes back.

use merge::PAUSE_PREFIX;
use model::options::cluster::STOP_ALL_RESOURCES;
pub use operations::core::pairs::BOOTSTRAP_OPTIONS as FIRST_SET;
use serde::{Deserialize, Serialize};
use xml::Element;

/// Why no resource may run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pause {
    Stop,
    /// The cluster was rebuilt from a backup, and its services may lack their data.
    Restore,
    /// An administrator has set the option.
    Foreign,
}

impl Pause {
    /// Returns `None` if resources may run.
    pub fn of(cluster: &scheduler::Cluster) -> Option<Pause> {
        let own = [Pause::Stop, Pause::Restore].into_iter().find(|pause| pause.is_in(&cluster.cib));
        cluster.options.stop_all.then_some(own.unwrap_or(Pause::Foreign))
    }

    pub fn is_in(self, cib: &Element) -> bool {
        pairs(cib).any(|pair| pair.id() == Some(&self.id()))
    }

    fn id(self) -> String {
        let word = match self {
            Pause::Stop => "stop",
            Pause::Restore => "restore",
            Pause::Foreign => "foreign",
        };
        format!("{PAUSE_PREFIX}{word}")
    }

    pub fn pair(self) -> Element {
        let pair = Element::new("nvpair").with_attr("id", self.id());
        pair.with_attr("name", STOP_ALL_RESOURCES.name()).with_attr("value", true)
    }
}

/// Returns the settings of the option in [`FIRST_SET`].
pub fn pairs(cib: &Element) -> impl Iterator<Item = &Element> {
    let sets = cib.descend(&["configuration", "crm_config"]).into_iter().flat_map(Element::elements);
    let pairs = sets.filter(|set| set.id() == Some(FIRST_SET)).flat_map(Element::elements);
    pairs.filter(|pair| pair.attr("name") == Some(STOP_ALL_RESOURCES.name()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(pair: Element) -> Element {
        let set = Element::new("cluster_property_set").with_attr("id", FIRST_SET).with_child(pair);
        let options = Element::new("crm_config").with_child(set);
        Element::new("cib").with_child(Element::new("configuration").with_child(options))
    }

    #[test]
    fn a_pause_is_ours_by_its_id_and_only_while_it_is_in_effect() {
        let read = |pair| Pause::of(&scheduler::unpack(&cib(pair), model::WallTime::from_secs(10)).0);
        let own = Pause::Stop.pair();
        assert_eq!(read(own.clone()), Some(Pause::Stop));
        assert_eq!(read(own.clone().with_attr("id", "theirs")), Some(Pause::Foreign));
        assert_eq!(read(own.with_attr("value", false)), None);
    }

    #[test]
    fn a_pause_is_no_change_to_undo_or_to_restore() {
        let paused = cib(Pause::Stop.pair());
        let rest = merge::without_managed(paused.child("configuration").unwrap());
        assert!(rest.descendants().all(|element| element.name() != "nvpair"));
    }
}

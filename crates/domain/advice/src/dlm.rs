// SPDX-License-Identifier: GPL-2.0-or-later
//! Recognizes DLM, the kernel's distributed lock manager, which GFS2 and shared LVM need. It follows Corosync by itself, so it does
//! not survive every change that the cluster does.

use crate::health::is_active;
use model::status::base_name;
use scheduler::{Cluster, ResourceId};

/// The names under which a resource of the class `systemd`, `service` or `lsb` runs DLM's daemon.
const UNITS: [&str; 2] = ["dlm", "dlm.service"];

/// Returns the ID of a resource that runs DLM on some node, managed or not.
pub fn active_resource(cluster: &Cluster) -> Option<&str> {
    let mut all = (0..cluster.resources.len()).map(ResourceId::new);
    let found = all.find(|&id| runs_dlm(cluster, id) && is_active(cluster, id))?;
    Some(base_name(&cluster.resource(found).id))
}

fn runs_dlm(cluster: &Cluster, id: ResourceId) -> bool {
    let unit = cluster.resource(id).agent.as_ref().filter(|agent| &*agent.class != "ocf");
    cluster.known_agent(id).runs_dlm || unit.is_some_and(|unit| UNITS.contains(&&*unit.name))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(agent: &str, operation: &str) -> Option<String> {
        let cib = xml::parse(&format!(
            "<cib have-quorum='1'><configuration><crm_config/><nodes><node id='1' uname='a'/></nodes>\
             <resources><clone id='all'><primitive id='locks' {agent}/></clone></resources><constraints/></configuration>\
             <status><node_state id='1' uname='a' in_ccm='true' crmd='online' join='member' expected='member'>\
             <lrm><lrm_resources><lrm_resource id='locks' {agent}><lrm_rsc_op id='locks_last_0' operation='{operation}' \
             call-id='1' rc-code='0' op-status='0' interval='0' transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x'/>\
             </lrm_resource></lrm_resources></lrm></node_state></status></cib>"
        ));
        active_resource(&scheduler::unpack(&cib.unwrap(), model::WallTime::from_secs(10)).0)
            .map(str::to_owned)
    }

    #[test]
    fn dlm_counts_by_its_agent_or_unit_while_it_is_active() {
        for agent in ["class='ocf' provider='pacemaker' type='controld'", "class='systemd' type='dlm'"] {
            assert_eq!([found(agent, "start"), found(agent, "stop")], [Some("locks".to_owned()), None]);
        }
        assert_eq!(found("class='systemd' type='nginx'", "start"), None);
    }
}

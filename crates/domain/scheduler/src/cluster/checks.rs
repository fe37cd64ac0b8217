// SPDX-License-Identifier: GPL-2.0-or-later
//! Says how a primitive is supervised. Pacemaker's inheritance would give a group's check to each member, and the first could
//! then never start.

use super::{Cluster, ResourceId, Variant};
use model::check::Supervision;
use model::options::meta;

impl Cluster {
    /// Returns a primitive's check and its tolerance of failures.
    pub fn supervision_of(&self, id: ResourceId) -> Supervision {
        let resource = self.resource(id);
        let mut supervision = Supervision::read(&resource.meta);
        let can_have_check =
            resource.agent.is_some() && !resource.state.fence_device && !resource.remote_connection;
        supervision.check.take_if(|_| !can_have_check || !self.owns_check(id));
        supervision
    }

    /// Whether only the cluster may start a resource's unit (rule T21). A clone's unit, such as a time or storage daemon, does no harm on a
    /// further node, and the node may need it before the cluster starts.
    pub fn refuses_manual_start(&self, id: ResourceId) -> bool {
        let runs_once =
            matches!(self.resource(self.root_of(id)).variant, Variant::Primitive | Variant::Group);
        runs_once && meta::REFUSE_MANUAL_START.get(&self.resource(id).meta)
    }

    /// Whether a resource's `check` is its own, or that of a parent whose service it provides.
    fn owns_check(&self, id: ResourceId) -> bool {
        let check = |id| meta::CHECK.configured(&self.resource(id).meta);
        let Some(parent_id) = self.resource(id).parent.filter(|&parent| check(parent) == check(id)) else {
            return true;
        };
        let parent = self.resource(parent_id);
        let provides_service = match parent.variant {
            Variant::Group => parent.children.last() == Some(&id),
            Variant::Bundle => parent.replicas.iter().all(|replica| {
                replica.ip != Some(id) && (replica.container != id || replica.child.is_none())
            }),
            Variant::Clone | Variant::Primitive => true,
        };
        provides_service && self.owns_check(parent_id)
    }
}

#[cfg(test)]
mod tests {
    use model::WallTime;

    /// Returns the primitives that have a check.
    fn checked(resources: &str) -> Vec<String> {
        let check = "<meta_attributes id='m'><nvpair id='c' name='check' value='80'/></meta_attributes>";
        let text = format!(
            "<cib validate-with='pacemaker-4.0'><configuration><nodes><node id='1' uname='n1'/></nodes>\
             <resources>{}</resources></configuration><status/></cib>",
            resources
                .replace("CHECK", check)
                .replace("DUMMY", "class='ocf' provider='pacemaker' type='Dummy'")
        );
        let cluster = crate::unpack(&xml::parse(&text).unwrap(), WallTime::from_secs(1)).0;
        let ids = (0..cluster.resources.len()).map(crate::ResourceId::new);
        let checked = ids.filter(|&id| cluster.supervision_of(id).check.is_some());
        checked.map(|id| cluster.resource(id).id.to_string()).collect()
    }

    #[test]
    fn the_check_of_a_parent_is_that_of_the_part_that_starts_last() {
        let members = "<primitive id='a' DUMMY/><primitive id='b' DUMMY/>";
        assert_eq!(checked(&format!("<group id='g'>CHECK{members}</group>")), ["b"]);
        assert_eq!(checked(&format!("<clone id='c'>CHECK<group id='g'>{members}</group></clone>")), ["b:0"]);
        assert_eq!(
            checked(&format!("<group id='g'><primitive id='x' DUMMY>CHECK</primitive>{members}</group>")),
            ["x"]
        );
        let bundle = "<bundle id='u'>CHECK<podman image='i'/><network ip-range-start='10.0.0.1'/>";
        assert_eq!(checked(&format!("{bundle}</bundle>")), ["u-podman-0"]);
        assert_eq!(checked(&format!("{bundle}<primitive id='a' DUMMY/></bundle>")), ["a:0"]);
        assert_eq!(checked("<primitive id='f' class='stonith' type='fence_x'>CHECK</primitive>"), [""; 0]);
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! Scheduling with a CIB that ACLs have filtered.
//!
//! The history's digests cover parameters that the user may not read, or are masked themselves. So to that user every such
//! resource looks changed, and due for a restart that never comes. Tools that schedule assume instead that resources run as
//! they are configured.
//!
//! A view may also violate the schema, for example by a constraint on a hidden resource. Tools schedule its valid part.

use crate::upgrade::acceptable;
use crate::{CibAccess, acl_facts};
use ::cib::{Context, Operation, Request, Version, acl, schema};
use messages::cib::{Command, ONLY_MASKED, option};
use model::WallTime;
use model::options::cluster::ENABLE_ACL;
use model::status::base_name;
use std::collections::BTreeSet;
use std::time::Duration;
use xml::{Element, Escaping};

/// Timeout for the CIB manager's digest.
const PING_TIMEOUT: Duration = Duration::from_secs(30);
/// Limit on the rounds of [`valid_part`]. A removal can invalidate only the parent or a referring element.
const PRUNING_ROUNDS_MAX: usize = 16;

/// The extent to which ACLs hide the CIB from a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hidden {
    Nothing,
    /// Values are masked, but no element is missing.
    Secrets,
    Parts,
}

/// Returns whether ACLs have removed or masked anything in `view`, the result of a query for the whole CIB.
pub fn is_filtered(access: &mut CibAccess, view: &Element) -> bool {
    hidden(access, view) != Hidden::Nothing
}

pub(crate) fn hidden(access: &mut CibAccess, view: &Element) -> Hidden {
    let (is_different, is_only_masked) = match access {
        CibAccess::File { cib, .. } => {
            let is_viewer = |user: String| acl::reads_all_but_secrets(cib, &user, &acl_facts(cib));
            (*cib != *view, std::env::var("CIB_user").is_ok_and(is_viewer))
        }
        _ if is_live_root(access) => return Hidden::Nothing,
        CibAccess::Live { .. } | CibAccess::Remote { .. } => {
            let ping = Command::new(Operation::Ping.as_str(), 0, option::SCOPE_LOCAL);
            let pong = access.call(ping, PING_TIMEOUT).ok().and_then(|answer| answer.data);
            (differs(view, pong.as_ref()), pong.is_some_and(|pong| pong.attr(ONLY_MASKED).is_some()))
        }
    };
    match (is_different, is_only_masked) {
        (false, _) => Hidden::Nothing,
        (true, true) => Hidden::Secrets,
        (true, false) => Hidden::Parts,
    }
}

/// Returns whether this is root's connection to the CIB manager, to which no ACL applies.
pub(crate) fn is_live_root(access: &CibAccess) -> bool {
    matches!(access, CibAccess::Live { .. })
        && nix::unistd::geteuid().is_root()
        && std::env::var_os("CIB_user").is_none()
}

/// Spares [`acceptable`] its work on a query's result where possible. The CIB manager has validated its CIB, but not what ACLs leave of it.
pub fn relabel_if_validated(access: &CibAccess, view: Element) -> Element {
    if is_live_root(access) { ::cib::upgrade::relabel_valid(view) } else { view }
}

/// Compares a view with the digest of the whole CIB in a ping response; `None` if that is of another version.
pub fn is_complete(view: &Element, pong: &Element) -> Option<bool> {
    pong.descend(&["cib_calldata", "cib"]).filter(|root| Version::of(root) == Version::of(view))?;
    let digest = pong.attr("digest")?;
    Some([Escaping::Modern, Escaping::Legacy].iter().any(|&how| xml::digest_v2(view, how) == digest))
}

fn differs(view: &Element, pong: Option<&Element>) -> bool {
    if let Some(is_complete) = pong.and_then(|pong| is_complete(view, pong)) {
        return !is_complete;
    }
    // The CIB has changed in between. It may be filtered if ACLs are enabled.
    let mut options =
        view.descend(&["configuration", "crm_config"]).into_iter().flat_map(Element::descendants);
    options.any(|pair| {
        pair.attr("name") == Some(ENABLE_ACL.name())
            && pair.attr("value").and_then(model::parse_bool) == Some(true)
    })
}

/// Returns a filtered CIB whose history matches the visible definitions. The result must never be written back.
pub fn without_definition_changes(view: Element, now: WallTime) -> Element {
    // The caller reports a CIB that cannot be used.
    let Ok(usable) = acceptable(&valid_part(view.clone()), |_| {}) else { return view };
    scheduler::unpack(&usable, now).0.with_current_digests(view)
}

/// Returns a view with all required sections, and without the elements that violate the schema, such as a constraint on
/// a hidden resource or a clone of one. The result must never be written back.
pub fn valid_part(mut view: Element) -> Element {
    if view.attr("validate-with").is_none() {
        view.set_attr("validate-with", "none");
    }
    for section in ["crm_config", "nodes", "resources", "constraints"] {
        view.child_or_insert("configuration").child_or_insert(section);
    }
    for _ in 0..PRUNING_ROUNDS_MAX {
        let paths: BTreeSet<Vec<usize>> =
            schema::validate(&view).into_iter().map(|issue| issue.path).collect();
        // From the end, so that a removal shifts no other path. The root and its children stay.
        if paths.iter().rev().filter(|path| path.len() > 1).filter_map(|path| view.remove_at(path)).count()
            == 0
        {
            break;
        }
    }
    view
}

/// Returns the [`valid_part`] of a view, without the history of hidden resources: they would seem removed from the
/// configuration, and due to stop.
pub fn schedulable(view: Element, now: WallTime) -> Element {
    let mut view = valid_part(view);
    let Ok(usable) = acceptable(&view, |_| {}) else { return view };
    let cluster = scheduler::unpack(&usable, now).0;
    let defined: BTreeSet<&str> =
        cluster.resources.iter().filter(|it| !it.state.removed).map(|it| base_name(&it.id)).collect();
    for state in view.child_mut("status").into_iter().flat_map(Element::elements_mut) {
        if let Some(histories) = state.child_mut("lrm").and_then(|lrm| lrm.child_mut("lrm_resources")) {
            histories
                .remove_elements(|history| history.id().is_none_or(|id| !defined.contains(base_name(id))));
        }
    }
    view
}

/// Applies `user`'s ACLs to a CIB; hidden parameters do not count as definition changes. Fails if the user may read
/// nothing.
pub fn view_for_user(cib: &Element, user: &str) -> Result<Element, String> {
    if !acl::is_restricted(user) {
        return Ok(cib.clone());
    }
    let command = Command { user: Some(user.to_owned()), ..Command::new(Operation::Query.as_str(), 0, 0) };
    let context = Context { acl: acl_facts(cib), cib_is_valid: true, ..Context::default() };
    let request = Request::from_message(&command.to_xml()).map_err(|refusal| refusal.to_string())?;
    let view = ::cib::query(cib, &request, &context).map_err(|refusal| refusal.to_string())?;
    Ok(if view == *cib { view } else { without_definition_changes(view, context.acl.now) })
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: WallTime = WallTime::from_secs(1_700_000_000);

    /// A resource that runs with `password=sesame`, configured with these `nvpair`s.
    fn cib(parameters: &str) -> Element {
        let digest = xml::digest_v1_sorted(
            &Element::new("parameters").with_attr("password", "sesame"),
            Escaping::Modern,
        );
        let key = "1:0:0:00000000-0000-0000-0000-000000000000";
        let text = format!(
            "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='1' num_updates='0' have-quorum='1' dc-uuid='1'>\
             <configuration><crm_config><cluster_property_set id='o'><nvpair id='s' name='stonith-enabled' value='false'/>\
             <nvpair id='a' name='enable-acl' value='true'/></cluster_property_set></crm_config>\
             <nodes><node id='1' uname='n1'/></nodes><resources><primitive id='db' class='ocf' provider='p' type='t'>\
             <instance_attributes id='i'>{parameters}</instance_attributes></primitive></resources><constraints/></configuration>\
             <status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'><lrm id='1'>\
             <lrm_resources><lrm_resource id='db' class='ocf' provider='p' type='t'><lrm_rsc_op id='db_last_0' \
             operation_key='db_start_0' operation='start' crm_feature_set='3.20.5' transition-key='{key}' \
             transition-magic='0:0;{key}' call-id='2' rc-code='0' op-status='0' interval='0' op-digest='{digest}' \
             op-force-restart=' password ' op-restart-digest='{digest}'/></lrm_resource></lrm_resources></lrm></node_state>\
             </status></cib>"
        );
        xml::parse(&text).unwrap()
    }

    const PASSWORD: &str = "<nvpair id='p' name='password' value='sesame'/>";

    fn restarts(cib: &Element) -> bool {
        let schedule = scheduler::plan(&scheduler::unpack(cib, NOW).0, &scheduler::Options::default());
        schedule.actions.iter().any(|action| !action.optional && &*action.key == "db_stop_0")
    }

    #[test]
    fn a_hidden_parameter_is_no_change_but_a_later_edit_is() {
        assert!(!restarts(&cib(PASSWORD)) && restarts(&cib("")));
        let view = without_definition_changes(cib(""), NOW);
        assert!(!restarts(&view));
        let mut edited =
            cib("<nvpair id='x' name='port' value='1'/><nvpair id='p' name='password' value='new'/>");
        *edited.child_or_insert("status") = view.child("status").unwrap().clone();
        assert!(restarts(&edited));
    }

    #[test]
    fn a_masked_digest_in_a_saved_view_is_no_change() {
        let digest = cib("").descendants().find_map(|it| it.attr("op-digest").map(str::to_owned)).unwrap();
        let saved = xml::parse(&cib("").to_string().replace(&digest, model::secret::MASK)).unwrap();
        assert!(restarts(&saved) && !restarts(&crate::without_masked_changes(saved, NOW)));
    }

    #[test]
    fn references_to_hidden_resources_are_left_out() {
        let mut view = cib(PASSWORD);
        let configuration = view.child_or_insert("configuration");
        configuration.remove_elements(|section| section.name() == "nodes");
        configuration.child_or_insert("resources").push(Element::new("clone").with_attr("id", "c"));
        *configuration.child_or_insert("constraints") = xml::parse(
            "<constraints><rsc_order id='on-c' first='c' then='db'/><rsc_order id='on-x' first='x' then='db'/>\
             <rsc_location id='kept' rsc='db' node='n1' score='1'/><rsc_order id='of-set'><resource_set id='set'>\
             <resource_ref id='x'/></resource_set></rsc_order></constraints>",
        )
        .unwrap();
        let part = valid_part(view);
        assert_eq!(schema::validate(&part), []);
        let ids = |section| -> Vec<&str> {
            part.descend(&["configuration", section]).unwrap().elements().filter_map(Element::id).collect()
        };
        assert_eq!((ids("resources"), ids("constraints")), (vec!["db"], vec!["kept"]));
    }

    #[test]
    fn a_hidden_resource_is_not_due_to_stop() {
        let mut view = cib(PASSWORD);
        assert_eq!(schedulable(view.clone(), NOW), view);
        view.child_or_insert("configuration").child_or_insert("resources").remove_elements(|_| true);
        assert!(restarts(&view) && !restarts(&schedulable(view, NOW)));
    }

    #[test]
    fn the_digest_tells_whether_a_view_is_complete() {
        let whole = cib(PASSWORD);
        let pong = |root: Element| {
            let pong =
                Element::new("ping_response").with_attr("digest", xml::digest_v2(&whole, Escaping::Modern));
            pong.with_child(Element::new("cib_calldata").with_child(root))
        };
        assert!(!differs(&whole, Some(&pong(whole.clone()))));
        assert!(differs(&cib(""), Some(&pong(whole.clone()))));
        assert!(differs(&whole, Some(&pong(whole.clone().with_attr("num_updates", 1)))), "ACLs are enabled");
    }
}

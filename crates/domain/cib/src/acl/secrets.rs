// SPDX-License-Identifier: GPL-2.0-or-later
//! Masks all secrets for a user whose roles deny one by its name. A list of denials could name neither those within a value,
//! nor those of another agent or a later release.

use super::Acl;
use merge::secrets::{FREE_TEXT, ProbedAgents, SecretNames};
use model::options::cluster::{NOTIFY_PREFIX, NOTIFY_SMTP, WITNESS};
use model::options::cluster_option;
use model::secret::{MASK, PLACEHOLDER, is_secret, mask_by_form};
use xml::{Element, Name, Node};

/// The XML attributes with text that a person or an agent has written.
const PROSE: [&str; 2] = ["description", "exit-reason"];

/// The word in the name of each XML attribute and node attribute of the status that has a hash of parameters. A reader could test
/// guesses against it. That holds also for the "secure" ones, which leave out only the secrets that an agent marks.
const DIGEST: &str = "digest";

/// Whether the denial of all pairs of this name is meant to hide a secret.
pub(super) fn is_for_secrets(name: &str) -> bool {
    is_secret(name) || name == NOTIFY_SMTP.name()
}

pub(super) struct Masker<'c> {
    names: SecretNames,
    probed: ProbedAgents<'c>,
}

impl<'c> Masker<'c> {
    /// `cibs` tell which parameters the agents mark as private. `None` if the user may see secrets.
    pub fn of(acl: &Acl, cibs: &[&'c Element]) -> Option<Masker<'c>> {
        acl.denied_secrets().next()?;
        let names = SecretNames::of(cibs).with(acl.denied_secrets());
        Some(Masker { names, probed: ProbedAgents::of(cibs) })
    }

    /// Returns the attributes of an element that have a secret, with their masked values. `ancestors` begin with the root.
    pub fn attributes(&self, element: &Element, ancestors: &[&Element]) -> Vec<(Name, String)> {
        let masked = |name: &'static str| {
            let value = element.attr(name).filter(|value| !value.is_empty() && *value != PLACEHOLDER)?;
            let [masked] = match name == "value" && self.may_be_secret(element, value, ancestors) {
                true => [Some(MASK.to_owned())],
                false => self.names.masked([element], name),
            };
            Some((name.into(), masked.filter(|masked| masked != value)?))
        };
        let names = element.attributes().iter().map(|attribute| attribute.name().clone());
        let digests = names.filter(|name| name.contains(DIGEST)).map(|name| (name, MASK.to_owned()));
        FREE_TEXT.into_iter().chain(PROSE).filter_map(masked).chain(digests).collect()
    }

    /// Whether neither the name nor the form of a value would show that it is a secret.
    fn may_be_secret(&self, element: &Element, value: &str, ancestors: &[&Element]) -> bool {
        let name = element.attr("name").unwrap_or_default();
        match ancestors {
            // The URL of a chat's webhook is its password.
            [_, _, section, ..] if section.name() == "alerts" => value.contains("://"),
            [_, _, section, ..] if section.name() == "crm_config" => is_of_later_release(name),
            [_, section, ..] if section.name() == "status" => name.contains(DIGEST),
            [.., owner, set] if set.name() == "instance_attributes" => self.has_unknown_marks(owner),
            _ => false,
        }
    }

    /// The secrets of fence agents and of our own have telling names, and the verdict depends on their other parameters.
    fn has_unknown_marks(&self, resource: &Element) -> bool {
        resource.attr("class") != Some("stonith")
            && resource.attr("provider") != Some("systole")
            && self.probed.lacks(resource)
    }

    /// Returns a comment or text with its secret masked; `None` if it has none.
    pub fn remark(node: &Node) -> Option<Node> {
        let (Node::Comment(text) | Node::Text(text)) = node else { return None };
        let masked = mask_by_form(text, &['=', ':']);
        (masked != **text).then(|| Node::Comment(masked.as_str().into()))
    }
}

/// Whether a cluster option is for a service to which the cluster logs in, and unknown to this release.
fn is_of_later_release(name: &str) -> bool {
    (name.starts_with(NOTIFY_PREFIX) || name.starts_with(WITNESS.name())) && cluster_option(name).is_none()
}

#[cfg(test)]
mod tests {
    use crate::acl::{Facts, check_viewer, reads_all_but_secrets, reads_everything, view, view_of_past};
    use crate::{Operation, Request};
    use model::options::SYSTOLE_CLUSTER_OPTIONS;
    use xml::Element;

    /// carol has the role of the manual of 0.4.0. otto may also change the resource `own`, and bert may not see `app`.
    fn cib(options: &str) -> Element {
        xml::parse(&format!(
            r#"<cib epoch="1"><configuration><crm_config><cluster_property_set id="o">
            <nvpair id="e" name="enable-acl" value="true"/>{options}</cluster_property_set></crm_config><resources>
            <primitive id="power" class="stonith" type="f" description="password: sesame"><!-- passwd=sesame -->
            <instance_attributes id="a"><nvpair id="a1" name="password" value="sesame"/><nvpair id="a2" name="ip" value="plain1"/>
            <nvpair id="a3" name="snmp_priv_passwd" value="sesame"/></instance_attributes></primitive>
            <primitive id="app" class="ocf" provider="p" type="probed"><instance_attributes id="b">
            <nvpair id="b1" name="pin" value="sesame"/><nvpair id="b2" name="db" value="pg://plain2:sesame@h/"/>
            </instance_attributes></primitive>
            <primitive id="new" class="ocf" provider="p" type="unprobed"><instance_attributes id="c">
            <nvpair id="c1" name="code" value="sesame"/></instance_attributes></primitive>
            <primitive id="own" class="lsb" type="own"><meta_attributes id="d"><nvpair id="d1" name="token" value="his-own"/>
            </meta_attributes></primitive></resources>
            <alerts><alert id="chat"><recipient id="r" value="https://chat/sesame"/></alert></alerts>
            <acls><acl_role id="viewer"><acl_permission id="v1" kind="read" xpath="/cib"/>
            <acl_permission id="v2" kind="deny" xpath="//nvpair[@name='password']"/>
            <acl_permission id="v3" kind="deny" xpath="//nvpair[@name='witness-secret']"/></acl_role>
            <acl_role id="owner"><acl_permission id="w" kind="write" reference="own"/></acl_role>
            <acl_role id="blind"><acl_permission id="x" kind="deny" reference="app"/></acl_role>
            <acl_target id="carol"><role id="viewer"/></acl_target>
            <acl_target id="otto"><role id="viewer"/><role id="owner"/></acl_target>
            <acl_target id="bert"><role id="viewer"/><role id="blind"/></acl_target></acls></configuration>
            <status><node_state id="1"><nvpair id="t" name="api-key" value="sesame"/>
            <nvpair id="u" name='#digests-all' value="power:f:5e5a3e,"/><nvpair id="s" name='#digests-secure' value="power:f:5e5a3e,"/>
            <lrm_resource id="app" class="ocf" provider="p" type="probed">
            <lrm_rsc_op id="op" operation="start" op-status="0" rc-code="0" op-secure-params=" pin "
            op-digest="5e5a3e" op-restart-digest="5e5a3e" op-secure-digest="5e5a3e" op-later-digest="5e5a3e"/>
            </lrm_resource></node_state></status></cib>"#
        ))
        .unwrap()
    }

    fn seen(cib: &Element, user: &str) -> String {
        view(cib, user, &Facts::default()).unwrap().to_string()
    }

    #[test]
    fn the_denial_of_one_secret_masks_all() {
        let cib = cib("<nvpair id='n1' name='notify-webhook' value='https://h/sesame'/>\
             <nvpair id='n2' name='notify-smtp' value='smtp://ops:sesame/x@h'/>\
             <nvpair id='n3' name='notify-pager' value='sesame'/>");
        for user in ["carol", "otto", "bert"] {
            assert!(!seen(&cib, user).contains("sesame"), "{}", seen(&cib, user));
        }
        assert!(["plain1", "plain2", "\"a1\""].iter().all(|part| seen(&cib, "carol").contains(part)));
        assert!(seen(&cib, "otto").contains("his-own") && !seen(&cib, "carol").contains("his-own"));
    }

    #[test]
    fn no_digest_lets_a_guess_be_tested() {
        let cib = cib("");
        let past = view_of_past(&cib, &cib, Some("carol"), &Facts::default()).unwrap().to_string();
        for seen in [seen(&cib, "carol"), seen(&cib, "otto"), past] {
            assert!(!seen.contains("5e5a3e") && seen.contains("op-digest=\"****\""), "{seen}");
        }
    }

    #[test]
    fn a_revision_is_masked_by_the_marks_of_today() {
        let (current, mut past) = (cib(""), cib(""));
        past.remove_elements(|section| section.name() == "status");
        let seen = view_of_past(&past, &current, Some("carol"), &Facts::default()).unwrap().to_string();
        assert!(!seen.contains("sesame") && seen.contains("plain1"), "{seen}");
    }

    #[test]
    fn each_option_of_ours_is_masked_or_known_to_be_public() {
        const PUBLIC: &str = "concurrent-transitions fencing-disarmed fencing-retry-interval fencing-watchdog-lease \
            node-park-threshold node-park-window notify-delay notify-ignore notify-mail notify-mail-from witness \
            witness-certificate";
        for option in SYSTOLE_CLUSTER_OPTIONS {
            let value = if option.name == "notify-smtp" { "smtp://ops:sesame@h" } else { "sesame" };
            let cib = cib(&format!("<nvpair id='n' name='{}' value='{value}'/>", option.name));
            let is_public = PUBLIC.split(' ').any(|name| name == option.name);
            assert_eq!(seen(&cib, "carol").contains("sesame"), is_public, "{}", option.name);
        }
    }

    #[test]
    fn only_a_viewer_reads_all_but_secrets() {
        let (cib, facts) = (cib(""), Facts::default());
        let users = ["carol", "otto", "bert", "root", "nobody"];
        assert_eq!(
            users.map(|user| reads_all_but_secrets(&cib, user, &facts)),
            [true, false, false, false, false]
        );
        assert!(!reads_everything(&cib, "carol", &facts));
    }

    #[test]
    fn a_viewers_change_is_refused_whatever_it_would_match() {
        let is_refused = |user: &str| {
            let mut request = Request::new(Operation::Delete);
            request.origin.user = Some(user.to_owned());
            check_viewer(&cib(""), &request, &Facts::default()).is_err()
        };
        assert_eq!(["carol", "otto", "root"].map(is_refused), [true, false, false]);
    }
}

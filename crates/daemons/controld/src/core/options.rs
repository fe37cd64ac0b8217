// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster options that the controller uses.

use model::options::{Key, cluster as option};
use model::{CompatLevel, Interval, WallTime};
use rules::LocalTime;
use std::time::Duration;
use xml::Element;

/// The options, with Pacemaker's defaults where nothing is configured.
#[derive(Clone, Debug)]
pub(super) struct Options {
    pub dc_deadtime: Duration,
    pub election_timeout: Duration,
    /// `cluster-recheck-interval`; `None` if it is disabled.
    pub recheck_interval: Option<Duration>,
    pub shutdown_escalation: Duration,
    pub join_integration_timeout: Duration,
    pub join_finalization_timeout: Duration,
    /// The wait after each abort before the scheduler runs; `None` for none.
    pub transition_delay: Option<Duration>,
    /// `concurrent-transitions`.
    pub concurrent_transitions: bool,
    /// The number of failures after which fencing a node is no longer retried at once.
    pub fencing_max_attempts: u32,
    /// `fencing-retry-interval`; `None` if retries are turned off.
    pub fencing_retry_interval: Option<Duration>,
    /// `no-quorum-policy=freeze`.
    pub freezes_without_quorum: bool,
    /// `maintenance-mode`, or the cluster is disarmed.
    pub is_in_maintenance: bool,
    /// `fencing-disarmed`.
    pub is_disarmed: bool,
    /// `no-quorum-policy=ignore`, or the cluster is disarmed.
    pub ignores_quorum: bool,
    /// `no-quorum-policy=fence`, or `suicide`, unless the cluster is disarmed.
    pub fences_without_quorum: bool,
    /// `fencing-enabled`.
    pub fencing_enabled: bool,
    /// `startup-fencing`.
    pub startup_fencing: bool,
    /// `fencing-reaction=panic`.
    pub panic_when_fenced: bool,
    /// `load-threshold`, in percent; 0 disables it.
    pub load_threshold: u32,
    /// `node-action-limit`; 0 for twice the number of cores.
    pub node_action_limit: u32,
    /// `shutdown-lock`.
    pub shutdown_lock: bool,
    /// `shutdown-lock-limit`; `None` for no limit.
    pub shutdown_lock_limit: Option<Duration>,
    /// `enable-acl`.
    pub enable_acl: bool,
    /// `node-pending-timeout` is set.
    pub has_pending_timeout: bool,
    /// `fencing-watchdog-timeout`, if it enables watchdog fencing.
    pub watchdog_timeout: Option<String>,
    /// The section as it was read. Updates need its IDs.
    pub crm_config: Option<Element>,
}

impl Default for Options {
    fn default() -> Options {
        Options::read(None, CompatLevel::NEWEST, WallTime::default(), &LocalTime::default())
    }
}

impl Options {
    /// Reads `<crm_config>`, with its rules evaluated at `now`.
    pub fn read(
        crm_config: Option<&Element>,
        level: CompatLevel,
        now: WallTime,
        zone: &LocalTime,
    ) -> Options {
        // The scheduler resolves rules, precedence, legacy names and invalid values.
        let configuration = Element::new("configuration").with_children(crm_config.cloned());
        let cib = zone.cib_of(configuration, now).with_attr("crm_feature_set", level.feature_set());
        let (cluster, _) = scheduler::unpack(&cib, now);
        let value = |name: &str| cluster.options.value(name);
        let configured = |name: &str| {
            let interval = value(name).and_then(|text| text.parse::<Interval>().ok());
            interval.map(Duration::from)
        };
        let span = |key: Key<Interval>| {
            configured(key.name())
                .filter(|span| !span.is_zero())
                .unwrap_or_else(|| Duration::from(key.default_value()))
        };
        let attempts = value(option::FENCING_MAX_ATTEMPTS.name());
        let attempts = attempts.map(|text| if text.ends_with("INFINITY") { "1000000" } else { text });
        Options {
            dc_deadtime: span(option::DC_DEADTIME),
            election_timeout: span(option::ELECTION_TIMEOUT),
            recheck_interval: Some(configured(option::CLUSTER_RECHECK_INTERVAL.name()))
                .map(|configured| {
                    configured.unwrap_or(Duration::from(option::CLUSTER_RECHECK_INTERVAL.default_value()))
                })
                .filter(|span| !span.is_zero()),
            shutdown_escalation: span(option::SHUTDOWN_ESCALATION),
            join_integration_timeout: span(option::JOIN_INTEGRATION_TIMEOUT),
            join_finalization_timeout: span(option::JOIN_FINALIZATION_TIMEOUT),
            transition_delay: configured(option::TRANSITION_DELAY.name()).filter(|span| !span.is_zero()),
            concurrent_transitions: option::CONCURRENT_TRANSITIONS.get(&cluster.options),
            fencing_max_attempts: attempts
                .and_then(|text| text.parse().ok())
                .unwrap_or_else(|| option::FENCING_MAX_ATTEMPTS.default_text().parse().unwrap_or_default()),
            fencing_retry_interval: Some(Duration::from(
                option::FENCING_RETRY_INTERVAL.get(&cluster.options),
            ))
            .filter(|span| !span.is_zero()),
            freezes_without_quorum: value(option::NO_QUORUM_POLICY.name()) == Some("freeze"),
            is_in_maintenance: cluster.options.maintenance_mode,
            is_disarmed: cluster.options.disarmed.is_some(),
            ignores_quorum: value(option::NO_QUORUM_POLICY.name()) == Some("ignore")
                || cluster.options.disarmed.is_some(),
            fences_without_quorum: matches!(
                value(option::NO_QUORUM_POLICY.name()),
                Some("fence" | "suicide")
            ) && cluster.options.disarmed.is_none(),
            fencing_enabled: option::FENCING_ENABLED.get(&cluster.options),
            startup_fencing: option::STARTUP_FENCING.get(&cluster.options),
            panic_when_fenced: value(option::FENCING_REACTION.name()) == Some("panic"),
            load_threshold: value(option::LOAD_THRESHOLD.name())
                .and_then(|text| text.trim_end_matches('%').trim().parse().ok())
                .unwrap_or_else(|| u32::try_from(option::LOAD_THRESHOLD.default_value()).unwrap_or_default()),
            node_action_limit: value(option::NODE_ACTION_LIMIT.name())
                .and_then(|text| text.parse().ok())
                .unwrap_or_else(|| {
                    u32::try_from(option::NODE_ACTION_LIMIT.default_value()).unwrap_or_default()
                }),
            shutdown_lock: cluster.options.shutdown_lock,
            shutdown_lock_limit: Some(Duration::from_millis(cluster.options.shutdown_lock_limit_ms))
                .filter(|limit| !limit.is_zero()),
            has_pending_timeout: cluster.options.node_pending_timeout_ms > 0,
            enable_acl: option::ENABLE_ACL.get(&cluster.options),
            watchdog_timeout: cluster.watchdog_timeout().map(str::to_owned),
            crm_config: crm_config.cloned(),
        }
    }

    /// Returns the update that sets a property: in its existing pair, or else in the bootstrap set.
    pub fn property_update(&self, name: &str, value: &str) -> Element {
        let known = self.crm_config.iter().flat_map(|config| config.elements_named("cluster_property_set"));
        let known = known.flat_map(|set| set.elements_named("nvpair").map(move |pair| (set, pair)));
        let known = known
            .filter(|(_, pair)| pair.attr("name") == Some(name))
            .find_map(|(set, pair)| Some((set.id()?.to_owned(), pair.id()?.to_owned())));
        let (set, pair) =
            known.unwrap_or_else(|| (BOOTSTRAP_SET.to_owned(), format!("{BOOTSTRAP_SET}-{name}")));
        let pair =
            Element::new("nvpair").with_attr("id", pair).with_attr("name", name).with_attr("value", value);
        let set = Element::new("cluster_property_set").with_attr("id", set).with_child(pair);
        Element::new("crm_config").with_child(set)
    }
}

/// The property set that takes precedence.
const BOOTSTRAP_SET: &str = "cib-bootstrap-options";

#[cfg(test)]
mod tests {
    use super::*;

    fn read(sets: &str, now: i64) -> Options {
        let config = xml::parse(&format!("<crm_config>{sets}</crm_config>")).unwrap();
        Options::read(Some(&config), CompatLevel::NEWEST, WallTime::from_secs(now), &LocalTime::default())
    }

    #[test]
    fn a_name_that_the_level_lacks_does_not_override_a_known_one() {
        let attempts = |level, pairs: &str| {
            let text = format!(
                "<crm_config><cluster_property_set id='s'>{pairs}</cluster_property_set></crm_config>"
            );
            let config = xml::parse(&text).unwrap();
            Options::read(Some(&config), level, WallTime::default(), &LocalTime::default())
                .fencing_max_attempts
        };
        let new = "<nvpair id='n' name='fencing-max-attempts' value='7'/>";
        let both = format!("{new}<nvpair id='o' name='stonith-max-attempts' value='3'/>");
        assert_eq!(attempts(CompatLevel::V3_0_1, &both), 3);
        assert_eq!(attempts(CompatLevel::V3_0_2, &both), 7);
        assert_eq!(attempts(CompatLevel::V2_1_5, new), 7);
    }

    #[test]
    fn rules_follow_the_time_zone() {
        let config = xml::parse(
            "<crm_config><cluster_property_set id='s'><rule id='r' score='1'><date_expression id='e' operation='date_spec'>
             <date_spec id='d' hours='9'/></date_expression></rule><nvpair id='p' name='shutdown-lock' value='true'/>
             </cluster_property_set></crm_config>",
        )
        .unwrap();
        let applies = |offset_s| {
            Options::read(
                Some(&config),
                CompatLevel::NEWEST,
                WallTime::from_secs(86_400),
                &LocalTime::new(vec![(0, offset_s)]),
            )
            .shutdown_lock
        };
        assert_eq!([0, 9 * 3600].map(applies), [false, true]);
    }

    fn one(name: &str, value: &str) -> Options {
        let pair = format!("<nvpair id='b' name='{name}' value='{value}'/>");
        read(&format!("<cluster_property_set id='a'>{pair}</cluster_property_set>"), 0)
    }

    #[test]
    fn reads_options_and_keeps_their_places() {
        let options = read(
            "<cluster_property_set id='other'><nvpair id='o1' name='dc-deadtime' value='9s'/>\
             <nvpair id='o2' name='dc-version' value='x'/></cluster_property_set>\
             <cluster_property_set id='cib-bootstrap-options'><nvpair id='b' name='dc-deadtime' value='2s'/>\
             <nvpair id='c' name='stonith-max-attempts' value='3'/></cluster_property_set>",
            0,
        );
        assert_eq!(options.dc_deadtime, Duration::from_secs(2));
        assert_eq!(options.fencing_max_attempts, 3);
        assert_eq!(options.election_timeout, Duration::from_secs(120));
        assert_eq!(
            options.property_update("dc-version", "y").to_string(),
            r#"<crm_config><cluster_property_set id="other"><nvpair id="o2" name="dc-version" value="y"/></cluster_property_set></crm_config>"#
        );
        assert_eq!(
            Options::default().property_update("a", "b").descendants().last().unwrap().id(),
            Some("cib-bootstrap-options-a")
        );
    }

    #[test]
    fn rules_and_scores_of_sets_are_obeyed() {
        let sets = "<cluster_property_set id='day' score='10'>\
             <rule id='r' boolean-op='and'><date_expression id='d' operation='lt' end='2001-01-01'/></rule>\
             <nvpair id='d1' name='dc-deadtime' value='5s'/></cluster_property_set>\
             <cluster_property_set id='low' score='1'><nvpair id='l1' name='dc-deadtime' value='6s'/></cluster_property_set>\
             <cluster_property_set id='high' score='5'><nvpair id='h1' name='dc-deadtime' value='7s'/></cluster_property_set>";
        assert_eq!(read(sets, 900_000_000).dc_deadtime, Duration::from_secs(5));
        assert_eq!(read(sets, 1_000_000_000).dc_deadtime, Duration::from_secs(7));
    }

    #[test]
    fn no_recheck_interval_is_none() {
        assert_eq!(Options::default().recheck_interval, Some(Duration::from_secs(15 * 60)));
        assert_eq!(one("cluster-recheck-interval", "0").recheck_interval, None);
        assert_eq!(one("cluster-recheck-interval", "2min").recheck_interval, Some(Duration::from_secs(120)));
    }

    #[test]
    fn limits_are_numbers() {
        let limits = |options: &Options| (options.load_threshold, options.node_action_limit);
        assert_eq!(limits(&Options::default()), (80, 0));
        assert_eq!(limits(&one("load-threshold", "50%")), (50, 0));
        assert_eq!(limits(&one("node-action-limit", "7")), (80, 7));
        assert_eq!(limits(&one("node-action-limit", "-1")), (80, 0));
    }

    #[test]
    fn locks_end_only_if_a_limit_is_set() {
        let set = |pairs: &[(&str, &str)]| {
            let pairs = pairs
                .iter()
                .map(|(name, value)| format!("<nvpair id='{name}' name='{name}' value='{value}'/>"));
            let options = read(
                &format!("<cluster_property_set id='a'>{}</cluster_property_set>", pairs.collect::<String>()),
                0,
            );
            (options.shutdown_lock, options.shutdown_lock_limit)
        };
        assert_eq!(set(&[]), (false, None));
        assert_eq!(set(&[("shutdown-lock", "true")]), (true, None));
        assert_eq!(set(&[("shutdown-lock", "true"), ("shutdown-lock-limit", "0")]), (true, None));
        let limited = set(&[("shutdown-lock", "true"), ("shutdown-lock-limit", "5min")]);
        assert_eq!(limited, (true, Some(Duration::from_secs(300))));
    }

    #[test]
    fn nonsense_leaves_the_defaults() {
        assert_eq!(one("dc-deadtime", "soon").dc_deadtime, Duration::from_secs(20));
        assert_eq!(one("fencing-max-attempts", "-1").fencing_max_attempts, 10);
        assert_eq!(one("cluster-recheck-interval", "x").recheck_interval, Some(Duration::from_secs(15 * 60)));
    }
}

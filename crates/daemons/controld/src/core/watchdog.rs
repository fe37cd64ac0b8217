// SPDX-License-Identifier: GPL-2.0-or-later
//! What a node with a watchdog does when it loses quorum: if the configuration wants such nodes fenced, it does not wait for
//! others, who may not reach it.

use super::context::Context;
use super::state::Signal;
use messages::core::Level;
use model::ExitCode;

impl Context {
    /// Quorum is lost that was there.
    pub fn heed_loss_of_quorum(&mut self) {
        if !self.config.have_watchdog || !self.options.fences_without_quorum {
            return;
        }
        self.log(Level::Critical, "Panicking this host: Quorum lost (no-quorum-policy is to fence)");
        // Pacemakerd ends the machine.
        self.raise_first(Signal::Exit(ExitCode::PANIC));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::Config;
    use crate::core::options::Options;
    use model::{CompatLevel, Now};

    fn after_loss(have_watchdog: bool, policy: &str) -> Option<Signal> {
        let config = Config {
            compat: CompatLevel::NEWEST.into(),
            uuid: "u".into(),
            readable_level: None,
            infrastructure: "corosync".into(),
            have_watchdog,
            start_in_standby: None,
            node_action_limit: None,
            respawned: false,
        };
        let mut cx = Context::new(config, Now::default());
        let text = format!(
            "<crm_config><cluster_property_set id='a'><nvpair id='b' name='no-quorum-policy' value='{policy}'/>
             </cluster_property_set></crm_config>"
        );
        cx.options = Options::read(Some(&xml::parse(&text).unwrap()), cx.now.wall);
        cx.heed_loss_of_quorum();
        cx.signals.pop_front()
    }

    #[test]
    fn only_with_a_watchdog_and_if_configured() {
        assert!(matches!(after_loss(true, "fence"), Some(Signal::Exit(ExitCode::PANIC))));
        assert!(matches!(after_loss(true, "suicide"), Some(Signal::Exit(ExitCode::PANIC))));
        assert!(after_loss(true, "stop").is_none() && after_loss(false, "fence").is_none());
    }
}

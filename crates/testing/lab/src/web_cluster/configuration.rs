// SPDX-License-Identifier: GPL-2.0-or-later
//! The CIB of the web cluster.

use std::time::Duration;

/// The resource class of nginx.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Nginx {
    /// systemd:nginx
    Systemd,
    /// ocf:heartbeat:nginx
    Ocf,
}

impl Nginx {
    pub fn agent(self) -> &'static str {
        match self {
            Nginx::Systemd => "systemd:nginx",
            Nginx::Ocf => "ocf:heartbeat:nginx",
        }
    }
}

/// Debian's agent for an IP address.
pub const IPADDR2: &str = "ocf:heartbeat:IPaddr2";

/// The group `site` of the primitives `address` and `web`, and a fence device.
#[derive(Clone, Copy, Debug)]
pub struct Configuration {
    /// An agent with the parameters of [`IPADDR2`], as `CLASS:PROVIDER:TYPE`.
    pub address_agent: &'static str,
    pub nginx: Nginx,
    pub monitor_interval: Duration,
}

impl Configuration {
    /// Returns the `configuration` section, for `cibadmin --modify`.
    ///
    /// Fencing leaves a machine off: its boot would take the host's CPUs from the recovery, as no real one does.
    pub(super) fn xml(&self, members: &[String]) -> String {
        let (address, web) = (agent_attributes(self.address_agent), agent_attributes(self.nginx.agent()));
        let (hosts, interval_s) = (members.join(" "), self.monitor_interval.as_secs());
        let operations = |id: &str| {
            format!(
                r#"<operations>
        <op id="{id}-start" name="start" interval="0s" timeout="60s"/>
        <op id="{id}-stop" name="stop" interval="0s" timeout="60s"/>
        <op id="{id}-monitor" name="monitor" interval="{interval_s}s" timeout="30s"/>
      </operations>"#
            )
        };
        let (address_operations, web_operations) = (operations("address"), operations("web"));
        format!(
            r#"<configuration>
<crm_config>
  <cluster_property_set id="cib-bootstrap-options">
    <nvpair id="fencing-action" name="stonith-action" value="off"/>
  </cluster_property_set>
</crm_config>
<resources>
  <primitive id="power" class="stonith" type="fence_lab">
    <instance_attributes id="power-parameters">
      <nvpair id="power-hosts" name="pcmk_host_list" value="{hosts}"/>
    </instance_attributes>
  </primitive>
  <group id="site">
    <meta_attributes id="site-meta"><nvpair id="site-stickiness" name="resource-stickiness" value="100"/></meta_attributes>
    <primitive id="address" {address}>
      <instance_attributes id="address-parameters">
        <nvpair id="address-ip" name="ip" value="10.99.0.100"/>
        <nvpair id="address-netmask" name="cidr_netmask" value="24"/>
      </instance_attributes>
      {address_operations}
    </primitive>
    <primitive id="web" {web}>
      {web_operations}
    </primitive>
  </group>
</resources>
</configuration>
"#
        )
    }
}

/// Converts `CLASS:[PROVIDER:]TYPE` to the attributes of a `primitive`.
fn agent_attributes(agent: &str) -> String {
    let (class, rest) = agent.split_once(':').unwrap_or_default();
    match rest.split_once(':') {
        Some((provider, name)) => format!(r#"class="{class}" provider="{provider}" type="{name}""#),
        None => format!(r#"class="{class}" type="{rest}""#),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_configuration_has_the_agents_and_the_interval() {
        let monitor_interval = Duration::from_secs(10);
        let configuration = Configuration { address_agent: IPADDR2, nginx: Nginx::Systemd, monitor_interval };
        let text = configuration.xml(&["node1".to_owned(), "node2".to_owned()]);
        assert!(xml::parse(&text).is_ok());
        assert!(text.contains(r#"id="address" class="ocf" provider="heartbeat" type="IPaddr2">"#));
        assert!(text.contains(r#"id="web" class="systemd" type="nginx">"#));
        assert_eq!(text.matches(r#"name="monitor" interval="10s""#).count(), 2);
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! The demo's configuration and failover check. Each service ("shop") is a group of a database that writes shared data
//! and a web server; the power switch is the fence device.

use crate::journal;
use crate::layout::Layout;
use crate::service;
use crate::trace::{Entry, Trace};
use anyhow::{Context, Result, ensure};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;
use tokio::net::TcpSocket;

/// Returns the node names `n1`, `n2`, and so on.
pub fn nodes(count: u32) -> Vec<String> {
    (1..=count).map(|number| format!("n{number}")).collect()
}

/// An example service: a group of a database and a web server.
pub struct Shop {
    layout: Layout,
    name: String,
    prefers: Option<String>,
    address: SocketAddr,
    /// Keeps the kernel from assigning the port to another program while the service is down. With `SO_REUSEADDR`, the service can
    /// bind it too, since this socket does not listen (socket(7)).
    _reservation: TcpSocket,
}

/// The measurements of a verified failover.
#[derive(Clone, Copy, Debug)]
pub struct VerifiedFailover {
    /// Time of the confirmed power-off, in microseconds since the epoch.
    pub off_us: u64,
    /// Time of the first resource start after the failure, in microseconds since the epoch.
    pub first_start_us: u64,
    /// Number of processes that have written the shared data.
    pub writers: usize,
}

impl Shop {
    /// Defines a service on a free loopback port.
    pub fn new(layout: &Layout, name: &str) -> Result<Shop> {
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
        let address = socket.local_addr()?;
        Ok(Shop {
            layout: layout.clone(),
            name: name.to_owned(),
            prefers: None,
            address,
            _reservation: socket,
        })
    }

    /// Adds a location preference for `node`.
    #[must_use]
    pub fn preferring(mut self, node: &str) -> Shop {
        self.prefers = Some(node.to_owned());
        self
    }

    /// Returns the group's ID.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the member IDs in start order.
    pub fn resources(&self) -> [String; 2] {
        [format!("{}-db", self.name), format!("{}-web", self.name)]
    }

    /// Returns the web server's address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Sends a request, and returns the node that replied within 200 ms.
    pub fn served_by(&self) -> Option<String> {
        service::ask(self.address, Duration::from_millis(200))
    }

    /// Returns the path of the shared data.
    pub fn journal(&self) -> std::path::PathBuf {
        self.layout.shared(&format!("{}.journal", self.name))
    }

    /// Returns each resource's ID and agent trace.
    pub fn traces(&self) -> [(String, Trace); 2] {
        self.resources().map(|name| {
            let trace = Trace::new(self.layout.shared(&format!("{name}.trace")));
            (name, trace)
        })
    }

    /// Verifies a failover from the traces and shared data, independently of the cluster's status. Fails if `victim`
    /// was not fenced, if recovery came before fencing or never, or if there were concurrent writers.
    pub fn verify_failover(&self, victim: &str, failure_us: u64) -> Result<VerifiedFailover> {
        let after = |entry: &Entry| entry.at_us >= failure_us;
        let switch = Trace::new(self.layout.shared("switch.trace"));
        let off =
            switch.entries()?.into_iter().filter(after).find(|entry| entry.node == victim && entry.rc == 0);
        let off_us = off.with_context(|| format!("the power switch never powered off {victim}"))?.at_us;
        let mut first_start_us = u64::MAX;
        for (resource, trace) in self.traces() {
            for entry in trace.entries()?.into_iter().filter(after).filter(|entry| entry.action == "start") {
                let early_us = off_us.saturating_sub(entry.at_us);
                ensure!(
                    early_us == 0,
                    "{} started {resource} {early_us} us before {victim} was off",
                    entry.node
                );
                first_start_us = first_start_us.min(entry.at_us);
            }
        }
        ensure!(first_start_us < u64::MAX, "no resource of {} was started after the failure", self.name);
        let tenures = journal::tenures(&self.journal())?;
        let twice = journal::double_writers(&tenures);
        ensure!(twice.is_empty(), "the data of {} had two writers at once: {twice:?}", self.name);
        Ok(VerifiedFailover { off_us, first_start_us, writers: tenures.len() })
    }

    fn group(&self) -> String {
        let program = self.layout.bin().join("systole").display().to_string();
        let journal = self.journal().display().to_string();
        let [(db, db_trace), (web, web_trace)] = self.traces();
        let db = process(&db, &format!("{program} lab-service journal {journal}"), &db_trace);
        let web = process(&web, &format!("{program} lab-service web {} {journal}", self.address), &web_trace);
        format!("<group id=\"{}\">\n{db}{web}</group>\n", self.name)
    }

    fn preference(&self) -> Option<String> {
        let (name, node) = (&self.name, self.prefers.as_ref()?);
        Some(format!(r#"<rsc_location id="{name}-likes-{node}" rsc="{name}" node="{node}" score="100"/>"#))
    }
}

fn process(id: &str, command: &str, trace: &Trace) -> String {
    format!(
        r#"<primitive id="{id}" class="ocf" provider="systole" type="process">
  <instance_attributes id="{id}-params">
    <nvpair id="{id}-command" name="command" value="{command}"/>
    <nvpair id="{id}-trace" name="trace" value="{trace}"/>
  </instance_attributes>
  <operations>
    <op id="{id}-start" name="start" interval="0" timeout="20s"/>
    <op id="{id}-stop" name="stop" interval="0" timeout="20s"/>
    <op id="{id}-monitor" name="monitor" interval="2s" timeout="10s"/>
  </operations>
</primitive>
"#,
        trace = trace.path().display()
    )
}

/// Builds the initial CIB, including the fence device. `further` is XML for additional resources.
pub fn cib(layout: &Layout, nodes: &[String], shops: &[&Shop], further: &str) -> String {
    let list: String =
        (1..).zip(nodes).map(|(id, name)| format!(r#"<node id="{id}" uname="{name}"/>"#)).collect();
    let groups: String = shops.iter().map(|shop| shop.group()).collect();
    let preferences: String = shops.iter().filter_map(|shop| shop.preference()).collect();
    format!(
        r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0">
<configuration>
<crm_config>
  <cluster_property_set id="cib-bootstrap-options">
    <nvpair id="opt-stonith-enabled" name="stonith-enabled" value="true"/>
    <nvpair id="opt-stonith-timeout" name="stonith-timeout" value="20s"/>
    <nvpair id="opt-dc-deadtime" name="dc-deadtime" value="2s"/>
  </cluster_property_set>
</crm_config>
<nodes>{list}</nodes>
<resources>
<primitive id="power" class="stonith" type="fence_lab">
  <instance_attributes id="power-params">
    <nvpair id="power-switch" name="switch" value="{switch}"/>
    <nvpair id="power-hosts" name="pcmk_host_list" value="{hosts}"/>
  </instance_attributes>
</primitive>
{groups}{further}</resources>
<constraints>{preferences}</constraints>
<rsc_defaults>
  <meta_attributes id="defaults">
    <nvpair id="defaults-stickiness" name="resource-stickiness" value="10"/>
  </meta_attributes>
</rsc_defaults>
</configuration>
<status/>
</cib>
"#,
        switch = layout.socket("switch").display(),
        hosts = nodes.join(" "),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_service_has_its_own_port_and_can_bind_it() {
        let layout = Layout::new("unused".as_ref());
        let shops = Vec::from_iter((0..400).map(|_| Shop::new(&layout, "shop").unwrap()));
        assert_eq!(std::collections::BTreeSet::from_iter(shops.iter().map(Shop::address)).len(), shops.len());
        std::net::TcpListener::bind(shops[0].address()).unwrap();
    }
}

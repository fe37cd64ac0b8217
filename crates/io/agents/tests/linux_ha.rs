// SPDX-License-Identifier: GPL-2.0-or-later
//! The fence plugins of the installed cluster-glue, through our `fence_legacy`.

use agents::{Catalogue, End, Finder, Standard, fence, run};
use std::collections::BTreeMap;

fn finder() -> Option<Finder> {
    let fence_path = vec![dev_support::root().join("packaging/root/usr/sbin")];
    dev_support::installed("/usr/sbin/stonith", "cluster-glue")
        .then(|| Finder { fence_path, ..Finder::default() })
}

#[tokio::test]
async fn plugins_are_listed_and_described() {
    let Some(finder) = finder() else { return };
    let (listed, catalogue) = (finder.fence_agents(), Catalogue::new(finder.clone()));
    for (plugin, parameter) in [("external/ipmi", "ipaddr"), ("ssh", "hostlist"), ("meatware", "hostlist")] {
        assert!(listed.iter().any(|name| name == plugin), "{plugin}");
        let described = catalogue.agent(Standard::Stonith, "", plugin).await.unwrap();
        assert!(described.parameter(parameter).is_some() && described.action("reboot").is_some(), "{plugin}");
    }
    for name in ["external", "external/../external/ipmi", "stonith2/ssh.so"] {
        assert!(!Standard::Stonith.has(&finder, "", name).await, "{name}");
    }
}

#[tokio::test]
async fn a_plugin_lists_and_fences_and_reports_failure() {
    let Some(finder) = finder() else { return };
    let perform = async |action, target, parameters| {
        let call = fence::Call {
            agent: "null",
            action,
            target,
            alias: None,
            parameters,
            host_argument: None,
            timeout_ms: 0,
        };
        run::run(&fence::invocation(&finder, &call).unwrap(), std::future::pending()).await
    };
    let (hosts, nothing) = (BTreeMap::from([("hostlist".to_owned(), "n1 n2".to_owned())]), BTreeMap::new());
    assert_eq!(fence::targets(&perform("list", None, &hosts).await.stdout), ["n1", "n2"]);
    assert_eq!(perform("monitor", None, &hosts).await.end, End::Exited(0));
    assert_eq!(perform("reboot", Some("n2"), &hosts).await.end, End::Exited(0));
    assert_eq!(perform("reboot", Some("n2"), &nothing).await.end, End::Exited(1));
}

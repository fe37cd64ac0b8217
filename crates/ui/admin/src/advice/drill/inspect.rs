// SPDX-License-Identifier: GPL-2.0-or-later
//! `ocf:systole:inspect`, which an executor runs for a drill: checks the resources that its node may have to start.
//!
//! Of an agent, only `meta-data` runs. `validate-all` may change the node: that of `nginx` creates the server's cache folders, even
//! where another resource is to put a link, and that of `pgsql` edits `postgresql.conf` (resource-agents 4.12).

use ::advice::drill::Finding;
use ::advice::drill::inspection::{Candidate, Checked, Inspection, Path, Purpose, candidates};
use ::advice::failure::one_line;
use ::advice::verdict::Links;
use agents::secrets::{Secrets, md5};
use agents::{Catalogue, Description, Finder, Standard};
use cib_client::filtered::view_for_user;
use ipc::ClientOptions;
use messages::inspection::ACTION;
pub use messages::inspection::AGENT as NAME;
use model::{ExitCode, OcfCode, secret};
use scheduler::NodeKind;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

pub(super) const HIDDEN: &str = "ACLs hide a part of the CIB, and a drill needs all of it";
/// The resources that are checked at once.
const CHECKS_MAX: usize = 4;
/// Limits the part of a configuration file that is compared.
const FILE_BYTES_MAX: u64 = 16 << 20;

const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="inspect" version="1.0">
<version>1.1</version>
<longdesc lang="en">The controller runs this agent for 'systole drill'. It cannot be configured as a resource.</longdesc>
<shortdesc lang="en">Checks a node for a drill (internal)</shortdesc>
<parameters/>
<actions><action name="meta-data" timeout="5s"/></actions>
</resource-agent>"#;

/// Runs the agent; the first argument is its name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    let result = match args.get(1).and_then(|action| action.to_str()) {
        Some("meta-data") => Ok(METADATA.to_owned()),
        // A controller of Systole 0.2.0 names the action after the agent.
        Some(ACTION | NAME) => inspect().map(|report| xml::write_compact(&report.to_xml())),
        // If it is configured by mistake, a failed stop would get the node fenced.
        Some("stop") => return ExitCode::OK,
        Some("monitor") => return ExitCode::new(OcfCode::NOT_RUNNING.value()),
        _ => Err("This agent is only for 'systole drill'".to_owned()),
    };
    match result.and_then(|text| writeln!(io::stdout(), "{text}").map_err(|error| error.to_string())) {
        Ok(()) => ExitCode::OK,
        Err(why) => {
            let _ = writeln!(io::stderr(), "ocf-exit-reason:{why}");
            ExitCode::ERROR
        }
    }
}

fn inspect() -> Result<Inspection, String> {
    let parameter = |name: &str| {
        std::env::var(format!("OCF_RESKEY_drill_{name}"))
            .map_err(|_| format!("the parameter drill_{name} is missing"))
    };
    let timeout_s: u16 =
        parameter("timeout")?.parse().map_err(|_| "drill_timeout is not a number of seconds")?;
    let (user, deadline) = (parameter("user")?, Instant::now() + Duration::from_secs(timeout_s.into()));
    let cib = cib_client::live::query_cib().map_err(|error| error.to_string())?;
    if user.is_empty() || view_for_user(&cib, &user).as_ref() != Ok(&cib) {
        return Err(HIDDEN.to_owned());
    }
    let cib = cib_client::upgrade::acceptable(&cib, drop).map_err(|refusal| refusal.to_string())?;
    let cluster = scheduler::unpack(&cib, reports::now()).0;
    let node = cluster.node_named(&parameter("node")?).ok_or("the node is not in the CIB")?;
    let finder = Finder::from_environment();
    let inspector = Inspector {
        catalogue: Catalogue::new(finder.clone()),
        finder,
        deadline,
        is_privileged: !cib::acl::is_restricted(&user),
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| error.to_string())?;
    let dead_links = match cluster.node(node).kind {
        NodeKind::Cluster => match runtime
            .block_on(reports::probe::probe(&ClientOptions::from_environment(), Vec::new()))
            .links
        {
            Links::Known(dead) => Some(dead.iter().map(|link| link.number).collect()),
            _ => None,
        },
        _ => Some([].into()),
    };
    let resources = runtime.block_on(Arc::new(inspector).check_all(candidates(&cluster, node)));
    // A thread may hang on a dead file system.
    runtime.shutdown_background();
    Ok(Inspection { resources, dead_links })
}

struct Inspector {
    finder: Finder,
    catalogue: Catalogue,
    deadline: Instant,
    /// Whether the user may learn the digests of files that not everybody can read.
    is_privileged: bool,
}

impl Inspector {
    async fn check_all(self: Arc<Self>, candidates: Vec<Candidate>) -> BTreeMap<String, Checked> {
        let turns = Arc::new(Semaphore::new(CHECKS_MAX));
        let check = |candidate: Candidate| {
            let (inspector, turns) = (Arc::clone(&self), Arc::clone(&turns));
            async move {
                let (_turn, mut checked) =
                    (turns.acquire().await, Checked { is_active: candidate.is_active, ..Checked::default() });
                let result = timeout_at(inspector.deadline, inspector.check(&candidate, &mut checked)).await;
                checked.obstacle = result.unwrap_or_else(|_| Err(out_of_time())).err();
                (candidate.name, checked)
            }
        };
        JoinSet::from_iter(candidates.into_iter().map(check)).join_all().await.into_iter().collect()
    }

    async fn check(&self, candidate: &Candidate, checked: &mut Checked) -> Result<(), Finding> {
        if Instant::now() >= self.deadline {
            return Err(out_of_time());
        }
        let scheduler::Agent { class, provider, name } = &candidate.agent;
        let standard = Standard::named(class)
            .ok_or_else(|| Finding::unknown(format!("the class {class} cannot be checked")))?;
        let (standard, provider) =
            (standard.resolved(&self.finder, name).await, provider.as_deref().unwrap_or_default());
        if standard == Standard::Systemd {
            let state = self.finder.units.file_state(name).await.map_err(Finding::unknown)?;
            checked.starts_at_boot = state.as_deref() == Some("enabled") && !candidate.is_cloned;
            for (index, name) in self.finder.units.programs(name).await.into_iter().enumerate() {
                if candidate.needs_path("ExecStart", &name) {
                    let exists = tokio::fs::metadata(&name).await.is_ok();
                    checked.paths.insert(format!("ExecStart-{index}"), Path { name, exists, digest: None });
                }
            }
            return match state.as_deref() {
                // It may be linked from storage that is not mounted yet.
                None => Err(candidate.lacks(&format!("the unit {name} is not installed"))),
                Some("masked" | "masked-runtime") => {
                    Err(Finding::not_ready(format!("the unit {name} is masked"), "unmask it"))
                }
                Some(_) => Ok(()),
            };
        }
        if !standard.has(&self.finder, provider, name).await {
            return Err(Finding::not_ready(
                format!("the agent {name} is not installed"),
                "install it on the node",
            ));
        }
        if standard != Standard::Ocf {
            return Ok(());
        }
        let description = self
            .catalogue
            .agent(standard, provider, name)
            .await
            .map_err(|error| Finding::unknown(one_line(&error.to_string())))?;
        checked.paths = self.paths(candidate, &description).await;
        let (_, revealed) = Secrets::of_this_node().reveal(&candidate.name, &candidate.parameters);
        revealed.map_err(|error| Finding::not_ready(error.to_string(), "run 'cibsecret sync'"))?;
        if candidate.is_active {
            return Ok(());
        }
        checked.is_untested = true;
        Err(Finding::unknown("its start was not tested"))
    }

    async fn paths(&self, candidate: &Candidate, description: &Description) -> BTreeMap<String, Path> {
        let mut paths = BTreeMap::new();
        for parameter in
            description.parameters.iter().filter(|it| !it.private && !secret::is_secret(&it.name))
        {
            let value = candidate.parameters.get(&parameter.name).or(parameter.default.as_ref());
            let Some(name) = value.filter(|value| candidate.needs_path(&parameter.name, value)).cloned()
            else {
                continue;
            };
            let (is_compared, is_privileged) =
                (Purpose::of(&parameter.name) == Some(Purpose::Configuration), self.is_privileged);
            let looked_up = tokio::task::spawn_blocking(move || {
                let metadata = std::fs::metadata(&name);
                let is_readable = metadata
                    .as_ref()
                    .is_ok_and(|it| it.is_file() && (is_privileged || it.permissions().mode() & 0o004 != 0));
                let digest = (is_compared && is_readable).then(|| digest(&name).ok()).flatten();
                Path { name, exists: metadata.is_ok(), digest }
            });
            paths.extend(looked_up.await.map(|path| (parameter.name.clone(), path)));
        }
        paths
    }
}

fn out_of_time() -> Finding {
    Finding::unknown("its check did not end within the drill's --timeout")
}

fn digest(file: &str) -> io::Result<String> {
    let mut content = Vec::new();
    std::fs::File::open(file)?.take(FILE_BYTES_MAX).read_to_end(&mut content)?;
    Ok(md5(&String::from_utf8_lossy(&content)))
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! The commands under test, the same steps by hand, and what each promises when it succeeds.

use super::cluster::Roles;
use super::database::Database;

/// In the order in which they share a cluster: those that change the least come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Command {
    Undo,
    Restore,
    Apply,
    /// Pacemaker's command, which follows a rule of our own (L9).
    Refresh,
    Move,
    RollingRestart,
    NodeRestart,
    Restart,
    Drain,
}

/// The state in which a command has to leave the cluster if it exits with 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Promise {
    /// This node has the address and the promoted role.
    ServedBy(String),
    /// The database has started again on these nodes, and some node serves.
    Restarted(Vec<String>),
    /// This node runs nothing, and another serves.
    Empty(String),
    /// The address has its first parameters, and what agents have recorded of the spare node is untouched.
    Reverted,
    Nothing,
}

/// Takes a backup unless there is one, changes a parameter of the address, and prepares a file that changes it back.
pub(super) const MISTAKE: &str = "[ -e /root/backup.xml ] || cibadmin --query > /root/backup.xml
    crm_resource -r vip -p arp_count -v 4
    cibadmin --query > /root/edited.xml
    sed -i '/name=\"arp_count\"/s/value=\"4\"/value=\"5\"/' /root/edited.xml";

impl Command {
    pub const ALL: [Command; 9] = [
        Command::Undo,
        Command::Restore,
        Command::Apply,
        Command::Refresh,
        Command::Move,
        Command::RollingRestart,
        Command::NodeRestart,
        Command::Restart,
        Command::Drain,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Command::Move => "move",
            Command::Restart => "restart",
            Command::RollingRestart => "rolling",
            Command::Drain => "drain",
            Command::NodeRestart => "update",
            Command::Apply => "apply",
            Command::Undo => "undo",
            Command::Restore => "restore",
            Command::Refresh => "refresh",
        }
    }

    /// Whether it takes back the [`MISTAKE`].
    pub fn reverts(self) -> bool {
        matches!(self, Command::Apply | Command::Undo | Command::Restore)
    }

    /// Whether it waits for the cluster's actions.
    pub fn is_operation(self) -> bool {
        !self.reverts() && self != Command::Refresh
    }

    /// Returns the command line, which prints JSON or nothing.
    pub fn line(self, database: Database, Roles { primary, target, .. }: &Roles) -> String {
        let arguments = match self {
            // All members are promoted.
            Command::Move if database == Database::Galera => format!("move vip {target}"),
            Command::Move => format!("move db-clone {target}"),
            Command::Restart => "restart db-clone --timeout 2min".to_owned(),
            Command::RollingRestart => "restart db-clone --rolling --timeout 2min".to_owned(),
            Command::Drain => format!("node drain {primary}"),
            Command::NodeRestart => format!(
                "node restart {primary} --timeout 2min --exec 'ssh \"$1\" systemctl restart pacemaker'"
            ),
            Command::Apply => "config apply --no-wait /root/edited.xml".to_owned(),
            Command::Undo => "config undo --no-wait".to_owned(),
            Command::Restore => "config restore --no-wait /root/backup.xml".to_owned(),
            Command::Refresh => return "crm_resource --refresh >&2".to_owned(),
        };
        format!("systole {arguments} --yes --output-as=json")
    }

    /// Returns a script that does the same with Pacemaker's tools.
    pub fn by_hand(self, database: Database, roles: &Roles) -> String {
        let Roles { primary, successor, spare, target } = roles;
        let clear = "crm_resource -r db-clone --clear".to_owned();
        let standby = |value: &str| format!("crm_standby -N {primary} -v {value}");
        let steps = match self {
            Command::Move if database == Database::Galera => {
                vec![
                    format!("crm_resource -r vip --move -N {target}"),
                    "crm_resource -r vip --clear".to_owned(),
                ]
            }
            Command::Move => vec![format!("crm_resource -r db-clone --move --promoted -N {target}"), clear],
            Command::Restart => vec!["crm_resource -r db-clone --restart --timeout 2min".to_owned()],
            Command::RollingRestart => [spare, successor, primary]
                .map(|node| [format!("crm_resource -r db-clone --ban -N {node}"), clear.clone()])
                .concat(),
            Command::Drain => vec![standby("on")],
            Command::NodeRestart => {
                vec![standby("on"), format!("ssh {primary} systemctl restart pacemaker"), standby("off")]
            }
            Command::Apply | Command::Undo | Command::Restore => {
                vec!["crm_resource -r vip -p arp_count -v 5".to_owned()]
            }
            Command::Refresh => vec![self.line(database, roles)],
        };
        steps.iter().map(|step| format!("{step} >&2; crm_resource --wait --timeout 2min >&2\n")).collect()
    }

    /// `running` are the nodes that ran the database before.
    pub fn promise(self, roles: &Roles, running: Vec<String>) -> Promise {
        match self {
            Command::Move => Promise::ServedBy(roles.target.clone()),
            Command::Restart | Command::RollingRestart => Promise::Restarted(running),
            Command::Drain => Promise::Empty(roles.primary.clone()),
            Command::NodeRestart => Promise::Restarted(vec![roles.primary.clone()]),
            Command::Apply | Command::Undo | Command::Restore => Promise::Reverted,
            Command::Refresh => Promise::Nothing,
        }
    }
}

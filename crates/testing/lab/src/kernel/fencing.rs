// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencing methods, and a failover by each.

use super::ledger;
use crate::manual::{eventually, until_online};
use crate::request::Request;
use crate::tour::testbed::Testbed;
use crate::vm_pair::Quorum;
use anyhow::{Result, ensure};

const WATCHDOG_S: u32 = 20;
/// Without disks, SBD arms only if this exceeds the quorum device's `sync_timeout` of 30 s.
const DISKLESS_WATCHDOG_S: u32 = 35;
/// Rule F9 for those watchdogs and the token, without and with the quorum device.
const MSGWAIT_S: u32 = 50;
const WATCHDOG_WAIT_S: u32 = 100;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fencing {
    Power,
    Scsi,
    SbdDisk,
    SbdDiskless,
}

impl Fencing {
    pub fn name(self) -> &'static str {
        match self {
            Fencing::Power => "power",
            Fencing::Scsi => "fence-scsi",
            Fencing::SbdDisk => "sbd-disk",
            Fencing::SbdDiskless => "sbd-diskless",
        }
    }

    pub fn quorum(self) -> Quorum {
        if self == Fencing::SbdDiskless { Quorum::Device } else { Quorum::TwoNode }
    }

    pub fn data_device(self) -> &'static str {
        if self == Fencing::Scsi { "/dev/sda" } else { "/dev/mapper/data" }
    }

    pub fn resource(self) -> &'static str {
        match self {
            Fencing::Power => r#"<primitive id="power" class="stonith" type="fence_lab"/>"#,
            Fencing::Scsi => {
                r#"<primitive id="scsi" class="stonith" type="fence_scsi">
                     <instance_attributes id="scsi-parameters">
                       <nvpair id="scsi-devices" name="devices" value="/dev/sda"/>
                       <nvpair id="scsi-hosts" name="pcmk_host_list" value="node1 node2"/>
                       <nvpair id="scsi-reboot" name="pcmk_reboot_action" value="off"/>
                     </instance_attributes>
                     <meta_attributes id="scsi-meta"><nvpair id="scsi-provides" name="provides" value="unfencing"/></meta_attributes>
                     <operations><op id="scsi-start" name="start" interval="0" timeout="120"/></operations>
                   </primitive>"#
            }
            Fencing::SbdDisk => {
                r#"<primitive id="sbd" class="stonith" type="fence_sbd">
                     <instance_attributes id="sbd-parameters">
                       <nvpair id="sbd-devices" name="devices" value="/dev/mapper/sbd"/>
                       <nvpair id="sbd-program" name="sbd_path" value="/usr/lib/pacemaker/sbd"/>
                       <nvpair id="sbd-hosts" name="pcmk_host_list" value="node1 node2"/>
                       <nvpair id="sbd-delay" name="pcmk_delay_base" value="node1:40"/>
                     </instance_attributes>
                     <operations><op id="sbd-start" name="start" interval="0" timeout="120"/></operations>
                   </primitive>"#
            }
            Fencing::SbdDiskless => "",
        }
    }

    pub fn set_up(self, testbed: &Testbed) -> Result<()> {
        let on_both = |script: &str| {
            ["node1", "node2"].iter().try_for_each(|node| ledger::run(testbed, node, script).map(drop))
        };
        let set = |name: &str, value: u32| {
            ledger::run(testbed, "node1", &format!("crm_attribute -n {name} -v {value}")).map(drop)
        };
        let start_sbd = |setting: &str| {
            on_both("systemctl stop pacemaker")?;
            on_both(&format!(
                "systemctl stop corosync; printf '%s\\n' SBD_WATCHDOG_DEV=/dev/watchdog {setting} > /etc/default/sbd
                 systemctl --quiet enable systole-sbd; sync"
            ))?;
            on_both("systemctl start --no-block pacemaker corosync-qdevice")?;
            until_online(testbed)?;
            set("stonith-timeout", 2 * WATCHDOG_WAIT_S)
        };
        match self {
            Fencing::Power => Ok(()),
            Fencing::Scsi => on_both(include_str!("iscsi.sh")),
            Fencing::SbdDisk => {
                let create = format!(
                    "/usr/lib/pacemaker/sbd -d /dev/mapper/sbd -1 {WATCHDOG_S} -4 {MSGWAIT_S} create"
                );
                ledger::run(testbed, "node1", &create)?;
                start_sbd("SBD_DEVICE=/dev/mapper/sbd")
            }
            Fencing::SbdDiskless => {
                start_sbd(&format!("SBD_WATCHDOG_TIMEOUT={DISKLESS_WATCHDOG_S}"))?;
                set("stonith-watchdog-timeout", WATCHDOG_WAIT_S)
            }
        }
    }

    /// Takes node2 out of the cluster while its service runs, and can still be reached by the client.
    pub fn test(self, testbed: &mut Testbed) -> Result<String> {
        ledger::serve_on(testbed, "node2")?;
        let mark = ledger::mark(testbed)?;
        if self == Fencing::Scsi {
            ledger::run(
                testbed,
                "node2",
                "pkill -KILL -x corosync; systemctl stop --no-block pacemaker corosync",
            )?;
            ledger::until_recovered(testbed, &mark)?;
            // The service runs on, so only the disk can show the fencing, and not the trace.
            let write = "pgrep socat >&2; echo 0 | ledger store || true";
            ensure!(ledger::run(testbed, "node2", write)?.is_empty(), "node2 can write after its fencing");
            ledger::check_writes(testbed, "node1")?;
            let outage = ledger::outage(testbed, &mark).as_secs();
            eventually(|| ledger::run(testbed, "node2", "pkill socat || true; umount /srv/site"))?;
            ledger::run(testbed, "node2", "systemctl start pacemaker")?;
            until_online(testbed)?;
            ledger::serve_on(testbed, "node2")?;
            ledger::check_writes(testbed, "node2")?;
            return Ok(format!("{outage} s; node2 lost its access, and regained it by unfencing"));
        }
        if self == Fencing::SbdDiskless {
            // Leaves the reset to the watchdog itself.
            ledger::run(testbed, "node2", "kill -STOP $(cat /run/sbd.pid)")?;
        }
        testbed.ask(&Request::CutLink("node1".to_owned(), "node2".to_owned()))?;
        ledger::until_recovered(testbed, &mark)?;
        testbed.ask(&Request::Heal)?;
        until_online(testbed)?;
        ledger::check(testbed)?;
        let trace = testbed.read_trace()?;
        let resets = [trace.losses("node1"), trace.losses("node2")];
        ensure!(resets == [0, 1], "the nodes were reset {resets:?} times");
        Ok(format!("{} s; node2 was reset, and has returned", ledger::outage(testbed, &mark).as_secs()))
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! Has the real systemd judge the guard of units, on a cluster node and a remote node (rule T21).

use super::{MEMBER, REMOTE, SETTLE_TIMEOUT, SUCCESSOR, configure, rest};
use crate::tour::testbed::Testbed;
use anyhow::{Context, Result, ensure};

/// `front` needs `back`, which is a later resource, and is configured by its alias. `idle` keeps both loaded, so they need a reload.
const UNITS: &str = r"cd /etc/systemd/system
    printf '%s\n' '[Unit]' Requires=back.service '[Service]' 'ExecStart=/bin/sleep 9999' > front.service
    printf '%s\n' '[Service]' 'ExecStart=/bin/sleep 9999' > back.service
    printf '%s\n' '[Unit]' After=front.service '[Service]' 'ExecStart=/bin/sleep 9999' > idle.service
    printf '%s\n' '[Service]' 'ExecStartPre=/bin/sleep 4' 'ExecStart=/bin/sleep 9999' > slow.service
    ln -sf back.service alias.service; systemctl daemon-reload; systemctl start idle";
const REFUSED: &str = "systemctl start back 2>&1 | grep 'Assertion failed' && ! systemctl is-active back";
const ALLOWED: &str = "systemctl start back && systemctl stop back";
/// Gets past the guard while the cluster starts `slow`, and waits for the end of that copy.
const SECOND_COPY: &str = "crm_resource -r slow -m -p target-role -v Started
    timeout 30 sh -c 'until systemctl start back; do sleep 0.2; done; while systemctl is-active back; do sleep 0.2; done'";

pub(super) fn starts_by_hand(testbed: &mut Testbed) -> Result<String> {
    for node in [SUCCESSOR, MEMBER, REMOTE] {
        testbed.run(node, UNITS)?;
    }
    let resources = "primitive front systemd:front\nprimitive back systemd:alias\ngroup pair front back";
    let slow = format!(
        "primitive slow systemd:slow meta target-role=Stopped\nlocation slow-here slow inf: {MEMBER}"
    );
    configure(testbed, &format!("{resources}\n{slow}\nlocation pair-here pair 100: {MEMBER}\n"))?;
    let maintenance = |value| format!("crm_resource -r pair -m -p maintenance -v {value}");
    let delete = "crm_resource -r pair -m -p target-role -v Stopped; crm_resource --wait
                  crm --force configure delete pair front back";
    for (change, serving, idle, expected) in [
        ("true", MEMBER, SUCCESSOR, REFUSED),
        (&*format!("crm_resource -r pair --move -N {SUCCESSOR}"), SUCCESSOR, MEMBER, REFUSED),
        (&*maintenance(true), SUCCESSOR, MEMBER, ALLOWED),
        (&*maintenance(false), SUCCESSOR, MEMBER, REFUSED),
    ] {
        testbed.run(SUCCESSOR, change)?;
        rest(testbed)?;
        let restart = "systemctl is-active back && systemctl restart back && systemctl is-active front back";
        testbed.run(serving, restart).with_context(|| format!("after '{change}'"))?;
        for node in [idle, REMOTE] {
            testbed.run(node, expected).with_context(|| format!("after '{change}'"))?;
        }
    }
    let started_at = "systemctl show --property=ActiveEnterTimestampMonotonic,ActiveState back";
    let before = testbed.run(SUCCESSOR, started_at)?;
    testbed.run_within(SETTLE_TIMEOUT, MEMBER, SECOND_COPY).context("during another start")?;
    rest(testbed)?;
    ensure!(
        testbed.run(SUCCESSOR, started_at)? == before,
        "the second copy's end has disturbed the real copy"
    );
    testbed.run_within(SETTLE_TIMEOUT, SUCCESSOR, delete)?;
    rest(testbed)?;
    for node in [SUCCESSOR, MEMBER, REMOTE] {
        testbed.run(node, ALLOWED).context("after the resource's deletion")?;
    }
    Ok("refused, except in maintenance".to_owned())
}

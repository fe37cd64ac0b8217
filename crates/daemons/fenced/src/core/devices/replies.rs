// SPDX-License-Identifier: GPL-2.0-or-later
//! Reports a job's result to its requester, and to the requesters of identical jobs.

use super::Runner;
use super::job::{Job, JobFor};
use crate::core::io::ReplyTo;
use crate::core::timers::Timer;
use messages::core::Level;
use messages::fencer::{ActionResult, Command, FenceNotice, FenceReply, OpState, Reply, is_fencing_action};
use model::{ExecStatus, NodeName, OffEvidence};

impl Runner<'_> {
    pub(super) fn answer_job(
        &mut self,
        job: &Job,
        reply_to: &ReplyTo,
        command: &Command,
        result: &ActionResult,
        merged: bool,
    ) {
        let (ReplyTo::Peer(_), Some(id)) = (reply_to, &command.remote_op) else {
            self.io.answer(reply_to, command, Reply::to(command, result.clone()).to_xml(command));
            return;
        };
        let is_suicide = is_fencing_action(&job.action)
            && command
                .origin
                .as_deref()
                .zip(job.target.as_deref())
                .is_some_and(|(o, t)| NodeName::same(o, t));
        if is_suicide && !self.needs_further_device(job) {
            // The owner was the target, and cannot broadcast the result.
            let evidence = result.is_ok().then_some(OffEvidence::Device);
            let notice =
                self.notice_for_origin(id, job, command, &ActionResult { evidence, ..result.clone() });
            self.io.broadcast_result(&notice, merged);
            return;
        }
        let reply = FenceReply {
            remote_op: id.clone(),
            device: (!job.device.is_empty()).then(|| job.device.clone()),
            target: job.target.clone(),
            result: result.clone(),
            merged,
            is_broadcast: false,
        };
        self.io.answer(reply_to, command, reply.to_xml(command));
    }

    /// Whether a level of the job's target has another device after the job's. Its result then says nothing about the
    /// fencing, and only the owner can go on (rule F1). A request does not name its level, so all levels count: at
    /// worst the DC fences again.
    fn needs_further_device(&self, job: &Job) -> bool {
        let target = job.target.as_deref().unwrap_or_default();
        let first = self.topology.next_level(target, 0);
        let mut levels = std::iter::successors(first, |(index, _)| self.topology.next_level(target, *index));
        levels.any(|(_, devices)| devices.iter().rev().skip(1).any(|device| *device == job.device))
    }

    fn notice_for_origin(
        &self,
        id: &str,
        job: &Job,
        command: &Command,
        result: &ActionResult,
    ) -> FenceNotice {
        FenceNotice {
            remote_op: id.to_owned(),
            state: if result.is_ok() { OpState::Done } else { OpState::Failed },
            target: job.target.clone().unwrap_or_default().into(),
            action: job.action.clone(),
            delegate: Some(self.nodes.local_name().to_owned()),
            origin: command.origin.clone().unwrap_or_default(),
            client_id: command.client.id.clone(),
            client_name: command.client.name.clone(),
            lasted_ms: u64::try_from(self.io.now.instant.since(job.began).as_millis()).ok(),
            result: result.clone(),
        }
    }

    /// Answers other clients' identical queued jobs with this job's result.
    pub(super) fn answer_equal_jobs(&mut self, job: &Job, command: &Command, result: &ActionResult) {
        let is_equal = |(number, other): &(&u64, &Job)| {
            !other.is_active()
                && job.returned.is_none_or(|returned| **number < returned)
                && other.device == job.device
                && other.action == job.action
                && other.target == job.target
                && matches!(&other.purpose, JobFor::Request { command: theirs, .. }
                    if theirs.client.id != command.client.id)
        };
        let equal: Vec<u64> = self.jobs.iter().filter(is_equal).map(|(number, _)| *number).collect();
        for number in equal {
            self.io.timers.clear(&Timer::Job(number));
            let Some(other) = self.jobs.remove(&number) else { continue };
            if let Some(device) = self.devices.get_mut(&other.device) {
                device.queue.retain(|queued| *queued != number);
            }
            if let JobFor::Request { reply_to, command: theirs } = &other.purpose {
                self.io.log(
                    Level::Notice,
                    format!(
                        "Merging fencing action '{}'{} originating from client {} with identical fencing request \
                         from client {}",
                        other.action,
                        other.targeting(),
                        other.client(),
                        job.client()
                    ),
                );
                self.answer_job(&other, reply_to, theirs, result, true);
            }
        }
    }

    pub(super) fn log_end(
        &mut self,
        number: u64,
        pid: Option<u32>,
        result: &ActionResult,
        next: Option<&str>,
        merged: bool,
    ) {
        let Some(job) = self.jobs.get(&number) else { return };
        let level = match (result.is_ok(), job.target.is_some()) {
            (true, true) | (false, false) => Level::Notice,
            (true, false) => Level::Debug,
            (false, true) => Level::Error,
        };
        let mut text = format!("Operation '{}' ", job.action);
        if let Some(pid) = pid {
            text.push_str(&format!("[{pid}] "));
        }
        if let Some(target) = &job.target {
            text.push_str(&format!("targeting {target} "));
        }
        if !job.device.is_empty() {
            text.push_str(&format!("using {} ", job.device));
        }
        match result.status {
            ExecStatus::Done => text.push_str(&format!("returned {}", result.exit.value())),
            status => text.push_str(&format!("could not be executed: {}", status.as_str())),
        }
        if let Some(reason) = &result.reason {
            text.push_str(&format!(" ({reason})"));
        }
        if let Some(next) = next.filter(|_| !result.is_ok()) {
            text.push_str(&format!(", retrying with {next}"));
        }
        match job.others.len() {
            0 => {}
            1 => text.push_str(" (1 device remaining)"),
            count => text.push_str(&format!(" ({count} devices remaining)")),
        }
        let call = match &job.purpose {
            JobFor::Request { command, .. } => command.call_id,
            JobFor::Search { .. } | JobFor::Repower { .. } => -1,
        };
        let merged = if merged { "merged " } else { "" };
        text.push_str(&format!(" | {merged}call {call} from {}", job.client()));
        self.io.log(level, text);
    }
}

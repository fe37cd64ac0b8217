// SPDX-License-Identifier: GPL-2.0-or-later
//! A node's cluster messages. One event causes dozens, so each second is one item.

use super::lane::{Item, Run, list};
use super::{Event, Message};
use std::time::Duration;

const TOGETHER: Duration = Duration::from_secs(1);

/// Returns the items for the messages that a node sent.
pub(super) fn items(run: &Run<'_>, node: u32) -> Vec<Item> {
    let own = run.journal.entries.iter().filter(|entry| entry.node == node);
    let sent = own.filter_map(|entry| match &entry.event {
        Event::Sent(message) => Some((entry.at, message)),
        _ => None,
    });
    let (mut sent, mut items) = (sent.peekable(), Vec::new());
    while let Some(&(from, _)) = sent.peek() {
        let (mut to, mut counted) = (from, Vec::<(&Message, usize)>::new());
        while let Some((at, message)) = sent.next_if(|(at, _)| *at < from + TOGETHER) {
            to = at;
            match counted.iter_mut().find(|(known, _)| *known == message) {
                Some((_, count)) => *count += 1,
                None => counted.push((message, 1)),
            }
        }
        let lines: Vec<String> = counted.iter().map(|&(message, count)| line(run, message, count)).collect();
        let text = format!("{} sends:\n{}", run.name(node), lines.join("\n"));
        items.push(Item { from, to, kind: "sent", label: String::new(), text });
    }
    items
}

fn line(run: &Run<'_>, message: &Message, count: usize) -> String {
    let names: Vec<&str> = message.reaches.iter().map(|node| run.name(*node)).collect();
    let to = if names.len() == run.names.len() { "all".to_owned() } else { list(&names) };
    let times = if count > 1 { format!(", {count} times") } else { String::new() };
    format!("{}: {} to {to}{times}", message.service.program().trim_start_matches("pacemaker-"), message.task)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::timeline::{Entry, Journal};
    use messages::core::Service;

    #[test]
    fn messages_of_one_second_are_counted_by_whom_they_reach() {
        let vote = |millis, reaches: &[u32]| {
            let message = xml::Element::new("message").with_attr("crm_task", "vote");
            let event = Event::Sent(Message::read(Service::Controld, &message, reaches.to_vec()));
            Entry { at: Duration::from_millis(millis), node: 1, event }
        };
        let journal =
            Journal { entries: vec![vote(0, &[1, 2]), vote(5, &[2]), vote(9, &[1, 2]), vote(1_000, &[])] };
        let names = ["n1".to_owned(), "n2".to_owned()];
        let run = Run { names: &names, end: Duration::MAX, journal: &journal, facts: &[] };
        let texts: Vec<String> = items(&run, 1).into_iter().map(|item| item.text).collect();
        let first = "n1 sends:\ncontrold: vote to all, 2 times\ncontrold: vote to n2";
        assert_eq!(texts, [first, "n1 sends:\ncontrold: vote to nobody"]);
        assert!(items(&run, 2).is_empty());
    }
}

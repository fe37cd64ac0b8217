// SPDX-License-Identifier: GPL-2.0-or-later
//! Passes events on the machines to their daemons: to the executors' watches, and from agents to the attribute manager.

use super::{Delivery, IPC_DELAY, Place, World};
use crate::erased::AnyEvent;
use crate::machines::Signal;
use checker::sample::PID_FOLDER;
use execd::core::{Effect, Event, WatchEvent};
use messages::attrd::{Body, Message, Update};
use messages::core::{EffectId, Input, Service};
use triggers::{PidFile, Target};

/// Stands for the resource in the subscription to second copies.
const ALL_UNITS: &str = "";

/// An executor's subscription.
#[derive(Clone, Copy)]
pub(super) struct Watch {
    place: Place,
    incarnation: u64,
    effect: EffectId,
    wrap: fn(AnyEvent) -> AnyEvent,
}

impl World {
    /// Begins or ends a subscription, if that is the effect.
    pub(super) fn watch(
        &mut self,
        place: Place,
        id: EffectId,
        effect: &Effect,
        wrap: fn(AnyEvent) -> AnyEvent,
    ) {
        let resource = match effect {
            Effect::Unwatch { watch } => {
                return self.watches.retain(|_, it| (it.place, it.effect) != (place, *watch));
            }
            Effect::Watch(Target::Unit(name) | Target::Container { name, .. }) => name.clone(),
            Effect::Watch(Target::PidFile(PidFile::Path(path))) => {
                path.trim_start_matches(PID_FOLDER).to_owned()
            }
            Effect::Guard(_) => ALL_UNITS.to_owned(),
            _ => return,
        };
        let (node, incarnation) =
            (self.name(place.0), self.processes.get(&place).map_or(0, |it| it.incarnation));
        self.watches.insert((node.clone(), resource.clone()), Watch { place, incarnation, effect: id, wrap });
        if resource != ALL_UNITS && self.physics.role_on(&resource, &node).is_none() {
            self.physics.signals.push(Signal::Gone { node, resource });
        }
    }

    fn tell_executor(&mut self, Watch { place, incarnation, effect, wrap }: Watch, event: Event) {
        let input = Input::Done { effect, event: wrap(Box::new(event)) };
        self.schedule(IPC_DELAY, Delivery::Input { to: place, incarnation, input });
    }

    pub(super) fn deliver_signals(&mut self) {
        for signal in std::mem::take(&mut self.physics.signals) {
            match signal {
                Signal::Gone { node, resource } => {
                    let event = Event::Watch(WatchEvent::Triggered(format!("{resource} is gone").into()));
                    if let Some(watch) = self.watches.remove(&(node, resource)) {
                        self.tell_executor(watch, event);
                    }
                }
                Signal::SecondCopies { node, units } => {
                    if let Some(&watch) = self.watches.get(&(node, ALL_UNITS.to_owned())) {
                        self.tell_executor(watch, Event::SecondCopies(units));
                    }
                }
                Signal::Attribute { node, name, value } => {
                    let update =
                        Update { value: value.map(|value| value.to_string()), ..Update::unset(&name) };
                    let message = Message::new("agent", Body::Update(vec![update])).to_xml("agent");
                    if let Some(request) = self.tell(&node, Service::Attrd, message) {
                        self.asked.remove(&request);
                    }
                }
            }
        }
    }
}

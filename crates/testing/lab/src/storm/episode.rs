// SPDX-License-Identifier: GPL-2.0-or-later
//! An episode: a fault, or a quiet fault and then the loss of the serving node. The last fault may be aimed at a change.
//! Its text is `FAULT[:ARGUMENT]@TARGET ... [during:CHANGE[:MS]]`.

use super::change::{self, Change};
use super::fault::{self, Fault, Loss, Target};
use super::recipe::Recipe;
use anyhow::{Context, Error, Result, ensure};
use rng::Rng;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// The text of the episode without a fault.
const SOUND: &str = "sound";
/// One episode in so many begins with a quiet fault.
const QUIET_EVERY: u64 = 3;
const DURING: &str = "during:";

/// A fault with its strength and target.
#[derive(Clone)]
pub struct Blow {
    pub fault: &'static Fault,
    /// `None` if the fault takes none, or the text names none.
    argument: Option<String>,
    pub target: Target,
}

/// The change in which a fault strikes.
#[derive(Clone, Copy)]
pub struct Aim {
    pub change: &'static Change,
    /// The time since the change began; `None` if the text names none.
    instant: Option<Duration>,
}

#[derive(Clone, Default)]
pub struct Episode {
    pub blows: Vec<Blow>,
    /// `None` if the cluster is at rest when the last blow strikes.
    pub aim: Option<Aim>,
}

/// Deals each card once before it deals any again.
struct Deck<T: 'static> {
    all: Vec<&'static T>,
    left: Vec<&'static T>,
}

impl<T> Deck<T> {
    fn next(&mut self, rng: &mut Rng) -> &'static T {
        if self.left.is_empty() {
            self.left.clone_from(&self.all);
        }
        self.left.swap_remove(rng.below(self.left.len()))
    }
}

impl Deck<Fault> {
    fn of(is_in: fn(&Fault) -> bool) -> Deck<Fault> {
        Deck { all: fault::ALL.iter().filter(|fault| is_in(fault)).collect(), left: Vec::new() }
    }

    fn deal(&mut self, rng: &mut Rng, target: impl FnOnce(&Fault) -> Option<Target>) -> Blow {
        let fault = self.next(rng);
        let argument = rng.pick(fault.arguments).map(|argument| (*argument).to_owned());
        Blow { fault, argument, target: target(fault).unwrap_or_else(|| *rng.one_of(fault.targets)) }
    }
}

/// Returns the sound episode and then `count` drawn ones. A longer series begins with a shorter one.
pub fn draw(seed: u64, count: u64) -> Vec<Episode> {
    let rng = &mut Rng::new(seed);
    let mut any = Deck::of(|_| true);
    let mut quiet = Deck::of(|fault| fault.quiet_on.is_some());
    let mut losses = Deck::of(|fault| fault.causes_failover);
    let drawn = (1..=count).map(|number| match number % QUIET_EVERY {
        0 => vec![quiet.deal(rng, |fault| fault.quiet_on), losses.deal(rng, |_| Some(Target::Serving))],
        _ => vec![any.deal(rng, |_| None)],
    });
    [Vec::new()].into_iter().chain(drawn).map(|blows| Episode { blows, aim: None }).collect()
}

/// Returns `count` episodes, each a sudden fault inside a change. Every other one is the loss of a server.
pub fn draw_aimed(seed: u64, count: u64) -> Vec<Episode> {
    let rng = &mut Rng::new(seed);
    let mut changes = Deck { all: change::ALL.iter().collect(), left: Vec::new() };
    let mut losses = Deck::of(|fault| fault.causes_failover);
    let mut others = Deck::of(|fault| fault.is_sudden() && !fault.causes_failover);
    let draw_one = |number: u64| {
        let blow = if number.is_multiple_of(2) {
            others.deal(rng, |_| None)
        } else {
            let server = *rng.one_of(&[Target::Serving, Target::Idle]);
            losses.deal(rng, |_| Some(server))
        };
        let aim = Aim { change: changes.next(rng), instant: None };
        Episode { blows: vec![blow], aim: Some(aim) }.with_instant(rng)
    };
    (1..=count).map(draw_one).collect()
}

impl Aim {
    pub fn instant(&self) -> Duration {
        self.instant.unwrap_or(self.change.span / 2)
    }
}

impl Blow {
    pub fn argument(&self) -> &str {
        self.argument.as_deref().or(self.fault.arguments.first().copied()).unwrap_or_default()
    }

    pub fn causes_failover(&self) -> bool {
        self.fault.causes_failover && self.target == Target::Serving
    }

    /// Whether it is an instance of `pattern`, which need not name an argument.
    fn matches(&self, pattern: &Blow) -> bool {
        self.fault.name == pattern.fault.name
            && self.target == pattern.target
            && pattern.argument.as_deref().is_none_or(|argument| argument == self.argument())
    }
}

impl Episode {
    /// Draws the instant inside the change, unless it has one.
    pub fn with_instant(mut self, rng: &mut Rng) -> Episode {
        if let Some(aim) = &mut self.aim {
            aim.instant.get_or_insert_with(|| rng.span(aim.change.span));
        }
        self
    }

    pub fn change(&self) -> Option<&'static Change> {
        self.aim.map(|aim| aim.change)
    }

    pub fn is_sound(&self) -> bool {
        self.blows.is_empty() && self.aim.is_none()
    }

    pub fn suspends_recovery(&self) -> bool {
        self.change().is_some_and(|change| change.suspends_recovery)
    }

    pub fn name(&self) -> String {
        let mut names = Vec::from_iter(self.blows.iter().map(|blow| blow.fault.name.to_owned()));
        names.extend(self.change().map(|change| format!("during-{}", change.name)));
        if names.is_empty() { SOUND.to_owned() } else { names.join("/") }
    }

    pub fn applies_to(&self, recipe: &Recipe) -> bool {
        let has_target = |blow: &Blow| blow.target != Target::Third || recipe.voters() > 2;
        self.blows.iter().all(|blow| (blow.fault.applies_to)(recipe) && has_target(blow))
            && self.change().is_none_or(|change| (change.applies_to)(recipe))
    }

    /// Whether it has all faults of `pattern`, and its change at any instant. Only the sound episode matches the sound one.
    pub fn matches(&self, pattern: &Episode) -> bool {
        self.is_sound() == pattern.is_sound()
            && pattern.change().is_none_or(|wanted| self.change().is_some_and(|own| own.name == wanted.name))
            && pattern.blows.iter().all(|wanted| self.blows.iter().any(|blow| blow.matches(wanted)))
    }

    /// Whether a fault or the change takes one of `losses` from the machine in this role.
    pub fn takes(&self, role: Target, losses: &[Loss]) -> bool {
        let of_faults = self.blows.iter().map(|blow| (blow.target, blow.fault.loss));
        of_faults
            .chain(self.change().map(|change| (change.target, change.loss)))
            .any(|(target, loss)| [role, Target::All].contains(&target) && losses.contains(&loss))
    }

    /// Whether the machines that it spares have quorum and the data, so that clients must be served while it lasts.
    pub fn leaves_service(&self, recipe: &Recipe) -> bool {
        let spared = |machines: usize, losses: &[Loss]| {
            Target::of(machines).filter(|role| !self.takes(*role, losses)).count()
        };
        !self.suspends_recovery()
            && spared(recipe.voters(), &[Loss::Node, Loss::Machine]) >= recipe.quorum()
            && spared(recipe.members, &[Loss::Service, Loss::Node, Loss::Machine]) >= recipe.service.copies
    }
}

impl fmt::Display for Blow {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let colon = if self.argument().is_empty() { "" } else { ":" };
        write!(out, "{}{colon}{}@{}", self.fault.name, self.argument(), self.target.name())
    }
}

impl fmt::Display for Aim {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{DURING}{}:{}", self.change.name, self.instant().as_millis())
    }
}

impl fmt::Display for Episode {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut words = Vec::from_iter(self.blows.iter().map(Blow::to_string));
        words.extend(self.aim.as_ref().map(Aim::to_string));
        if words.is_empty() { out.write_str(SOUND) } else { out.write_str(&words.join(" ")) }
    }
}

impl FromStr for Blow {
    type Err = Error;

    fn from_str(text: &str) -> Result<Blow> {
        let (fault, target) =
            text.split_once('@').with_context(|| format!("'{text}': expected FAULT[:ARGUMENT]@TARGET"))?;
        let (name, argument) =
            fault.split_once(':').map_or((fault, None), |(name, argument)| (name, Some(argument)));
        let names = || fault::ALL.each_ref().map(|fault| fault.name).join(", ");
        let fault = fault::ALL.iter().find(|fault| fault.name == name);
        let fault = fault.with_context(|| format!("'{text}': the faults are {}", names()))?;
        let names = || Vec::from_iter(fault.targets.iter().map(|target| target.name())).join(", ");
        let target = fault.targets.iter().find(|known| known.name() == target);
        let target = *target.with_context(|| format!("'{text}': the targets of {name} are {}", names()))?;
        let is_number = |text: &str| text.parse::<u16>().is_ok();
        let takes_number = fault.arguments.iter().copied().any(is_number);
        ensure!(
            argument.is_none_or(
                |argument| fault.arguments.contains(&argument) || takes_number && is_number(argument)
            ),
            "'{text}': the arguments of {name} are like {:?}",
            fault.arguments
        );
        Ok(Blow { fault, argument: argument.map(str::to_owned), target })
    }
}

impl FromStr for Aim {
    type Err = Error;

    /// Reads `CHANGE[:MS]`.
    fn from_str(text: &str) -> Result<Aim> {
        let (name, ms) = text.split_once(':').map_or((text, None), |(name, ms)| (name, Some(ms)));
        let names = || change::ALL.each_ref().map(|change| change.name).join(", ");
        let change = change::ALL.iter().find(|change| change.name == name);
        let change = change.with_context(|| format!("'{DURING}{text}': the changes are {}", names()))?;
        let ms = ms.map(str::parse::<u16>).transpose();
        let ms = ms.with_context(|| format!("'{DURING}{text}': expected milliseconds after {name}"))?;
        Ok(Aim { change, instant: ms.map(|ms| Duration::from_millis(ms.into())) })
    }
}

impl FromStr for Episode {
    type Err = Error;

    fn from_str(text: &str) -> Result<Episode> {
        let mut episode = Episode::default();
        for word in text.split_whitespace().filter(|word| *word != SOUND) {
            ensure!(episode.aim.is_none(), "'{word}': nothing may follow {DURING}CHANGE");
            match word.strip_prefix(DURING) {
                Some(aim) => episode.aim = Some(aim.parse()?),
                None => episode.blows.push(word.parse()?),
            }
        }
        Ok(episode)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storm::recipe;
    use std::collections::BTreeSet;

    #[test]
    fn a_seed_draws_every_fault_and_each_episode_can_be_typed() {
        let episodes = draw(7, 2 * fault::ALL.len() as u64);
        for fault in &fault::ALL {
            assert!(episodes.iter().any(|episode| episode.name() == fault.name), "{}", fault.name);
        }
        for (episode, again) in episodes.iter().zip(draw(7, 500)) {
            assert_eq!(episode.to_string(), again.to_string());
        }
        for text in draw(7, 500).iter().map(Episode::to_string) {
            assert_eq!(text.parse::<Episode>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn a_seed_aims_each_sudden_fault_inside_a_change() {
        let episodes = draw_aimed(7, 100);
        assert_eq!(fault::ALL.iter().filter(|fault| fault.is_sudden()).count(), 17);
        for fault in &fault::ALL {
            let is_drawn = episodes.iter().any(|episode| episode.blows[0].fault.name == fault.name);
            assert_eq!(is_drawn, fault.is_sudden(), "{}", fault.name);
        }
        for change in &change::ALL {
            let aims = episodes.iter().map(|episode| episode.aim.unwrap());
            let instants = BTreeSet::from_iter(
                aims.filter(|aim| aim.change.name == change.name).map(|aim| aim.instant()),
            );
            assert!(instants.len() > 10 && instants.last() < Some(&change.span), "{}", change.name);
        }
        for (episode, again) in episodes.iter().zip(draw_aimed(7, 500)) {
            let typed = episode.to_string().parse::<Episode>().unwrap().with_instant(&mut Rng::new(1));
            assert_eq!(typed.to_string(), again.to_string());
        }
    }

    #[test]
    fn a_pattern_with_a_change_matches_only_inside_that_change() {
        let matches =
            |text: &str, pattern: &str| text.parse::<Episode>().unwrap().matches(&pattern.parse().unwrap());
        assert!(matches("cut@idle during:join:70", "cut@idle during:join"));
        assert!(matches("cut@idle during:join", "cut@idle"));
        assert!(!matches("cut@idle during:stop", "cut@idle during:join"));
        assert!(!matches("cut@idle", "cut@idle during:join"));
        assert!(!matches("during:join", "sound"));
    }

    #[test]
    fn a_wrong_episode_is_refused() {
        for text in ["during:lunch", "during:join:soon", "during:join cut@idle", "during:join during:stop"] {
            assert!(text.parse::<Episode>().is_err(), "{text}");
        }
        for text in ["cut", "burn@idle", "cut@all", "cut:3@idle", "loss:$(id)@idle", "one-way:3@idle"] {
            assert!(text.parse::<Episode>().is_err(), "{text}");
        }
    }

    #[test]
    fn service_is_due_while_sound_nodes_with_the_data_have_quorum() {
        let is_due = |name: &str, text: &str| {
            let recipe = recipe::ALL.iter().find(|recipe| recipe.name == name).unwrap();
            text.parse::<Episode>().unwrap().leaves_service(recipe)
        };
        assert!(is_due("first-cluster", "typo@idle cord@serving"));
        assert!(!is_due("postgresql", "typo@idle cord@serving"));
        assert!(!is_due("two-servers", "typo@idle cord@serving"));
        assert!(is_due("two-servers", "cord@serving"));
        assert!(is_due("quorum-device", "cord@third"));
        assert!(!is_due("quorum-device", "arbiter-net@third crash@serving"));
        assert!(!is_due("first-cluster", "blackout@all"));
        assert!(!is_due("first-cluster", "cord@idle cord@serving"));
        assert!(is_due("five-nodes", "cord@idle cord@serving"));
        assert!(!is_due("five-nodes", "blackout@all"));
        assert!(is_due("witness", "cut@serving during:join"));
        assert!(!is_due("created", "cut@idle during:stop"));
        assert!(!is_due("created", "cord@serving during:disarm"));
    }
}

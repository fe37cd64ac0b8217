// SPDX-License-Identifier: GPL-2.0-or-later
//! A plan's caveats: new lint findings, unmanaged services, lost redundancy, and uncertain outcomes.

use crate::records;
use advice::lint::Finding;
use advice::plan::Plan;
use output::Style;
use std::fmt::Write as _;

/// Limits the lines of one kind in text.
const SHOWN_PER_KIND: usize = 10;

/// Most severe first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Danger,
    Unmanaged,
    Redundancy,
    Warning,
    Uncertain,
}

impl Kind {
    const fn as_str(self) -> &'static str {
        match self {
            Kind::Danger => "danger",
            Kind::Unmanaged => "unmanaged",
            Kind::Redundancy => "redundancy",
            Kind::Warning => "warning",
            Kind::Uncertain => "uncertain",
        }
    }
}

pub(crate) struct Caveats(Vec<(Kind, String)>);

impl Caveats {
    pub fn of(plan: &Plan, findings: &[Finding]) -> Caveats {
        let of_lint = findings.iter().map(|Finding { rule, text, .. }| {
            (if rule.needs_consent() { Kind::Danger } else { Kind::Warning }, format!("{text} ({})", rule.id))
        });
        let lists = [
            (Kind::Danger, &plan.unfit_actions),
            (Kind::Danger, &plan.unguarded),
            (Kind::Unmanaged, &plan.unmanaged),
            (Kind::Redundancy, &plan.lost_redundancy),
            (Kind::Warning, &plan.consequences),
            (Kind::Uncertain, &plan.uncertain),
        ];
        let of_plan =
            lists.into_iter().flat_map(|(kind, texts)| texts.iter().map(move |text| (kind, text.clone())));
        let mut all: Vec<_> = of_plan.chain(of_lint).collect();
        all.sort();
        all.dedup();
        Caveats(all)
    }

    pub fn dangers(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|(kind, _)| *kind == Kind::Danger).map(|(_, text)| text.as_str())
    }

    pub fn has_uncertainty(&self) -> bool {
        self.0.iter().any(|(kind, _)| *kind == Kind::Uncertain)
    }

    /// Returns the worst that the change does besides interrupting, as a predicate.
    pub fn reservation(&self) -> Option<&'static str> {
        match self.0.first()?.0 {
            Kind::Danger => Some("adds a danger"),
            Kind::Unmanaged => Some("leaves services unmanaged"),
            Kind::Redundancy => Some("reduces redundancy"),
            Kind::Warning => Some("adds a warning"),
            Kind::Uncertain => None,
        }
    }

    pub fn write(&self, text: &mut String, style: Style) {
        for alike in self.0.chunk_by(|one, other| one.0 == other.0) {
            for (kind, line) in alike.iter().take(SHOWN_PER_KIND) {
                let label = format!("{}:", kind.as_str());
                let _ = writeln!(
                    text,
                    "{} {line}",
                    if *kind == Kind::Danger { style.bad(&label) } else { style.warning(&label) }
                );
            }
            if alike.len() > SHOWN_PER_KIND {
                let _ = writeln!(text, "  and {} more", alike.len() - SHOWN_PER_KIND);
            }
        }
    }

    pub fn records(&self) -> Vec<records::Caveat> {
        self.0.iter().cloned().map(|(kind, text)| records::Caveat { kind: kind.as_str(), text }).collect()
    }
}

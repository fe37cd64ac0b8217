// SPDX-License-Identifier: GPL-2.0-or-later
//! The goals of a benchmark. Each is a ratio of two measurements on one host, because times and sizes follow the host.

use anyhow::{Result, ensure};

#[derive(Clone, Copy)]
pub enum Goal {
    AtLeast(f64),
    AtMost(f64),
}

#[derive(Default)]
pub struct Goals {
    rows: Vec<[String; 4]>,
    missed: Vec<String>,
}

impl Goals {
    /// `ratio` is `None` if its reference was not measured.
    pub fn check(&mut self, what: String, ratio: Option<f64>, goal: Goal) {
        let (is_met, goal) = match goal {
            Goal::AtLeast(least) => (ratio.map(|ratio| ratio >= least), format!("at least {least:.2}")),
            Goal::AtMost(most) => (ratio.map(|ratio| ratio <= most), format!("at most {most:.2}")),
        };
        self.missed.extend((is_met == Some(false)).then(|| what.clone()));
        let verdict = is_met.map_or("not measured", |is_met| if is_met { "met" } else { "MISSED" });
        self.rows.push([
            what,
            ratio.map_or("-".to_owned(), |ratio| format!("{ratio:.2}")),
            goal,
            verdict.to_owned(),
        ]);
    }

    /// Prints the goals, and fails if one is missed.
    pub fn finish(self) -> Result<()> {
        let rows = Vec::from_iter(self.rows.iter().map(|row| Vec::from_iter(row.iter().map(String::as_str))));
        print!("\n{}", lab::table::align(&rows));
        ensure!(self.missed.is_empty(), "missed: {}", self.missed.join("; "));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_goal_is_missed_on_its_wrong_side_or_by_no_number() {
        let mut goals = Goals::default();
        for (name, ratio) in
            [("low", Some(1.0)), ("high", Some(3.0)), ("nan", Some(f64::NAN)), ("none", None)]
        {
            goals.check(format!("{name} >"), ratio, Goal::AtLeast(2.0));
            goals.check(format!("{name} <"), ratio, Goal::AtMost(2.0));
        }
        assert_eq!(goals.finish().unwrap_err().to_string(), "missed: low >; high <; nan >; nan <");
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! Seeds of the PostgreSQL agent's core, and its mutants.

use simulator::postgresql::{Action, Id, Loss, Plan, Run, Setup, World};

#[test]
fn seeds_lose_no_commit_and_become_whole() {
    let seeds = 0..if crate::IS_SAMPLE { 40 } else { 3_000 };
    let failed: Vec<_> = seeds.filter_map(|seed| Some((seed, Plan::of(seed).1?))).collect();
    assert_eq!(failed, []);
}

#[test]
fn a_seed_always_gives_the_same_story() {
    let story = Plan::of(1).0.story();
    assert!(story.len() > 100, "the plan is stuck");
    assert_eq!(story, Plan::of(1).0.story());
}

/// Returns a whole cluster, and its primary.
fn whole(nodes: usize, has_witness: bool) -> (Run, Id) {
    let setup = Setup { has_witness, ..Setup::of(nodes) };
    let mut run = Run::new(World::new(setup));
    run.apply(Action::Recover(0));
    let primary = run.world.promoted().unwrap();
    (run, primary)
}

/// Gives only this node of two its turns. Returns whether it then acknowledges a commit.
fn serves_alone(run: &mut Run, id: Id) -> bool {
    let turn =
        [Action::Rule, Action::FencePeer, Action::Advance, Action::Decide, Action::Perform, Action::Promote];
    for _ in 0..30 {
        for action in turn.into_iter().map(|action| action(id)).chain([Action::Deliver(1 - id, id)]) {
            run.apply(action);
        }
    }
    let before = run.world.last_commit();
    run.apply(Action::Write(id));
    assert_eq!(run.world.violation(), None);
    run.world.last_commit() != before
}

#[test]
fn either_member_of_a_pair_goes_on_when_the_other_is_lost_or_stopped() {
    for (has_witness, is_primary) in [(true, true), (true, false), (false, true), (false, false)] {
        for fault in [Action::PowerOff, Action::Leave] {
            let (mut run, primary) = whole(2, has_witness);
            let lost = if is_primary { primary } else { 1 - primary };
            run.apply(fault(lost));
            assert!(serves_alone(&mut run, 1 - lost), "{has_witness}, {is_primary}, {:?}", fault(lost));
        }
    }
}

#[test]
fn after_a_blackout_a_lone_member_starts_only_with_a_witness_and_the_newest_data() {
    for (has_witness, is_primary) in [(true, true), (true, false), (false, true), (false, false)] {
        let (mut run, primary) = whole(2, has_witness);
        let first = if is_primary { primary } else { 1 - primary };
        for action in [Action::PowerOff(0), Action::PowerOff(1), Action::Restart(first)] {
            run.apply(action);
        }
        assert_eq!(serves_alone(&mut run, first), has_witness);
        // The nodes meet, but the other member hears nothing before it is alone in turn.
        for action in [Action::Restart(1 - first), Action::Meet, Action::PowerOff(first)] {
            assert!(run.apply(action), "{action:?}");
        }
        assert!(!serves_alone(&mut run, 1 - first));
    }
}

/// A single member gets two others, and its checkpointer reads that at once or never. Until then it acknowledges commits that they lack.
/// Returns the checks that fail if it is lost after any number of turns, and whether the others have ever elected a primary.
fn lose_a_growing_member() -> (Vec<&'static str>, bool) {
    let turn = |run: &mut Run, ids: &[Id]| {
        let own = [Action::EndJob, Action::Advance, Action::Receive, Action::Receive, Action::Promote];
        for &id in ids {
            let own = own.into_iter().chain([Action::Decide, Action::Perform]).map(|action| action(id));
            for action in (0..3).map(|from| Action::Deliver(from, id)).chain(own) {
                run.apply(action);
            }
        }
    };
    let (mut failed, mut has_elected) = (Vec::new(), false);
    for (turns, reloads) in (0..40).flat_map(|turns| [(turns, false), (turns, true)]) {
        let mut run = Run::new(World::new(Setup { members: 1, ..Setup::of(3) }));
        run.apply(Action::Recover(0));
        run.apply(Action::Want(0b111));
        for _ in 0..turns {
            turn(&mut run, &[1, 2, 0]);
            if reloads {
                run.apply(Action::Reload(0));
            }
            run.apply(Action::Write(0));
        }
        run.apply(Action::PowerOff(0));
        (0..30).for_each(|_| turn(&mut run, &[1, 2]));
        has_elected |= run.world.promoted().is_some_and(|id| id != 0);
        failed.extend(run.world.violation().map(|found| found.check));
    }
    (failed, has_elected)
}

#[test]
fn new_members_elect_a_primary_only_with_all_commits_of_the_first() {
    assert_eq!(lose_a_growing_member(), (vec![], true));
    #[cfg(feature = "flaws")]
    crate::with_mutants(|| {
        model::flaw::put_back(Some(model::Flaw::PgGrowsUnproven));
        assert_eq!(lose_a_growing_member().0.first(), Some(&"commits survive"));
    });
}

/// The third member misses a commit, and the second confirms it on a disk that it then no longer has.
#[test]
fn a_member_that_returns_on_its_former_volume_elects_nobody() {
    let (mut run, primary) = whole(3, false);
    let (moved, stale) = ((primary + 1) % 3, (primary + 2) % 3);
    for action in [
        Action::BackUp(moved),
        Action::Lose(moved, Loss::Both),
        Action::Recover(0),
        Action::PowerOff(stale),
        Action::Write(primary),
        Action::Receive(moved),
        Action::Hold(moved),
        Action::PowerOff(primary),
        Action::RollBack(moved),
        Action::Restart(moved),
        Action::Restart(stale),
        Action::Constrain(stale),
    ] {
        assert!(run.apply(action), "{action:?}");
    }
    for (id, other) in [(moved, stale), (stale, moved)].repeat(100) {
        let reports = [Action::Deliver(primary, id), Action::Deliver(other, id)];
        for action in
            reports.into_iter().chain([Action::Advance(id), Action::Decide(id), Action::Perform(id)])
        {
            run.apply(action);
        }
    }
    run.apply(Action::Recover(0));
    assert_eq!(run.world.violation(), None);
    assert!(run.world.is_whole());
}

#[cfg(feature = "flaws")]
#[test]
fn seeds_catch_every_mutant() {
    use model::{Flaw, flaw};
    let mutants = [
        ("commits survive", Flaw::PgMinorityElects),
        ("commits survive", Flaw::PgIncompleteVotes),
        ("valid steps", Flaw::PgIncompleteVotes),
        ("commits survive", Flaw::PgVotesAttached),
        ("commits survive", Flaw::PgRanksByLsn),
        ("unique timelines", Flaw::PgReusesTimeline),
        ("a majority stores", Flaw::PgSkipsAncestry),
        ("becomes whole", Flaw::PgSkipsAncestry),
        ("no needless copy", Flaw::PgSkipsAncestry),
        ("commits survive", Flaw::PgFollowsOlder),
        ("copies remain", Flaw::PgRewindsEarly),
        ("commits survive", Flaw::PgMembersChangeAtOnce),
        ("commits survive", Flaw::PgAloneUnproven),
        ("commits survive", Flaw::PgSurvivorUnproven),
        ("no replaced history", Flaw::PgForgetsEra),
        ("the archive counts", Flaw::PgIgnoresArchive),
        ("commits go on", Flaw::PgIgnoresLinks),
        ("commits go on", Flaw::PgWaitsForStopped),
        ("commits go on", Flaw::PgNeverTries),
        ("no needless failover", Flaw::PgNeverTries),
        ("commits go on", Flaw::PgNeedsConnection),
        ("commits go on", Flaw::PgNeverFallsBack),
    ];
    crate::with_mutants(|| {
        for (check, mutant) in mutants {
            flaw::put_back(Some(mutant));
            let found = (0..10_000).find(|&seed| Plan::of(seed).1.is_some_and(|found| found.check == check));
            let seed = found.unwrap_or_else(|| panic!("'{check}' does not catch {}", mutant.name()));
            println!("{check}, {}: seed {seed}", mutant.name());
            flaw::put_back(None);
            assert_eq!(Plan::of(seed).1, None, "seed {seed} fails without {} as well", mutant.name());
        }
    });
}

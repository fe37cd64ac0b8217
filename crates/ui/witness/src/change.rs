// SPDX-License-Identifier: GPL-2.0-or-later
//! Gives the operations on a witness their way to it and to Corosync, and shows how they have ended.

use crate::invitation::Invitation;
use crate::key::Credentials;
use crate::report::Overview;
use crate::{PROGRAM, block_on, ring};
use diagnostics::Failure;
use maintenance::{Operating, OperationOptions};
use model::ExitCode;
use model::witness::Place;
use operations::core::witness::{Change, Intent, Ring, WitnessAccess, refusal};
use operations::{Equipment, Event, Operation};
use output::course::End;
use output::{Message, Output};
use witness_store::{Address, Store};

impl WitnessAccess for Credentials {
    fn ring(&mut self) -> Result<Ring, Failure> {
        ring::read()
    }

    fn has_diskless_sbd(&self) -> bool {
        let host = compat::Host::new(&runtime::Environment::load(PROGRAM).paths.root);
        host.sbd_files().locate().is_some() && host.sbd_disks().is_empty()
    }

    fn new_place(&mut self, folder: &str, cluster_name: &str) -> Result<Place, Failure> {
        self.place(&Address::fresh(folder, cluster_name).map_err(Failure::usage)?)
    }

    fn prove(&mut self, place: &Place) -> Result<(), Failure> {
        let mut store = Store::new(place).map_err(Failure::usage)?;
        block_on(store.prove())?.map_err(|error| {
            Failure::new(ExitCode::UNAVAILABLE, format_args!("{error}; nothing was changed"))
        })
    }

    fn delete(&mut self, place: &Place) -> Result<(), Failure> {
        block_on(async { Store::new(place)?.delete().await })?
            .map_err(|error| Failure::new(ExitCode::UNAVAILABLE, error))
    }
}

fn equipment(credentials: Credentials) -> Equipment {
    Equipment { witness: Some(Box::new(credentials)), ..Equipment::default() }
}

/// Tests the witness at a URL, or else that of the cluster, even if it is idle.
pub fn test(folder: Option<&str>, mut credentials: Credentials) -> Result<(), Failure> {
    let place = match folder {
        Some(folder) => credentials.new_place(folder, "test")?,
        None => Overview::read()?.0.place.ok_or_else(|| refusal("the cluster has no witness"))?,
    };
    credentials.prove(&place)
}

pub fn run(
    change: Change,
    credentials: Credentials,
    options: &OperationOptions,
    out: &mut Output<'_>,
) -> Result<(), Failure> {
    match Operating::new(Operation::Witness(change), options)
        .with(equipment(credentials))
        .silent()
        .run(out)?
    {
        End::DryRun => Ok(()),
        _ => out.emit(&Overview::read()?),
    }
}

/// Tests an invitation or else the cluster's witness, for `systole cluster`.
pub fn test_invitation(invitation: Option<&Invitation>) -> Result<(), Failure> {
    test(invitation.map(|it| it.url.as_str()), invitation.map(Credentials::from).unwrap_or_default())
}

/// Makes both nodes use a witness, for `systole cluster`. Returns what is worth showing.
pub fn accept(intent: Intent, invitation: &Invitation) -> Result<String, Failure> {
    let operation = Operation::Witness(Change::Adopt { intent, folder: invitation.url.clone() });
    let events = operations::perform(operation.into(), &mut equipment(invitation.into()))?;
    let notes = String::from_iter(events.into_iter().filter_map(Event::line).map(|line| line + "\n"));
    Ok(notes + &Overview::read()?.text(false))
}

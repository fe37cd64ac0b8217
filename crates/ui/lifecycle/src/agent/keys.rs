// SPDX-License-Identifier: GPL-2.0-or-later
//! Changes Corosync's key and the witness's. No key is in an argument, an answer or a message of ours.

use super::services::PROGRAM;
use super::{Fault, files};
use crate::decide::keys::next_key_file;
use crate::decide::request::{FILE_BYTES_MAX, File, Secret, digest};
use crate::decide::view::witness_place;
use cib_client::CibSession;
use model::options::cluster::WITNESS_SECRET;
use model::witness::{PACT_FILE, Place};
use serde::Deserialize;
use std::io::ErrorKind;
use std::path::Path;
use witness_store::Store;
use xml::Element;

const WITNESS_KEY_BYTES: usize = 32;

pub fn next() -> Result<File, String> {
    files::describe(Path::new(&next_key_file(&files::conf()?)))
}

/// The key file keeps its owner and rights.
pub fn switch() -> Result<(), String> {
    let present = files::describe(Path::new(files::conf()?.key_file()))?;
    files::write(&File { content: next()?.content, ..present })
}

pub fn drop_next() -> Result<(), String> {
    let path = next_key_file(&files::conf()?);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(format!("cannot delete {path}: {error}")),
        _ => Ok(()),
    }
}

/// Returns the digest of the key with which the arbiter would start. A pact that cannot be read matches no key.
pub fn stored_witness_key() -> Option<String> {
    #[derive(Deserialize)]
    struct Pact {
        place: Place,
    }
    let bytes = files::read(&format!("/{PACT_FILE}"), FILE_BYTES_MAX).transpose()?.unwrap_or_default();
    Some(
        serde_json::from_slice(&bytes)
            .map_or_else(|_| String::new(), |Pact { place }| digest(place.secret.as_bytes())),
    )
}

pub fn change_witness_key(given: Option<Secret>) -> Result<(), Fault> {
    let mut session = CibSession::open(PROGRAM)?;
    let (cib, old) = read_place(&mut session)?;
    let secret = match given {
        Some(Secret(secret)) => secret,
        None => {
            let secret = digest(&files::random(WITNESS_KEY_BYTES)?);
            ask_witness(&old, async |store| store.set_keys(Some(&secret)).await)?;
            secret
        }
    };
    let new = Place { secret, ..old.clone() };
    test_witness(&new)?;
    if read_place(&mut session)?.1 != old {
        return Err("another command has changed the witness meanwhile".to_owned().into());
    }
    let options = cib.descend(&["configuration", "crm_config"]).into_iter().flat_map(Element::descendants);
    for pair in options.filter(|pair| pair.attr("name") == Some(WITNESS_SECRET.name())) {
        session.modify("crm_config", pair.clone().with_attr("value", &new.secret))?;
    }
    Ok(())
}

pub fn retire_witness_key() -> Result<(), Fault> {
    let (_, place) = read_place(&mut CibSession::open(PROGRAM)?)?;
    ask_witness(&place, async |store| store.set_keys(None).await)
}

/// Reads the record, and tests the store beside it.
pub fn test_witness(place: &Place) -> Result<(), Fault> {
    ask_witness(place, async |store| {
        store.read().await?;
        store.prove().await
    })
}

fn read_place(session: &mut CibSession) -> Result<(Element, Place), Fault> {
    let cib = session.query()?;
    let place = witness_place(&scheduler::unpack(&cib, cib_client::now()).0);
    Ok((cib, place.ok_or_else(|| "the cluster has no witness".to_owned())?))
}

fn ask_witness(
    place: &Place,
    request: impl AsyncFnOnce(&mut Store) -> Result<(), witness_store::Error>,
) -> Result<(), Fault> {
    let answer = ipc::blocking::block_on(async { request(&mut Store::new(place)?).await });
    Ok(answer.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?)
}

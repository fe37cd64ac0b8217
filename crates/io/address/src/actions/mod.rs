// SPDX-License-Identifier: GPL-2.0-or-later
//! The agent's actions.

mod resource;
mod start;

pub use start::start;

use crate::parameters::{Identity, Options, Parameters, refuse_shared_address};
use crate::sender;
use agents::native::{Error, Result, tolerate, warn};
use model::OcfCode;
use resource::Resource;

/// Checks the parameters, and with `checks_node` also that this node has a place for the address.
pub fn validate(parameters: &Parameters, checks_node: bool) -> Result<()> {
    let identity = Identity::new(parameters)?;
    let options = Options::strict(parameters, &identity)?;
    if checks_node {
        Resource::require(identity, options)?.plan()?;
    }
    Ok(())
}

/// Removes the address. Succeeds for any parameters as long as the address is gone, since a failed stop gets the node
/// fenced.
pub fn stop(parameters: &Parameters) -> Result<()> {
    let identity = match Identity::new(parameters) {
        Ok(identity) => identity,
        Err(error) => {
            warn(format_args!("Nothing to stop: {}", error.reason));
            return Ok(());
        }
    };
    let options = Options::lenient(parameters, &identity);
    let Some(mut resource) = Resource::open(identity, options)? else { return Ok(()) };
    sender::end(resource.identity.ip);
    resource.remove()
}

/// Reports whether the address is in place. For a probe, parameters that cannot be started mean "not running".
pub fn monitor(parameters: &Parameters) -> Result<OcfCode> {
    let identity = match Identity::new(parameters) {
        Err(_) if parameters.is_probe() => return Ok(OcfCode::NOT_RUNNING),
        identity => identity?,
    };
    let (ip, options) = (identity.ip, Options::lenient(parameters, &identity));
    let Some(mut resource) = Resource::open(identity, options)? else { return Ok(OcfCode::NOT_RUNNING) };
    let Some((assigned, link)) = resource.find()?.into_iter().next() else { return Ok(OcfCode::NOT_RUNNING) };
    // The address alone does not show whether an instance of such a clone runs.
    refuse_shared_address(parameters)?;
    if assigned.is_duplicate {
        return Err(start::duplicate(ip, &link));
    }
    // The kernel keeps the IPv4 addresses of an interface that is set down, but nobody can reach them.
    if !link.is_up || resource.options.check_link_status && !link.has_carrier {
        return Err(Error::failed(format!("Interface {} of {ip} is down", link.name)));
    }
    if resource.options.arp_count_refresh > 0 {
        tolerate(resource.announce(&link, resource.options.arp_count_refresh));
    }
    Ok(OcfCode::OK)
}

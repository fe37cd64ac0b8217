// SPDX-License-Identifier: GPL-2.0-or-later
//! Lets a daemon that crashes leave a core file in `/var/lib/pacemaker/cores`, where `crm_report` looks for it.

use crate::{Log, Paths};
use messages::core::Service;
use model::Level;
use nix::sys::resource::{RLIM_INFINITY, Resource, getrlimit, setrlimit};

/// Changes to the directory for core files, if the node has one. Pacemakerd also raises the size limit, which the
/// other daemons and their agents inherit (`remove_core_file_limit` in Pacemaker's `pacemakerd.c`).
pub(crate) fn enable(service: Service, paths: &Paths, log: &Log) {
    sys::process::dump_core_on_fault_signals();
    // Below a relative root, the node's other paths depend on the current directory.
    if paths.cores.is_relative() || std::env::set_current_dir(&paths.cores).is_err() {
        return;
    }
    if service == Service::Pacemakerd
        && let Err(error) = raise_size_limit()
    {
        log.write("shell", Level::Notice, &format!("Core dumps are disabled: {}", error.desc()));
    }
}

fn raise_size_limit() -> nix::Result<()> {
    let limit = match getrlimit(Resource::RLIMIT_CORE)? {
        (_, 0) => RLIM_INFINITY,
        (_, hard) => hard,
    };
    setrlimit(Resource::RLIMIT_CORE, limit, limit)
}

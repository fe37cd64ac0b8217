// SPDX-License-Identifier: GPL-2.0-or-later
//! The recipes: the manual's sections that set each up, and what the faults and the judges need to know of its service.

use crate::manual::virtual_machines::ADAPT_DOMAIN;
use std::time::Duration;

/// A part of the set-up.
pub enum Part {
    /// The commands of a page under a heading.
    Section(&'static str, &'static str),
    /// The work that a page leaves to its reader: a script on these machines, which can call the service's functions.
    Reader(&'static [usize], &'static str),
}

pub struct Service {
    /// Defines the variables and functions that `common.sh` lists.
    pub script: &'static str,
    /// The address that only the serving node may have.
    pub address: Option<&'static str>,
    /// A text in the command line of a process that only the serving node may have.
    pub process: Option<&'static str>,
    /// A further text in that command line while the process takes over from its predecessor, which is no double run.
    pub handover: Option<&'static str>,
    /// The folder that is a volume of its own on each node.
    pub data: &'static str,
    /// The number of sound nodes that it needs to serve.
    pub copies: usize,
    /// Whether a request stores a row, which it replicates.
    pub stores: bool,
    pub has_backup: bool,
    /// The packages that its client's machine needs beyond the usual ones.
    pub client_packages: &'static [&'static str],
}

pub struct Recipe {
    pub name: &'static str,
    /// The set-up, of which the recipes that build on another page share the beginning.
    pub parts: &'static [&'static [Part]],
    pub members: usize,
    /// Whether node3 is the quorum device or the witness of two members.
    pub has_arbiter: bool,
    /// The recipe that Pacemaker runs in place of this one, which has a witness.
    pub without_witness: Option<&'static Recipe>,
    /// Whether the nodes look like physical servers, and have their watchdogs tested. They then hold leases.
    pub is_physical: bool,
    /// The watchdog timeout that the pages set.
    pub watchdog_s: u32,
    /// Replacements in its pages' commands.
    pub edits: &'static [(&'static str, &'static str)],
    pub service: &'static Service,
    /// The longest outage that a fault may cause while the service can be provided.
    pub bound: Duration,
    /// The same service under Patroni, whose outages are then the control.
    pub under_patroni: Option<&'static Service>,
    /// The recipe that builds the same cluster with Pacemaker, if this one's commands cannot.
    pub under_pacemaker: Option<&'static Recipe>,
}

macro_rules! script {
    ($($name:literal),+) => {
        concat!(include_str!("services/common.sh"), $(include_str!(concat!("services/", $name, ".sh"))),+)
    };
}

const WEB: Service = Service {
    script: script!("web"),
    address: Some("10.99.0.10"),
    process: Some("nginx: master"),
    handover: None,
    data: "/var/www/html",
    copies: 1,
    stores: false,
    has_backup: false,
    client_packages: &[],
};
const APPLICATION: Service = Service {
    script: script!("application"),
    address: Some("10.99.0.100"),
    process: Some("/opt/shop/current/shop"),
    data: "/srv/shop",
    ..WEB
};
const POSTGRESQL: Service = Service {
    script: script!("postgres", "postgresql"),
    address: Some("10.99.0.100"),
    // A server in recovery has none (PostgreSQL's postmaster.c starts it in the state PM_RUN).
    process: Some("walwriter"),
    handover: None,
    data: "/var/lib/postgresql",
    copies: 2,
    stores: true,
    has_backup: true,
    client_packages: &[],
};
const POSTGRESQL_PAIR: Service = Service { copies: 1, ..POSTGRESQL };
const PGBACKREST: Service = Service {
    script: script!("postgres", "pgbackrest"),
    client_packages: &["pgbackrest", "haproxy"],
    ..POSTGRESQL
};
const PAF: Service =
    Service { script: script!("postgres", "paf"), data: "/srv", has_backup: false, ..POSTGRESQL };
const PATRONI: Service = Service { script: script!("postgres", "patroni"), address: None, ..PAF };
const GALERA: Service = Service { script: script!("galera"), process: None, ..PAF };
const GUEST: Service = Service {
    script: concat!(
        script!("guest"),
        "prepare_image() {\n",
        include_str!("../manual/virtual_machines.sh"),
        "}\n"
    ),
    address: None,
    process: Some("guest=vm1"),
    handover: Some("-incoming"),
    data: "/etc/libvirt",
    ..WEB
};

const FIRST_CLUSTER: &[Part] = &[
    Part::Section("pcs", "1. Install"),
    Part::Section("pcs", "2. Form the cluster"),
    Part::Reader(&[1], "save_site"),
    Part::Section("pcs", "3. Configure fencing and a service"),
];
const CREATED: &[Part] = &[
    Part::Section("cluster", "1. Install"),
    Part::Reader(&[1, 2, 3], "become_new_server"),
    Part::Section("cluster", "2. Create the cluster"),
    Part::Reader(&[1], "save_site"),
    Part::Section("cluster", "3. Configure fencing and a service"),
];
const TWO_SERVERS: &[Part] = &[
    Part::Section("two-nodes", "1. Install"),
    Part::Section("two-nodes", "2. Form the cluster"),
    Part::Section("two-nodes", "3. Configure fencing and a service"),
];
const ARBITER: &[Part] =
    &[Part::Reader(&[3], "start_arbiter"), Part::Section("two-nodes", "Add a quorum device")];
const WITNESS: &[Part] = &[
    Part::Section("two-nodes", "6. Add a witness"),
    Part::Reader(&[1], "accept_invitation"),
    Part::Section("two-nodes", "7. Fence by watchdog"),
];
const DATABASE_ON_TWO: &[Part] =
    &[Part::Reader(&[1, 2, 3, 4], "use_other_release"), Part::Section("recipe-postgresql", "On two servers")];
const BACKED_UP_DATABASE: &[Part] = &[
    Part::Reader(&[1, 2, 3, 4], "prepare_machine"),
    Part::Section("recipe-postgresql", "Set it up"),
    Part::Reader(&[1], "prepare_database"),
    Part::Section("postgresql-backup", "Set up pgBackRest"),
    Part::Section("postgresql-clients", "A read-only address"),
    Part::Section("postgresql-clients", "PgBouncer"),
    Part::Reader(&[1, 2, 3], "start_backups"),
];
const OWN_APPLICATION: &[Part] = &[
    Part::Section("application", "Install it on each node"),
    Part::Section("application", "Add it to the cluster"),
];
const VIRTUAL_MACHINES: &[Part] = &[
    Part::Section("recipe-virtual-machines", "Prepare the nodes"),
    Part::Section("recipe-virtual-machines", "Describe the guest"),
    Part::Reader(&[1, 2, 3], ADAPT_DOMAIN),
    Part::Section("recipe-virtual-machines", "Add it to the cluster"),
];

/// The bound covers the web server's monitor interval of 60 s, or a BMC's timeouts, and then a recovery.
const FIRST: Recipe = Recipe {
    name: "first-cluster",
    parts: &[FIRST_CLUSTER],
    members: 3,
    has_arbiter: false,
    without_witness: None,
    is_physical: true,
    watchdog_s: 5,
    edits: &[],
    service: &WEB,
    bound: Duration::from_secs(90),
    under_patroni: None,
    under_pacemaker: None,
};
const TWO: Recipe = Recipe {
    name: "two-servers",
    parts: &[TWO_SERVERS],
    members: 2,
    is_physical: false,
    watchdog_s: 35,
    ..FIRST
};

/// The page's watchdog wait of 80 s follows the BMC's timeouts.
const QUORUM_DEVICE: Recipe = Recipe {
    name: "quorum-device",
    parts: &[TWO_SERVERS, ARBITER],
    has_arbiter: true,
    bound: Duration::from_secs(180),
    ..TWO
};
/// The witness's control has the same watchdog. With the page's 35 s, a node that has hung would be reset only after its episode.
const TUNED_QUORUM_DEVICE: Recipe = Recipe {
    name: "tuned-quorum-device",
    watchdog_s: FIRST.watchdog_s,
    edits: &[
        ("device add model net", "device add timeout=2000 sync_timeout=3000 model net"),
        ("SBD_WATCHDOG_TIMEOUT=35", "SBD_WATCHDOG_TIMEOUT=5"),
        ("stonith-watchdog-timeout=80s", "stonith-watchdog-timeout=20s"),
    ],
    ..QUORUM_DEVICE
};
const WITH_WITNESS: Recipe = Recipe {
    name: "witness",
    parts: &[TWO_SERVERS, WITNESS],
    members: 2,
    has_arbiter: true,
    without_witness: Some(&TUNED_QUORUM_DEVICE),
    ..FIRST
};

pub static ALL: [Recipe; 14] = [
    FIRST,
    Recipe { name: "five-nodes", members: 5, ..FIRST },
    Recipe { name: "virtual-nodes", is_physical: false, ..FIRST },
    TWO,
    QUORUM_DEVICE,
    WITH_WITNESS,
    Recipe {
        name: "witness-postgresql",
        parts: &[TWO_SERVERS, WITNESS, DATABASE_ON_TWO],
        service: &POSTGRESQL_PAIR,
        without_witness: Some(&Recipe {
            name: "quorum-device-postgresql",
            parts: &[TWO_SERVERS, ARBITER, DATABASE_ON_TWO],
            service: &POSTGRESQL_PAIR,
            // Gives Pacemaker's image Systole's agents.
            under_patroni: Some(&PATRONI),
            ..TUNED_QUORUM_DEVICE
        }),
        ..WITH_WITNESS
    },
    Recipe {
        name: "postgresql",
        parts: &[FIRST_CLUSTER, &[Part::Section("recipe-postgresql", "Set it up")]],
        service: &POSTGRESQL,
        under_patroni: Some(&PATRONI),
        ..FIRST
    },
    Recipe {
        name: "pgbackrest",
        parts: &[FIRST_CLUSTER, BACKED_UP_DATABASE],
        service: &PGBACKREST,
        under_patroni: Some(&PATRONI),
        ..FIRST
    },
    Recipe {
        name: "paf",
        parts: &[FIRST_CLUSTER, &[Part::Section("internals/paf", "Set it up")]],
        service: &PAF,
        ..SLOW_AGENT
    },
    Recipe {
        name: "galera",
        parts: &[FIRST_CLUSTER, &[Part::Section("recipe-galera", "Set it up")]],
        service: &GALERA,
        ..SLOW_AGENT
    },
    Recipe {
        name: "virtual-machines",
        parts: &[FIRST_CLUSTER, VIRTUAL_MACHINES],
        service: &GUEST,
        ..SLOW_AGENT
    },
    Recipe { name: "application", parts: &[FIRST_CLUSTER, OWN_APPLICATION], service: &APPLICATION, ..FIRST },
    Recipe { name: "created", parts: &[CREATED], under_pacemaker: Some(&FIRST), ..FIRST },
];

/// These recipes give a monitor and a stop up to 240 s together, which a hung service uses up.
const SLOW_AGENT: Recipe = Recipe { bound: Duration::from_secs(280), ..FIRST };

impl Recipe {
    pub fn parts(&self) -> impl Iterator<Item = &'static Part> {
        self.parts.iter().copied().flatten()
    }

    /// The numbers of the machines before the client's.
    pub fn machines(&self) -> Vec<usize> {
        (1..=self.members.max(3)).collect()
    }

    /// The number of the machine with the client and the BMCs.
    pub fn client(&self) -> usize {
        self.machines().len() + 1
    }

    /// The number of machines with a vote.
    pub fn voters(&self) -> usize {
        self.members + usize::from(self.has_arbiter)
    }

    /// The number of votes that give quorum. With `two_node`, that is one.
    pub fn quorum(&self) -> usize {
        if self.voters() == 2 { 1 } else { self.voters() / 2 + 1 }
    }
}

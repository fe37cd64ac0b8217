// SPDX-License-Identifier: GPL-2.0-or-later
//! The Pacemaker release that each distribution ships, for hosts without Pacemaker's libraries.

use crate::{Host, setting};
use model::CompatLevel;

/// A distribution's major and minor version.
type Version = (u32, u32);

/// The first version of each distribution with a given Pacemaker, by its package index; oldest first. Versions before
/// a family's first row have 2.1.2 or older.
const FAMILIES: [(&str, &[(Version, CompatLevel)]); 4] = [
    (
        "debian",
        &[((12, 0), CompatLevel::V2_1_5), ((13, 0), CompatLevel::V3_0_0), ((14, 0), CompatLevel::V3_0_1)],
    ),
    ("ubuntu", &[((24, 4), CompatLevel::V2_1_6), ((25, 10), CompatLevel::V3_0_0)]),
    (
        "rhel",
        &[
            ((8, 7), CompatLevel::V2_1_4),
            ((8, 8), CompatLevel::V2_1_5),
            ((8, 9), CompatLevel::V2_1_6),
            ((8, 10), CompatLevel::V2_1_7),
            ((9, 0), CompatLevel::V2_1_2),
            ((9, 1), CompatLevel::V2_1_4),
            ((9, 2), CompatLevel::V2_1_5),
            ((9, 3), CompatLevel::V2_1_6),
            ((9, 4), CompatLevel::V2_1_7),
            ((9, 5), CompatLevel::V2_1_8),
            ((9, 6), CompatLevel::V2_1_10),
            ((10, 0), CompatLevel::V3_0_0),
            ((10, 1), CompatLevel::V3_0_1),
        ],
    ),
    (
        "suse",
        &[
            ((15, 5), CompatLevel::V2_1_5),
            ((15, 6), CompatLevel::V2_1_7),
            ((15, 7), CompatLevel::V2_1_10),
            ((16, 0), CompatLevel::V3_0_0),
        ],
    ),
];

/// Returns `None` for an unknown distribution, and for one without a version, such as a rolling release.
pub(crate) fn level(host: &Host) -> Option<CompatLevel> {
    // Places and fields: os-release(5).
    let text = host.text("etc/os-release").or_else(|| host.text("usr/lib/os-release"))?;
    let id = setting(&text, "ID")?;
    let family = match id.as_str() {
        "sles" | "sles_sap" | "opensuse-leap" => "suse",
        "almalinux" | "rocky" | "ol" | "centos" => "rhel",
        id => id,
    };
    let (_, releases) = FAMILIES.iter().find(|(name, _)| *name == family)?;
    let version = setting(&text, "VERSION_ID")?;
    let mut numbers = version.split('.').map(str::parse::<u32>);
    // Without a minor version, as in CentOS Stream, the newest one is meant.
    let version = (numbers.next()?.ok()?, numbers.next().and_then(Result::ok).unwrap_or(u32::MAX));
    Some(
        releases
            .iter()
            .rfind(|(since, _)| *since <= version)
            .map_or(CompatLevel::OLDEST, |(_, level)| *level),
    )
}

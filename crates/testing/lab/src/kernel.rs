// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab kernel`: storage, fencing without a power switch, and sick machines, on kernels of their own.

mod cluster;
mod fencing;
mod sickness;

use crate::manual::{report, test_page};
use crate::paths::LabPaths;
use crate::{jobs, tour, vm_pair};
use anyhow::{Result, ensure};
use cluster::Cluster;
use fencing::Fencing;
use sickness::{Role, Sickness};

#[derive(clap::Args)]
pub struct Options {
    /// Run only the cases whose names contain one of these, such as `dc/`, `var-hung`, `sbd` or `nfs`
    #[arg(value_name = "PATTERN")]
    patterns: Vec<String>,
    /// The package to test, instead of the newest in target/deb; `debian` runs the sicknesses on Pacemaker
    #[arg(long, value_name = "FILE.deb|debian")]
    stack: Option<String>,
    /// The number of labs that run side by side
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=8))]
    jobs: u8,
}

/// Cases that share a lab, because booting one takes minutes.
enum Series {
    Sicknesses(Role, Vec<&'static Sickness>),
    Fencing(Fencing),
    Recipe(&'static str),
}

impl Options {
    fn is_systole(&self) -> bool {
        self.stack.as_deref() != Some(tour::DEBIAN)
    }

    fn series(&self) -> Vec<Series> {
        let is_chosen =
            |name: &str| self.patterns.is_empty() || self.patterns.iter().any(|it| name.contains(it));
        let mut all = Vec::new();
        for role in [Role::Dc, Role::Other] {
            let chosen: Vec<_> = sickness::ALL.iter().filter(|it| is_chosen(&it.case(role))).collect();
            all.extend((!chosen.is_empty()).then_some(Series::Sicknesses(role, chosen)));
        }
        if self.is_systole() {
            let methods = [Fencing::Scsi, Fencing::SbdDisk, Fencing::SbdDiskless];
            all.extend(methods.into_iter().filter(|it| is_chosen(it.name())).map(Series::Fencing));
            all.extend(["nfs", "gfs2"].into_iter().filter(|it| is_chosen(it)).map(Series::Recipe));
        }
        all
    }
}

pub fn run(paths: &LabPaths, options: &Options) -> Result<()> {
    let (series, stack) = (options.series(), options.stack.as_deref());
    ensure!(!series.is_empty(), "no case matches; docs/lab.md lists them");
    let (image, package) = tour::image_and_package(paths, "kernel", stack)?;
    let mut items = vec![&package[..], "socat", "dmsetup", "open-iscsi", "fence-agents", "sg3-utils"];
    items.extend((!options.is_systole()).then_some("pacemaker-cli-utils"));
    let script = concat!(include_str!("tour/agents.sh"), include_str!("kernel/image.sh"));
    vm_pair::make_images(paths, &image, &items, script)?;
    let run_case = |cluster: &mut Cluster, name: &str, test: &dyn Fn(&mut Cluster) -> Result<String>| {
        let result = cluster.prepare().and_then(|()| test(cluster));
        report(&cluster.testbed, name, &result, &paths.evidence(&format!("kernel/{name}")))
    };
    let passed = jobs::share(options.jobs, &series, |lab, series| match series {
        Series::Recipe(name) => Ok(vec![test_page(paths, lab, name, stack)?]),
        Series::Fencing(fencing) => {
            let mut cluster = Cluster::boot(&paths.sibling(lab)?, &image, *fencing)?;
            Ok(vec![run_case(&mut cluster, fencing.name(), &|cluster| fencing.test(cluster))?])
        }
        Series::Sicknesses(role, all) => {
            let mut cluster = Cluster::boot(&paths.sibling(lab)?, &image, Fencing::Power)?;
            let test = |it: &&Sickness| {
                run_case(&mut cluster, &it.case(*role), &|cluster| {
                    it.test(cluster, *role, options.is_systole())
                })
            };
            all.iter().map(test).collect()
        }
    })?
    .concat();
    let failed = passed.iter().filter(|it| !**it).count();
    ensure!(failed == 0, "{failed} of {} cases failed", passed.len());
    println!("{} cases passed", passed.len());
    Ok(())
}

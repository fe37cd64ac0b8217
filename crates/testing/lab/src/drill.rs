// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab drill`: asks `systole drill` about a fault, then causes it, and compares the answer with the agents' trace.

mod cases;
mod cluster;
pub(crate) mod forecast;

use crate::paths::LabPaths;
use crate::tour::testbed::Testbed;
use crate::{image, jobs, tour};
use anyhow::{Context, Result, ensure};
use cases::Case;
use forecast::Forecast;

/// Limits the cases for which the drill may have no answer, for another reason than untested starts.
const UNKNOWN_MAX: usize = 5;

#[derive(clap::Args)]
pub struct Options {
    /// Run only these cases
    #[arg(value_name = "CASE", value_parser = Vec::from_iter(cases::all().map(|(case, _)| case.name)))]
    cases: Vec<String>,
    /// The package to test, instead of the newest in target/deb
    #[arg(long, value_name = "FILE.deb")]
    stack: Option<String>,
    /// The number of labs that run side by side
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=16))]
    jobs: u8,
}

pub fn run(paths: &LabPaths, options: &Options) -> Result<()> {
    let (image, package) = tour::image_and_package(paths, "drill", options.stack.as_deref())?;
    let items = [&package, "crmsh", "nginx-light", "curl", "e2fsprogs", "corosync-qdevice", "corosync-qnetd"];
    let script = [include_str!("tour/agents.sh"), include_str!("drill/image.sh")].concat();
    image::ensure_made(paths, &image::Options::new(&image, &items, &script))?;
    let cases = Vec::from_iter(
        cases::all()
            .filter(|(case, _)| options.cases.is_empty() || options.cases.iter().any(|it| it == case.name)),
    );
    let results = jobs::share(options.jobs, &cases, |lab, &(case, is_sound)| {
        let mut testbed = cluster::boot(&paths.sibling(lab)?, &image, case.shape)?;
        let result = run_case(&mut testbed, case, is_sound);
        if let Err(error) = &result {
            let folder = paths.evidence(&format!("drill/{}", case.name));
            println!("{}: FAILED: {error:#}\n    see {}", case.name, folder.display());
            testbed.keep_evidence(&folder)?;
        }
        Ok(result.ok())
    })?;
    let failed = results.iter().filter(|it| it.is_none()).count();
    let unknown = results.iter().flatten().filter(|it| it.is_ready().is_none()).count();
    let summary = format!("{} cases, {failed} failed, {unknown} unknown", results.len());
    ensure!(failed == 0 && unknown <= UNKNOWN_MAX, summary);
    println!("{summary}");
    Ok(())
}

fn run_case(testbed: &mut Testbed, case: &Case, is_sound: bool) -> Result<Forecast> {
    cluster::prepare(testbed, case)?;
    let (kind, name) = case.fault.subject();
    let forecast = Forecast::ask(testbed, "node2", kind, name, "node1")?;
    let outcome = cluster::suffer(testbed, case.fault)?;
    ensure!(outcome.has_survived == is_sound, "the case is mislabelled: {outcome:?}\n    {forecast}");
    let times = if case.needs_start && forecast.has_only_untested_starts() {
        String::new()
    } else {
        forecast.check(&outcome).with_context(|| forecast.to_string())?
    };
    println!("{}: {forecast}{times}", case.name);
    Ok(forecast)
}

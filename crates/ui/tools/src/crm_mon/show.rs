// SPDX-License-Identifier: GPL-2.0-or-later
//! Prints one status snapshot, or the error, in the selected format.

use super::settings::{FenceLevel, Form, Settings};
use super::source::{Answer, Snapshot, Wants};
use diagnostics::Failure;
use model::{ExitCode, WallTime};
use output::command_line::Version;
use output::date;
use output::fold::hanging;
use output::terminal::exit_code_after_write;
use output::{Block, Lists, Outline, Page, release};
use output::{Entry, Message, Output};
use status::{Daemons, NameFilter, Sections, View, friendly_state};
use std::io::Write;

/// The message shown while disconnected.
const AWAY: [&str; 3] = ["Not connected to CIB", ": ", "Latest connection attempt failed"];

/// The rendering context, shared by all snapshots.
pub(super) struct Frame<'a> {
    pub settings: &'a Settings,
    /// The command line, as reports repeat it.
    pub request: &'a str,
    /// The enclosing HTML page.
    pub page: &'a Page,
    /// Print CGI headers before the page.
    pub cgi: bool,
    pub verbose: u8,
    /// Terminal width; `None` unless text goes to a terminal.
    pub columns: Option<usize>,
}

pub(super) struct Streams<'a> {
    pub out: &'a mut dyn Write,
    pub err: &'a mut dyn Write,
}

impl Frame<'_> {
    /// Returns the query options. Continuous displays (`goes_on`) may omit superseded fencing events.
    pub fn wants(&self, goes_on: bool) -> Wants {
        let sections = &self.settings.sections;
        let level = self.settings.fence_level();
        Wants {
            level,
            reduced: goes_on && level != FenceLevel::Full && !self.settings.form.is_for_programs(),
            constraints: sections.bans || sections.tickets,
            verbose: self.verbose,
        }
    }

    /// Prints a query result and returns the exit code.
    pub fn show(&self, answer: Result<&Answer, Failure>, now: WallTime, streams: Streams<'_>) -> ExitCode {
        match self.settings.form {
            Form::Console | Form::Text | Form::None => self.show_text(answer, now, streams),
            Form::Simple => {
                let (code, line) = super::simple::status(answer);
                exit_code_after_write(
                    writeln!(streams.out, "{line}").and_then(|()| streams.out.flush()),
                    code,
                    "crm_mon",
                    streams.err,
                )
            }
            Form::Html => self.show_page(answer, now, streams),
            Form::Xml | Form::LegacyXml | Form::Json => self.show_report(answer, now, streams),
        }
    }

    fn show_text(&self, answer: Result<&Answer, Failure>, now: WallTime, streams: Streams<'_>) -> ExitCode {
        let silent = self.settings.form == Form::None;
        let mut nowhere = std::io::sink();
        let mut unfolded = Vec::new();
        let out = match self.columns {
            _ if silent => &mut nowhere as &mut dyn Write,
            Some(_) => &mut unfolded,
            None => &mut *streams.out,
        };
        let mut lists = Lists::new(out, streams.err, true, false);
        let mut code = ExitCode::OK;
        match answer {
            Ok(Answer::Status(snapshot)) => self.outline(snapshot, status::Medium::Text).print(&mut lists),
            Ok(Answer::Health(daemons)) => {
                lists.info(health(daemons, now));
            }
            Ok(Answer::Away) => {
                code = ExitCode::DISCONNECT;
                lists.info(AWAY.concat());
            }
            Ok(other) if !silent => errors(other).iter().for_each(|error| lists.error(error)),
            Ok(_) => {}
            Err(failure) => {
                code = failure.code;
                failure.details.iter().for_each(|detail| lists.error(detail));
                lists.error(failure.error_line("crm_mon"));
            }
        }
        let finished = lists.finish();
        let folded =
            self.columns.map(|columns| hanging(&String::from_utf8_lossy(&unfolded), columns, |_| false));
        let written = finished.and_then(|()| match folded {
            Some(text) => streams.out.write_all(text.as_bytes()).and_then(|()| streams.out.flush()),
            None => Ok(()),
        });
        exit_code_after_write(written, code, "crm_mon", streams.err)
    }

    fn show_page(&self, answer: Result<&Answer, Failure>, now: WallTime, streams: Streams<'_>) -> ExitCode {
        let mut page = self.page.clone();
        let mut outline = Outline::default();
        let mut code = ExitCode::OK;
        match answer {
            Ok(Answer::Status(snapshot)) => outline = self.outline(snapshot, status::Medium::Page),
            Ok(Answer::Health(daemons)) => outline.line(health(daemons, now)),
            Ok(Answer::Away) => {
                code = ExitCode::DISCONNECT;
                page.blocks = AWAY.map(|piece| Block::Fragment(piece.to_owned())).into();
            }
            Ok(other) => page.errors = errors(other),
            Err(failure) => {
                code = failure.code;
                page.errors =
                    failure.details.iter().cloned().chain([failure.error_line("crm_mon")]).collect();
            }
        }
        let head = if self.cgi { "Content-Type: text/html\n\n" } else { "" };
        let text = format!("{head}{}", page.with(&outline));
        let written = streams.out.write_all(text.as_bytes()).and_then(|()| streams.out.flush());
        exit_code_after_write(written, code, "crm_mon", streams.err)
    }

    fn show_report(&self, answer: Result<&Answer, Failure>, now: WallTime, streams: Streams<'_>) -> ExitCode {
        let format = match self.settings.form {
            Form::Json => output::Format::Json,
            _ => output::Format::Xml,
        };
        let mut report = Output::new("crm_mon", self.request, format, false, streams.out, streams.err);
        if self.settings.form == Form::LegacyXml {
            let version = release().to_string();
            report = report.with_old_root(Entry::new("crm_mon").attr("version", version));
        }
        let ended = match answer {
            Ok(Answer::Status(snapshot)) => {
                let entries = self.view(snapshot, |view| view.entries());
                entries.into_iter().for_each(|entry| report.add_once(entry));
                Ok(ExitCode::OK)
            }
            Ok(Answer::Health(daemons)) => {
                report.add_once(health_entry(daemons, now));
                Ok(ExitCode::OK)
            }
            Ok(Answer::Away) => {
                report.add_once(Entry::new("crm-mon-disconnected").attr("description", AWAY[2]));
                Ok(ExitCode::DISCONNECT)
            }
            Ok(other) => {
                errors(other).iter().for_each(|error| report.error(error));
                Ok(ExitCode::OK)
            }
            Err(failure) => Err(failure),
        };
        report.finish(ended)
    }

    /// Calls `look` with the view that the settings select.
    fn view<T>(&self, snapshot: &Snapshot, look: impl FnOnce(View<'_>) -> T) -> T {
        let Settings { sections, show, ban_prefix, only_node, only_resource, .. } = self.settings;
        let cluster = &snapshot.cluster;
        let nodes = NameFilter::nodes(cluster, only_node.as_deref());
        let resources = NameFilter::resources(cluster, only_resource.as_deref());
        // Always report a missing DC.
        let sections = Sections { dc: sections.dc || cluster.dc.is_none(), ..*sections };
        look(View {
            nodes: &nodes,
            resources: &resources,
            ban_prefix,
            daemons: if release().shows_local_daemons() { &snapshot.daemons } else { &Daemons::UNKNOWN },
            fencing: snapshot.fencing.as_ref(),
            ..View::new(cluster, sections, *show)
        })
    }

    /// Renders the human-readable status.
    pub fn outline(&self, snapshot: &Snapshot, medium: status::Medium) -> Outline {
        let mut outline = Outline::default();
        self.view(snapshot, |view| View { medium, ..view }.render(&mut outline));
        outline
    }

    /// Prints the version in the selected format.
    pub fn show_version(&self, streams: Streams<'_>) -> ExitCode {
        let text = Version.text(false);
        match self.settings.form {
            Form::Console | Form::Text | Form::Simple => written(streams, &text),
            Form::Html => written(streams, &self.page.of_version(&text)),
            Form::Xml | Form::LegacyXml | Form::Json => {
                let format = match self.settings.form {
                    Form::Json => output::Format::Json,
                    _ => output::Format::Xml,
                };
                let mut report =
                    Output::new("crm_mon", self.request, format, false, streams.out, streams.err);
                let said = report.emit(&Version).map(|()| ExitCode::OK);
                report.finish(said)
            }
            Form::None => ExitCode::OK,
        }
    }
}

fn written(streams: Streams<'_>, text: &str) -> ExitCode {
    let written = streams.out.write_all(text.as_bytes()).and_then(|()| streams.out.flush());
    exit_code_after_write(written, ExitCode::OK, "crm_mon", streams.err)
}

/// Returns the error lines of a failed query.
fn errors(answer: &Answer) -> Vec<String> {
    match answer {
        Answer::NoCib(failure) => {
            let words = failure.text.clone().unwrap_or_else(|| failure.code.to_string());
            failure.details.iter().cloned().chain([words]).collect()
        }
        Answer::Unusable(why) => {
            vec![why.clone(), "Error outputting status info from the fencer or CIB".to_owned()]
        }
        Answer::Status(_) | Answer::Health(_) | Answer::Away => Vec::new(),
    }
}

/// Returns the name of the daemon that reports startup and shutdown progress.
fn health_source(daemons: &Daemons) -> &'static str {
    if daemons.pacemakerd_state.as_deref() == Some("remote") { "pacemaker-remoted" } else { "pacemakerd" }
}

fn health(daemons: &Daemons, now: WallTime) -> String {
    let state = daemons.pacemakerd_state.as_deref().map_or("unknown", friendly_state);
    format!("Status of {}: '{state}' (last updated {})", health_source(daemons), date::utc(now.secs))
}

fn health_entry(daemons: &Daemons, now: WallTime) -> Entry {
    Entry::new("pacemakerd")
        .attr("sys_from", health_source(daemons))
        .attr_opt("state", daemons.pacemakerd_state.as_ref())
        .attr("last_updated", date::utc(now.secs))
}

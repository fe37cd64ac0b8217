// SPDX-License-Identifier: GPL-2.0-or-later
//! Validates the editor's text, and locates each error in it.

use super::ApiRequest;
use super::state::cib;
use crate::app::App;
use crate::bodies::{Draft, LocatedError, Validation};
use crate::reply::{ApiError, Reply};
use std::collections::BTreeSet;
use std::sync::Arc;
use xml::{Element, Position};

pub async fn validate(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let Draft { text } = request.object()?;
    let snapshot = request.view()?.snapshot(None).await?;
    let current = cib(&snapshot)?.clone();
    let errors = app.run_blocking(move || errors(&current, &text)).await?;
    Ok(Reply::of(&Validation { errors }))
}

/// Returns the errors that `text` would add to the user's view of the CIB.
fn errors(current: &Element, text: &str) -> Vec<LocatedError> {
    let error = |at: Option<Position>, text: String| LocatedError {
        line: at.map(|at| at.line),
        column: at.map(|at| at.column),
        text,
    };
    let configuration = match xml::parse(text) {
        Ok(root) if root.name() == "configuration" => root,
        Ok(root) => {
            let why = format!("the root element is <{}>; expected <configuration>", root.name());
            return vec![error(xml::locate(text, &[]), why)];
        }
        Err(syntax) => return vec![error(Some(syntax.at), syntax.kind.to_string())],
    };
    let mut edited = current.clone();
    *edited.child_or_insert("configuration") = configuration;
    let issues = cib_client::schema_errors(&edited, text);
    if issues.is_empty() {
        return Vec::new();
    }
    // ACLs can hide required attributes and the targets of references.
    let known: BTreeSet<String> =
        cib_client::schema_errors(current, "").iter().map(|issue| issue.message()).collect();
    let located = issues.iter().map(|issue| (issue.at, issue.message()));
    located.filter(|(_, text)| !known.contains(text)).map(|(at, text)| error(at, text)).collect()
}

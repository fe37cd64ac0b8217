// SPDX-License-Identifier: GPL-2.0-or-later
//! Validates the editor's text, and locates each error in it.

use super::ApiRequest;
use super::state::cib;
use crate::app::App;
use crate::reply::{ApiError, Reply};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use xml::{Element, Position};

/// The response; lines and columns count from 1.
pub const ERRORS: &str = "{errors: [{line: number|null, column: number|null, text: text}]}";

pub async fn validate(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let missing = || ApiError::bad_request("the configuration is missing: send it as 'text'");
    let text = request.object()?["text"].as_str().ok_or_else(missing)?.to_owned();
    let snapshot = request.view()?.snapshot(None).await?;
    let current = cib(&snapshot)?.clone();
    let errors = app.run_blocking(move || errors(&current, &text)).await?;
    Ok(Reply::json(json!({ "errors": errors }).to_string()))
}

/// Returns the errors that `text` would add to the user's view of the CIB.
fn errors(current: &Element, text: &str) -> Vec<Value> {
    let error = |at: Option<Position>, text: String| json!({ "line": at.map(|at| at.line), "column": at.map(|at| at.column), "text": text });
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

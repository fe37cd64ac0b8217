// SPDX-License-Identifier: GPL-2.0-or-later
//! Request handlers, one function per route.

pub mod account;
pub mod agent;
pub mod change;
pub mod drill;
pub mod editor;
pub mod history;
pub mod machines;
pub mod metrics;
pub mod state;
pub mod stream;

use crate::app::App;
use crate::reply::{ApiError, Reply};
use crate::session::Visitor;
use crate::view::View;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

/// A parsed request.
#[derive(Clone)]
pub struct ApiRequest {
    /// The client's address.
    pub address: IpAddr,
    /// The client's connection uses TLS, to us or to the proxy.
    pub is_secure: bool,
    /// `None` on a route that needs no login.
    pub visitor: Option<Visitor>,
    /// A handler's only access to the cluster.
    pub view: Option<View>,
    /// The session token.
    pub token: Option<String>,
    pub query: BTreeMap<String, String>,
    /// The `Last-Event-ID` header.
    pub last_event: Option<String>,
    pub body: Vec<u8>,
}

impl ApiRequest {
    /// Returns the logged-in user, or 401.
    pub fn visitor(&self) -> Result<&Visitor, ApiError> {
        self.visitor.as_ref().ok_or_else(ApiError::no_session)
    }

    /// Returns that user's view of the cluster, or 401.
    pub fn view(&self) -> Result<&View, ApiError> {
        self.view.as_ref().ok_or_else(ApiError::no_session)
    }

    /// A parameter that is not empty.
    pub fn parameter(&self, name: &str) -> Option<&str> {
        self.query.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Parses a numeric parameter with the default `usual`; 400 if it is invalid or out of range.
    pub fn number(&self, name: &str, usual: u64, (least, most): (u64, u64)) -> Result<u64, ApiError> {
        let Some(text) = self.parameter(name) else { return Ok(usual) };
        let number = text.parse::<u64>().ok().filter(|number| (least..=most).contains(number));
        number.ok_or_else(|| {
            ApiError::bad_request(format!("{name} is '{text}'; expected a number from {least} to {most}"))
        })
    }

    /// Parses the body, a JSON object; 400 otherwise.
    pub fn object<T: DeserializeOwned>(&self) -> Result<T, ApiError> {
        let wrong = |what, why| ApiError::bad_request(format!("the request body is {what}: {why}"));
        let members: serde_json::Map<_, _> =
            serde_json::from_slice(&self.body).map_err(|why| wrong("not a JSON object", why))?;
        T::deserialize(members).map_err(|why| wrong("not as /api/v1/openapi.json describes it", why))
    }
}

/// The API's description.
pub async fn describe(_: Arc<App>, _: ApiRequest) -> Result<Reply, ApiError> {
    Ok(Reply::of(&crate::routes::description()))
}

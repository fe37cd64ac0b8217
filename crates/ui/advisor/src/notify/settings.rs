// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster options that say whom to notify.

use super::super::verdict::kind;
use ::advice::verdict::Kind;
use diagnostics::Failure;
use model::Interval;
use model::options::cluster::{
    NOTIFY_DELAY, NOTIFY_IGNORE, NOTIFY_MAIL, NOTIFY_MAIL_FROM, NOTIFY_PREFIX, NOTIFY_SMTP, NOTIFY_WEBHOOK,
};
use std::collections::BTreeMap;
use std::time::Duration;
use xml::Element;

const VALUE_BYTES_MAX: usize = 2048;

/// The options by name, without empty ones.
pub type Values = BTreeMap<String, String>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Channel {
    Webhook { url: String },
    Mail { server: String, from: String, to: Vec<String> },
}

#[derive(Clone, Debug)]
pub struct Settings {
    pub channels: Vec<Channel>,
    pub ignored: Vec<Kind>,
    pub delay: Duration,
}

/// Iterates over the pairs of `<crm_config>` that are such options.
pub fn pairs(options: &Element) -> impl Iterator<Item = &Element> {
    let all = options.descendants().filter(|element| element.name() == "nvpair");
    all.filter(|pair| pair.attr("name").is_some_and(|name| name.starts_with(NOTIFY_PREFIX)))
}

pub fn values(options: &Element) -> Values {
    let all = pairs(options)
        .filter_map(|pair| Some((pair.attr("name")?.to_owned(), pair.attr("value")?.to_owned())));
    all.filter(|(_, value)| !value.is_empty()).collect()
}

/// The error does not quote the value, which may be a secret.
fn url(name: &str, value: &str, schemes: [&str; 2]) -> Result<String, Failure> {
    if model::secret::is_mask(value) {
        return Err(Failure::new(
            model::ExitCode::INSUFFICIENT_PRIV,
            format_args!("ACLs hide {name} from you"),
        ));
    }
    let has_host =
        schemes.iter().filter_map(|scheme| value.strip_prefix(scheme)).any(|rest| !rest.is_empty());
    if !has_host || value.len() > VALUE_BYTES_MAX || !value.bytes().all(|byte| byte.is_ascii_graphic()) {
        let [plain, secure] = schemes;
        return Err(Failure::usage(format_args!(
            "{name} is no URL: expected {secure} or {plain}, and at most {VALUE_BYTES_MAX} ASCII characters without spaces"
        )));
    }
    Ok(value.to_owned())
}

/// Encodes the characters of a login that would end it in a URL. A mail server's URL has no `@` after its host, so the last one ends the login.
fn with_encoded_login(url: &str) -> String {
    let Some(((scheme, login), host)) =
        url.rsplit_once('@').and_then(|(start, host)| Some((start.split_once("://")?, host)))
    else {
        return url.to_owned();
    };
    let is_escape =
        |rest: &str| rest.as_bytes().get(1..3).is_some_and(|it| it.iter().all(u8::is_ascii_hexdigit));
    let encode = |(at, letter): (usize, char)| match letter {
        '%' if is_escape(&login[at..]) => letter.to_string(),
        _ if letter.is_ascii_alphanumeric() || "-._~:".contains(letter) => letter.to_string(),
        _ => format!("%{:02X}", u32::from(letter)),
    };
    format!("{scheme}://{}@{host}", String::from_iter(login.char_indices().map(encode)))
}

/// A slash in a webhook's password would make the login look like the host, which messages show.
fn webhook(value: &str) -> Result<String, Failure> {
    let name = NOTIFY_WEBHOOK.name();
    let url = url(name, value, ["http://", "https://"])?;
    let login =
        url.rsplit_once('@').and_then(|(start, _)| start.split_once("://")).map_or("", |(_, login)| login);
    let first = login.split(['/', '?', '#']).next().unwrap_or_default();
    let has_port = |(_, port): (&str, &str)| port.parse::<u16>().is_ok() || port.ends_with(']');
    if first != login && !first.contains('@') && !first.rsplit_once(':').is_none_or(has_port) {
        return Err(Failure::usage(format_args!(
            "{name} has a login with '/', '?' or '#'; write these as %2F, %3F and %23"
        )));
    }
    Ok(url)
}

/// Accepts the dot-atom form of RFC 5322, which needs no quoting in a header or in SMTP.
fn address(name: &str, value: &str) -> Result<String, Failure> {
    let is_atom = |part: &str| {
        !part.is_empty()
            && part.chars().all(|it| it.is_ascii_alphanumeric() || ".!#$%&'*+-/=?^_`{|}~".contains(it))
    };
    match value.split_once('@') {
        Some((user, domain)) if is_atom(user) && is_atom(domain) && value.len() < 255 => Ok(value.to_owned()),
        _ => Err(Failure::usage(format_args!(
            "{name} has {value:?}, expected an address such as ops@example.com"
        ))),
    }
}

fn list(value: Option<&str>) -> impl Iterator<Item = &str> {
    value.into_iter().flat_map(|value| value.split(',')).map(str::trim).filter(|item| !item.is_empty())
}

impl Settings {
    pub fn read(values: &Values) -> Result<Settings, Failure> {
        let mut channels = Vec::new();
        if let Some(value) = NOTIFY_WEBHOOK.configured(values) {
            channels.push(Channel::Webhook { url: webhook(value)? });
        }
        let server =
            with_encoded_login(&url(NOTIFY_SMTP.name(), NOTIFY_SMTP.text(values), ["smtp://", "smtps://"])?);
        let to = list(NOTIFY_MAIL.configured(values)).map(|it| address(NOTIFY_MAIL.name(), it));
        let to = to.collect::<Result<Vec<_>, _>>()?;
        let from =
            NOTIFY_MAIL_FROM.configured(values).map(|it| address(NOTIFY_MAIL_FROM.name(), it)).transpose()?;
        if let Some(first) = to.first() {
            channels.push(Channel::Mail { server, from: from.unwrap_or_else(|| first.clone()), to });
        }
        let delay = NOTIFY_DELAY.text(values);
        let delay: Interval = delay.parse().map_err(|_| {
            Failure::usage(format_args!("{} is {delay:?}, expected a time such as 30s", NOTIFY_DELAY.name()))
        })?;
        let ignored = list(NOTIFY_IGNORE.configured(values)).map(kind).collect::<Result<_, _>>()?;
        Ok(Settings { channels, ignored, delay: Duration::from_millis(delay.as_ms()) })
    }
}

/// Returns a URL's host and port. The rest may be a secret.
fn host(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let rest = rest.split(['/', '?', '#']).next().unwrap_or_default();
    rest.rsplit('@').next().unwrap_or_default()
}

impl Channel {
    pub const fn name(&self) -> &'static str {
        match self {
            Channel::Webhook { .. } => "webhook",
            Channel::Mail { .. } => "mail",
        }
    }

    /// The ID of its record.
    pub fn id(&self) -> String {
        format!("systole-notification-{}", self.name())
    }

    /// Names the recipient, without a secret.
    pub fn recipient(&self) -> String {
        match self {
            Channel::Webhook { url } => host(url).to_owned(),
            Channel::Mail { server, to, .. } => format!("{} through {}", to.join(", "), host(server)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(pairs: &[(&str, &str)]) -> Result<Settings, Failure> {
        Settings::read(
            &pairs.iter().map(|(name, value)| (format!("notify-{name}"), (*value).to_owned())).collect(),
        )
    }

    #[test]
    fn recipients_are_named_without_secrets() {
        let pairs = [
            ("webhook", "https://me:sesame@chat.example.com/hooks/sesame?sesame@x"),
            ("mail", "a@example.com, b@example.com"),
            ("smtp", "smtps://me:sesame@mx.example.com:465"),
        ];
        let named = Vec::from_iter(read(&pairs).unwrap().channels.iter().map(Channel::recipient));
        assert_eq!(named, ["chat.example.com", "a@example.com, b@example.com through mx.example.com:465"]);
    }

    #[test]
    fn a_mail_password_may_have_any_character() {
        for (login, encoded) in [
            ("ops:sesame/x", "ops:sesame%2Fx"),
            ("ops@example.com:25/s?e#s@me+", "ops%40example.com:25%2Fs%3Fe%23s%40me%2B"),
            ("ops%40example.com:100%", "ops%40example.com:100%25"),
        ] {
            let settings = read(&[("mail", "a@b"), ("smtp", &format!("smtp://{login}@mx:587"))]).unwrap();
            let [channel @ Channel::Mail { server, .. }] = settings.channels.as_slice() else { panic!() };
            assert_eq!(*server, format!("smtp://{encoded}@mx:587"));
            assert_eq!(channel.recipient(), "a@b through mx:587");
        }
    }

    #[test]
    fn invalid_values_are_refused_without_showing_a_url() {
        for (name, value) in [
            ("webhook", "file:///sesame"),
            ("webhook", "https://a/sesame\noutput=x"),
            ("webhook", "https://me:sesame/x@chat/hook"),
            ("smtp", "https://me:sesame@mx"),
            ("mail", "a@example.com\r\nBcc: b@example.com"),
            ("mail-from", "Ops <a@example.com>"),
            ("delay", "soon"),
            ("ignore", "standby,stanby"),
        ] {
            let text = read(&[(name, value)]).unwrap_err().text.unwrap();
            assert!(!text.contains("sesame") && !text.contains('\n'), "{text}");
        }
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! The things that a service needs of its node, and what a node has found of each.

use super::Outline;
use xml::Element;

macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident, $name:literal, $noun:literal;)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Kind {
            $($(#[$doc])* $kind,)*
        }

        impl Kind {
            /// The name in messages, and in the IDs of risks.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Kind::$kind => $name,)*
                }
            }

            /// The words before a thing's name.
            const fn noun(self) -> &'static str {
                match self {
                    $(Kind::$kind => $noun,)*
                }
            }

            fn named(name: &str) -> Option<Kind> {
                [$(Kind::$kind,)*].into_iter().find(|kind| kind.as_str() == name)
            }
        }
    };
}

kinds! {
    Program, "program", "";
    /// Named by its path up to the major version.
    Library, "library", "the library ";
    /// A file whose content is compared. With `*` in its name, the list of the matching files is.
    Configuration, "configuration", "";
    File, "file", "";
    /// A script or module that an interpreter runs.
    Code, "code", "";
    /// A library that objects in a PostgreSQL database refer to.
    Extension, "extension", "the extension's library ";
    /// A container's image, as `ENGINE NAME`.
    Image, "image", "the image ";
    Folder, "folder", "the folder ";
    /// A file that the service writes, if it exists.
    Output, "output", "";
    /// A path that is free for a symbolic link.
    Link, "link", "the path ";
    /// Room to write in a folder.
    Space, "space", "the file system of ";
    /// A path, or a tag such as `UUID=...`.
    Device, "device", "the device ";
    Driver, "driver", "the driver for ";
    User, "user", "the user ";
    Group, "group", "the group ";
    Unit, "unit", "the unit ";
    /// A free port, as `PROTOCOL/ADDRESS:PORT`.
    Port, "port", "the port ";
    /// A port that is open to clients, as `PROTOCOL/PORT`.
    Firewall, "firewall", "the port ";
    /// An IP address that a server could listen on.
    Address, "address", "the address ";
    /// A name in `/etc/hosts`.
    Host, "host", "the host name ";
    /// A way to another machine's address.
    Route, "route", "the route to ";
    Interface, "interface", "the interface ";
    /// An interface in the network of an address.
    Network, "network", "the network of ";
    /// A `pg_hba.conf` that admits standbys.
    Replication, "replication", "";
    /// A unit that nothing starts at boot.
    IdleUnit, "idle-unit", "the unit ";
    /// The same for a unit that may run the program of an agent.
    IdleNamesake, "idle-namesake", "the unit ";
    /// A mount point or device that nothing mounts at boot or on access.
    IdleMount, "idle-mount", "";
    /// An address that the node's own network settings lack.
    IdleAddress, "idle-address", "the address ";
    /// An address that a new resource could take, and so remove from the node again.
    FreeAddress, "free-address", "the address ";
}

impl Kind {
    /// Whether a problem makes a resource run twice, and not fail.
    pub const fn is_about_boot(self) -> bool {
        matches!(self, Kind::IdleUnit | Kind::IdleNamesake | Kind::IdleMount | Kind::IdleAddress)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Thing {
    pub kind: Kind,
    pub name: String,
}

/// How a node knows of a need.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// The resource's definition demands it.
    Required,
    /// The definition mentions it. It counts if the node that runs the resource has it.
    Mentioned,
    /// Like `Mentioned`, by this configuration file.
    NamedIn(String),
    /// The running resource uses it.
    Observed,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Need {
    pub thing: Thing,
    pub source: Source,
}

/// The result of one node's search for something that a resource needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fact {
    /// A predicate, such as "is missing".
    pub problem: Option<String>,
    /// The reason why the thing could not be looked at.
    pub unread: Option<String>,
    /// A user's ID, or a package with its version.
    pub version: Option<String>,
    /// Of a file's content.
    pub digest: Option<String>,
    /// Empty if the file is no text, or too long.
    pub outline: Outline,
    /// The end of a certificate's validity, if that has passed.
    pub expired: Option<String>,
    /// Not every user may read the file, and so its digest and outline.
    pub is_private: bool,
    /// A folder without entries.
    pub is_empty: bool,
    /// The path with the links followed, if that is another one.
    pub real_path: Option<String>,
    pub mount_point: Option<String>,
    /// The time of a file's last change, in seconds since the epoch.
    pub changed_s: Option<i64>,
}

impl std::fmt::Display for Thing {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.name.split_once(' ').filter(|_| self.kind == Kind::Image) {
            Some((engine, image)) => write!(f, "{}{image} of {engine}", self.kind.noun()),
            None => write!(f, "{}{}", self.kind.noun(), self.name),
        }
    }
}

impl Thing {
    /// Writes it as one line of a request.
    pub fn to_line(&self) -> String {
        format!("{} {}", self.kind.as_str(), self.name)
    }

    pub fn from_line(line: &str) -> Option<Thing> {
        let (kind, name) = line.split_once(' ')?;
        Some(Thing { kind: Kind::named(kind)?, name: name.to_owned() })
    }
}

impl Need {
    pub fn new(kind: Kind, name: impl Into<String>, source: Source) -> Need {
        Need { thing: Thing { kind, name: name.into() }, source }
    }

    pub(super) fn to_xml(&self) -> Element {
        let need = Element::new("need").with_attr("of", self.thing.to_line());
        match &self.source {
            Source::Required => need.with_attr("source", "required"),
            Source::Mentioned => need.with_attr("source", "mentioned"),
            Source::NamedIn(file) => need.with_attr("named-in", file),
            Source::Observed => need,
        }
    }

    pub(super) fn from_xml(need: &Element) -> Option<Need> {
        let source = match (need.attr("source"), need.attr("named-in")) {
            (Some("required"), _) => Source::Required,
            (Some(_), _) => Source::Mentioned,
            (None, Some(file)) => Source::NamedIn(file.to_owned()),
            (None, None) => Source::Observed,
        };
        Some(Need { thing: Thing::from_line(need.attr("of")?)?, source })
    }
}

impl Fact {
    pub fn problem(predicate: impl Into<String>) -> Fact {
        Fact { problem: Some(predicate.into()), ..Fact::default() }
    }

    pub fn unread(why: impl Into<String>) -> Fact {
        Fact { unread: Some(why.into()), ..Fact::default() }
    }

    pub(super) fn to_xml(&self, thing: &Thing) -> Element {
        let mut fact = Element::new("fact").with_attr("of", thing.to_line());
        let content =
            self.digest.as_ref().map(|digest| format!("{digest} {}", self.outline).trim_end().to_owned());
        for (name, value) in [
            ("expired", &self.expired),
            ("problem", &self.problem),
            ("unread", &self.unread),
            ("version", &self.version),
            // The controller keeps `private` from readers (`messages::inspection::Kept`).
            (if self.is_private { "private" } else { "digest" }, &content),
            ("real-path", &self.real_path),
            ("mount-point", &self.mount_point),
        ] {
            fact.set_attr_opt(name, value.as_ref());
        }
        fact.set_attr_opt("empty", self.is_empty.then_some(true));
        fact.set_attr_opt("changed", self.changed_s);
        fact
    }

    pub(super) fn from_xml(fact: &Element) -> Option<(Thing, Fact)> {
        let text = |name| fact.attr(name).map(str::to_owned);
        let content =
            fact.attr("digest").or(fact.attr("private")).map(|it| it.split_once(' ').unwrap_or((it, "")));
        let found = Fact {
            problem: text("problem"),
            unread: text("unread"),
            version: text("version"),
            digest: content.map(|(digest, _)| digest.to_owned()),
            outline: content.map(|(_, outline)| Outline::parse(outline)).unwrap_or_default(),
            expired: text("expired"),
            is_private: fact.attr("private").is_some(),
            is_empty: fact.attr("empty").is_some(),
            real_path: text("real-path"),
            mount_point: text("mount-point"),
            changed_s: fact.attr("changed").and_then(|it| it.parse().ok()),
        };
        Some((Thing::from_line(fact.attr("of")?)?, found))
    }
}

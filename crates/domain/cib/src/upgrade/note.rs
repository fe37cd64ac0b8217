// SPDX-License-Identifier: GPL-2.0-or-later
//! Messages that schema transforms report to the administrator.

use super::second::table::{Entry, Table};
use std::fmt;

/// The severity of a transform message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The configuration's meaning changed, and should be reviewed.
    Warning,
    /// Something that had no effect was dropped.
    Info,
    /// Only the syntax changed.
    Debug,
}

impl Severity {
    /// Returns the prefix for messages of this severity.
    pub const fn label(self) -> &'static str {
        match self {
            Severity::Warning => "WARNING: ",
            Severity::Info => "INFO: ",
            Severity::Debug => "DEBUG: ",
        }
    }
}

/// The target of a permission in schema 1.x.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AclScope {
    /// An element by its id.
    Reference,
    /// All elements of a name.
    ObjectType,
    /// The matches of an XPath.
    XPath,
}

/// A collective resource that an upgrade may leave empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Holder {
    Group,
    Clone,
}

/// A change made by a transform. Each variant's description starts with the target schema version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Note {
    /// 2.0: an ACL's limit to one attribute could not stay as it was.
    AclAttribute {
        /// The permission's target.
        scope: AclScope,
        /// The permission's ID.
        permission: String,
    },
    /// 3.0: something was renamed, moved, redefined or dropped by a table.
    Table {
        table: &'static Table,
        /// The matching entry.
        entry: &'static Entry,
        /// The IDs that locate the change, in Pacemaker's format.
        context: String,
    },
    /// 3.0: the target of an `id-ref` was dropped, so its content was inlined.
    ReferencedGone {
        /// The element's name.
        element: String,
        /// The id it referred to.
        id: String,
    },
    /// 4.0: a `moon` attribute was dropped.
    Moon {
        /// The id of the `date_spec`.
        date_spec: String,
    },
    /// 4.0: `remove-after-stop` was dropped.
    RemoveAfterStop {
        /// The id of the `nvpair`.
        nvpair: String,
    },
    /// 4.0: the `lifetime` of a colocation or ordering was dropped.
    Lifetime {
        /// The constraint's id.
        constraint: String,
    },
    /// 4.0: a resource or template of an unsupported class was dropped.
    Class {
        /// Whether it is a template.
        template: bool,
        id: String,
        /// The class, as the configuration writes it.
        class: String,
    },
    /// 4.0: a group or clone became empty and was dropped.
    Emptied { holder: Holder, id: String },
    /// 4.0: a bundle with an rkt container was dropped.
    Rkt {
        /// The bundle's id.
        bundle: String,
    },
    /// 4.0: an unsupported meta-attribute was dropped.
    MetaAttribute {
        name: String,
        /// The id of the set it was in.
        set: String,
        /// The suggested replacement.
        instead: &'static str,
    },
    /// 4.0: XPath permissions may match different elements after the upgrade.
    AclXPath,
}

impl Note {
    pub fn severity(&self) -> Severity {
        match self {
            Note::Table { entry, .. } => entry.severity(),
            Note::ReferencedGone { .. } => Severity::Debug,
            Note::Emptied { .. } => Severity::Info,
            _ => Severity::Warning,
        }
    }

    /// Returns the severity prefix, which is empty for messages of the 2.0 upgrade.
    pub fn label(&self) -> &'static str {
        match self {
            Note::AclAttribute { .. } => "",
            other => other.severity().label(),
        }
    }

    /// Returns the message's lines, without the prefix.
    pub fn lines(&self) -> Vec<String> {
        self.to_string().lines().map(str::to_owned).collect()
    }
}

impl fmt::Display for Note {
    /// One line, or two: what was done, and what to do about it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Note::AclAttribute { scope, .. } => match scope {
                AclScope::Reference => f.write_str(
                    "ACLs: @attribute cannot accompany @ref for upgrade-1.3.xsl purposes, ignoring",
                ),
                AclScope::ObjectType => f.write_str(
                    "ACLs: @attribute (with @tag) handling generalized a bit for upgrade-1.3.xsl purposes",
                ),
                AclScope::XPath => f.write_str(
                    "ACLs: @attribute (with @xpath) handling generalized a bit for upgrade-1.3.xsl purposes",
                ),
            },
            Note::Table { table, entry, context } => {
                // A pair given by reference has no id to name.
                let colon = if context.is_empty() { "" } else { ": " };
                write!(f, "{}: {context}{colon}{entry}", table.subject)?;
                match entry.advice {
                    Some(advice) => write!(f, "\n{}: ... {advice}", table.subject),
                    None => Ok(()),
                }
            }
            Note::ReferencedGone { element, id } => {
                write!(
                    f,
                    "{element}: original element pointed to with @id-ref ({id}) disappeared during upgrade"
                )
            }
            Note::Moon { date_spec } => write!(
                f,
                "Dropping moon attribute from date spec {date_spec} because moon phase is no longer supported"
            ),
            Note::RemoveAfterStop { nvpair } => {
                write!(f, "Dropping nvpair {nvpair} because the remove-after-stop property is unsupported")
            }
            Note::Lifetime { constraint } => write!(
                f,
                "Dropping lifetime element from constraint {constraint} because lifetime elements are no longer \
                 supported. Any rules contained there will no longer apply to the constraint"
            ),
            Note::Class { template, id, class } => {
                let what = if *template { "template" } else { "resource" };
                write!(f, "Dropping {what} {id} because {class} resources are no longer supported")
            }
            Note::Emptied { holder, id } => {
                let what = match holder {
                    Holder::Group => "group",
                    Holder::Clone => "clone",
                };
                write!(f, "Dropping {what} {id} because it would become empty")
            }
            Note::Rkt { bundle } => {
                write!(
                    f,
                    "Dropping bundle resource {bundle} because rkt containers are no longer supported"
                )
            }
            Note::MetaAttribute { name, set, instead } => write!(
                f,
                "Dropping {name} meta-attribute from {set} because it is no longer supported. Consider setting \
                 {instead}"
            ),
            Note::AclXPath => f.write_str(
                "CIB syntax changes may invalidate ACLs that use \"xpath\". It is strongly recommended to run \
                 \"cibadmin --upgrade\" and then examine the updated CIB carefully to ensure ACLs still match the \
                 desired intent.",
            ),
        }
    }
}

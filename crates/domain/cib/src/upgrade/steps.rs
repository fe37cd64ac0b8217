// SPDX-License-Identifier: GPL-2.0-or-later
//! The transform pipelines between major schema versions.

use super::note::Note;
use super::{first, second, third};
use crate::schema::SchemaVersion;
use xml::Element;

/// An error from a transform.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StepError {
    /// An `id-ref` has no target.
    #[error("<{element} id-ref=\"{id}\"> refers to nothing; expected the id of a <{element}>")]
    Reference {
        /// The name of the element that refers.
        element: String,
        id: String,
    },
    /// An `id-ref` has several targets.
    #[error("there are several <{element}> with the id \"{id}\", to which others refer; expected one")]
    Ambiguous {
        /// The elements' name.
        element: String,
        id: String,
    },
    /// Elements or references exceed the nesting limit.
    #[error("elements, or references, are nested deeper than {}", super::walk::MAX_DEPTH)]
    TooDeep,
    /// Expanding references would copy too many elements.
    #[error("references expand to more than {} elements", super::COPIES_MAX)]
    TooManyCopies,
}

/// One transform of an upgrade pipeline.
#[derive(Debug)]
pub struct Step {
    /// The name of the transform that does the same in Pacemaker.
    pub name: &'static str,
    run: fn(&Element, &mut Vec<Note>) -> Result<Element, StepError>,
}

impl Step {
    /// Runs the transform, and appends its messages to `notes`.
    pub fn run(&self, cib: &Element, notes: &mut Vec<Note>) -> Result<Element, StepError> {
        (self.run)(cib, notes)
    }
}

/// Returns the transforms to the next version; empty if it needs none.
pub fn steps(from: SchemaVersion) -> &'static [Step] {
    match (from.major(), from.minor()) {
        (1, 3) => &FIRST,
        (2, 10) => &SECOND,
        (3, 10) => &THIRD,
        _ => &[],
    }
}

static FIRST: [Step; 1] =
    [Step { name: "upgrade-1.3-0.xsl", run: |cib, notes| Ok(first::upgrade(cib, notes)) }];

static SECOND: [Step; 3] = [
    Step { name: "upgrade-2.10-0.xsl", run: |cib, _| second::references::expand(cib) },
    Step { name: "upgrade-2.10-1.xsl", run: |cib, notes| Ok(second::by_tables(cib, notes)) },
    Step { name: "upgrade-2.10-2.xsl", run: second::references::restore },
];

static THIRD: [Step; 6] = [
    Step { name: "upgrade-3.10-0.xsl", run: |cib, _| third::references::expand(cib) },
    Step { name: "upgrade-3.10-1.xsl", run: |cib, notes| Ok(third::values::upgrade(cib, notes)) },
    Step { name: "upgrade-3.10-2.xsl", run: |cib, _| Ok(third::legacy::upgrade(cib)) },
    Step { name: "upgrade-3.10-3.xsl", run: |cib, notes| Ok(third::lifetime::upgrade(cib, notes)) },
    Step { name: "upgrade-3.10-4.xsl", run: |cib, notes| Ok(third::unsupported::upgrade(cib, notes)) },
    Step { name: "upgrade-3.10-99.xsl", run: |cib, notes| Ok(third::references::restore(cib, notes)) },
];

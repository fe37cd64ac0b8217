// SPDX-License-Identifier: GPL-2.0-or-later
//! Configuration objects as `crm` and `pcs` model them. An element with anything more (rules, set scores, references,
//! descriptions) is not converted, so nothing is lost.

use xml::Element;

/// The unconsumed attributes and children of an element. Any that remain at the end prevent its conversion.
pub struct Rest<'c> {
    attributes: Vec<(&'c str, &'c str)>,
    children: Vec<&'c Element>,
}

impl<'c> Rest<'c> {
    pub fn of(element: &'c Element) -> Option<Rest<'c>> {
        let attributes = element.attributes().iter().map(|one| (one.name().as_str(), one.value())).collect();
        let children: Vec<&Element> = element.elements().collect();
        // Only `cibadmin` can express comments and text.
        (children.len() == element.children().len()).then_some(Rest { attributes, children })
    }

    pub fn attribute(&mut self, name: &str) -> Option<&'c str> {
        let at = self.attributes.iter().position(|(own, _)| *own == name)?;
        Some(self.attributes.remove(at).1)
    }

    pub fn children(&mut self, names: &[&str]) -> Vec<&'c Element> {
        let (taken, left) = self.children.iter().copied().partition(|child| names.contains(&child.name()));
        self.children = left;
        taken
    }

    /// Takes the pairs of the set element named `set`. Returns `None` if there are several, or it cannot be converted.
    pub fn pairs(&mut self, set: &str) -> Option<Pairs<'c>> {
        match self.children(&[set]).as_slice() {
            [] => Some(Vec::new()),
            // An empty set is equivalent to a missing one.
            [set] => pairs(set),
            _ => None,
        }
    }

    /// Takes the remaining attributes.
    pub fn attributes(&mut self) -> Pairs<'c> {
        std::mem::take(&mut self.attributes)
    }

    /// Returns `None` unless everything was consumed.
    pub fn end(self) -> Option<()> {
        (self.attributes.is_empty() && self.children.is_empty()).then_some(())
    }
}

/// Names and values.
pub type Pairs<'c> = Vec<(&'c str, &'c str)>;

/// Returns a set's pairs, or `None` if it has anything else, such as a rule or score.
pub fn pairs(set: &Element) -> Option<Pairs<'_>> {
    let mut rest = Rest::of(set)?;
    rest.attribute("id")?;
    let mut pairs = Vec::new();
    for pair in rest.children(&["nvpair"]) {
        let mut rest = Rest::of(pair)?;
        rest.attribute("id")?;
        pairs.push((rest.attribute("name")?, rest.attribute("value")?));
        rest.end()?;
    }
    rest.end()?;
    Some(pairs)
}

pub struct Primitive<'c> {
    pub id: &'c str,
    pub class: &'c str,
    pub provider: Option<&'c str>,
    pub agent: &'c str,
    pub parameters: Pairs<'c>,
    pub meta: Pairs<'c>,
    pub utilization: Pairs<'c>,
    /// The name and attributes of each operation.
    pub operations: Vec<(&'c str, Pairs<'c>)>,
}

impl<'c> Primitive<'c> {
    pub fn of(element: &'c Element) -> Option<Primitive<'c>> {
        let mut rest = Rest::of(element).filter(|_| element.name() == "primitive")?;
        let mut operations = Vec::new();
        for list in rest.children(&["operations"]) {
            let mut list = Rest::of(list)?;
            for operation in list.children(&["op"]) {
                let mut rest = Rest::of(operation)?;
                rest.attribute("id")?;
                operations.push((rest.attribute("name")?, rest.attributes()));
                rest.end()?;
            }
            list.end()?;
        }
        let primitive = Primitive {
            id: rest.attribute("id")?,
            class: rest.attribute("class")?,
            provider: rest.attribute("provider"),
            agent: rest.attribute("type")?,
            parameters: rest.pairs("instance_attributes")?,
            meta: rest.pairs("meta_attributes")?,
            utilization: rest.pairs("utilization")?,
            operations,
        };
        rest.end()?;
        Some(primitive)
    }

    /// `ocf:heartbeat:IPaddr2`
    pub fn agent(&self) -> String {
        let provider = self.provider.map(|provider| format!("{provider}:")).unwrap_or_default();
        format!("{}:{provider}{}", self.class, self.agent)
    }
}

/// A resource and its children.
pub enum Resource<'c> {
    Primitive(Primitive<'c>),
    Group { id: &'c str, members: Vec<Primitive<'c>>, meta: Pairs<'c> },
    Clone { id: &'c str, inner: Box<Resource<'c>>, meta: Pairs<'c> },
}

impl<'c> Resource<'c> {
    pub fn of(element: &'c Element) -> Option<Resource<'c>> {
        if element.name() == "primitive" {
            return Primitive::of(element).map(Resource::Primitive);
        }
        let mut rest = Rest::of(element)?;
        let (id, meta) = (rest.attribute("id")?, rest.pairs("meta_attributes")?);
        let inner = rest.children(&["primitive", "group"]);
        rest.end()?;
        match (element.name(), inner.as_slice()) {
            ("group", members) => {
                let members =
                    members.iter().map(|member| Primitive::of(member)).collect::<Option<Vec<_>>>()?;
                Some(Resource::Group { id, members, meta })
            }
            ("clone", [inner]) => Some(Resource::Clone { id, inner: Box::new(Resource::of(inner)?), meta }),
            _ => None,
        }
    }

    pub fn id(&self) -> &'c str {
        match self {
            Resource::Primitive(primitive) => primitive.id,
            Resource::Group { id, .. } | Resource::Clone { id, .. } => id,
        }
    }
}

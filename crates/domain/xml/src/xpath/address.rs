// SPDX-License-Identifier: GPL-2.0-or-later
//! Access to nodes by paths of child positions, and their formatting as XPaths.

use crate::{Element, Node};

impl Element {
    /// Returns the element at a path of child positions, counting comments and text; `None` if there is no
    /// element there. The empty path is `self`.
    pub fn at(&self, path: &[usize]) -> Option<&Element> {
        path.iter().try_fold(self, |element, &index| element.children().get(index)?.element())
    }

    /// Mutable form of [`Element::at`]. Unshares only the elements on the path, and only if the target
    /// exists.
    pub fn at_mut(&mut self, path: &[usize]) -> Option<&mut Element> {
        self.at(path)?;
        path.iter().try_fold(self, |element, &index| element.element_at_mut(index))
    }

    /// Removes and returns the node at `path`; `None` if it is missing or the root.
    pub fn remove_at(&mut self, path: &[usize]) -> Option<Node> {
        let (&last, parents) = path.split_last()?;
        self.at(parents)?.children().get(last)?;
        self.at_mut(parents)?.remove(last)
    }

    /// The address of the element at the end of a path as Pacemaker writes it, in patches and for
    /// `cibadmin --node-path`: the names from the root, each with the `id` where there is one.
    ///
    /// As an XPath, the address selects only this element if IDs are unique and elements without one are
    /// the only ones of their name.
    pub fn address(&self, path: &[usize]) -> Option<String> {
        let mut address = String::new();
        let mut element = self;
        write_step(&mut address, element);
        for &index in path {
            element = element.children().get(index)?.element()?;
            write_step(&mut address, element);
        }
        Some(address)
    }
}

fn write_step(address: &mut String, element: &Element) {
    address.push('/');
    address.push_str(element.name());
    if let Some(id) = element.id() {
        address.push_str("[@id='");
        address.push_str(id);
        address.push_str("']");
    }
}

#[cfg(test)]
mod tests {
    use crate::parse;

    #[test]
    fn paths_lead_to_elements() {
        let old = parse("<a><!-- c --><b id='1'><c/></b><b><c id='2'/></b></a>").unwrap();
        assert_eq!(old.at(&[]).unwrap().name(), "a");
        assert_eq!(old.at(&[2, 0]).unwrap().id(), Some("2"));
        assert!(old.at(&[0]).is_none() && old.at(&[3]).is_none() && old.at(&[1, 0, 0]).is_none());
        assert_eq!(old.address(&[1, 0]).unwrap(), "/a/b[@id='1']/c");
        assert_eq!(old.address(&[2, 0]).unwrap(), "/a/b/c[@id='2']");
        assert_eq!(old.address(&[0]), None);

        let mut new = old.clone();
        new.at_mut(&[2, 0]).unwrap().set_attr("id", "3");
        assert!(new.at(&[1]).unwrap().ptr_eq(old.at(&[1]).unwrap()), "the sibling is still shared");
        assert!(new.at_mut(&[2, 9]).is_none());
        assert!(new.remove_at(&[]).is_none());
        assert!(new.remove_at(&[0]).is_some());
        assert_eq!(new.to_string(), r#"<a><b id="1"><c/></b><b><c id="3"/></b></a>"#);
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! Which messages for finding faults are written although the others are not (`PCMK_trace_functions`, `..._files`,
//! `..._formats`, `..._tags`).

/// What they are known by.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Traced {
    /// Where they come from: what the log has in parentheses. In Pacemaker these are functions, and files of its source.
    pub origins: Vec<String>,
    /// What they say: texts, with `%s` and the like for what may be anything.
    pub formats: Vec<String>,
    /// What they are about: words, such as the names of resources.
    pub tags: Vec<String>,
}

impl Traced {
    /// From lists with commas.
    pub fn read(
        functions: Option<String>,
        files: Option<String>,
        formats: Option<String>,
        tags: Option<String>,
    ) -> Traced {
        let list = |text: Option<String>| -> Vec<String> {
            let words = text.unwrap_or_default();
            let words = words.split(',').map(str::trim).filter(|word| !word.is_empty());
            words.map(str::to_owned).collect()
        };
        let origins = list(functions).into_iter().chain(list(files)).collect();
        Traced { origins, formats: list(formats), tags: list(tags) }
    }

    /// Whether a message is one of them.
    pub fn has(&self, origin: &str, text: &str) -> bool {
        let is_part_of_a_name = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.');
        self.origins.iter().any(|wanted| wanted == origin)
            || self.formats.iter().any(|format| fits(format, text))
            || !self.tags.is_empty()
                && text
                    .split(|c| !is_part_of_a_name(c))
                    .any(|word| self.tags.iter().any(|tag| tag == word.trim_end_matches('.')))
    }
}

/// Whether all that a format says stands in a text, in that order.
fn fits(format: &str, text: &str) -> bool {
    let mut rest = text;
    let mut parts = format.split('%');
    // What follows a '%' up to its letter says how something is written.
    let first = parts.next().unwrap_or_default();
    let others = parts.map(|part| {
        let letter = part.find(|c: char| c.is_ascii_alphabetic() && !matches!(c, 'l' | 'z' | 'h'));
        letter.map_or("", |letter| &part[letter + 1..])
    });
    std::iter::once(first).chain(others).all(|part| match rest.split_once(part) {
        Some((_, behind)) => {
            rest = behind;
            true
        }
        None => part.is_empty(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn traced(functions: &str, files: &str, formats: &str, tags: &str) -> Traced {
        let text = |text: &str| Some(text.to_owned());
        Traced::read(text(functions), text(files), text(formats), text(tags))
    }

    #[test]
    fn messages_are_known_by_where_what_and_whom() {
        let text = "Operation stop of web.1 on node1 took 300 ms (rc=0)";
        assert!(!Traced::default().has("core", text));
        assert!(traced("shell, core", "", "", "").has("core", text));
        assert!(traced("", "core", "", "").has("core", text));
        assert!(!traced("cor", "", "", "").has("core", text));
        assert!(traced("", "", "took %lld ms (rc=%d)", "").has("x", text));
        assert!(traced("", "", "Operation %s of %s", "").has("x", text));
        assert!(!traced("", "", "took %d s", "").has("x", text));
        assert!(traced("", "", "", "db,web.1").has("x", text));
        assert!(!traced("", "", "", "web,node").has("x", text));
    }
}

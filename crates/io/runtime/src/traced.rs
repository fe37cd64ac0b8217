// SPDX-License-Identifier: GPL-2.0-or-later
//! Selects debug messages to log while debugging is off (`PCMK_trace_functions`, `..._files`, `..._formats`,
//! `..._tags`).

/// Filters for debug messages. A message is logged if any filter matches.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Traced {
    /// Origins, as shown in parentheses in the log. They replace Pacemaker's function and source file names.
    pub origins: Vec<String>,
    /// Message patterns, in which `%s` and other `printf` specifiers are wildcards.
    pub formats: Vec<String>,
    /// Whole words to match, such as resource IDs.
    pub tags: Vec<String>,
}

impl Traced {
    /// Parses comma-separated lists.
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

    /// Whether a message matches any filter.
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

/// Whether the text contains the format's literal parts in order.
fn fits(format: &str, text: &str) -> bool {
    let mut rest = text;
    let mut parts = format.split('%');
    // Skip each specifier, from its '%' to its conversion letter.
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

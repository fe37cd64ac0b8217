// SPDX-License-Identifier: GPL-2.0-or-later
//! Reduces an agent's meta-data to the subset of XML that the `xml` crate accepts.
//!
//! That parser refuses document type declarations and foreign encodings, which no CIB or message needs. Agents
//! print both, and Pacemaker's libxml2 accepts them. The declaration is skipped, never interpreted: no DTD is read
//! and no entity is expanded. Line numbers are preserved for error messages. Grammar: XML 1.0, section 2.8.

/// Returns `text` without its encoding and document type declarations. If it had a document type, references to that
/// type's entities become literal text. Anything malformed is left for the parser to report.
pub(super) fn simplify(text: &str) -> String {
    let mut simple = String::with_capacity(text.len());
    let mut rest = text.trim_start_matches(|c: char| c == '\u{feff}' || c.is_whitespace()).trim_end();
    // The output was decoded as UTF-8 with replacement characters, whatever it declares. Only descriptions can suffer.
    if rest.strip_prefix("<?xml").is_some_and(|after| after.starts_with(char::is_whitespace))
        && let Some((declaration, after)) = split_opaque(rest)
    {
        blank_out(declaration, &mut simple);
        rest = after;
    }
    loop {
        let (blanks, markup) = rest.split_at(rest.len() - rest.trim_start().len());
        simple.push_str(blanks);
        if let Some((opaque, after)) = split_opaque(markup) {
            simple.push_str(opaque);
            rest = after;
        } else if let Some((doctype, after)) = split_doctype(markup) {
            blank_out(doctype, &mut simple);
            escape_entities(after, &mut simple);
            return simple;
        } else {
            return simple + markup;
        }
    }
}

/// Splits off a leading comment, processing instruction or CDATA section, in which no character is markup.
/// One that is not closed extends to the end of the text.
fn split_opaque(text: &str) -> Option<(&str, &str)> {
    let kinds = [("<!--", "-->"), ("<?", "?>"), ("<![CDATA[", "]]>")];
    let (inside, close) = kinds.iter().find_map(|(open, close)| Some((text.strip_prefix(open)?, close)))?;
    let after = inside.split_once(close).map_or("", |(_, after)| after);
    Some(text.split_at(text.len() - after.len()))
}

/// Splits off a leading document type declaration, including its internal subset. `None` if it is not closed.
fn split_doctype(text: &str) -> Option<(&str, &str)> {
    let mut rest = text.strip_prefix("<!DOCTYPE")?;
    let mut in_subset = false;
    loop {
        if let Some((_, after)) = split_opaque(rest) {
            rest = after;
            continue;
        }
        let mut chars = rest.chars();
        let next = chars.next()?;
        rest = chars.as_str();
        match next {
            '"' | '\'' => rest = rest.split_once(next)?.1,
            '[' => in_subset = true,
            ']' => in_subset = false,
            '>' if !in_subset => return Some(text.split_at(text.len() - rest.len())),
            _ => {}
        }
    }
}

fn blank_out(text: &str, simple: &mut String) {
    simple.extend(text.chars().map(|c| if c == '\n' { c } else { ' ' }));
}

/// Copies `rest`, turning `&name;` into `&amp;name;` unless XML itself defines the name.
fn escape_entities(mut rest: &str, simple: &mut String) {
    while let Some(next) = rest.chars().next() {
        let (piece, after) = split_opaque(rest).unwrap_or_else(|| rest.split_at(next.len_utf8()));
        simple.push_str(if piece == "&" && names_entity(after) { "&amp;" } else { piece });
        rest = after;
    }
}

fn names_entity(text: &str) -> bool {
    let after = text.trim_start_matches(|c: char| c.is_alphanumeric() || matches!(c, '_' | ':' | '.' | '-'));
    let (name, _) = text.split_at(text.len() - after.len());
    after.starts_with(';') && !matches!(name, "" | "lt" | "gt" | "amp" | "quot" | "apos")
}

#[cfg(test)]
mod tests {
    use crate::Description;

    fn long(prolog: &str, text: &str) -> Result<String, String> {
        let document =
            format!("{prolog}<resource-agent name='x'><longdesc>{text}</longdesc></resource-agent>");
        Description::parse(&document).map(|agent| agent.long.unwrap()).map_err(|error| error.to_string())
    }

    #[test]
    fn usual_prologs_are_skipped() {
        for prolog in [
            "<?xml version=\"1.0\"?>\n<!DOCTYPE resource-agent SYSTEM \"ra-api-1.dtd\">\n",
            "<!DOCTYPE resource-agent>",
            "<!DOCTYPE resource-agent PUBLIC '-//x//y' 'a>b[.dtd' >",
            "<!-- <!DOCTYPE a [ -->\n<?style x?><!DOCTYPE resource-agent []><!-- it's -->",
            "<!DOCTYPE resource-agent [\n<!ELEMENT a (b)><!-- it's ]> --><?p ]>\"?>\n<!ENTITY e ']><!--'>%p;\n] >",
            "\u{feff}<?xml version='1.0' encoding='UTF-8' standalone='no'?>",
            "\n  <?xml version='1.0' encoding='ISO-8859-1'?>",
            "<?xml version='1.0' encoding='utf8'?>",
            "<?xml version='1.0' encoding='US-ASCII'?>",
            "<?xml-stylesheet href='a.xsl'?>",
        ] {
            assert_eq!(long(prolog, "é &lt;&#65;").as_deref(), Ok("é <A"), "{prolog}");
        }
    }

    #[test]
    fn entities_stay_literal_text() {
        let prolog =
            "<!DOCTYPE resource-agent [<!ENTITY a 'x'><!ENTITY b '&a;&a;'><!ENTITY c SYSTEM 'Cargo.toml'>]>";
        assert_eq!(long(prolog, "&b; &c; &amp; <![CDATA[&a;]]>").as_deref(), Ok("&b; &c; & &a;"));
        assert!(long(prolog, "a & b").unwrap_err().contains("malformed reference"));
        assert!(long("", "&b;").unwrap_err().contains("malformed reference"));
    }

    #[test]
    fn errors_keep_their_line() {
        let error = long("<?xml version='1.0'?>\n<!DOCTYPE resource-agent [\n]>\n", "\n</a>").unwrap_err();
        assert!(error.contains("line 5, column 1"), "{error}");
    }

    #[test]
    fn malformed_prologs_are_refused() {
        for prolog in [
            "<!DOCTYPE a [",
            "<!DOCTYPE a SYSTEM \"x>",
            "<!DOCTYPE a [<!-- ]>",
            "<!DOCTYPE a><!DOCTYPE a>",
            "<?xml version='1.0'",
        ] {
            assert!(long(prolog, "x").is_err(), "{prolog}");
        }
    }
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! Compares XPath results with libxml2 on generated expressions.
//!
//! Needs `xmllint` (Debian's libxml2-utils).

use crate::{Element, Limits, TextPolicy, Value, XPath, parse_with};
use rng::Rng;
use std::io::Write;
use std::process::{Command, Stdio};

/// A CIB with something of everything: comments, text, elements without ids, the same ids at several places.
const CIB: &str = r#"<cib epoch="12" num_updates="3" admin_epoch="0" have-quorum="1" xml:lang="en-US">
  <!-- by hand -->
  <configuration>
    <crm_config><cluster_property_set id="opts" score="-5"><nvpair id="o1" name="stonith-enabled" value="true"/>
      <nvpair id="o2" name="timeout" value="20"/><nvpair id="o3" name="no-value"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"><!-- two --></node><node id="10" uname="N1"/></nodes>
    <resources><group id="g"><primitive id="a" class="ocf" type="Dummy"><operations><op id="a-m" name="monitor"
      interval="10"/><op id="a-s" name="start" interval="0"/></operations></primitive><primitive id="b" class="ocf"
      type="IPaddr2"/></group><clone id="c"><primitive id="a" class="stonith"/></clone></resources>
    <constraints><rsc_location id="l" rsc="a" node="n1" score="INFINITY"/><rsc_order id="o" first="a" then="b"/></constraints>
  </configuration>
  <status><node_state id="1" uname="n1" crmd="online"><lrm id="1"><lrm_resources><lrm_resource id="a"><lrm_rsc_op
    id="a_last_0" operation="start" rc-code="0" call-id="5" interval="0"/><lrm_rsc_op id="a_monitor_10" operation="monitor"
    rc-code="7" call-id="6" interval="10"/></lrm_resource><lrm_resource id="b"><lrm_rsc_op id="b_last_0" operation="stop"
    rc-code="0" call-id="11" interval="0"/></lrm_resource></lrm_resources></lrm></node_state><node_state id="2" uname="n2"
    crmd="offline"><lrm id="2"><lrm_resources/></lrm><transient_attributes id="2"><instance_attributes id="s-2"><nvpair
    id="s-2-x" name="x" value=" 1 "/>text<!-- in --> more </instance_attributes></transient_attributes></node_state></status>
</cib>
"#;

fn word<'a>(rng: &mut Rng, of: &[&'a str]) -> &'a str {
    rng.one_of::<&str>(of)
}

const AXES: [&str; 12] = [
    "ancestor",
    "ancestor-or-self",
    "attribute",
    "child",
    "descendant",
    "descendant-or-self",
    "following",
    "following-sibling",
    "parent",
    "preceding",
    "preceding-sibling",
    "self",
];
const TESTS: [&str; 22] = [
    "*",
    "*",
    "node()",
    "text()",
    "comment()",
    "cib",
    "configuration",
    "status",
    "nvpair",
    "node",
    "primitive",
    "group",
    "op",
    "node_state",
    "lrm",
    "lrm_resource",
    "lrm_rsc_op",
    "id",
    "name",
    "crm_config",
    "processing-instruction()",
    "nodes",
];
const ATTRIBUTES: [&str; 11] =
    ["id", "name", "value", "uname", "type", "class", "rc-code", "interval", "call-id", "score", "*"];
const VALUES: [&str; 16] = [
    "'1'",
    "'a'",
    "\"n1\"",
    "'start'",
    "'monitor'",
    "'0'",
    "'10'",
    "''",
    "'ocf'",
    "0",
    "7",
    "10",
    "-5",
    "2.5",
    "1 div 0",
    "'x'",
];
const COMPARISONS: [&str; 6] = ["=", "!=", "<", "<=", ">", ">="];

/// An expression that selects nodes.
fn nodes(rng: &mut Rng, depth: usize) -> String {
    if depth == 0 {
        return format!("@{}", word(rng, &ATTRIBUTES));
    }
    match rng.below(14) {
        0 => format!("{} | {}", nodes(rng, depth - 1), nodes(rng, depth - 1)),
        1 => format!("({})[{}]", nodes(rng, depth - 1), condition(rng, depth - 1)),
        2 => format!("({})/{}", nodes(rng, depth - 1), steps(rng, depth - 1)),
        3 => format!("({})//{}", nodes(rng, depth - 1), steps(rng, depth - 1)),
        4..8 => format!("//{}", steps(rng, depth)),
        8 => format!("/cib/{}", steps(rng, depth)),
        9 => format!("/{}", steps(rng, depth)),
        10 => word(rng, &["/", ".", "..", "//.", "/cib/..", "//@*", "//*"]).to_owned(),
        _ => steps(rng, depth),
    }
}

fn steps(rng: &mut Rng, depth: usize) -> String {
    let mut path = step(rng, depth);
    for _ in 0..rng.below(3) {
        path += word(rng, &["/", "/", "//"]);
        path += &step(rng, depth);
    }
    path
}

fn step(rng: &mut Rng, depth: usize) -> String {
    let mut step = match rng.below(10) {
        0..4 => word(rng, &TESTS).to_owned(),
        4..7 => format!("{}::{}", word(rng, &AXES), word(rng, &TESTS)),
        7 => return word(rng, &[".", ".."]).to_owned(),
        8 => format!("@{}", word(rng, &ATTRIBUTES)),
        _ => format!("attribute::{}", word(rng, &ATTRIBUTES)),
    };
    for _ in 0..rng.below(3).min(depth) {
        step += &format!("[{}]", condition(rng, depth - 1));
    }
    step
}

/// Generates a predicate.
fn condition(rng: &mut Rng, depth: usize) -> String {
    match rng.below(9) {
        0 => word(rng, &["1", "2", "last()", "last()-1", "position()<3", "position() mod 2 = 1", "0", "1.5"])
            .to_owned(),
        1 => nodes(rng, depth),
        2 | 3 => format!("@{}={}", word(rng, &ATTRIBUTES), word(rng, &VALUES)),
        _ => truth(rng, depth),
    }
}

fn truth(rng: &mut Rng, depth: usize) -> String {
    if depth == 0 {
        return format!("@{} {} {}", word(rng, &ATTRIBUTES), word(rng, &COMPARISONS), word(rng, &VALUES));
    }
    match rng.below(9) {
        0 => format!("not({})", condition(rng, depth - 1)),
        1 => format!("{} and {}", truth(rng, depth - 1), truth(rng, depth - 1)),
        2 => format!("({} or {})", truth(rng, depth - 1), truth(rng, depth - 1)),
        3 => format!("contains({}, {})", text(rng, depth - 1), text(rng, depth - 1)),
        4 => format!("starts-with({}, {})", text(rng, depth - 1), text(rng, depth - 1)),
        5 => format!("boolean({})", nodes(rng, depth - 1)),
        6 => format!("lang({})", word(rng, &["'en'", "'EN-us'", "'de'", "''"])),
        7 => format!("{} {} {}", any(rng, depth - 1), word(rng, &COMPARISONS), any(rng, depth - 1)),
        _ => format!("{} {} {}", number(rng, depth - 1), word(rng, &COMPARISONS), number(rng, depth - 1)),
    }
}

fn number(rng: &mut Rng, depth: usize) -> String {
    if depth == 0 {
        return word(
            rng,
            &["0", "1", "-1", "2.5", "position()", "last()", "number(@id)", "-(3)", "007", ".5"],
        )
        .to_owned();
    }
    match rng.below(9) {
        0 => format!("count({})", nodes(rng, depth - 1)),
        1 => format!("sum({})", nodes(rng, depth - 1)),
        2 => format!("string-length({})", text(rng, depth - 1)),
        3 => format!(
            "({} {} {})",
            number(rng, depth - 1),
            word(rng, &["+", "-", "*", "div", "mod"]),
            number(rng, depth - 1)
        ),
        4 => format!("{}({})", word(rng, &["floor", "ceiling", "round"]), number(rng, depth - 1)),
        5 => format!("number({})", any(rng, depth - 1)),
        6 => format!("-{}", number(rng, depth - 1)),
        _ => number(rng, 0),
    }
}

fn text(rng: &mut Rng, depth: usize) -> String {
    if depth == 0 {
        return word(rng, &["'a'", "''", "@id", "@name", "name()", "'n1'", "string(@value)", "' x  y '"])
            .to_owned();
    }
    match rng.below(10) {
        0 => format!("concat({}, {})", text(rng, depth - 1), any(rng, depth - 1)),
        1 => format!("substring({}, {})", text(rng, depth - 1), number(rng, depth - 1)),
        2 => format!(
            "substring({}, {}, {})",
            text(rng, depth - 1),
            number(rng, depth - 1),
            number(rng, depth - 1)
        ),
        3 => format!("substring-before({}, {})", text(rng, depth - 1), text(rng, depth - 1)),
        4 => format!("substring-after({}, {})", text(rng, depth - 1), text(rng, depth - 1)),
        5 => format!("normalize-space({})", text(rng, depth - 1)),
        6 => {
            format!("translate({}, {}, {})", text(rng, depth - 1), text(rng, depth - 1), text(rng, depth - 1))
        }
        7 => format!("{}({})", word(rng, &["name", "local-name"]), nodes(rng, depth - 1)),
        8 => format!("string({})", any(rng, depth - 1)),
        _ => text(rng, 0),
    }
}

fn any(rng: &mut Rng, depth: usize) -> String {
    match rng.below(4) {
        0 => nodes(rng, depth),
        1 => number(rng, depth),
        2 => text(rng, depth),
        _ => format!("({})", truth(rng, depth)),
    }
}

/// The longest expression that `xmllint` reads.
const LONGEST: usize = 390;

/// Wrappers that reduce a node-set expression `E` to a short string.
const QUESTIONS: [&str; 6] = [
    "string(count(E))",
    "concat(name(E), ' ', (E)/@id)",
    "concat(count((E)/ancestor::node()), ' ', count((E)/preceding::node()))",
    "concat(name((E)[last()]), ' ', (E)[last()]/@id)",
    "substring(normalize-space(string(E)), 1, 30)",
    "string(sum((E)/@interval) + count((E)/@*))",
];

/// `xmllint`'s answers: a text, or nothing where it says that the expression is wrong.
fn theirs(questions: &[String]) -> Vec<Option<String>> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), CIB).unwrap();
    let mut child = Command::new("xmllint")
        .arg("--shell")
        .arg(file.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut input = child.stdin.take().unwrap();
    let script: String = questions.iter().map(|question| format!("xpath {question}\n")).collect();
    let writer = std::thread::spawn(move || input.write_all(script.as_bytes()));
    let output = child.wait_with_output().unwrap();
    writer.join().unwrap().unwrap();
    let output = String::from_utf8_lossy(&output.stdout).into_owned();
    let answers = output.split("/ > ").filter_map(|answer| answer.strip_prefix("Object is "));
    answers
        .map(|answer| answer.strip_prefix("a string : ").map(|text| text.trim_end_matches('\n').to_owned()))
        .collect()
}

fn ours(tree: &Element, question: &str) -> Option<String> {
    match XPath::parse(question).and_then(|xpath| xpath.evaluate_at_document(tree)) {
        Ok(Value::String(text)) => Some(text),
        Ok(other) => panic!("{question} gives {other:?}"),
        Err(_) => None,
    }
}

fn compare(questions: &[String]) {
    let tree = parse_with(CIB, TextPolicy::Keep, Limits::default()).unwrap();
    let theirs = theirs(questions);
    assert_eq!(theirs.len(), questions.len(), "xmllint did not answer everything");
    let mut wrong = 0;
    for (question, theirs) in questions.iter().zip(&theirs) {
        let ours = ours(&tree, question);
        if ours != *theirs {
            wrong += 1;
            if wrong < 20 {
                eprintln!("{question}\n  ours:    {ours:?}\n  libxml2: {theirs:?}");
            }
        }
    }
    assert_eq!(wrong, 0, "of {} answers", questions.len());
    let given = theirs.iter().flatten().filter(|answer| !answer.is_empty() && *answer != "0").count();
    assert!(given * 8 > questions.len(), "only {given} of {} questions have an answer", questions.len());
}

fn is_here() -> bool {
    dev_support::installed("xmllint", "libxml2-utils")
}

#[test]
fn paths_find_the_same() {
    if !is_here() {
        return;
    }
    let mut rng = Rng::new(0x9E37_79B9_7F4A_7C15);
    let mut questions = Vec::new();
    while questions.len() < 6_000 {
        let depth = 1 + rng.below(3);
        let expression = nodes(&mut rng, depth);
        questions.extend(QUESTIONS.iter().map(|question| question.replace('E', &expression)));
        questions.retain(|question| question.len() < LONGEST);
    }
    compare(&questions);
}

#[test]
fn values_are_the_same() {
    if !is_here() {
        return;
    }
    let mut rng = Rng::new(0x2545_F491_4F6C_DD1D);
    let mut question = || {
        let depth = 1 + rng.below(4);
        let value = match rng.below(3) {
            0 => number(&mut rng, depth),
            1 => text(&mut rng, depth),
            _ => truth(&mut rng, depth),
        };
        // Somewhere in the tree, so that the context counts.
        let place = word(
            &mut rng,
            &["", "", "//node_state[2]//nvpair/", "//op/@name/", "//comment()/", "//primitive/"],
        );
        match place {
            // At its prompt, there is no position.
            "" if !value.contains("position()") && !value.contains("last()") => {
                format!("substring(normalize-space(string({value})), 1, 14)")
            }
            _ => format!("string(count({place}.[string({value}) = '1' or {value}]))"),
        }
    };
    let mut questions: Vec<String> = (0..5_000).map(|_| question()).collect();
    questions.retain(|question| question.len() < LONGEST);
    compare(&questions);
}

/// libxml2 reads `@a ore` as `@a or e`, and `1 div- 0` as a division. XPath 1.0 takes the longest token (section 3.7).
fn has_name_like_an_operator(expression: &str) -> bool {
    let mut names = expression.split(|c: char| !c.is_alphanumeric() && !matches!(c, '-' | '_'));
    names.any(|name| ["or", "and", "div", "mod"].iter().any(|word| name.starts_with(word) && name != *word))
}

/// Whether an expression is one at all. Where only the evaluation would show that a text was taken for nodes,
/// libxml2 may not notice; so what is damaged are expressions without functions.
#[test]
fn damaged_expressions_are_judged_alike() {
    if !is_here() {
        return;
    }
    // No blanks and no words, which would split names. And prefixes are part of names with us, where libxml2 asks for
    // what they mean.
    const PIECES: [&str; 20] = [
        "/", "//", "[", "]", "(", ")", "@", "*", ".", "..", "|", "=", "!", "<", "'", "\"", "::", "-", "1",
        "$",
    ];
    let mut rng = Rng::new(0x0123_4567_89AB_CDEF);
    let mut questions = Vec::new();
    while questions.len() < 5_000 {
        let mut expression = steps(&mut rng, 1);
        if expression.contains('(') {
            continue;
        }
        for _ in 0..1 + rng.below(2) {
            let at = rng.below(expression.len() + 1);
            match rng.below(3) {
                0 => drop(expression.drain(at..(at + 1 + rng.below(3)).min(expression.len()))),
                _ => expression.insert_str(at, word(&mut rng, &PIECES)),
            }
        }
        if !has_name_like_an_operator(&expression) {
            questions.push(format!("string(count(//{expression}) >= 0)"));
        }
    }
    compare(&questions);
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of serving the manual's site.

use super::{Node, Site};
use crate::manual::Manual;
use serde_json::Value;

fn serve(node: &Node) -> Site {
    node.serve(None, |app| app.manual = Manual::in_folder(node.path("html")))
}

#[test]
fn the_site_is_served_sandboxed_and_without_a_login() {
    let node = Node::new();
    for name in ["index.html", "internals/lab.html", "css/a.css", "a.js", "a.svg", "a.png", "a.txt"] {
        node.write(&format!("html/{name}"), name);
    }
    let site = serve(&node);
    // As a sandboxed page asks.
    let cross_site = "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: no-cors\r\n";
    for (name, kind) in [
        ("internals/lab.html", "text/html"),
        ("css/a.css", "text/css"),
        ("a.js", "text/javascript"),
        ("a.svg", "image/svg+xml"),
        ("a.png", "image/png"),
        ("a.txt", "text/plain"),
    ] {
        let answer = site.get(&format!("/manual/{name}?highlight=a"), cross_site);
        assert_eq!((answer.status, answer.body.as_str()), (200, name));
        assert!(answer.head.contains(&format!("content-type: {kind}")), "{answer:?}");
        assert!(answer.head.contains("content-security-policy: sandbox allow-scripts;"), "{answer:?}");
    }
    assert_eq!(site.get("/manual/", "").body, "index.html");
    assert!(site.get("/manual", "").head.contains("location: /manual/\r\n"));
    assert!(site.get("/", "").body.contains("href=\"/manual/\""));
    assert_eq!(site.ask("POST /manual/", "", &Value::Null).status, 405);
    assert_eq!(site.get("/manual/", "Host: elsewhere.example\r\n").status, 403);
    assert_eq!(site.get("/api/v1/state", &(site.log_in("root") + cross_site)).status, 403);
}

#[test]
fn only_regular_files_inside_the_site_are_served() {
    let node = Node::new();
    for name in ["html/index.html", "html/unknown.key", "outside/secret.txt"] {
        node.write(name, "content");
    }
    std::os::unix::fs::symlink(node.path("outside/secret.txt"), node.path("html/link.txt")).unwrap();
    std::os::unix::fs::symlink(node.path("outside"), node.path("html/linked")).unwrap();
    let site = serve(&node);
    let absolute = node.path("outside/secret.txt").display().to_string();
    for name in [
        "../outside/secret.txt",
        "%2e%2e/outside/secret.txt",
        &absolute,
        "link.txt",
        "linked/secret.txt",
        "unknown.key",
    ] {
        assert_eq!(site.get(&format!("/manual/{name}"), "").status, 404, "{name}");
    }
}

#[test]
fn without_the_site_there_is_no_link() {
    let node = Node::new();
    let site = serve(&node);
    assert!(!site.get("/", "").body.contains("href=\"/manual/\""));
    let answer = site.get("/manual/", "");
    assert!(answer.status == 404 && answer.body.contains("the manual is not installed"), "{answer:?}");
}

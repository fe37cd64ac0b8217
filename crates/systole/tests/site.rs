// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests the manual's site in a real browser. Only a machine with a browser compiles the site's builder for that.

use crate::browser::Browser;
use crate::web::Server;
use anyhow::{Result, ensure};
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(60);

#[test]
fn search_finds_a_page_from_files_and_through_the_web_server() -> Result<()> {
    let Some(mut browser) = Browser::start()? else { return Ok(()) };
    let site = tempfile::tempdir()?;
    let mut builder = dev_support::cargo();
    builder.args(["run", "--locked", "--manifest-path", "site/Cargo.toml", "--", "."]).arg(site.path());
    dev_support::output(&mut builder)?;

    browser.resize(1280, 800)?;
    search(&mut browser, &format!("file://{}/", site.path().display()))?;

    let server = Server::start(&[&format!("--manual={}", site.path().display())])?;
    browser.open(&server.link())?;
    browser.read("#account", "live")?;
    browser.read("#top a", "Manual")?;
    let root = browser.find("document.querySelector('#top a').href")?;
    search(&mut browser, root.as_str().unwrap_or_default())?;
    ensure!(browser.find("origin")? == "null", "the manual shares the origin of the session");
    let request = browser.find("fetch('/api/v1/session').then(() => 'sent', () => 'blocked')")?;
    ensure!(request == "blocked", "the manual's scripts can use the API");

    browser.resize(390, 800)?;
    browser.open(&format!("{}options.html", root.as_str().unwrap_or_default()))?;
    browser.read("main h1", "Option")?;
    let scrolls = "((box) => box.scrollWidth > box.clientWidth)";
    browser.wait(&format!("[...document.querySelectorAll('.table-wrapper')].some({scrolls})"), PATIENCE)?;
    ensure!(
        browser.find(&format!("{scrolls}(document.querySelector('.content'))"))? == false,
        "the page is too wide"
    );
    ensure!(browser.errors().is_empty(), "{:?}", browser.errors());
    Ok(())
}

/// Searches from a page in a subfolder of the site at `root`, and follows a result.
fn search(browser: &mut Browser, root: &str) -> Result<()> {
    browser.open(&format!("{root}internals/lab.html"))?;
    browser.read("#mdbook-sidebar a", "Troubleshooting")?;
    browser.wait("document.readyState === 'complete'", PATIENCE)?;
    browser.click("#mdbook-search-toggle", "")?;
    browser.fill("#mdbook-searchbar", "nginx")?;
    // It searches when a key is released.
    browser.find("document.activeElement.dispatchEvent(new KeyboardEvent('keyup'))")?;
    browser.click("#mdbook-searchresults a", "Behind nginx")?;
    browser.read("main h1", "Web interface")?;
    let url = browser.find("location.href")?;
    ensure!(url == format!("{root}web.html?highlight=nginx#behind-nginx"), "{url}");
    Ok(())
}

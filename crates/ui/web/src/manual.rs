// SPDX-License-Identifier: GPL-2.0-or-later
//! Serves the installed site of the manual. It needs no login, since it is the same on every machine.
//!
//! Its scripts are mdBook's, and must not act for a user who is logged in. So its pages are sandboxed: browsers give them an origin
//! of their own (<https://www.w3.org/TR/CSP3/#directive-sandbox>), from which the API accepts no request.

use crate::app::App;
use crate::reply::{ApiError, Content, Reply};
use hyper::body::Bytes;
use hyper::header::{CONTENT_SECURITY_POLICY, HeaderValue, LOCATION};
use hyper::{Method, Response, StatusCode};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

/// The site's URL.
pub const ROOT: &str = "/manual/";
const INDEX: &str = "index.html";
/// Maximum size of all files together, about ten times that of the real site.
const BYTES_MAX: u64 = 64 << 20;
const POLICY: &str = "sandbox allow-scripts; default-src 'none'; script-src 'self' 'unsafe-inline'; \
                      style-src 'self' 'unsafe-inline'; img-src 'self' data:; base-uri 'none'; form-action 'none'; \
                      frame-ancestors 'none'";

/// Content types and contents, by path in the site.
type Files = BTreeMap<String, (&'static str, Bytes)>;

/// The site in a folder.
pub struct Manual {
    folder: PathBuf,
    /// The folder had a first page when the server started.
    is_installed: bool,
    /// Read at the first request. So no request names a file, and slow clients share one copy.
    files: OnceLock<io::Result<Files>>,
}

impl Manual {
    pub fn in_folder(folder: PathBuf) -> Manual {
        Manual { is_installed: folder.join(INDEX).is_file(), folder, files: OnceLock::new() }
    }

    /// The site that was installed with this program, which is in `PREFIX/sbin`.
    pub fn of_program() -> Manual {
        let program = std::env::current_exe().unwrap_or_default();
        let prefix = program.ancestors().nth(2).unwrap_or(Path::new("/usr"));
        Manual::in_folder(prefix.join("share/doc/systole/html"))
    }

    pub fn is_installed(&self) -> bool {
        self.is_installed
    }

    fn files(&self) -> &io::Result<Files> {
        self.files.get_or_init(|| read(&self.folder, BYTES_MAX))
    }
}

/// Whether a URL's path is the site's, with or without the final slash.
pub fn has_path(path: &str) -> bool {
    path.starts_with(ROOT) || path == ROOT.trim_end_matches('/')
}

/// Answers a request for which [`has_path`] holds.
pub async fn response(app: &Arc<App>, method: &Method, path: &str) -> Result<Response<Content>, ApiError> {
    if method != Method::GET {
        return Err(ApiError::new(StatusCode::METHOD_NOT_ALLOWED, format!("{path} takes GET, not {method}")));
    }
    if !app.manual.is_installed {
        let why = "the manual is not installed on this node: install the package with its documentation, or \
                   start the server with --manual=FOLDER";
        return Err(ApiError::new(StatusCode::NOT_FOUND, why));
    }
    let Some(name) = path.strip_prefix(ROOT) else { return Ok(redirect_to_root()) };
    if app.manual.files.get().is_none() {
        let shared = Arc::clone(app);
        app.run_blocking(move || {
            shared.manual.files();
        })
        .await?;
    }
    let files = app.manual.files().as_ref().map_err(|error| {
        ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, format!("cannot read the manual: {error}"))
    })?;
    let (kind, content) = files.get(if name.is_empty() { INDEX } else { name }).ok_or_else(|| {
        ApiError::new(StatusCode::NOT_FOUND, format!("the manual has no {name}: see {ROOT}"))
    })?;
    let mut response = Reply::whole(kind, content.clone()).into_response();
    let headers = response.headers_mut();
    headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    // To a sandboxed page, its own styles and scripts are of another origin.
    headers.insert("cross-origin-resource-policy", HeaderValue::from_static("cross-origin"));
    Ok(response)
}

/// The pages' links are relative, and need the final slash.
fn redirect_to_root() -> Response<Content> {
    let reply = Reply { status: StatusCode::PERMANENT_REDIRECT, ..Reply::whole("text/plain", ROOT) };
    let mut response = reply.into_response();
    response.headers_mut().insert(LOCATION, HeaderValue::from_static(ROOT));
    response
}

/// Reads the regular files of known types, up to `limit` bytes in total. It follows no symbolic link inside the folder.
fn read(site: &Path, limit: u64) -> io::Result<Files> {
    let (mut files, mut left) = (Files::new(), limit);
    let mut folders = vec![String::new()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(site.join(&folder))? {
            let entry = entry?;
            let (name, file_type) = (format!("{folder}{}", entry.file_name().display()), entry.file_type()?);
            if file_type.is_dir() {
                folders.push(name + "/");
            } else if file_type.is_file()
                && let Some(kind) = content_type(&name)
            {
                let mut content = Vec::new();
                let size = File::open(entry.path())?.take(left + 1).read_to_end(&mut content)?;
                let too_large = || io::Error::other(format!("its files exceed {limit} bytes"));
                left = left.checked_sub(size as u64).ok_or_else(too_large)?;
                content.shrink_to_fit();
                files.insert(name, (kind, content.into()));
            }
        }
    }
    Ok(files)
}

fn content_type(name: &str) -> Option<&'static str> {
    Some(match name.rsplit_once('.')?.1 {
        "html" => "text/html; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "txt" => "text/plain; charset=utf-8",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_limit_applies_to_all_files_together() {
        let site = tempfile::tempdir().unwrap();
        for name in ["a.html", "b.css"] {
            fs::write(site.path().join(name), "12345").unwrap();
        }
        assert_eq!(read(site.path(), 10).unwrap().len(), 2);
        assert_eq!(read(site.path(), 9).unwrap_err().to_string(), "its files exceed 9 bytes");
    }
}

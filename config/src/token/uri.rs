//! PKCS#11 URIs (RFC 7512).

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use percent_encoding::percent_decode_str;

use crate::{
    secrets::{Secret, credential, read_secret},
    token_error::TokenError,
};

pub const SCHEME: &str = "pkcs11:";
const PATH: [&str; 13] = [
    "token",
    "manufacturer",
    "model",
    "serial",
    "slot-id",
    "slot-description",
    "slot-manufacturer",
    "library-manufacturer",
    "library-description",
    "library-version",
    "object",
    "id",
    "type",
];
const QUERY: [&str; 4] = ["module-path", "module-name", "pin-source", "pin-value"];
/// It offers the tokens of all modules that the system has registered.
const DEFAULT_MODULE: &str = "p11-kit-proxy.so";

/// Not `Debug`, because it may hold a PIN.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Uri {
    attributes: BTreeMap<&'static str, Vec<u8>>,
    /// What `pin-source` is relative to.
    directory: PathBuf,
}

impl Uri {
    pub fn parse(text: &str, directory: &Path) -> Result<Self, TokenError> {
        let rest = text
            .trim()
            .strip_prefix(SCHEME)
            .ok_or_else(|| TokenError::Uri("lacks its scheme".into()))?;
        let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
        let mut attributes = BTreeMap::new();
        for (at, part) in path
            .split(';')
            .chain(query.split('&'))
            .map(str::trim)
            .filter(|part| !part.is_empty())
            .enumerate()
        {
            let known = part.split_once('=').and_then(|(name, value)| {
                Some((PATH.into_iter().chain(QUERY).find(|known| *known == name)?, value))
            });
            let (name, value) = known.ok_or_else(|| {
                TokenError::Uri(format!("has an unknown attribute at position {}", at + 1))
            })?;
            // It would be tried as part of the PIN, or shown as part of a path.
            if QUERY.iter().any(|other| value.contains(&format!("{other}="))) {
                return Err(TokenError::Uri(format!("lacks a ? or & after {name}")));
            }
            if attributes.insert(name, percent_decode_str(value).collect()).is_some() {
                return Err(TokenError::Uri(format!("has {name} twice")));
            }
        }
        Ok(Self { attributes, directory: directory.into() })
    }

    pub fn get(&self, name: &str) -> Option<Vec<u8>> {
        self.attributes.get(name).cloned()
    }

    fn text(&self, name: &str) -> Option<String> {
        Some(String::from_utf8_lossy(self.attributes.get(name)?).into())
    }

    pub fn allows(&self, name: &str, value: &str) -> bool {
        self.text(name).is_none_or(|wanted| wanted.trim_end() == value.trim_end())
    }

    /// With only `module-name`, the system's registered modules are searched.
    pub fn module(&self) -> PathBuf {
        let path = PathBuf::from(self.text("module-path").unwrap_or(DEFAULT_MODULE.into()));
        // A process initialises a module once, whatever names it has.
        path.canonicalize().ok().filter(|_| path.is_absolute()).unwrap_or(path)
    }

    /// A file is read at each login, so that a running node learns a new PIN.
    pub fn pin(&self) -> Result<Option<Secret>, TokenError> {
        if let Some(pin) = self.text("pin-value") {
            return Ok(Some(pin.into()));
        }
        let file = self
            .text("pin-source")
            .map(|source| self.directory.join(source.trim_start_matches("file:")));
        let read = |file: PathBuf| {
            read_secret(&file).map_err(|problem| TokenError::PinFile(problem.to_string()))
        };
        file.or_else(|| credential("pin")).map(read).transpose()
    }
}

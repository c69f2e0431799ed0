//! Who may read the private records that a node's organisation holds.

use std::{collections::BTreeSet, path::PathBuf};

use minidlt_protocol::registry::Role;

use crate::{
    error::Problem,
    raw::{RawFlag, RawPrivate, RawReaders},
    recipient::Recipient,
    user::ARCHIVE_CERTIFICATE,
};

/// How a node shows private records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrivateReading {
    pub readers: Readers,
    /// Whether the log tells who reads which record.
    pub log_reads: bool,
    /// To whom secrets are encrypted for an archive.
    pub archive_to: Option<Recipient>,
}

/// The members of the node's organisation that may read private records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Readers {
    Everybody,
    /// Users with one of these roles.
    With(BTreeSet<Role>),
}

const EVERYBODY: &str = "everybody";

impl RawPrivate {
    /// Checks the settings. An error names the key that is wrong. `path` resolves the path under a
    /// key.
    pub(crate) fn check(
        self,
        path: impl Fn(&str, &str) -> PathBuf,
    ) -> Result<PrivateReading, (&'static str, Problem)> {
        let readers = self.readers.check().map_err(|problem| ("private.readers", problem))?;
        let log_reads = self.log_reads.check().map_err(|problem| ("private.log_reads", problem))?;
        let key = "private.archive_to";
        let usual = || Some(path(key, ARCHIVE_CERTIFICATE)).filter(|file| file.exists());
        let certificate = self.archive_to.map(|text| path(key, &text)).or_else(usual);
        let archive_to = certificate.as_deref().map(Recipient::read).transpose();
        Ok(PrivateReading {
            readers,
            log_reads,
            archive_to: archive_to.map_err(|problem| (key, problem))?,
        })
    }
}

impl RawReaders {
    fn check(self) -> Result<Readers, Problem> {
        let roles = match self {
            Self::Text(text) if text == EVERYBODY => return Ok(Readers::Everybody),
            // An environment variable has the list as text, with or without brackets.
            Self::Text(text) => {
                text.trim_matches(['[', ']']).split(',').map(|one| one.trim().to_owned()).collect()
            }
            Self::Roles(roles) => roles,
        };
        // A role of the network's own grants nothing.
        let role = |text: String| {
            text.parse().ok().filter(|role: &Role| !role.is_own()).ok_or(Problem::Reader(text))
        };
        let roles = roles.into_iter().map(role).collect::<Result<BTreeSet<Role>, Problem>>()?;
        if roles.is_empty() { Err(Problem::Reader("[]".into())) } else { Ok(Readers::With(roles)) }
    }
}

impl RawFlag {
    pub(crate) fn check(self) -> Result<bool, Problem> {
        match self {
            Self::Flag(flag) => Ok(flag),
            Self::Text(text) => text.parse().map_err(|_| Problem::Flag(text)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn readers_are_everybody_or_some_roles() {
        let text = |text: &str| RawReaders::Text(text.into()).check();
        assert_eq!(text("everybody").unwrap(), Readers::Everybody);
        let both = Readers::With([Role::Admin, Role::Auditor].into());
        assert_eq!(text("[auditor, admin]").unwrap(), both);
        assert_eq!(
            RawReaders::Roles(vec!["admin".into(), "auditor".into()]).check().unwrap(),
            both
        );
        for bad in ["nobody", "", "auditor,reader", "peer"] {
            assert!(matches!(text(bad), Err(Problem::Reader(_))), "{bad}");
        }
        assert!(matches!(RawReaders::Roles(vec![]).check(), Err(Problem::Reader(_))));
    }
}

//! The private records and logins in an archive: compared with the inventory, and put back into a
//! node.

mod logins;
mod restore;
mod verify;

use std::path::{Path, PathBuf};

use minidlt_client::{archive::PrivateReader, counted};
use minidlt_config::RecipientKey;
use minidlt_protocol::types::Name;
use thiserror::Error;

pub use self::{
    restore::PrivateBackup,
    verify::{copies, verify},
};
use crate::failure::Failure;

#[derive(Debug, Error)]
#[error("--private-key: only an archive has private records, and this is not an archive")]
pub struct NoArchive;

#[derive(Debug, Error)]
#[error("{} has no private records for this --private-key; it must be the key of the certificate \
         that minidlt archive used", .0.display())]
struct WrongKey(PathBuf);

/// A reader for each organisation that has archived to this key. There is at least one.
fn readers<'a>(directory: &Path, key: &'a RecipientKey) -> Result<Vec<PrivateReader<'a>>, Failure> {
    let mut organisations = PrivateReader::organisations(directory, key)?;
    if organisations.is_empty() {
        return Err(Failure::usage(WrongKey(directory.into())));
    }
    organisations.sort();
    Ok(organisations
        .iter()
        .filter_map(|name: &Name| PrivateReader::open(directory, name, key))
        .collect())
}

fn amounts(records: usize, attachments: usize) -> String {
    format!("{} and {}", counted(records, "private record"), counted(attachments, "attachment"))
}

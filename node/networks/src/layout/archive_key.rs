//! The key of an organisation's archives. It stays with the CA's key, and the organisation's nodes
//! and users get its certificate.

use std::{fs, io};

use minidlt_config::{
    certificates::Authority,
    user::{ARCHIVE_CERTIFICATE, ARCHIVE_KEY, UserSettings},
};
use minidlt_protocol::types::Name;

use super::{directory::StagingDirectory, error::LayoutError};

/// Writes a new key to the directory `at`, and its certificate to that and to the `members`'.
pub fn create(
    organisation: &Name,
    at: &str,
    members: impl IntoIterator<Item = String>,
    staging: &StagingDirectory,
) -> Result<(), LayoutError> {
    // Only the key in the certificate counts, so any self-signed one will do.
    let pair = Authority::new(organisation)?;
    staging.private(&format!("{at}/{ARCHIVE_KEY}"), &pair.key_pem()?)?;

    let certificate = pair.certificate_pem()?;
    for directory in members.into_iter().chain([at.to_owned()]) {
        staging.public(&format!("{directory}/{ARCHIVE_CERTIFICATE}"), &certificate)?;
    }
    Ok(())
}

/// Gives a new user or node the certificate of the admin who enrols it, if the admin has one.
pub fn inherit(admin: &UserSettings, staging: &StagingDirectory) -> Result<(), LayoutError> {
    let path = admin.directory.join(ARCHIVE_CERTIFICATE);
    match fs::read(&path) {
        Ok(certificate) => staging.public(ARCHIVE_CERTIFICATE, &certificate),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(LayoutError::Io { path, error }),
    }
}

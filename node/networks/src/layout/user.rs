//! The directory of a user who is enrolled later: its signing key, and the addresses of the
//! network's nodes. `minidlt renew` issues its certificate.

use std::{
    fs,
    path::{Path, PathBuf},
};

use minidlt_config::{
    generate_key_of,
    user::{USER_FILE, UserFile, UserSettings},
};
use minidlt_protocol::crypto::{KeyKind, PublicKey};

use super::{
    archive_key,
    directory::{StagingDirectory, Stop},
    error::LayoutError,
    files::{CA_FILE, GENESIS_FILE, ca_of},
    members::user_file,
};

/// Writes the directory to `dir`, which must be empty or not exist. The user trusts what `admin`
/// trusts, and gets a key of the same kind, unless it has this one in a token. Returns the user's
/// public key.
pub fn lay_out_user(
    dir: &Path,
    mut file: UserFile,
    admin: &UserSettings,
    in_token: Option<PublicKey>,
) -> Result<PublicKey, LayoutError> {
    let staging = StagingDirectory::new(dir, Stop::default())?.private_itself();
    file.genesis = share(&admin.genesis_path, Path::new(GENESIS_FILE), GENESIS_FILE, &staging)?;
    file.host = Some(admin.home().clone()).filter(|host| *host != admin.identity.organisation);
    let own_ca = ca_of(&admin.identity.organisation);
    let shared =
        |ca: &Path| if ca.ends_with(&own_ca) { own_ca.as_path() } else { Path::new(CA_FILE) };
    file.ca = admin.ca.as_deref().map(|ca| share(ca, shared(ca), CA_FILE, &staging)).transpose()?;
    let public_key = match in_token {
        Some(key) => key,
        None => {
            // An admin whose key is in a token has no such file.
            let kind = if admin.key.exists() {
                admin.signing_key()?.0.public_key().kind()
            } else {
                KeyKind::default()
            };
            let key = generate_key_of(kind)?;
            staging.private(&file.key.to_string_lossy(), &key.pem)?;
            key.public_key
        }
    };
    staging.public(USER_FILE, &user_file(&file)?)?;
    archive_key::inherit(admin, &staging)?;
    staging.publish()?;
    Ok(public_key)
}

/// Users in a network's directory share its files. Elsewhere the user gets a copy, so that its
/// directory can be moved. Returns the path for the user's file.
fn share(
    file: &Path,
    in_network: &Path,
    name: &str,
    staging: &StagingDirectory,
) -> Result<PathBuf, LayoutError> {
    let io = |error| LayoutError::Io { path: file.to_owned(), error };
    let shared = Path::new("../..").join(in_network);
    if fs::canonicalize(staging.at().join(&shared)).ok()
        == Some(fs::canonicalize(file).map_err(io)?)
    {
        return Ok(shared);
    }
    staging.public(name, &fs::read(file).map_err(io)?)?;
    Ok(name.into())
}

//! The file that an organisation gives to the others when they found a network together: its CA,
//! and the public keys of its members. It contains no secrets. Which members there are, and their
//! roles, is in the network file, which all organisations share.

use std::{collections::BTreeMap, path::Path};

use minidlt_protocol::{
    crypto::PublicKey,
    types::{Name, Timestamp},
};
use serde::{Deserialize, Serialize};

use crate::{
    error::ConfigError,
    files::{MAX_FILE_BYTES, parse_yaml, read_text},
};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Founder {
    pub organisation: Name,
    pub created: Timestamp,
    /// The certificate of its CA, in PEM. Empty if it is hosted.
    pub ca: String,
    /// Only a hosted organisation has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery_key: Option<PublicKey>,
    pub nodes: BTreeMap<Name, PublicKey>,
    pub users: BTreeMap<Name, PublicKey>,
}

impl Founder {
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        parse_yaml(path, &read_text(path, MAX_FILE_BYTES)?)
    }
}

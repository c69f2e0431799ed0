//! The revoked TLS certificates of a user or node.

use std::{collections::BTreeSet, fmt, str::FromStr};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use minidlt_core::types::Timestamp;

/// 20 bytes (RFC 5280, section 4.1.2.2).
const MAX_SERIAL_DIGITS: usize = 40;

/// The revoked certificates of a member. From version 4 of the rules on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Revocations {
    /// All that were issued before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issued_before: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub serials: BTreeSet<Serial>,
}

impl Revocations {
    pub fn is_empty(&self) -> bool {
        self.issued_before.is_none() && self.serials.is_empty()
    }
}

/// A certificate's serial number, in lowercase hexadecimal without leading zeros.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(inline)]
pub struct Serial(String);

impl FromStr for Serial {
    type Err = &'static str;

    /// Reads the forms in which tools print it.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim().to_ascii_lowercase().replace([':', ' ', '-'], "");
        let text = text.trim_start_matches("serial=").trim_start_matches("0x");
        let digits = text.trim_start_matches('0');
        if text.is_empty()
            || digits.len() > MAX_SERIAL_DIGITS
            || !digits.bytes().all(|byte| byte.is_ascii_hexdigit())
        {
            return Err(
                "a serial number has up to 40 hexadecimal digits, as openssl x509 -serial prints \
                 them",
            );
        }
        Ok(Self(format!("{digits:0>1}")))
    }
}

impl TryFrom<String> for Serial {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        Some(text.parse::<Self>()?)
            .filter(|serial| serial.0 == text)
            .ok_or("write a serial number in lowercase, without separators and leading zeros")
    }
}

impl fmt::Display for Serial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

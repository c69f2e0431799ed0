//! Whether a file gets the private records that its user may read.

use minidlt_protocol::record_type::RecordType;
use serde::{Deserialize, Serialize};

use super::error::ExportError;

/// What the user has said about the private records among those that are exported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PrivateRecords {
    /// Nothing, so the first one refuses the export.
    Unstated,
    Included,
    LeftOut,
}

impl PrivateRecords {
    /// To name a type that has only private records is to ask for them.
    pub fn for_type(self, record_type: Option<&RecordType>) -> Self {
        let rules = record_type.and_then(|found| found.keyed.as_ref());
        if self == Self::Unstated && rules.is_some_and(|rules| rules.is_all_private()) {
            return Self::Included;
        }
        self
    }

    /// Returns whether a private record is written.
    pub fn admit(self) -> Result<bool, ExportError> {
        match self {
            Self::Unstated => Err(ExportError::Private),
            Self::Included => Ok(true),
            Self::LeftOut => Ok(false),
        }
    }
}

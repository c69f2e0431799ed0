//! A transaction as a user submits or proposes it.

use minidlt_protocol::{
    private::{PrivateContents, WithContent},
    transaction::{Refusal, TransactionBytes},
};

/// A submitted transaction, with the contents of its private records.
pub struct Submission {
    pub transaction: TransactionBytes,
    pub content: Option<PrivateContents>,
}

impl From<TransactionBytes> for Submission {
    fn from(transaction: TransactionBytes) -> Self {
        Self { transaction, content: None }
    }
}

impl Submission {
    /// Reads an item of a submission: a signed transaction, or a map of it and the content.
    pub fn read(bytes: &[u8]) -> Result<Self, Refusal> {
        match WithContent::read(bytes) {
            None => Ok(TransactionBytes::from(bytes.to_vec()).into()),
            Some(Ok(WithContent { transaction, content })) => {
                Ok(Self { transaction, content: Some(content) })
            }
            Some(Err(error)) => Err(Refusal::Malformed(error.to_string())),
        }
    }
}

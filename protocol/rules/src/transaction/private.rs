//! Transactions with private records, and the contents that come with them.

use serde::{Deserialize, Serialize};

use super::{Effect, Operation, Refusal, Transaction, TransactionBytes, open};
use crate::{
    private::{ContentId, CustodyChange, PrivateRecord, Share, check_root},
    registry::Registry,
};
use minidlt_core::{
    codec::{self, CodecError},
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::PrivateContent,
    types::Name,
};

/// A transaction with a private record, and the content. Only holders get it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WithContent {
    pub transaction: TransactionBytes,
    pub content: PrivateContent,
}

impl WithContent {
    /// How its encoding can begin: some programs sort keys. A transaction begins with another key.
    const BEGINNINGS: [&[u8]; 2] = [b"\xa2\x6btransaction", b"\xa2\x67content"];

    /// Decodes it. `None` if the bytes are something else, such as a transaction alone.
    pub fn read(bytes: &[u8]) -> Option<Result<Self, CodecError>> {
        let is_one = Self::BEGINNINGS.iter().any(|beginning| bytes.starts_with(beginning));
        is_one.then(|| codec::decode(bytes, MAX_BULK_TRANSACTION_BYTES))
    }

    /// The size of both, in bytes.
    pub fn size(&self) -> usize {
        self.transaction.as_slice().len() + self.content.size()
    }
}

/// The private record in a committed transaction. `None` if it holds none.
pub fn private_record(transaction: &TransactionBytes) -> Option<PrivateRecord> {
    match open(transaction.as_slice()).ok()?.1.operation {
        Operation::Private(private) => Some(*private),
        _ => None,
    }
}

impl Transaction {
    /// Whether it gives a private record to a further organisation.
    pub fn is_share(&self) -> bool {
        matches!(&self.effect, Effect::Custody(change) if matches!(**change, CustodyChange::Share(_)))
    }

    /// The content that a peer of this organisation must hold to endorse this. `None` if there is none.
    pub fn content_for(&self, organisation: &Name) -> Option<ContentId> {
        match &self.effect {
            Effect::Private(private) if private.holders.contains(organisation) => {
                Some(ContentId { record: self.id, root: private.root })
            }
            Effect::Custody(change) => match &**change {
                CustodyChange::Share(Share { record, root, with }) if with == organisation => {
                    Some(ContentId { record: *record, root: *root })
                }
                CustodyChange::Share(_) | CustodyChange::Purge(_) => None,
            },
            _ => Some(ContentId { record: self.id, root: self.documents()?.root().ok()? }),
        }
    }

    /// Checks that the content with this id is what the author signed, and that it fits its type.
    pub fn check_content(&self, id: &ContentId, content: &PrivateContent, registry: &Registry) -> Result<(), Refusal> {
        let Effect::Private(private) = &self.effect else { return Ok(check_root(&id.root, content)?) };
        private.check_content(&self.author, content)?;
        Ok(private.check_type(content, registry)?)
    }
}

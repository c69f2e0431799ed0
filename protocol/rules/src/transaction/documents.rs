//! Documents: files that belong to public records, and that every node keeps. The signed body has
//! their names, sizes and digests. The files travel and are stored as the attachments of a private
//! record are, with all organisations as holders.

use serde_json::json;

use super::{Body, Content, Operation, Refusal, Transaction};
use crate::{
    private::each,
    registry::{Explanation, NodeRole, Policy, PolicyContext, Registry},
};
use minidlt_core::{
    limits::{MAX_DOCUMENT_BYTES, MAX_ENDORSEMENTS},
    private::{Attachment, PrivateContent, check_names},
    types::{Hash, Identity, Name},
};

/// The most organisations that must confirm. The other endorsements are left for policies.
const MAX_CONFIRMATIONS: usize = MAX_ENDORSEMENTS / 2;

impl Operation {
    /// The documents of all its records.
    pub fn documents(&self) -> Vec<Attachment> {
        match self {
            Self::Record { documents, .. } => documents.clone(),
            Self::Revise(edits) => {
                edits.iter().flat_map(|edit| edit.documents.iter().cloned()).collect()
            }
            _ => vec![],
        }
    }

    /// Returns the documents of all its records, if their names, sizes and number are allowed.
    pub(super) fn checked_documents(&self) -> Result<Box<[Attachment]>, Refusal> {
        let documents = self.documents();
        check_names(&documents, |_| false)
            .map_err(|error| Refusal::Malformed(error.to_string()))?;
        if documents.iter().any(|one| one.bytes > MAX_DOCUMENT_BYTES) {
            return Err(Refusal::Malformed(format!(
                "a document has more than {MAX_DOCUMENT_BYTES} bytes"
            )));
        }
        Ok(documents.into())
    }
}

impl Body {
    /// As [`Transaction::documents`], for the transaction with this id.
    pub fn documents(&self, id: impl FnOnce() -> Hash) -> Option<PrivateContent> {
        let documents = self.operation.documents();
        (!documents.is_empty()).then(|| content(id(), &self.author, documents))
    }
}

impl Transaction {
    /// What a vault keeps for its documents. Every node derives the same. `None` if it has no
    /// documents.
    pub fn documents(&self) -> Option<PrivateContent> {
        self.has_documents().then(|| content(self.id, &self.author, self.documents.to_vec()))
    }

    pub fn has_documents(&self) -> bool {
        !self.documents.is_empty()
    }

    /// Explains whose peers have confirmed that they hold its documents. It takes more than a third
    /// of all organisations, so one of them is honest, and the others can fetch the files there.
    pub(super) fn explain_documents(&self, registry: &Registry) -> Option<Explanation> {
        if !self.has_documents() {
            return None;
        }
        let peer = NodeRole::Peer.into();
        // A host must not count once for each member that it admits.
        let hosts = || registry.voters_as(peer);
        let able = hosts().filter(|name| registry.holders(name, peer) > 0);
        let able: Vec<Name> = able.cloned().collect();
        let at_least = (hosts().count() / 3 + 1).min(able.len()).clamp(1, MAX_CONFIRMATIONS);
        let policy = Policy::AtLeast { at_least, of: each(&able, peer) };
        Some(policy.explain(&PolicyContext {
            registry,
            signers: &self.signers(registry),
            contents: &[],
        }))
    }
}

fn content(id: Hash, author: &Identity, documents: Vec<Attachment>) -> PrivateContent {
    // A content needs a field, and no file can have this name.
    let record = Content::from_json(&json!({ "/": null }));
    PrivateContent::new(author.clone(), *id.as_bytes(), record).with_attachments(documents)
}

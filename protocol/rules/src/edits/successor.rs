//! Decides whether an edit conflicts with the stored revision of its record, and makes the next
//! revision. Execution calls this for each edit.

use crate::{
    books::Moves,
    keyed::{
        Document, Edit, EditRefusal, EditVersions, Entry, Moment, RecordId, Revision,
        VersionRefusal, are_same, references, terms_of,
    },
    registry::{KeyRules, Registry},
};
use minidlt_core::{
    content::Content,
    limits::MAX_ATTACHMENTS,
    private::Attachment,
    types::{Hash, Identity, Timestamp},
};

/// One encoding of a value in CBOR is at most so many times as long as another.
const MAX_ENCODING_RATIO: u64 = 9;

/// The transaction that edits come from, and the block in which they are executed.
pub struct Origin<'a> {
    pub author: &'a Identity,
    pub transaction: Hash,
    /// The time at which the author says that the transaction was made.
    pub created: Timestamp,
    /// The end of the previous block. The state is read as of then.
    pub head: Moment,
    /// The height and the time that the new revisions get.
    pub block: Moment,
    /// The registry by which the edits were validated.
    pub registry: &'a Registry,
}

/// The revision that an edit replaces.
pub(super) struct Predecessor {
    pub revision: Revision,
    /// The SHA-256 of the encoded revision.
    pub digest: Hash,
}

/// Checks that a creation finds its key free, and that any other edit replaces the current
/// revision.
///
/// This needs no stored content. So an edit causes a large revision to be read only if the edit is
/// about as large itself.
pub(super) fn check_entry(edit: &Edit, entry: Option<&Entry>) -> Result<(), EditRefusal> {
    if entry.is_some_and(Entry::is_cancelled) {
        return Err(EditRefusal::Cancelled);
    }

    let (Some(replaces), Some(before)) = (edit.replaces, &edit.before) else {
        // The edit is a creation.
        return match entry {
            Some(entry) => Err(EditRefusal::Taken(entry.revision())),
            None => Ok(()),
        };
    };

    let Some(entry) = entry else { return Err(EditRefusal::Missing) };
    if replaces != entry.revision() {
        return Err(EditRefusal::Stale { named: replaces, found: entry.revision() });
    }
    if let Entry::Stub(stub) = entry
        && before.as_bytes().len() as u64 * MAX_ENCODING_RATIO < stub.bytes
    {
        return Err(EditRefusal::OtherContent(stub.revision));
    }
    Ok(())
}

impl Origin<'_> {
    /// Checks that the current revision has the type version, owner, consent and content that the
    /// edit states. Validation trusted these when it decided who must sign.
    pub(super) fn check_replaced(
        &self,
        id: &RecordId,
        edit: &Edit,
        versions: &EditVersions<'_>,
        current: &Revision,
    ) -> Result<(), EditRefusal> {
        // With moves, the type version is compared below, as a part of the consent.
        let has_moves = versions.after.has_moves();
        let stored_version = terms_of(current.consent.as_deref());
        if !has_moves && stored_version != versions.before.number() {
            return Err(VersionRefusal::OtherVersion(stored_version).into());
        }

        let Some(before) = &edit.before else { return Ok(()) };
        let former_consent = edit.consent.as_ref().and_then(|consent| consent.before.as_ref());
        let rules = versions.before.rules;

        let differs = *edit.owner(&self.author.organisation) != current.owner
            || (has_moves && former_consent != current.consent.as_deref())
            || !are_same(before, &current.content)
            || self.hides_links(rules, before, &current.content)
            || hides_moves(rules, id, before, &current.content);
        if differs {
            return Err(EditRefusal::OtherContent(current.revision));
        }
        Ok(())
    }

    /// Returns whether `before` encodes the current content so that its references cannot be read:
    /// `7.0` equals `7`, but is no key. All references would then count as new, and be resolved
    /// again.
    fn hides_links(&self, rules: &KeyRules, before: &Content, current: &Content) -> bool {
        self.registry.rules.binds_bare_keys()
            && before != current
            && references(rules, before).is_err()
            && references(rules, current).is_ok()
    }

    /// Returns the revision that an edit makes. It still has the links of its predecessor.
    pub(super) fn successor(
        &self,
        edit: &Edit,
        versions: &EditVersions<'_>,
        predecessor: Option<Predecessor>,
    ) -> Result<Revision, EditRefusal> {
        let previous_digest = predecessor.as_ref().map(|predecessor| predecessor.digest);
        let current = predecessor.map(|predecessor| predecessor.revision);
        let number = current.as_ref().map_or(1, |current| current.revision + 1);
        let documents = self.documents_after(edit, current.as_ref());

        let mut content = edit.content.clone();
        let mut links = Vec::new();
        if let Some(current) = current {
            // A cancellation keeps the last content.
            content.get_or_insert(current.content);
            links = current.links;
        }

        let consent = match &edit.consent {
            Some(consent) if versions.after.has_moves() => Some(consent.after.clone()),
            _ => versions.after.bare_consent(),
        };

        Ok(Revision {
            revision: number,
            owner: edit.owner(&self.author.organisation).clone(),
            cancelled: edit.content.is_none(),
            content: content.ok_or(EditRefusal::Nothing)?,
            links,
            documents,
            author: self.author.clone(),
            transaction: self.transaction,
            height: self.block.height,
            created: self.block.created,
            previous: previous_digest,
            consent: consent.map(Box::new),
        })
    }

    /// Returns the record's documents followed by the edit's, or the last [`MAX_ATTACHMENTS`] of
    /// them.
    fn documents_after(&self, edit: &Edit, current: Option<&Revision>) -> Vec<Document> {
        let mut documents = current.map(|current| current.documents.clone()).unwrap_or_default();
        for Attachment { name, bytes, sha256 } in edit.documents.iter().cloned() {
            documents.push(Document { name, bytes, sha256, transaction: self.transaction });
        }

        let excess = documents.len().saturating_sub(MAX_ATTACHMENTS);
        documents.drain(..excess);
        documents
    }
}

/// Returns whether `before` encodes the current content so that it has other moves. A move's
/// condition can tell apart two encodings of equal values.
fn hides_moves(rules: &KeyRules, id: &RecordId, before: &Content, current: &Content) -> bool {
    rules.has_conditions()
        && before != current
        && Moves::of(rules, id, before) != Moves::of(rules, id, current)
}

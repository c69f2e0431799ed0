//! The revision that an edit makes of the stored one, unless the two conflict.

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
    types::{Hash, Identity, RulesVersion, Timestamp},
};

/// One encoding of a value in CBOR is at most so many times as long as another.
const ENCODINGS_APART: u64 = 9;

/// Where edits come from, and what they meet.
pub struct Origin<'a> {
    pub author: &'a Identity,
    pub transaction: Hash,
    /// When its author says that it was made.
    pub created: Timestamp,
    /// That of the block before. The state is read as of then.
    pub head: Moment,
    pub block: Moment,
    /// The one by which the edits were checked.
    pub registry: &'a Registry,
}

/// Makes the checks that need no content. So an edit has a large revision read only if it is about
/// as large itself.
pub(crate) fn check_standing(edit: &Edit, current: Option<&Entry>) -> Result<(), EditRefusal> {
    match (current, edit.replaces.zip(edit.before.as_ref())) {
        (None, None) => Ok(()),
        (None, Some(_)) => Err(EditRefusal::Missing),
        (Some(current), _) if current.is_cancelled() => Err(EditRefusal::Cancelled),
        (Some(current), None) => Err(EditRefusal::Taken(current.revision())),
        (Some(current), Some((named, _))) if named != current.revision() => {
            Err(EditRefusal::Stale { named, found: current.revision() })
        }
        (Some(Entry::Stub(stub)), Some((_, before)))
            if before.as_bytes().len() as u64 * ENCODINGS_APART < stub.bytes =>
        {
            Err(EditRefusal::OtherContent(stub.revision))
        }
        (Some(_), Some(_)) => Ok(()),
    }
}

fn hides_moves(rules: &KeyRules, id: &RecordId, before: &Content, current: &Content) -> bool {
    rules.has_conditions()
        && before != current
        && Moves::of(rules, id, before) != Moves::of(rules, id, current)
}

impl Origin<'_> {
    /// Checks that a revision is what the edit says of it, since its signatures were judged by
    /// that.
    pub(super) fn check_replaced(
        &self,
        id: &RecordId,
        edit: &Edit,
        versions: &EditVersions<'_>,
        current: &Revision,
    ) -> Result<(), EditRefusal> {
        let has_moves = !versions.after.rules.moves.is_empty();
        let version = terms_of(current.consent.as_deref());
        if !has_moves && version != versions.before.number() {
            return Err(VersionRefusal::OtherVersion(version).into());
        }
        let Some(before) = &edit.before else { return Ok(()) };
        let consent = edit.consent.as_ref().and_then(|consent| consent.before.as_ref());
        let is_as_stated = *edit.owner(&self.author.organisation) == current.owner
            && (!has_moves || consent == current.consent.as_deref())
            && are_same(before, &current.content)
            && !self.hides_links(versions.before.rules, before, &current.content)
            && !hides_moves(versions.before.rules, id, before, &current.content);
        if is_as_stated { Ok(()) } else { Err(EditRefusal::OtherContent(current.revision)) }
    }

    /// `7.0` equals `7`, but is no key. With it in `before`, all references would count as new, and
    /// be resolved again.
    fn hides_links(&self, rules: &KeyRules, before: &Content, current: &Content) -> bool {
        self.registry.rules >= RulesVersion::FOURTH
            && before != current
            && references(rules, before).is_err()
            && references(rules, current).is_ok()
    }

    /// The revision after `current`, which comes with its digest. It has the links of that one.
    pub(crate) fn successor(
        &self,
        edit: &Edit,
        versions: &EditVersions<'_>,
        current: Option<(Revision, Hash)>,
    ) -> Result<Revision, EditRefusal> {
        let (current, previous) = current.unzip();
        let revision = current.as_ref().map_or(1, |current| current.revision + 1);
        let documents = self.documents(edit, current.as_ref());
        let (before, links) = current.map(|current| (current.content, current.links)).unzip();
        let consent = match &edit.consent {
            Some(stated) if !versions.after.rules.moves.is_empty() => Some(stated.after.clone()),
            _ => versions.after.bare_consent(),
        };
        Ok(Revision {
            revision,
            owner: edit.owner(&self.author.organisation).clone(),
            cancelled: edit.content.is_none(),
            content: edit.content.clone().or(before).ok_or(EditRefusal::Nothing)?,
            links: links.unwrap_or_default(),
            documents,
            author: self.author.clone(),
            transaction: self.transaction,
            height: self.block.height,
            created: self.block.created,
            previous,
            consent: consent.map(Box::new),
        })
    }

    fn documents(&self, edit: &Edit, current: Option<&Revision>) -> Vec<Document> {
        let mut documents = current.map(|current| current.documents.clone()).unwrap_or_default();
        for Attachment { name, bytes, sha256 } in edit.documents.iter().cloned() {
            documents.push(Document { name, bytes, sha256, transaction: self.transaction });
        }
        documents.drain(..documents.len().saturating_sub(MAX_ATTACHMENTS));
        documents
    }
}

//! Decides whether a row may be published: yes, no, or unknown. A public record can never be
//! deleted, so only "yes" passes unasked. Every client reads the answer from the row's verdict.
//!
//! | what the node finds | answer |
//! |---|---|
//! | the organisation has no private records of the type | yes |
//! | a private record has the key, or a private proposal that waits or was declined | no |
//! | the row amends the organisation's own public record | yes |
//! | the node does not show the caller its private records, or lacks one of their secrets | unknown |
//! | a private record has a key that looks the same | unknown |
//! | none of these | yes |

use std::{cell::Cell, collections::BTreeSet};

use super::{
    new_keys::similar_ids,
    request::{ComparingNode, Request},
    verdicts::objection,
};
use crate::{
    advice::RecordView,
    keyed::{Comparison, RecordId, RowToCompare, Verdict},
    private::PrivateEdit,
    private_keyed::{HoldingsError, Scope},
    proposals::{Outcome, Proposal},
    registry::KeyRules,
    rows::{HELD_PRIVATELY, MAY_BE_PRIVATE, Objection},
    state::StateReader,
    types::{Hash, Name},
};

/// Looking for a tag counts as reading so many bytes.
const TAG_BYTES: usize = 64;

const NOT_SHOWN: &str = "your organisation has private records of this type, and this node does \
                         not show them to you";
const SECRET_MISSING: &str = "this node lacks a secret of your private records of this type, so it \
                              cannot compare their keys (see minidlt private missing)";

/// Judges the public rows of one request.
pub(super) struct PublicationGuard<'a, R: ?Sized> {
    /// All records that the caller may read.
    readable: &'a RecordView<'a, R>,
    rules: &'a KeyRules,
    /// The caller's organisation.
    organisation: &'a Name,

    /// The holders among whose private records the key of a row is looked for. Their secrets also
    /// find purged records, and need no index. In a private type, one empty list stands for all.
    scopes: Vec<Scope>,
    /// The tags of the private records that wait in proposals.
    proposed_tags: BTreeSet<Hash>,
    /// Why there may be further private records.
    doubt: Option<&'static str>,

    /// The number of tags that were looked for, and not yet charged to the request.
    searched_tags: Cell<usize>,
}

impl<'a, R: StateReader + ?Sized> PublicationGuard<'a, R> {
    pub fn new(
        request: &Request<'a>,
        rules: &'a KeyRules,
        readable: &'a RecordView<'a, R>,
        node: &impl ComparingNode,
    ) -> Result<Self, HoldingsError> {
        let record_type = request.record_type;
        let mut guard = Self {
            readable,
            rules,
            organisation: &request.caller.organisation,
            scopes: Vec::new(),
            proposed_tags: BTreeSet::new(),
            doubt: None,
            searched_tags: Cell::new(0),
        };

        let may_publish = !request.asked.cancel && readable.holders.is_empty();
        if !may_publish {
            return Ok(guard);
        }

        // A private type gets no new public record. Only its older ones can be amended.
        if let Some(privacy) = &rules.private {
            if !privacy.converted {
                return Ok(guard);
            }
            guard.scopes.push(Scope { record_type: record_type.clone(), holders: Vec::new() });
        }

        for scope in Scope::all(readable.reader, record_type, guard.organisation)? {
            match readable.private.map(|holdings| holdings.has_secret(&scope)) {
                None => guard.doubt = Some(NOT_SHOWN),
                Some(Err(HoldingsError::Refused(_))) => guard.doubt = Some(SECRET_MISSING),
                Some(_) => guard.scopes.push(scope),
            }
        }
        if !guard.scopes.is_empty() {
            guard.proposed_tags = node.proposed_tags(record_type);
        }
        Ok(guard)
    }

    /// Returns why a public row should not be published unasked, unless the answer is yes.
    pub fn check(
        &self,
        row: &RowToCompare,
        comparison: &Comparison,
    ) -> Result<Option<Objection>, HoldingsError> {
        let Some(id) = &comparison.id else { return Ok(None) };
        if self.scopes.is_empty() && self.doubt.is_none() {
            return Ok(None);
        }

        // A row that is refused on its own may pass in a transaction with other edits.
        let may_pass =
            matches!(comparison.verdict, Verdict::Refused(_)) && self.rules.private.is_none();
        if !comparison.is_open() && !may_pass {
            return Ok(None);
        }

        // A row that does not say whose record it amends may have lost its owner, too.
        let is_exact = row.owner.is_some() && comparison.current.is_some();
        if let Some(holders) = self.holders_of(id, is_exact)? {
            let detail = format!("it is private to {}", listed(&holders));
            return Ok(Some(objection(HELD_PRIVATELY, &detail, Vec::new())));
        }
        if let Some(holders) = self.holders_in_proposal(id, is_exact)? {
            let holders = listed(holders);
            let detail = format!("it is in a proposal, private to {holders}");
            return Ok(Some(objection(HELD_PRIVATELY, &detail, Vec::new())));
        }

        let doubt = match &comparison.current {
            Some(current) if current.owner == *self.organisation => None,
            _ if self.doubt.is_some() => self.doubt.map(String::from),
            Some(_) => None,
            None => self.private_lookalike(id)?,
        };
        Ok(doubt.map(|detail| objection(MAY_BE_PRIVATE, &detail, Vec::new())))
    }

    /// Returns how many bytes of reading the checks since the last call are charged.
    pub fn take_read_bytes(&self) -> usize {
        self.searched_tags.take() * TAG_BYTES
    }

    /// Returns the holders of a private record with this key. Unless the id `is_exact`, the record
    /// may have any owner.
    fn holders_of(
        &self,
        id: &RecordId,
        is_exact: bool,
    ) -> Result<Option<Vec<Name>>, HoldingsError> {
        for scope in &self.scopes {
            self.searched_tags.update(|count| count + scope.holders.len());

            let view = RecordView { holders: &scope.holders, ..*self.readable };
            for record in view.namesakes(id)? {
                if record.holders().contains(self.organisation) && (!is_exact || record.id == *id) {
                    return Ok(Some(record.holders().to_vec()));
                }
            }
        }
        Ok(None)
    }

    /// Returns the holders of a private record with this key that is only proposed so far.
    fn holders_in_proposal(
        &self,
        id: &RecordId,
        is_exact: bool,
    ) -> Result<Option<&[Name]>, HoldingsError> {
        let Some(holdings) = self.readable.private else { return Ok(None) };
        if self.proposed_tags.is_empty() {
            return Ok(None);
        }

        for scope in &self.scopes {
            for owner in &scope.holders {
                let namesake = RecordId::new(&id.record_type, self.rules, id.key.clone(), owner);
                // No listing shows a proposed record, so a client takes a namesake in its place.
                if is_exact && namesake != *id && owner != self.organisation {
                    continue;
                }
                let tag = holdings.tag(scope, &namesake)?;
                if tag.is_some_and(|tag| self.proposed_tags.contains(&tag)) {
                    return Ok(Some(&scope.holders));
                }
            }
        }
        Ok(None)
    }

    /// Describes a private record whose key a spreadsheet may have turned into this one.
    fn private_lookalike(&self, id: &RecordId) -> Result<Option<String>, HoldingsError> {
        for similar in similar_ids(id, self.rules.key.len()) {
            if let Some(holders) = self.holders_of(&similar, false)? {
                let key = similar.key.escape_default();
                let holders = listed(&holders);
                return Ok(Some(format!(
                    "its key looks like \"{key}\", which is private to {holders}"
                )));
            }
        }
        Ok(None)
    }
}

/// Returns the tags of a type's private records in these proposals, for
/// [`ComparingNode::proposed_tags`].
pub fn tags_of<'a>(
    proposals: impl IntoIterator<Item = &'a Proposal>,
    record_type: &Name,
) -> BTreeSet<Hash> {
    let mut tags = BTreeSet::new();
    for proposal in proposals {
        // A declined proposal is usually corrected, and proposed again.
        if proposal.ending().is_some_and(|ending| ending.outcome != Outcome::Declined) {
            continue;
        }
        for record in proposal.transaction().private_records() {
            if record.record_type.as_ref() == Some(record_type) {
                tags.extend(record.keyed.as_ref().and_then(PrivateEdit::tag));
            }
        }
    }
    tags
}

fn listed(holders: &[Name]) -> String {
    holders.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}

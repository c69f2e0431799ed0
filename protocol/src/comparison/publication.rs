//! Decides whether a row may be published. A public record can never be deleted, so every client
//! reads the answer from the row's verdict. The first line that applies counts.
//!
//! | what the node finds | the user must give |
//! |---|---|
//! | the organisation's users have signed a private record or proposal with the key | `public-only` and `force` |
//! | it has only received one with the key | `public-only` |
//! | the type is private, or its users have [signed](super::SignedTypes) a private record of it | `public-only` |
//! | the row amends the organisation's own public record | nothing |
//! | the node cannot compare the keys that the organisation has received | `public-only` |
//! | none of these | nothing |
//!
//! So no other member can stop a load that has `public-only`.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
};

use super::{
    request::{ComparingNode, Request},
    verdicts::objection,
};
use crate::{
    advice::RecordView,
    keyed::{Comparison, RecordId, RowToCompare, Verdict},
    private::PrivateEdit,
    private_keyed::{HeldRecord, HoldingsError, Scope, TagTable},
    proposals::{Outcome, Proposal},
    registry::KeyRules,
    rows::{HELD_PRIVATELY, MAY_BE_PRIVATE, Objection},
    state::StateReader,
    types::{Hash, Identity, Name},
};

/// Looking for a tag counts as reading so many bytes.
const TAG_BYTES: usize = 64;
/// Reading the signers of a transaction counts as looking for so many tags.
const TAGS_PER_TRANSACTION: usize = 256;
/// Limit: most revisions of a private record whose signers are read. A record with more counts as
/// signed by each holder that has signed any private record of its type.
const MAX_SIGNED_REVISIONS: u64 = 100;

const STATEMENT_NEEDED: &str =
    "it would be public, and your organisation keeps records of this type private";
const NOT_SHOWN: &str = "your organisation has private records of this type, and this node does \
                         not show them to you";
const SECRET_MISSING: &str = "this node lacks a secret of your private records of this type, so it \
                              cannot compare their keys (see minidlt private missing)";

/// A private record or proposal with the key of a public row.
struct Namesake {
    holders: Vec<Name>,
    is_proposed: bool,
    /// Whether a user of the caller's organisation has signed it.
    is_own: bool,
}

/// Judges the public rows of one request.
pub(super) struct PublicationGuard<'a, R: ?Sized> {
    /// All records of the caller's organisation that this node has.
    readable: &'a RecordView<'a, R>,
    rules: &'a KeyRules,
    /// The caller's organisation.
    organisation: &'a Name,
    requires_public_only: bool,
    shows_holders: bool,

    /// The holders among whose private records the key of a row is looked for. Their secrets also
    /// find purged records, and need no index. In a private type, one empty list stands for all.
    scopes: Vec<Scope>,
    /// The tags of the private records that wait in proposals, each with its signers.
    proposed_tags: BTreeMap<Hash, BTreeSet<Identity>>,
    /// Why there may be further private records.
    doubt: Option<&'static str>,

    /// The number of tags that were looked for, and not yet charged to the request.
    searched_tags: Cell<usize>,
    /// Whether the organisation has signed each transaction that was read. Many rows share one.
    signed_transactions: RefCell<BTreeMap<Hash, bool>>,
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
            requires_public_only: false,
            shows_holders: node.shows_holders(),
            scopes: Vec::new(),
            proposed_tags: BTreeMap::new(),
            doubt: None,
            searched_tags: Cell::new(0),
            signed_transactions: RefCell::default(),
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

        guard.requires_public_only = node.requires_public_only(record_type);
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

    /// Returns why a public row should not be published unasked, if there is a reason.
    pub fn check(
        &self,
        row: &RowToCompare,
        comparison: &Comparison,
        node: &impl ComparingNode,
    ) -> Result<Option<Objection>, HoldingsError> {
        let Some(id) = &comparison.id else { return Ok(None) };
        if !self.requires_public_only && self.scopes.is_empty() && self.doubt.is_none() {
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
        let mut namesakes = self.committed_namesakes(id, is_exact, node)?;
        namesakes.extend(self.proposed_namesakes(id, is_exact)?);
        if let Some(namesake) = namesakes.iter().min_by_key(|namesake| !namesake.is_own) {
            return Ok(Some(self.objection_for(namesake)));
        }

        let doubt = match &comparison.current {
            _ if self.requires_public_only => Some(STATEMENT_NEEDED),
            Some(current) if current.owner == *self.organisation => None,
            _ => self.doubt,
        };
        Ok(doubt.map(|detail| objection(MAY_BE_PRIVATE, &detail, Vec::new())))
    }

    fn objection_for(&self, namesake: &Namesake) -> Objection {
        let mut detail = String::from("it is ");
        if namesake.is_proposed {
            detail.push_str("in a proposal, ");
        }
        detail.push_str("private");
        if self.shows_holders {
            detail = format!("{detail} to {}", listed(&namesake.holders));
        }

        let kind = if namesake.is_own { HELD_PRIVATELY } else { MAY_BE_PRIVATE };
        objection(kind, &detail, Vec::new())
    }

    /// Returns how many bytes of reading the checks since the last call are charged.
    pub fn take_read_bytes(&self) -> usize {
        self.searched_tags.take() * TAG_BYTES
    }

    /// Returns the private records with this key. Unless the id `is_exact`, they may have any owner.
    fn committed_namesakes(
        &self,
        id: &RecordId,
        is_exact: bool,
        node: &impl ComparingNode,
    ) -> Result<Vec<Namesake>, HoldingsError> {
        let own = self.organisation;
        let mut namesakes = Vec::new();
        for scope in &self.scopes {
            self.searched_tags.update(|count| count + scope.holders.len());

            let view = RecordView { holders: &scope.holders, ..*self.readable };
            for record in view.namesakes(id)? {
                if record.holders().contains(own) && (!is_exact || record.id == *id) {
                    namesakes.push(Namesake {
                        holders: record.holders().to_vec(),
                        is_proposed: false,
                        is_own: self.has_signed(&record, node)?,
                    });
                }
            }
        }
        Ok(namesakes)
    }

    /// Returns whether a user of the organisation has signed any revision of a private record.
    fn has_signed(
        &self,
        record: &HeldRecord,
        node: &impl ComparingNode,
    ) -> Result<bool, HoldingsError> {
        if record.last.owner == *self.organisation {
            return Ok(true);
        }
        if !self.requires_public_only {
            return Ok(false);
        }
        if record.last.revision > MAX_SIGNED_REVISIONS {
            return Ok(true);
        }

        let table = TagTable::at(self.readable.reader, self.readable.moment);
        let mut signed = self.signed_transactions.borrow_mut();
        for revision in table.revisions_from(&record.scope, &record.tag, 1) {
            let (entry, _) = revision?;
            if let Entry::Vacant(unread) = signed.entry(entry.transaction) {
                self.searched_tags.update(|count| count + TAGS_PER_TRANSACTION);
                let signers = node.signers_of(&entry.transaction)?;
                unread.insert(signers.iter().any(|signer| self.is_own_user(signer)));
            }
            if signed.get(&entry.transaction) == Some(&true) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn is_own_user(&self, signer: &Identity) -> bool {
        signer.organisation == *self.organisation
            && self.readable.registry.users.contains_key(signer)
    }

    /// Returns the private records with this key that are only proposed so far.
    fn proposed_namesakes(
        &self,
        id: &RecordId,
        is_exact: bool,
    ) -> Result<Vec<Namesake>, HoldingsError> {
        let mut namesakes = Vec::new();
        let Some(holdings) = self.readable.private else { return Ok(namesakes) };
        if self.proposed_tags.is_empty() {
            return Ok(namesakes);
        }

        for scope in &self.scopes {
            for owner in &scope.holders {
                let namesake = RecordId::new(&id.record_type, self.rules, id.key.clone(), owner);
                // No listing shows a proposed record, so a client takes a namesake in its place.
                if is_exact && namesake != *id && owner != self.organisation {
                    continue;
                }

                let tag = holdings.tag(scope, &namesake)?;
                if let Some(signers) = tag.and_then(|tag| self.proposed_tags.get(&tag)) {
                    namesakes.push(Namesake {
                        holders: scope.holders.clone(),
                        is_proposed: true,
                        is_own: signers.iter().any(|signer| self.is_own_user(signer)),
                    });
                }
            }
        }
        Ok(namesakes)
    }
}

/// Returns the tags of a type's private records in these proposals, with their signers, for
/// [`ComparingNode::proposed_tags`].
pub fn tags_of<'a>(
    proposals: impl IntoIterator<Item = &'a Proposal>,
    record_type: &Name,
) -> BTreeMap<Hash, BTreeSet<Identity>> {
    let mut tags = BTreeMap::<_, BTreeSet<_>>::new();
    for proposal in proposals {
        // A declined proposal is usually corrected, and proposed again.
        if proposal.ending().is_some_and(|ending| ending.outcome != Outcome::Declined) {
            continue;
        }

        let transaction = proposal.transaction();
        for record in transaction.private_records() {
            if record.record_type.as_ref() == Some(record_type)
                && let Some(tag) = record.keyed.as_ref().and_then(PrivateEdit::tag)
            {
                tags.entry(*tag).or_default().extend(transaction.signed_by().cloned());
            }
        }
    }
    tags
}

fn listed(holders: &[Name]) -> String {
    holders.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}

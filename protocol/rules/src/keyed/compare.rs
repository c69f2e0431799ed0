//! What would become of the rows of a sheet. Nodes answer this for all clients, so that loading is the same everywhere.
//! It is advice, and no rule of blocks.

use std::{cell::Cell, collections::BTreeSet};

use serde_json::Value;

use super::{
    candidate::{Candidate, NO_DEADLINE},
    changes::{FieldChange, changes, is_same},
    demand::Demand,
    edit::{Edit, RecordConsent, check_size},
    id::RecordId,
    links::{EarlierLinks, Reference, references, resolve},
    refusal::EditRefusal,
    revision::Revision,
    signers::Case,
    table::{RecordTable, split_name},
    targets::{REVISION_BYTES, Targets, stored_size},
    transition::check_parties,
};
use crate::{
    registry::{KeyRules, RecordType, Registry},
    values::Formats,
};
use minidlt_core::{
    content::Content,
    types::{Name, Timestamp},
};
use minidlt_state::{StateError, StateReader};

/// Limit: bytes of a record's revisions with which a row is compared, to see whether it would bring one back. If it has
/// more, the row must name its revision, or insist.
pub const MAX_COMPARED_BYTES: usize = 4 << 20;

/// Records with their contents: the public ones, or private ones at a holder.
pub trait Revisions {
    type Error;

    /// `None` if there is no such record.
    fn current(&self, id: &RecordId) -> Result<Option<Revision>, Self::Error>;
    /// A revision that a later one has replaced. `None` if it is private, and was not for this organisation.
    fn earlier(&self, id: &RecordId, revision: u64) -> Result<Option<Revision>, Self::Error>;
    /// Whether private records are among them.
    fn has_private(&self) -> bool {
        false
    }
    /// The other organisations that have a record with the key of this one, which need not exist.
    fn other_owners(&self, id: &RecordId) -> Result<Vec<Name>, Self::Error>;
    /// Checks that an edit may name these records. `of` has the owner of its record, and the links so far.
    fn check_references(
        &self,
        named: Vec<Reference<'_>>,
        edit: &Edit,
        of: (&Name, &[RecordId]),
        registry: &Registry,
    ) -> Result<Result<(), EditRefusal>, Self::Error>;
    /// Reads these records for the checks of an edit.
    fn targets(
        &self,
        named: &[Reference<'_>],
        edit: &Edit,
        of: (&Name, &[RecordId]),
        registry: &Registry,
        fuel: &mut u64,
    ) -> Result<Targets, Self::Error>;
}

impl<R: StateReader + ?Sized> Revisions for RecordTable<'_, R> {
    type Error = StateError;

    fn current(&self, id: &RecordId) -> Result<Option<Revision>, StateError> {
        self.get(id)
    }

    fn earlier(&self, id: &RecordId, revision: u64) -> Result<Option<Revision>, StateError> {
        self.replaced(id, revision).map(Some)
    }

    fn other_owners(&self, id: &RecordId) -> Result<Vec<Name>, StateError> {
        let Some(own) = &id.owner else { return Ok(vec![]) };
        let all = self.entries_of(&RecordId { owner: None, ..id.clone() })?;
        Ok(all.into_keys().filter_map(|other| other.owner).filter(|owner| owner != own).collect())
    }

    fn check_references(
        &self,
        named: Vec<Reference<'_>>,
        edit: &Edit,
        (owner, links): (&Name, &[RecordId]),
        registry: &Registry,
    ) -> Result<Result<(), EditRefusal>, StateError> {
        let kept = EarlierLinks::before(edit, links, registry);
        Ok(resolve(self, named, owner, &kept, None, registry)?.map(drop))
    }

    fn targets(
        &self,
        named: &[Reference<'_>],
        edit: &Edit,
        (owner, links): (&Name, &[RecordId]),
        registry: &Registry,
        fuel: &mut u64,
    ) -> Result<Targets, StateError> {
        Targets::public(self, named, edit, (owner, links), registry, fuel)
    }
}

/// How the rows of a sheet are to be read.
pub struct Sheet<'a, T> {
    pub table: T,
    pub registry: &'a Registry,
    /// The version that the rows get. Records of an earlier one are upgraded.
    pub record_type: (&'a Name, &'a RecordType, &'a KeyRules),
    /// Those of the type.
    pub formats: Formats,
    /// The organisation of whoever loads it.
    pub author: &'a Name,
    /// Its columns. Of the fields that a row lacks, its record keeps those that are not among these, and empty texts.
    /// `None`: rows are whole.
    pub fields: Option<BTreeSet<String>>,
    /// Whether a row may bring an earlier revision back.
    pub insist: bool,
    /// Whether the rows name records to be cancelled.
    pub cancel: bool,
    /// The time for checks.
    pub now: Timestamp,
}

pub struct RowToCompare {
    pub content: Content,
    /// The revision from which it was exported.
    pub revision: Option<u64>,
    pub owner: Option<Name>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// There is no such record yet. With the policies that creating it must meet.
    New(Vec<Demand>),
    /// The record differs. With the policies that amending it must meet.
    Changed(Vec<Demand>),
    /// The record has this content.
    Unchanged,
    /// The row is as it was exported, and the record has been amended since.
    Outdated,
    /// The record had this content, and was cancelled.
    Cancelled,
    Refused(EditRefusal),
}

pub struct Comparison {
    /// `None` if the row has no proper key.
    pub id: Option<RecordId>,
    pub current: Option<Revision>,
    /// What the row would change.
    pub changes: Vec<FieldChange>,
    /// The fields that a changed row only spells differently. They keep the record's spelling.
    pub kept: Vec<String>,
    pub verdict: Verdict,
    /// The records of its own type that it names, and that are not there. Other rows must bring them.
    pub awaits: Vec<RecordId>,
    /// Like `awaits`, but other organisations have these keys, so no row need bring them.
    pub follows: Vec<RecordId>,
    /// About how many bytes were read for it. Each look of its checks counts as one.
    pub read: usize,
    /// Until when its checks hold.
    pub deadline: Timestamp,
    /// Who would then have agreed to its terms. [`Sheet::preview`] sets this, if its type has moves.
    pub consent: Option<RecordConsent>,
}

/// The `read` and `deadline` of the row that is being compared.
type Notes<'a> = (&'a Cell<usize>, &'a Cell<Timestamp>);

impl<T> Sheet<'_, T> {
    /// An edit of the `current` revision, with the versions that judge it. Its consent has no parties yet.
    pub(super) fn with_versions(&self, mut edit: Edit, current: Option<&Revision>) -> Edit {
        let (_, RecordType { terms, .. }, rules) = self.record_type;
        let after = (*terms > 0 || !rules.moves.is_empty()).then(|| RecordConsent { terms: *terms, parties: vec![] });
        edit.state_consent(current.and_then(|current| current.consent.as_deref()), after, self.registry);
        edit
    }

    fn upgrades(&self, current: &Revision) -> bool {
        let (name, RecordType { terms, .. }, _) = self.record_type;
        self.registry.type_of(name, current.consent.as_deref()).is_some_and(|own| own.terms != *terms)
    }
}

impl<T: Revisions> Sheet<'_, T> {
    pub fn compare(&self, row: &RowToCompare) -> Result<Comparison, T::Error> {
        let (name, _, rules) = self.record_type;
        let creation = Edit { owner: row.owner.clone(), ..Edit::create(name.clone(), row.content.clone()) };
        let creation = self.with_versions(creation, None);
        let id = match creation.id(rules, self.author) {
            Ok(id) => id,
            Err(error) => {
                return Ok(Comparison {
                    id: None,
                    consent: None,
                    current: None,
                    changes: vec![],
                    kept: vec![],
                    verdict: Verdict::Refused(error),
                    awaits: vec![],
                    follows: vec![],
                    read: 0,
                    deadline: NO_DEADLINE,
                });
            }
        };
        let current = self.table.current(&id)?;
        let read = Cell::new(current.as_ref().map_or(0, stored_size));
        let deadline = Cell::new(NO_DEADLINE);
        let (changes, verdict) = match &current {
            None if rules.private.is_some() && !self.table.has_private() => {
                (vec![], Verdict::Refused(EditRefusal::PrivateType))
            }
            None if row.revision.is_some() || self.cancel => (vec![], Verdict::Refused(EditRefusal::Missing)),
            None => (
                vec![],
                self.check(&creation, &id, &[], (&read, &deadline))?.map_or_else(Verdict::Refused, Verdict::New),
            ),
            Some(current) if self.cancel => (vec![], self.cancellation(row, &id, current, (&read, &deadline))?),
            Some(current) => self.against(row, &id, current, (&read, &deadline))?,
        };
        let verdict = match verdict {
            Verdict::Refused(reason) if current.is_none() && row.owner.is_none() => {
                Verdict::Refused(reason.with_owners(&self.table.other_owners(&id)?))
            }
            verdict => verdict,
        };
        let is_open = matches!(verdict, Verdict::New(_) | Verdict::Changed(_)) && !self.cancel;
        let [awaits, follows] = if is_open { self.awaited(&creation, &row.content)? } else { Default::default() };
        let amended = current.as_ref().filter(|_| is_open);
        let kept = amended
            .map(|current| self.respelled(row, &json(&current.content), &json(&row.content)))
            .unwrap_or_default();
        Ok(Comparison {
            id: Some(id),
            consent: None,
            current,
            changes,
            kept,
            verdict,
            awaits,
            follows,
            read: read.get(),
            deadline: deadline.get(),
        })
    }

    /// The `awaits` and `follows` of a row.
    fn awaited(&self, edit: &Edit, content: &Content) -> Result<[Vec<RecordId>; 2], T::Error> {
        let ((own_type, _, rules), owner) = (self.record_type, edit.owner(self.author));
        let (named, mut awaits, mut follows) = (references(rules, content).unwrap_or_default(), Vec::new(), Vec::new());
        for (field, _, name) in named.into_iter().filter(|(_, target, _)| *target == own_type) {
            let is_missing = |name| {
                let found =
                    self.table.check_references(vec![(field, own_type, name)], edit, (owner, &[]), self.registry);
                found.map(|found| matches!(found, Err(EditRefusal::NoTarget { .. })))
            };
            let (key, named_owner) = split_name(&name, rules, self.registry);
            let id = RecordId::new(own_type, rules, key.into(), named_owner.as_ref().unwrap_or(owner));
            if is_missing(id.name())? {
                if is_missing(name)? { awaits.push(id) } else { follows.push(id) }
            }
        }
        Ok([awaits, follows])
    }

    /// Gives a row the verdict on an amendment that repeats its record's content.
    pub(crate) fn amend_unchanged(&self, compared: &mut Comparison) -> Result<(), T::Error> {
        let (Some(id), Some(current)) = (&compared.id, &compared.current) else { return Ok(()) };
        let edit =
            self.with_versions(current.edit(id.record_type.clone(), Some(current.content.clone())), Some(current));
        let notes = (Cell::from_mut(&mut compared.read), Cell::from_mut(&mut compared.deadline));
        compared.verdict =
            self.check(&edit, id, &current.links, notes)?.map_or_else(Verdict::Refused, Verdict::Changed);
        Ok(())
    }

    fn cancellation(
        &self,
        row: &RowToCompare,
        id: &RecordId,
        current: &Revision,
        notes: Notes<'_>,
    ) -> Result<Verdict, T::Error> {
        Ok(match row.revision.filter(|named| *named != current.revision) {
            _ if current.cancelled => Verdict::Cancelled,
            Some(named) => Verdict::Refused(EditRefusal::Stale { named, found: current.revision }),
            None => {
                let edit = self.with_versions(current.edit(id.record_type.clone(), None), Some(current));
                self.check(&edit, id, &current.links, notes)?.map_or_else(Verdict::Refused, Verdict::Changed)
            }
        })
    }

    fn against(
        &self,
        row: &RowToCompare,
        id: &RecordId,
        current: &Revision,
        notes @ (read, _): Notes<'_>,
    ) -> Result<(Vec<FieldChange>, Verdict), T::Error> {
        let (given, before) = (json(&row.content), json(&current.content));
        let applied_to = |before: &Value| {
            let mut content = merged(self.fields.as_ref(), before, &given);
            for field in self.respelled(row, before, &given) {
                content[&field] = before[&field].clone();
            }
            content
        };
        let content = applied_to(&before);
        let changes = changes(&before, &content);
        let is_as = |revision: u64| {
            let Some(then) = self.table.earlier(id, revision)? else {
                read.set(read.get() + REVISION_BYTES);
                return Ok(false);
            };
            read.set(read.get() + stored_size(&then));
            let then = json(&then.content);
            Ok::<_, T::Error>(is_same(&then, &applied_to(&then)))
        };
        let undoing = || {
            for earlier in (1..current.revision).rev().filter(|_| !self.insist && !changes.is_empty()) {
                if read.get() > MAX_COMPARED_BYTES {
                    return Ok(row.revision.is_none().then_some(EditRefusal::LongHistory));
                }
                if is_as(earlier)? {
                    return Ok(Some(EditRefusal::Earlier { earlier }));
                }
            }
            Ok(None)
        };
        let verdict = match row.revision.filter(|named| *named != current.revision) {
            _ if changes.is_empty() && current.cancelled => Verdict::Cancelled,
            _ if changes.is_empty() && !self.upgrades(current) => Verdict::Unchanged,
            Some(named) if (1..current.revision).contains(&named) && is_as(named)? => Verdict::Outdated,
            _ if current.cancelled => Verdict::Refused(EditRefusal::Cancelled),
            Some(named) => Verdict::Refused(EditRefusal::Stale { named, found: current.revision }),
            None => {
                let edit = current.edit(id.record_type.clone(), Some(Content::from_json(&content)));
                let edit = self.with_versions(edit, Some(current));
                // Before the checks, whose fuel would count as history.
                let undoing = undoing()?;
                match (self.check(&edit, id, &current.links, notes)?, undoing) {
                    (Ok(demands), None) => Verdict::Changed(demands),
                    // Insisting would not help.
                    (Err(reason), Some(EditRefusal::Earlier { earlier })) => {
                        Verdict::Refused(EditRefusal::Irreversible { earlier, reason: reason.into() })
                    }
                    (Err(refusal), _) | (Ok(_), Some(refusal)) => Verdict::Refused(refusal),
                }
            }
        };
        Ok((changes, verdict))
    }

    /// The fields in which a row has the record's amounts and times in another spelling.
    fn respelled(&self, row: &RowToCompare, before: &Value, given: &Value) -> Vec<String> {
        // This is how clients ask about a finished edit. Its signers must see all that the rules count as changed.
        if self.insist && self.fields.is_none() && row.revision.is_some() {
            return Vec::new();
        }
        let is_respelled = |(field, new): &(&String, &Value)| {
            before.get(field).is_some_and(|old| !is_same(old, new) && self.formats.are_equal(field, old, new))
        };
        given.as_object().into_iter().flatten().filter(is_respelled).map(|(field, _)| field.clone()).collect()
    }

    /// Makes the checks of the rules, except for references to the sheet's own type: other rows may bring those records.
    fn check(
        &self,
        edit: &Edit,
        id: &RecordId,
        kept: &[RecordId],
        (read, deadline): Notes<'_>,
    ) -> Result<Result<Vec<Demand>, EditRefusal>, T::Error> {
        let (name, _, rules) = self.record_type;
        if let Some(cancellation) = edit.implied_cancellation(self.registry)
            && let Err(refusal) = self.check(&cancellation, id, kept, (read, deadline))?
        {
            return Ok(Err(refusal));
        }
        let of = (edit.owner(self.author), kept);
        let checked = Candidate::of_edit(edit, self.author, self.registry).and_then(|candidate| {
            if let Some((content, candidate)) = edit.content.as_ref().zip(candidate.as_ref()) {
                check_size(content)?;
                candidate.check_schema().map_err(EditRefusal::Schema)?;
                check_parties(rules, content, self.registry)?;
            }
            let demands = Case::new(edit, id, self.author, self.registry)?.by_policies()?;
            let named = edit.content.as_ref().map(|content| references(rules, content)).transpose()?;
            Ok((candidate, demands, named.unwrap_or_default()))
        });
        let (candidate, demands, named) = match checked {
            Ok((Some(candidate), demands, named)) => (candidate, demands, named),
            Ok((None, demands, _)) => return Ok(Ok(demands)),
            Err(error) => return Ok(Err(error)),
        };
        let named = named.into_iter().filter(|(_, target, _)| *target != name).collect();
        if let Err(error) = self.table.check_references(named, edit, of, self.registry)? {
            return Ok(Err(error));
        }
        // A cancellation may be under another version than the sheet.
        let rules = candidate.record_type().keyed.as_ref().filter(|_| edit.content.is_none()).unwrap_or(rules);
        let (mut named, full) = (candidate.named(rules), candidate.fuel());
        let mut fuel = full;
        let targets = match named.is_empty() {
            true => Targets::default(),
            false => self.table.targets(&named, edit, of, self.registry, &mut fuel)?,
        };
        let held =
            candidate.run(|_| true, &targets, self.now, &mut fuel).map(|until| deadline.set(until.min(deadline.get())));
        read.set(read.get() + (full - fuel) as usize);
        named.retain(|(_, target, _)| *target != name);
        Ok(held.map_err(EditRefusal::Schema).and_then(|()| targets.require(&named)).map(|()| demands))
    }
}

/// The content that a row gives a record, if its sheet has columns for these fields.
pub fn merged(fields: Option<&BTreeSet<String>>, before: &Value, given: &Value) -> Value {
    let (Some(fields), Value::Object(before), Value::Object(given)) = (fields, before, given) else {
        return given.clone();
    };
    // An empty cell may stand for an empty text.
    let kept = before.iter().filter(|(field, value)| !fields.contains(*field) || *value == "");
    kept.chain(given).map(|(field, value)| (field.clone(), value.clone())).collect()
}

/// What was scanned can be decoded.
pub(crate) fn json(content: &Content) -> Value {
    content.to_json().unwrap_or_default()
}

//! Works out what follows from an edit and the definitions, without the state. Validators, holders,
//! the audit and the comparison of rows all ask a [`Derivation`], which reads the moves only once.
//!
//! ```text
//! Edit ─▶ id, type versions, changed fields, step ─▶ the checks that are due (`candidate`)
//!                                                 ─▶ moves ─▶ transfers ─▶ who signs (`signers`)
//! ```

use std::cell::OnceCell;

use crate::{
    books::{Moves, RecordTransfers, Transfer},
    keyed::{
        Difference, Edit, EditRefusal, EditVersions, RecordConsent, RecordId, SizeLimit, step_of,
        too_large,
    },
    registry::{Move, Registry, Step},
};
use minidlt_core::types::{Name, Timestamp};

/// An edit with what follows from it. The moves can take a thousand times the size of the edit, so
/// keep only one derivation at a time.
pub struct Derivation<'a> {
    pub(crate) edit: &'a Edit,
    pub(crate) id: &'a RecordId,
    /// The author's organisation.
    pub(crate) author: &'a Name,
    pub(crate) registry: &'a Registry,
    pub(crate) versions: EditVersions<'a>,
    pub(crate) difference: Difference<'a>,
    /// The step that the edit takes, as its new type version defines it.
    pub(crate) step: Option<&'a Step>,
    moves: OnceCell<Result<[Moves; 2], EditRefusal>>,
    transfers: OnceCell<Result<Vec<Transfer>, EditRefusal>>,
}

impl<'a> Derivation<'a> {
    /// Begins the derivation of an edit of the record `id` by the organisation `author`. Refuses an
    /// unknown type or type version.
    pub fn new(
        edit: &'a Edit,
        id: &'a RecordId,
        author: &'a Name,
        registry: &'a Registry,
    ) -> Result<Self, EditRefusal> {
        let versions = EditVersions::of(edit, registry)?;

        Ok(Self {
            edit,
            id,
            author,
            registry,
            versions,
            difference: Difference::between(edit.before.as_ref(), edit.content.as_ref()),
            step: step_of(versions.after.rules, edit),
            moves: OnceCell::new(),
            transfers: OnceCell::new(),
        })
    }

    /// Returns whether the edit's new type version defines moves.
    pub(crate) fn has_moves(&self) -> bool {
        self.versions.after.has_moves()
    }

    /// Returns the consent of the replaced revision, as the edit states it.
    pub(crate) fn former_consent(&self) -> Option<&'a RecordConsent> {
        self.edit.consent.as_ref()?.before.as_ref()
    }

    /// Returns whether the edit is an amendment that changes no field.
    pub(crate) fn repeats_content(&self) -> bool {
        let is_amendment = self.edit.before.is_some() && self.edit.content.is_some();
        is_amendment && self.difference.changed.is_empty()
    }

    /// Returns whether the edit takes a step, and changes only the state and that step's `fields`.
    pub(crate) fn is_pure_step(&self) -> bool {
        let Some(states) = &self.versions.after.rules.states else { return false };
        let Some(step) = self.step else { return false };

        self.difference.changed.iter().all(|field| states.may_change(step, field))
    }

    /// Returns whether the parties' consent covers the edit: it is a pure step that keeps the type
    /// version, and changes no field that a move reads.
    pub(crate) fn is_agreed_step(&self) -> bool {
        let rules = self.versions.after.rules;
        let Some(step) = self.step else { return false };
        if self.versions.is_upgrade() {
            return false;
        }
        if self.difference.changed.iter().any(|field| rules.is_term(field, step)) {
            return false;
        }
        if !rules.has_conditions() {
            return true;
        }

        // A move's condition can tell apart two encodings of equal fields.
        self.moves().is_ok_and(|[before, after]| before.transfers == after.transfers)
    }

    /// Returns whether the edit is new business: a creation, an upgrade, or an amendment that
    /// increases or redirects a move.
    pub(crate) fn counts_as_new(&self) -> bool {
        if self.edit.before.is_none() || self.versions.is_upgrade() {
            return true;
        }
        if !self.has_moves() || self.is_pure_step() {
            return false;
        }

        let Ok([before, after]) = self.moves() else { return false };
        if after.exceed(before) {
            return true;
        }

        // What an incomplete move will pay is not known yet.
        !after.missing.is_empty() && self.changes_move_field()
    }

    pub(super) fn changes_move_field(&self) -> bool {
        let definitions = &self.versions.after.rules.moves;
        let mut fields = self.difference.changed.iter();
        fields.any(|field| definitions.iter().any(|definition| definition.reads(field)))
    }

    /// Returns the record's moves before and after the edit.
    pub fn moves(&self) -> Result<&[Moves; 2], EditRefusal> {
        let moves = self.moves.get_or_init(|| self.read_moves());
        moves.as_ref().map_err(Clone::clone)
    }

    fn read_moves(&self) -> Result<[Moves; 2], EditRefusal> {
        // Most steps change only the phase of the moves, so these are read from one content.
        if let Some(old_content) = &self.edit.before
            && let Some(new_content) = &self.edit.content
            && self.keeps_move_inputs()
        {
            let rules = self.versions.after.rules;
            let before = Moves::of(rules, self.id, old_content)?;
            if before.missing.is_empty() {
                let phase = Moves::phase_of(rules, new_content)?;
                let after = Moves { phase, ..before.clone() };
                return Ok([before, after]);
            }
        }

        self.versions.moves(self.id, self.edit)
    }

    /// Returns whether the same moves surely read the same bytes before and after the edit.
    fn keeps_move_inputs(&self) -> bool {
        let rules = self.versions.after.rules;
        if self.versions.is_upgrade() || rules.has_conditions() {
            return false;
        }

        let mut fields = rules.moves.iter().flat_map(Move::read_fields);
        fields.all(|field| self.difference.keeps(&field))
    }

    /// Returns how the edit changes balances: its new moves minus its old ones. Assets and dates
    /// are as the contents write them.
    pub fn transfers(&self) -> Result<&[Transfer], EditRefusal> {
        let [before, after] = self.moves()?;
        let transfers = self.transfers.get_or_init(|| after.since(before));
        transfers.as_deref().map_err(Clone::clone)
    }

    /// Returns the transfers as execution posts them, for the edit at this position in its
    /// transaction. Returns `None` if an asset is another record, because only the state tells
    /// which.
    pub(crate) fn record_transfers(
        &self,
        position: usize,
    ) -> Result<Option<RecordTransfers>, EditRefusal> {
        let [before, after] = self.moves()?;
        if before.need_links(self.id, self.registry) || after.need_links(self.id, self.registry) {
            return Ok(None);
        }

        let mut transfers = self.transfers()?.to_vec();
        for transfer in &mut transfers {
            transfer.defer(self.registry);
        }

        let revision = self.edit.replaces.unwrap_or(0).saturating_add(1);
        Ok(Some(RecordTransfers { index: position, record: self.id.clone(), revision, transfers }))
    }

    /// Refuses a content that is too large.
    pub(crate) fn check_size(&self) -> Result<(), EditRefusal> {
        let Self { edit, versions, registry, .. } = *self;
        if let Some(before) = &edit.before
            && before.as_bytes().len() > SizeLimit::of_replaced(registry.rules)
        {
            return Err(too_large(before.as_bytes().len()));
        }

        let Some(content) = &edit.content else { return Ok(()) };
        SizeLimit::new(versions.after.rules, edit.before.is_none(), registry.rules).check(content)
    }

    /// Refuses a value date that is later than the day after `created`, or is closed. An agreed
    /// step may have a closed date: its transfers are deferred to the first open day.
    pub(crate) fn check_dates(&self, created: Timestamp) -> Result<(), EditRefusal> {
        let EditVersions { before, after } = self.versions;
        let mut definitions = before.rules.moves.iter().chain(&after.rules.moves);
        if definitions.all(|definition| definition.date.is_none()) {
            return Ok(());
        }

        let is_agreed_step = self.is_agreed_step();
        for transfer in self.transfers()? {
            transfer.check_due(created)?;
            if !is_agreed_step {
                transfer.check_open(self.registry)?;
            }
        }
        Ok(())
    }
}

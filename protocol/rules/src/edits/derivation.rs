//! What follows from an edit and the definitions, without the state. Validators, holders, the audit
//! and the comparison of rows all ask a [`Derivation`], which works out each answer once.
//!
//! ```text
//! Edit ─▶ id, versions, changed fields, step ─▶ the checks that are due
//!                                            ─▶ moves ─▶ transfers ─▶ who must sign
//! ```

use std::cell::OnceCell;

use crate::{
    books::{Moves, RecordTransfers, Transfer},
    keyed::{Difference, Edit, EditRefusal, EditVersions, RecordConsent, RecordId, step_of},
    registry::{Move, Registry, Step},
};
use minidlt_core::types::{Name, Timestamp};

/// An edit with what follows from it. Its moves can take a thousand times its size, so keep one at
/// a time.
pub struct Derivation<'a> {
    pub(crate) edit: &'a Edit,
    pub(crate) id: &'a RecordId,
    /// The author's organisation.
    pub(crate) author: &'a Name,
    pub(crate) registry: &'a Registry,
    pub(crate) versions: EditVersions<'a>,
    pub(crate) difference: Difference<'a>,
    /// In its new version.
    pub(crate) step: Option<&'a Step>,
    moves: OnceCell<Result<[Moves; 2], EditRefusal>>,
    transfers: OnceCell<Result<Vec<Transfer>, EditRefusal>>,
}

impl<'a> Derivation<'a> {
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

    pub(crate) fn has_moves(&self) -> bool {
        !self.versions.after.rules.moves.is_empty()
    }

    pub(crate) fn former_consent(&self) -> Option<&'a RecordConsent> {
        self.edit.consent.as_ref()?.before.as_ref()
    }

    /// Whether it is an amendment that changes no field.
    pub(crate) fn repeats_content(&self) -> bool {
        self.edit.before.is_some()
            && self.edit.content.is_some()
            && self.difference.changed.is_empty()
    }

    /// Whether it changes only the state and the fields of its step.
    pub(crate) fn is_pure_step(&self) -> bool {
        let Some((states, step)) = self.versions.after.rules.states.as_ref().zip(self.step) else {
            return false;
        };
        self.difference.changed.iter().all(|field| states.may_change(step, field))
    }

    /// Whether it is a step under the same version, and changes nothing that parties consent to.
    pub(crate) fn is_agreed_step(&self) -> bool {
        let Some(step) = self.step.filter(|_| !self.versions.is_upgrade()) else { return false };
        let rules = self.versions.after.rules;
        let keeps_moves =
            || self.moves().is_ok_and(|[before, after]| before.transfers == after.transfers);
        !self.difference.changed.iter().any(|field| rules.is_term(field, step))
            && (!rules.has_conditions() || keeps_moves())
    }

    /// Whether it is a creation, an upgrade, or an amendment that increases or redirects a move.
    pub(crate) fn counts_as_new(&self) -> bool {
        // What an incomplete move will pay is not known yet.
        let is_read =
            |field: &&str| self.versions.after.rules.moves.iter().any(|stated| stated.reads(field));
        let may_move_more = |after: &Moves| {
            !after.missing.is_empty() && self.difference.changed.iter().any(is_read)
        };
        let moves_more = || {
            self.moves().is_ok_and(|[before, after]| after.exceed(before) || may_move_more(after))
        };
        self.edit.before.is_none()
            || self.versions.is_upgrade()
            || (self.has_moves() && !self.is_pure_step() && moves_more())
    }

    /// The moves before and after it.
    pub fn moves(&self) -> Result<&[Moves; 2], EditRefusal> {
        self.moves.get_or_init(|| self.read_moves()).as_ref().map_err(Clone::clone)
    }

    fn read_moves(&self) -> Result<[Moves; 2], EditRefusal> {
        let rules = self.versions.after.rules;
        // Most steps change only what the same moves do.
        if let Some((before, content)) = self.edit.before.as_ref().zip(self.edit.content.as_ref())
            && !self.versions.is_upgrade()
            && !rules.has_conditions()
            && rules
                .moves
                .iter()
                .flat_map(Move::read_fields)
                .all(|field| self.difference.keeps(&field))
        {
            let before = Moves::of(rules, self.id, before)?;
            if before.missing.is_empty() {
                let after = Moves { phase: Moves::phase_of(rules, content)?, ..before.clone() };
                return Ok([before, after]);
            }
        }
        self.versions.moves(self.id, self.edit)
    }

    /// What it changes of balances, with the assets and the dates as they are written.
    pub fn transfers(&self) -> Result<&[Transfer], EditRefusal> {
        let [before, after] = self.moves()?;
        self.transfers.get_or_init(|| after.since(before)).as_deref().map_err(Clone::clone)
    }

    /// The same for execution. `None` if an asset is another record: only the state tells which.
    pub(crate) fn record_transfers(
        &self,
        index: usize,
    ) -> Result<Option<RecordTransfers>, EditRefusal> {
        if self.moves()?.iter().any(|moves| moves.need_links(self.id, self.registry)) {
            return Ok(None);
        }
        let revision = self.edit.replaces.unwrap_or(0).saturating_add(1);
        let mut transfers = self.transfers()?.to_vec();
        transfers.iter_mut().for_each(|transfer| transfer.defer(self.registry));
        Ok(Some(RecordTransfers { index, record: self.id.clone(), revision, transfers }))
    }

    /// Refuses a value date that lies after the day after this time, or is closed. An agreed step
    /// is deferred instead.
    pub(crate) fn check_dates(&self, created: Timestamp) -> Result<(), EditRefusal> {
        let mut moves =
            self.versions.before.rules.moves.iter().chain(&self.versions.after.rules.moves);
        if moves.all(|stated| stated.date().is_none()) {
            return Ok(());
        }
        let is_deferred = self.is_agreed_step();
        for transfer in self.transfers()? {
            transfer.check_due(created)?;
            if !is_deferred {
                transfer.check_open(self.registry)?;
            }
        }
        Ok(())
    }
}

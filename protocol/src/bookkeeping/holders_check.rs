//! Repeats the holders' check, [`Holdings::report`], for the transactions of a decision. The keeper
//! does so in `progress`, and its auditors in `record_audit`.
//!
//! Both must see the same ledger: that of the block which the decision names, plus the transactions
//! that the decision has accepted so far. [`Recheck`] is that view.

use std::{collections::BTreeMap, rc::Rc};

use super::{view::Bookkeeping, visit::CommittedDecision};
use crate::{
    decision::DecisionEntry,
    keyed::{EditRefusal, Moment, Origin, RecordId},
    private::{ContentId, PrivateContent, PrivateEdit, PrivateRecord, PrivateRefused},
    private_keyed::{
        CheckReport, Contents, Holdings, HoldingsError, Location, Occasion, Scope, Standing,
        TagTable,
    },
    registry::Registry,
    state::{Entry, StateError, StateReader, StateRow, Table, Writes, encode_row},
    transaction::{Refusal, Transaction},
    types::{Hash, Height, Name},
};

/// The result of repeating the holders' check.
#[derive(Debug)]
pub enum CheckOutcome {
    Passed(CheckReport),
    /// A content that the organisation should have, or its index, is not here.
    Missing,
    /// A content that the check needs is purged.
    Purged,
    /// An honest holder refuses the transaction. The refusal may quote a content.
    Refused(Refusal),
}

impl CheckOutcome {
    /// Tells a refusal from a check that could not be made.
    fn of_error(error: HoldingsError) -> Result<Self, StateError> {
        let reason = match error {
            HoldingsError::State(error) => return Err(error),
            HoldingsError::Refused(reason) => reason,
        };

        Ok(match reason.cause() {
            PrivateRefused::NotHere => Self::Missing,
            PrivateRefused::Edit(refusal) if **refusal == EditRefusal::Purged => Self::Purged,
            _ => Self::Refused(reason.into()),
        })
    }
}

/// The ledger and one organisation's contents, partway through a decision.
#[derive(Clone)]
pub struct Recheck<'a> {
    ledger: &'a dyn StateReader,
    registry: &'a Registry,
    contents: &'a dyn Contents,
    /// The organisation whose check is repeated.
    holder: &'a Name,
    /// The block as of which checks read other records.
    moment: Moment,
    role: Role<'a>,
    /// The entries of the accepted revisions, as if the block of `moment` had them.
    accepted_rows: Writes,
    /// The accepted new records, by type and key. An auditor's index has them already.
    new_records: BTreeMap<Name, BTreeMap<String, Vec<Location>>>,
}

/// Who repeats the check.
#[derive(Clone, Copy)]
enum Role<'a> {
    Keeper { books: &'a dyn StateReader },
    Auditor,
}

impl<'a> Recheck<'a> {
    /// Returns an auditor's view at the start of a committed decision. `registry` is the one before
    /// the decision's block, and `contents` are those of `holder`.
    pub fn of_decision(
        ledger: &'a dyn StateReader,
        registry: &'a Registry,
        contents: &'a dyn Contents,
        holder: &'a Name,
        committed: &CommittedDecision<'_>,
        number: u64,
    ) -> Result<Self, StateError> {
        // Up to rules 4, a decision names no block.
        if !registry.rules.keeper_rechecks() {
            let height = Height::new(committed.entry.height.get() - 1);
            let moment = Moment { height, ..committed.entry.moment() };
            return Ok(Self::new(ledger, registry, contents, holder, moment, Role::Auditor));
        }

        // No keeper can claim not to have known its own decisions.
        let keeper = &committed.author.organisation;
        let mut moment = committed.decision.read_at();
        if let Some(previous) = DecisionEntry::read(ledger, keeper, number - 1)? {
            moment = moment.max(previous.moment());
        }
        Ok(Self::new(ledger, registry, contents, holder, moment, Role::Auditor))
    }

    /// Returns the keeper's view at the start of a decision that names the block of `moment`.
    pub(super) fn of_keeper(
        keeper: &Bookkeeping<'a>,
        contents: &'a dyn Contents,
        moment: Moment,
    ) -> Self {
        let role = Role::Keeper { books: keeper.books };
        Self::new(keeper.ledger, keeper.registry, contents, keeper.own, moment, role)
    }

    fn new(
        ledger: &'a dyn StateReader,
        registry: &'a Registry,
        contents: &'a dyn Contents,
        holder: &'a Name,
        moment: Moment,
        role: Role<'a>,
    ) -> Self {
        Self {
            ledger,
            registry,
            contents,
            holder,
            moment,
            role,
            accepted_rows: Writes::new(),
            new_records: BTreeMap::new(),
        }
    }

    /// Checks the next transaction of the decision.
    pub fn check(&self, transaction: &Transaction) -> Result<CheckOutcome, StateError> {
        self.check_records(transaction, transaction.private_ids(), &self.holdings())
    }

    /// Checks one record of a transaction [by itself](Holdings::isolated), as this holder.
    pub(super) fn check_isolated(
        transaction: &Transaction,
        position: usize,
        holder: &'a Name,
        ledger: &'a dyn StateReader,
        registry: &'a Registry,
        contents: &'a dyn Contents,
    ) -> Result<CheckOutcome, StateError> {
        let recheck = Self::new(ledger, registry, contents, holder, Moment::LATEST, Role::Auditor);
        let record = transaction.private_ids().nth(position);
        recheck.check_records(transaction, record, &recheck.holdings().isolated())
    }

    /// Checks only that the keys of these new records are still free.
    pub(super) fn check_keys(
        &self,
        new_records: &[(&PrivateRecord, RecordId)],
        author: &Name,
    ) -> Result<CheckOutcome, StateError> {
        let holdings = self.holdings();
        for (private, id) in new_records {
            if let Err(error) = holdings.check_new_key(id, private, author) {
                return CheckOutcome::of_error(error);
            }
        }
        Ok(CheckOutcome::Passed(CheckReport::default()))
    }

    fn check_records<'t>(
        &self,
        transaction: &Transaction,
        records: impl IntoIterator<Item = (Hash, &'t PrivateRecord)>,
        holdings: &Holdings<'_, Self>,
    ) -> Result<CheckOutcome, StateError> {
        let mut rows = Vec::new();
        for (record, private) in records {
            // A content is found by its root, so the root needs no check.
            let id = ContentId { record, root: private.root };
            let Some(content) = self.contents.content(&id)? else {
                if self.is_purged(private)? {
                    return Ok(CheckOutcome::Purged);
                }
                return Ok(CheckOutcome::Missing);
            };

            if content.author != transaction.author {
                let reason = PrivateRefused::ContentAuthor(content.author);
                return Ok(CheckOutcome::Refused(reason.into()));
            }
            if let Err(reason) = private.check_type(&content, self.registry) {
                return Ok(CheckOutcome::Refused(reason.into()));
            }
            rows.push((private, content));
        }

        let rows: Vec<_> = rows.iter().map(|(private, content)| (*private, content)).collect();
        let lifetime = transaction.created..=transaction.expires;
        match holdings.report(&[], &rows, &transaction.author.organisation, &lifetime) {
            Ok(report) => Ok(CheckOutcome::Passed(report)),
            Err(error) => CheckOutcome::of_error(error),
        }
    }

    /// Returns the holder's records, with this view as both their ledger and their contents.
    fn holdings(&self) -> Holdings<'_, Self> {
        let holdings = Holdings::new(self, self, self.holder, self.registry);
        match self.role {
            Role::Keeper { books } => {
                holdings.with_books(books).on(Occasion::Decision, self.moment)
            }
            Role::Auditor => holdings.on(Occasion::Audit, self.moment),
        }
    }

    fn is_purged(&self, private: &PrivateRecord) -> Result<bool, StateError> {
        let Some(scope) = Scope::of(private) else { return Ok(false) };
        let Some(edit) = private.keyed else { return Ok(false) };

        let last_entry = TagTable::at(self.ledger, Moment::LATEST).last(&scope, edit.tag())?;
        Ok(last_entry.is_some_and(|entry| entry.standing == Standing::Purged))
    }

    /// Adds an accepted transaction to an auditor's view, so that later ones can reference it.
    pub fn accept(&mut self, transaction: &Transaction) -> Result<(), StateError> {
        let origin = Origin {
            author: &transaction.author,
            transaction: transaction.id,
            created: transaction.created,
            head: self.moment,
            block: self.moment,
            registry: self.registry,
        };

        if let Ok(rows) = transaction.private_rows(&origin, self.ledger, &self.accepted_rows)? {
            self.accepted_rows.extend(rows);
        }
        Ok(())
    }

    /// Adds an accepted transaction to the keeper's view, by the rows and new records that the
    /// keeper has derived from it.
    pub(super) fn accept_rows(
        &mut self,
        rows: &[StateRow],
        new_records: Vec<(&PrivateRecord, RecordId)>,
        owner: &Name,
    ) {
        self.accepted_rows.extend(rows.iter().cloned());

        for (private, id) in new_records {
            let Some(PrivateEdit::Create { tag }) = private.keyed else { continue };
            let location =
                Location { owner: owner.clone(), first_holders: private.holders.clone(), tag };
            let by_key = self.new_records.entry(id.record_type).or_default();
            by_key.entry(id.key).or_default().push(location);
        }
    }
}

impl StateReader for Recheck<'_> {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        if table == Table::Current
            && let Some(value) = self.accepted_rows.get(key)
        {
            return Ok(Some(encode_row(key, 0, value.as_deref())));
        }
        self.ledger.get(table, key)
    }

    /// Reads only the ledger, because the entries of revisions are never listed.
    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        self.ledger.range(table, from, to, limit)
    }
}

impl Contents for Recheck<'_> {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        self.contents.content(id)
    }

    fn is_shared(&self, id: &ContentId) -> Result<bool, StateError> {
        self.contents.is_shared(id)
    }

    fn locate(&self, record_type: &Name, key: &str) -> Result<Vec<Location>, HoldingsError> {
        let mut locations = self.contents.locate(record_type, key)?;
        if let Some(by_key) = self.new_records.get(record_type)
            && let Some(new_locations) = by_key.get(key)
        {
            locations.extend_from_slice(new_locations);
        }
        Ok(locations)
    }

    fn has_unknown_key(
        &self,
        record_type: &Name,
        owner: Option<&Name>,
    ) -> Result<bool, HoldingsError> {
        self.contents.has_unknown_key(record_type, owner)
    }

    fn is_written_off(&self, id: &ContentId) -> Result<bool, StateError> {
        self.contents.is_written_off(id)
    }

    fn awaits_any(&self, record_type: &Name) -> Result<bool, HoldingsError> {
        self.contents.awaits_any(record_type)
    }

    fn late_revisions(
        &self,
        record_type: &Name,
        limit: usize,
    ) -> Result<Vec<ContentId>, HoldingsError> {
        self.contents.late_revisions(record_type, limit)
    }

    fn purged_scopes(&self, record_type: &Name) -> Result<Rc<[Scope]>, HoldingsError> {
        self.contents.purged_scopes(record_type)
    }
}

//! Repeats the holders' check for the transactions of a decision. Its keeper and its auditors see
//! the same ledger: that of the block which the decision names, with the transactions that it has
//! accepted so far.

use std::{collections::BTreeMap, rc::Rc};

use super::{view::Bookkeeping, visit::CommittedDecision};
use crate::{
    decision::{Basis, DecisionEntry},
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

#[derive(Debug)]
#[non_exhaustive]
pub enum CheckOutcome {
    Passed(CheckReport),
    /// A content that the organisation should have, or its index, is not here.
    Missing,
    Purged,
    /// It may quote a content.
    Refused(Refusal),
}

impl CheckOutcome {
    fn of(checked: Result<CheckReport, HoldingsError>) -> Result<Self, StateError> {
        match checked {
            Ok(report) => Ok(Self::Passed(report)),
            Err(HoldingsError::State(error)) => Err(error),
            Err(HoldingsError::Refused(refused)) => Ok(match refused.cause() {
                PrivateRefused::NotHere => Self::Missing,
                PrivateRefused::Edit(edit) if **edit == EditRefusal::Purged => Self::Purged,
                _ => Self::Refused(refused.into()),
            }),
        }
    }
}

/// The ledger and one organisation's contents, partway through a decision.
#[derive(Clone)]
pub struct Recheck<'a> {
    ledger: &'a dyn StateReader,
    registry: &'a Registry,
    contents: &'a dyn Contents,
    own: &'a Name,
    moment: Moment,
    /// Only for the keeper that decides.
    books: Option<&'a dyn StateReader>,
    /// The entries of the accepted revisions, as if the block of `moment` had them.
    records: Writes,
    /// The new records among them, by type and key. An auditor's index has them already.
    created: BTreeMap<Name, BTreeMap<String, Vec<Location>>>,
}

impl<'a> Recheck<'a> {
    /// For an auditor. `registry` is the one before the decision's block, and `contents` are those
    /// of `own`.
    pub fn of_decision(
        ledger: &'a dyn StateReader,
        registry: &'a Registry,
        contents: &'a dyn Contents,
        own: &'a Name,
        committed: &CommittedDecision<'_>,
        number: u64,
    ) -> Result<Self, StateError> {
        let moment = if registry.rules < Basis::SINCE {
            Moment {
                height: Height::new(committed.entry.height.get() - 1),
                ..committed.entry.moment()
            }
        } else {
            // No keeper can claim not to have known its own decisions.
            let previous = DecisionEntry::read(ledger, &committed.author.organisation, number - 1)?;
            previous
                .iter()
                .map(DecisionEntry::moment)
                .fold(committed.decision.read_at(), Moment::max)
        };
        Ok(Self::new(ledger, registry, contents, own, moment))
    }

    pub(super) fn of_keeper(
        keeper: &Bookkeeping<'a>,
        contents: &'a dyn Contents,
        moment: Moment,
    ) -> Self {
        let Bookkeeping { own, ledger, registry, books, .. } = *keeper;
        Self { books: Some(books), ..Self::new(ledger, registry, contents, own, moment) }
    }

    fn new(
        ledger: &'a dyn StateReader,
        registry: &'a Registry,
        contents: &'a dyn Contents,
        own: &'a Name,
        moment: Moment,
    ) -> Self {
        Self {
            ledger,
            registry,
            contents,
            own,
            moment,
            books: None,
            records: Writes::new(),
            created: BTreeMap::new(),
        }
    }

    fn holdings(&self) -> Holdings<'_, Self> {
        let holdings = Holdings::new(self, self, self.own, self.registry);
        match self.books {
            Some(books) => holdings.with_books(books).on(Occasion::Decision, self.moment),
            None => holdings.on(Occasion::Audit, self.moment),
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
        own: &'a Name,
        ledger: &'a dyn StateReader,
        registry: &'a Registry,
        contents: &'a dyn Contents,
    ) -> Result<CheckOutcome, StateError> {
        let recheck = Self::new(ledger, registry, contents, own, Moment::LATEST);
        recheck.check_records(
            transaction,
            transaction.private_ids().nth(position),
            &recheck.holdings().isolated(),
        )
    }

    fn check_records<'t>(
        &self,
        transaction: &Transaction,
        records: impl IntoIterator<Item = (Hash, &'t PrivateRecord)>,
        holdings: &Holdings<'_, Self>,
    ) -> Result<CheckOutcome, StateError> {
        let mut rows = Vec::new();
        for (record, private) in records {
            // A content is found by its root, so that needs no check.
            let Some(content) = self.contents.content(&ContentId { record, root: private.root })?
            else {
                return Ok(if self.is_purged(private)? {
                    CheckOutcome::Purged
                } else {
                    CheckOutcome::Missing
                });
            };
            if content.author != transaction.author {
                return Ok(CheckOutcome::Refused(
                    PrivateRefused::ContentAuthor(content.author).into(),
                ));
            }
            if let Err(refused) = private.check_type(&content, self.registry) {
                return Ok(CheckOutcome::Refused(refused.into()));
            }
            rows.push((private, content));
        }
        let rows: Vec<_> = rows.iter().map(|(private, content)| (*private, content)).collect();
        let lifetime = transaction.created..=transaction.expires;
        CheckOutcome::of(holdings.report(&[], &rows, &transaction.author.organisation, &lifetime))
    }

    /// Checks only that the keys of these new records are still free.
    pub(super) fn check_keys(
        &self,
        created: &[(&PrivateRecord, RecordId)],
        author: &Name,
    ) -> Result<CheckOutcome, StateError> {
        let holdings = self.holdings();
        let checked = created
            .iter()
            .try_for_each(|(private, id)| holdings.check_new_key(id, private, author));
        CheckOutcome::of(checked.map(|()| CheckReport::default()))
    }

    fn is_purged(&self, private: &PrivateRecord) -> Result<bool, StateError> {
        let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else { return Ok(false) };
        let last = TagTable::at(self.ledger, Moment::LATEST).last(&scope, keyed.tag())?;
        Ok(last.is_some_and(|last| last.standing == Standing::Purged))
    }

    /// Lets the later transactions of the decision see this one.
    pub fn accept(&mut self, transaction: &Transaction) -> Result<(), StateError> {
        let Self { moment, registry, .. } = *self;
        let Transaction { author, id, created, .. } = transaction;
        let origin = Origin {
            author,
            transaction: *id,
            created: *created,
            head: moment,
            block: moment,
            registry,
        };
        let rows = transaction.private_rows(&origin, self.ledger, &self.records)?;
        self.records.extend(rows.unwrap_or_default());
        Ok(())
    }

    /// The same for the keeper, which has its rows and its new records at hand.
    pub(super) fn add(
        &mut self,
        rows: &[StateRow],
        created: Vec<(&PrivateRecord, RecordId)>,
        owner: &Name,
    ) {
        self.records.extend(rows.iter().cloned());
        for (private, id) in created {
            let Some(PrivateEdit::Create { tag }) = private.keyed else { continue };
            let location =
                Location { owner: owner.clone(), first_holders: private.holders.clone(), tag };
            self.created
                .entry(id.record_type)
                .or_default()
                .entry(id.key)
                .or_default()
                .push(location);
        }
    }
}

impl StateReader for Recheck<'_> {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        match self.records.get(key).filter(|_| table == Table::Current) {
            Some(value) => Ok(Some(encode_row(key, 0, value.as_deref()))),
            None => self.ledger.get(table, key),
        }
    }

    /// The entries of revisions are never listed.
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
        locations.extend(
            self.created
                .get(record_type)
                .and_then(|keys| keys.get(key))
                .into_iter()
                .flatten()
                .cloned(),
        );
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

//! Makes the entries by which transactions and records are found.
//!
//! Entries are only added. So they find all that was ever so, and more: what a failed transaction
//! holds, too. Whoever reads them checks each candidate against the ledger.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    codec::Json,
    comparison::private_signatures,
    contract::SharedReader,
    keyed::{Edit, MAX_LINKS, Moment, RecordId, RecordTable, Revision},
    private::PrivateRecord,
    registry::Registry,
    transaction::{Body, Content, Kind, Operation, Transaction},
    types::{Height, Identity, Name},
    values::Amount,
};
use minidlt_wire::conditions::{Scalar, values_of};
use thiserror::Error;

use super::{
    query::{Attribute, recipients, signer_name, traits},
    scalar::{IndexKey as _, MANY},
    subject::{ALWAYS, Subject, may_link},
    table::{
        Batch, IndexError, IndexProgress, PLACE_BYTES, Table, TransactionPosition, in_part,
        links_key, part_key, places_key, records_key, trait_key,
    },
};
use crate::ledger::reader::ReadError;

/// Limit: a write to the index ends when the blocks that were read, or the entries to write, have
/// this many bytes.
pub const BATCH_BYTES: usize = 1 << 20;
/// Limit: most values of one field in one record that are indexed. A record with more is read for
/// every query of that field.
pub const MAX_INDEXED_VALUES: usize = MAX_LINKS;
/// The memory for an entry besides its key.
const ENTRY_BYTES: usize = 128;

/// Why no batch was written.
#[derive(Debug, Error)]
pub enum FollowError {
    #[error(transparent)]
    Index(#[from] IndexError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error("block {0} does not read: {1}; nothing after it is indexed")]
    Block(Height, String),
}

/// Indexes, ordered by their subjects, each with its progress.
pub type Indexes = Vec<(Subject, IndexProgress)>;

/// The entries of some indexes that are not written yet.
pub struct Entries<'a> {
    pub indexes: Indexes,
    pub pending: Pending<'a>,
    /// As of the blocks that are indexed, or later.
    registry: &'a Registry,
    state: SharedReader,
}

impl<'a> Entries<'a> {
    pub fn new(
        table: &'a Table,
        indexes: Indexes,
        registry: &'a Registry,
        state: SharedReader,
    ) -> Self {
        let pending = Pending { table, batch: Batch::new(), places: BTreeMap::new(), bytes: 0 };
        Self { indexes, pending, registry, state }
    }

    pub fn has_always(&self) -> bool {
        self.indexes.first().is_some_and(|(subject, _)| *subject == ALWAYS)
    }

    /// The positions of the indexes that have records of this type, or of none.
    fn fields_for(&self, record_type: Option<&Name>) -> impl Iterator<Item = usize> + use<> {
        let end =
            |of| self.indexes.partition_point(|(subject, _)| subject.record_type.as_ref() <= of);
        let of_all = usize::from(self.has_always())..end(None);
        let first =
            self.indexes.partition_point(|(subject, _)| subject.record_type.as_ref() < record_type);
        of_all.chain(first.max(end(None))..end(record_type))
    }

    fn wants_links(&self, record_type: &Name) -> bool {
        self.has_always() && self.registry.record_types.get(record_type).is_some_and(may_link)
    }

    /// Whether [`Self::add_records`] has anything to do with such a transaction. Otherwise it need
    /// not be decoded.
    pub fn wants_records(&self, kind: &Kind<'_>) -> bool {
        let has_fields = |record_type| self.fields_for(record_type).next().is_some();
        match kind {
            Kind::Record { record_type } => has_fields(*record_type),
            Kind::Revise { record_types } | Kind::Batch { record_types, has_edits: true } => {
                record_types.iter().any(|name| has_fields(Some(*name)) || self.wants_links(name))
            }
            _ => false,
        }
    }

    /// Adds a transaction by its author, its kind, and the recipients of its private `records`.
    pub fn add_traits(
        &mut self,
        place: TransactionPosition,
        author: &Identity,
        kind: Kind<'_>,
        records: &[PrivateRecord],
    ) -> Result<(), IndexError> {
        if let Some((_, standing)) =
            self.indexes.first_mut().filter(|(subject, _)| *subject == ALWAYS)
        {
            let recipients: BTreeSet<_> = recipients(&kind, records).collect();
            let recipients =
                recipients.into_iter().map(|name| (Attribute::Recipient, name.as_str().into()));
            for (attribute, name) in traits(author, kind).into_iter().chain(recipients) {
                self.pending.add(in_part(trait_key(attribute, &name), standing.part), place);
            }
            standing.places = standing.places.saturating_add(1);
        }
        self.pending.write_if_large()
    }

    /// Adds a transaction by the organisations whose users have signed its private records.
    pub fn add_private_signers<'t>(
        &mut self,
        place: TransactionPosition,
        records: &'t [PrivateRecord],
        signers: impl IntoIterator<Item = &'t Identity>,
    ) {
        let always = self.indexes.first().filter(|(subject, _)| *subject == ALWAYS);
        let Some(part) = always.map(|(_, standing)| standing.part) else { return };

        for (organisation, record_type) in private_signatures(records, signers, self.registry) {
            let key = trait_key(Attribute::PrivateSigner, &signer_name(organisation, record_type));
            self.pending.add(in_part(key, part), place);
        }
    }

    /// Adds a transaction by the values in its records, and keyed records by their values and
    /// links.
    pub fn add_records(
        &mut self,
        place: TransactionPosition,
        body: &Body,
    ) -> Result<(), FollowError> {
        if let Operation::Record { record_type, contents, .. } = &body.operation {
            return contents.iter().try_for_each(|content| {
                self.add_content(place, record_type.as_ref(), content, None)
            });
        }
        for edit in body.operation.edits() {
            self.add_edit(place, edit, self.id(edit, &body.author).as_ref())?;
        }
        Ok(())
    }

    /// Adds the records of a verified transaction. Reuses its decoded edits if it still has them.
    pub fn add_verified(
        &mut self,
        place: TransactionPosition,
        transaction: &Transaction,
    ) -> Result<(), FollowError> {
        if let Some(plan) = transaction.plan(self.registry) {
            return plan.edits().try_for_each(|(edit, id)| self.add_edit(place, edit, Some(id)));
        }
        let body = transaction
            .body()
            .map_err(|error| FollowError::Block(place.height, error.to_string()))?;
        self.add_records(place, &body)
    }

    fn add_edit(
        &mut self,
        place: TransactionPosition,
        edit: &Edit,
        id: Option<&RecordId>,
    ) -> Result<(), FollowError> {
        let Some(content) = edit.content.as_ref().or(edit.before.as_ref()) else { return Ok(()) };
        // A cancellation keeps the content and the links of a revision that has its entries.
        let id = id.filter(|_| edit.content.is_some());
        self.add_content(place, Some(&edit.record_type), content, id.map(|id| (id, edit)))?;
        if let Some(id) = id.filter(|_| self.wants_links(&edit.record_type)) {
            // The content has only names. Which records they meant, the state says.
            let made = self.revision(id, edit.replaces.unwrap_or_default().saturating_add(1))?;
            made.iter()
                .filter(|made| made.height == place.height)
                .for_each(|made| self.pending.add_links(id, made));
            self.pending.write_if_large()?;
        }
        Ok(())
    }

    fn add_content(
        &mut self,
        place: TransactionPosition,
        record_type: Option<&Name>,
        content: &Content,
        record: Option<(&RecordId, &Edit)>,
    ) -> Result<(), FollowError> {
        // A record that cannot be decoded cannot be found by its content.
        let Ok(content) = content.in_place() else { return Ok(()) };
        for index in self.fields_for(record_type) {
            let (subject, standing) = &mut self.indexes[index];
            let values = keys(content, &subject.field);
            values.iter().for_each(|value| self.pending.add_value(standing, value, place));
            if let Some((id, edit)) = record
                && subject.record_type.is_some()
                && !keeps_text(edit, &subject.field)
            {
                self.pending.add_record(standing, &values, id);
            }
            self.pending.write_if_large()?;
        }
        Ok(())
    }

    fn id(&self, edit: &Edit, author: &Identity) -> Option<RecordId> {
        edit.id(
            self.registry.record_types.get(&edit.record_type)?.keyed.as_ref()?,
            &author.organisation,
        )
        .ok()
    }

    fn revision(&self, id: &RecordId, number: u64) -> Result<Option<Revision>, ReadError> {
        let records = RecordTable::at(&*self.state, Moment::LATEST);
        Ok(match records.get(id)? {
            Some(latest) if latest.revision > number => Some(records.replaced(id, number)?),
            latest => latest.filter(|latest| latest.revision == number),
        })
    }
}

/// Whether the replaced revision had the same text in a field, so that the record has its entry
/// already.
fn keeps_text(edit: &Edit, field: &str) -> bool {
    let [before, after] = [&edit.before, &edit.content]
        .map(|content| content.as_ref()?.in_place().ok()?.member(field)?.text());
    before.is_some() && before == after
}

/// The keys under which a record is found by a field.
pub(super) fn keys(content: Json<'_>, field: &str) -> BTreeSet<Vec<u8>> {
    let mut keys = BTreeSet::new();
    // The usual value needs no copy.
    if let Some(text) =
        content.member(field).and_then(Json::text).filter(|text| Amount::parse(text).is_none())
    {
        keys.insert(Scalar::text(text).key());
        return keys;
    }
    let mut count = 0;
    for value in values_of(content, field) {
        // A decimal text has two keys, and counts once.
        count += usize::from(keys.insert(value.key()) && !matches!(value, Scalar::Decimal(_)));
        if count > MAX_INDEXED_VALUES {
            return [MANY.to_vec()].into();
        }
    }
    keys
}

/// What is to be written.
pub struct Pending<'a> {
    table: &'a Table,
    pub batch: Batch,
    /// Rows, each with the places to add to it.
    pub places: BTreeMap<Vec<u8>, Vec<[u8; PLACE_BYTES]>>,
    /// The memory that these need, about.
    bytes: usize,
}

impl Pending<'_> {
    /// Returns whether the place is new: several records of a transaction may have a value.
    fn add(&mut self, key: Vec<u8>, place: TransactionPosition) -> bool {
        let bytes = key.len() + ENTRY_BYTES;
        let place = place.to_bytes();
        let places = self.places.entry(key).or_default();
        let is_new = places.last() != Some(&place);
        if is_new {
            places.push(place);
            self.bytes += bytes;
        }
        is_new
    }

    fn add_value(
        &mut self,
        standing: &mut IndexProgress,
        value: &[u8],
        place: TransactionPosition,
    ) {
        let IndexProgress { number, part, .. } = *standing;
        if self.add(in_part(places_key(number, value), part), place) {
            self.add(part_key(number, part, value), place);
            standing.places = standing.places.saturating_add(1);
        }
    }

    fn add_record(&mut self, standing: &IndexProgress, values: &BTreeSet<Vec<u8>>, id: &RecordId) {
        let record = id.state_key();
        values
            .iter()
            .for_each(|value| self.batch.add_record(records_key(standing.number, value), &record));
    }

    fn add_links(&mut self, id: &RecordId, revision: &Revision) {
        let source = id.state_key();
        revision.links.iter().for_each(|target| self.batch.add_record(links_key(target), &source));
    }

    /// The entries of one block may be much larger than the block. If the rest of the batch fails,
    /// these entries are written again. No answer depends on them before the `IndexProgress`
    /// includes their block.
    fn write_if_large(&mut self) -> Result<(), IndexError> {
        if self.bytes > BATCH_BYTES {
            self.put_places();
        }
        if self.batch.bytes() > BATCH_BYTES { self.write() } else { Ok(()) }
    }

    pub fn write(&mut self) -> Result<(), IndexError> {
        self.put_places();
        self.table.write(std::mem::replace(&mut self.batch, Batch::new()))
    }

    fn put_places(&mut self) {
        self.bytes = 0;
        for (key, places) in std::mem::take(&mut self.places) {
            self.batch.add_places(&key, &places);
        }
    }
}

//! Writes the [index of private records](crate::vault::index) on a thread of its own.
//!
//! The indexer reads the blocks in order. If the vault lacks the content of a revision, the
//! revision gets an entry that *awaits* the content. The *marker* names the last indexed block. It
//! is written together with that block's entries, including the notes of its purges, and every step
//! can be repeated. So a crash loses nothing.
//!
//! A *partition* holds the entries of one record type for one organisation. A *trace* is the start
//! of a record's id in the state, and ends each of the record's entries. A *sweep* is a pass over a
//! partition that removes the entries of purged records.

use std::{
    collections::{BTreeMap, BTreeSet},
    io, mem,
    sync::Arc,
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use minidlt_logic::stores::VaultNotes as _;
use minidlt_logic::{inventory::visit_updates, stores::VaultStore as _};
use minidlt_protocol::{
    codec,
    contract::SharedReader,
    inventory::InventoryChange,
    keyed::{Edit, Moment, references},
    private::{ContentId, PrivateRecord, Purge},
    private_keyed::{Location, Scope, Standing, TagTable},
    registry::{RecordType, Registry},
    state::StateError,
    transaction::Content,
    types::{Hash, Height, Name},
};
use thiserror::Error;

use super::{
    entries::{BATCH_BYTES, keys},
    subject::fields_of,
};
use crate::{
    ledger::reader::{ReadError, Reader},
    vault::{
        Vault, VaultError,
        index::{
            AWAITED_AS_HOLDER, AWAITED_AS_READER, COMPLETE, KEYS, LINKS, PRESENT, PURGED,
            Partition, Status, Trace, VALUES, entry, location, purged_scope, subject, target,
        },
        sorted_set::{MAX_ENTRY_BYTES, SetError},
    },
};

/// An index of another format is rebuilt.
const FORMAT: u8 = 2;
/// Most blocks between two markers. A node that starts is not ready before it has read those after
/// the last one again.
const MARK_EVERY: u64 = 32;
/// Most records of one step, and most blocks that the index lacks before it counts as being built.
const AT_ONCE: usize = 1_024;
/// Most entries that a purge reads in one step, and most records of one sweep.
const SWEPT_AT_ONCE: usize = 16_384;
/// The pause after a failure, and between two reports of progress.
const PAUSE: Duration = Duration::from_secs(5);
/// The longest wait for a call.
const IDLE: Duration = Duration::from_secs(3_600);

#[derive(Debug, Error)]
enum Failure {
    #[error(transparent)]
    Set(#[from] SetError),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error(transparent)]
    Ledger(#[from] ReadError),
    #[error(transparent)]
    State(#[from] StateError),
}

/// The indexer's thread. Dropping this handle stops the thread and waits for it to end.
pub struct PrivateIndexer {
    vault: Arc<Vault>,
    thread: Option<JoinHandle<()>>,
}

impl PrivateIndexer {
    pub fn start(vault: Arc<Vault>, ledger: Reader) -> io::Result<Self> {
        vault.index.status().is_running = Some(true);
        vault.index.wake();
        let shared = vault.clone();
        let thread = thread::Builder::new()
            .name("private-indexer".into())
            .spawn(move || run(&shared, &ledger))?;
        Ok(Self { vault, thread: Some(thread) })
    }
}

impl Drop for PrivateIndexer {
    fn drop(&mut self) {
        self.vault.index.update(|status| status.is_running = Some(false));
        // A panic would have ended the process.
        let _ended = self.thread.take().map(JoinHandle::join);
    }
}

fn is_stopped(status: &Status) -> bool {
    status.is_running == Some(false)
}

fn run(vault: &Vault, ledger: &Reader) {
    while !is_stopped(&vault.index.status()) {
        if let Err(error) = Writer::resume(vault, ledger).and_then(Writer::follow) {
            log::error!(
                error:%;
                "private records cannot be indexed: {error}; trying again in {} s", PAUSE.as_secs()
            );
            vault.index.status().is_damaged |=
                matches!(&error, Failure::Set(cause) if cause.is_damage());
            vault.index.wait(PAUSE, is_stopped);
        }
    }
}

/// Encodes the marker for the block at `height`. The block's hash reveals a restored ledger with
/// other blocks, and `arrivals` reveals that a member has moved to this host.
fn marker(ledger: &Reader, height: Height, arrivals: u64) -> Result<Vec<u8>, ReadError> {
    let network = ledger.lineage().network_at(height);
    let block = if height == Height::GENESIS { None } else { ledger.outline(height)? };
    Ok(codec::encode(&(
        FORMAT,
        height,
        block.map_or(network, |block| block.header.hash(&network)),
        arrivals,
    )))
}

fn trace(scope: &Scope, tag: &Hash) -> Trace {
    let record = scope.record(tag);
    std::array::from_fn(|at| record.as_bytes()[at])
}

fn awaited_as(organisation: &Name, readers: &[Name]) -> &'static [u8] {
    if readers.contains(organisation) { AWAITED_AS_READER } else { AWAITED_AS_HOLDER }
}

/// The purged records of a sweep. The purge notes of earlier releases have no location, and such a
/// purge spares no entry.
type PurgedRecords = BTreeMap<Trace, Option<Location>>;

fn belongs_to(entry: &[u8], records: &PurgedRecords) -> bool {
    entry.last_chunk().is_some_and(|trace: &Trace| records.contains_key(trace))
}

fn scope_of(partition: &Partition, location: &Location) -> Scope {
    Scope { record_type: partition.record_type.clone(), holders: location.first_holders.clone() }
}

/// The entries which say that all indexes of a type are complete.
fn completions(
    partition: &Partition,
    record_type: &RecordType,
    registry: &Registry,
) -> BTreeSet<Vec<u8>> {
    let links = registry
        .references_of(&partition.record_type)
        .into_iter()
        .map(|(field, _)| subject(LINKS, field));
    let all = fields_of(record_type).map(|field| subject(VALUES, field)).chain(links);
    all.map(|subject| partition.prefix(&[COMPLETE, &subject])).collect()
}

struct Writer<'a> {
    vault: &'a Vault,
    ledger: &'a Reader,
    state: SharedReader,
    registry: Arc<Registry>,
    /// How often a member has moved to this host.
    moved: u64,
    /// The partitions that may await contents.
    awaiting: BTreeSet<Partition>,
    /// The last block that was read completely.
    height: Height,
    /// The partitions that have entries, each with its indexed fields.
    partitions: BTreeMap<Partition, Vec<String>>,
    /// The partitions with a new index, each with the entry of the next record to add to it.
    backlog: BTreeMap<Partition, Vec<u8>>,
    /// The partitions that may have entries of purged records. Each has the records that are being
    /// swept, and the next entry to check.
    sweeps: BTreeMap<Partition, (PurgedRecords, Vec<u8>)>,
    /// The entries that are not written yet.
    entries: Vec<Vec<u8>>,
    bytes: usize,
    purged: BTreeMap<Name, BTreeMap<Trace, Location>>,
}

impl<'a> Writer<'a> {
    /// Continues after the stored marker. Clears the index first if it is damaged, has another
    /// format, or does not match the ledger.
    fn resume(vault: &'a Vault, ledger: &'a Reader) -> Result<Self, Failure> {
        let index = &vault.index;
        let mut height = Height::GENESIS;
        let registry = ledger.registry();
        let is_damaged = index.status().is_damaged;
        let moved = registry.tenants(&vault.own).arrivals();

        let found = if is_damaged { vec![] } else { index.set.marker()? };
        match codec::decode::<(u8, Height, Hash, u64)>(&found, MAX_ENTRY_BYTES) {
            Ok((_, last, ..))
                if last <= ledger.head().height && found == marker(ledger, last, moved)? =>
            {
                height = last
            }
            _ if found.is_empty() && !is_damaged => {}
            decoded => {
                if decoded.is_ok_and(|(format, ..)| format != FORMAT) {
                    log::info!(
                        "the index of private records is from another release, and is rebuilt"
                    );
                } else {
                    log::warn!(
                        "the index of private records is damaged or does not match the ledger, and \
                         is rebuilt"
                    );
                }

                // A request can have read the old index only if the indexer has served one.
                index.update(|status| status.generation += u64::from(status.served > 0));
                index.set.clear()?;
                index.status().is_damaged = false;
            }
        }

        index.status().arrivals = None;
        let state = ledger.state();
        let awaiting = BTreeSet::new();
        let (partitions, backlog, sweeps, entries, bytes, purged) = Default::default();
        let mut writer = Self {
            vault,
            ledger,
            state,
            registry,
            moved,
            awaiting,
            height,
            partitions,
            backlog,
            sweeps,
            entries,
            bytes,
            purged,
        };

        let mut from = Vec::new();
        while let Some(found) =
            index.set.scan(&[], &from).next().transpose()?.as_deref().and_then(Partition::of_entry)
        {
            from = found.prefix(&[&[u8::MAX]]);
            writer.awaiting.insert(found.clone());
            writer.adopt(found)?;
        }

        Ok(writer)
    }

    /// Keeps the index up to date. Returns when the thread must end, or the index must be rebuilt.
    fn follow(mut self) -> Result<(), Failure> {
        let index = &self.vault.index;
        while !self.is_interrupted() {
            let (call, arrivals) =
                index.update(|status| (status.requested, status.arrivals.replace(vec![])));
            let head = self.ledger.head().height;
            let registry = self.ledger.registry();
            self.state = self.ledger.state();

            if !Arc::ptr_eq(&registry, &self.registry) {
                if registry.tenants(&self.vault.own).arrivals() != self.moved {
                    break;
                }
                let before = mem::replace(&mut self.registry, registry).record_types.clone();
                let is_changed = |one: &&Partition| {
                    before.get(&one.record_type) != self.registry.record_types.get(&one.record_type)
                };
                self.partitions
                    .keys()
                    .filter(is_changed)
                    .cloned()
                    .collect::<Vec<_>>()
                    .into_iter()
                    .try_for_each(|one| self.adopt(one))?;
            }

            self.add_arrivals(arrivals.as_deref())?;
            self.add_blocks(head)?;
            self.add_backlog()?;
            self.sweep()?;
            if self.is_interrupted() {
                break;
            }

            index.update(|status| (status.served, status.building_to) = (call, None));
            let has_work = !(self.backlog.is_empty() && self.sweeps.is_empty());
            index.wait(IDLE, |status| has_work || status.requested > call || is_stopped(status));
        }
        Ok(())
    }

    fn is_interrupted(&self) -> bool {
        let status = self.vault.index.status();
        status.is_damaged || is_stopped(&status)
    }

    fn has(&self, prefix: &[u8]) -> Result<bool, SetError> {
        Ok(self.vault.index.set.scan(prefix, &[]).next().transpose()?.is_some())
    }

    /// Brings a partition in line with its record type: starts new indexes, and retires dropped
    /// ones. The entries of a dropped index stay, since a request may be reading them.
    fn adopt(&mut self, partition: Partition) -> Result<(), Failure> {
        let set = &self.vault.index.set;
        let name = &partition.record_type;
        let Some(record_type) = self.registry.record_types.get(name) else { return Ok(()) };

        let wanted = completions(&partition, record_type, &self.registry);
        let all = partition.prefix(&[COMPLETE]);
        set.remove_where(&all, |entry| !wanted.contains(entry))?;
        if set.scan(&all, &[]).collect::<Result<BTreeSet<_>, _>>()? != wanted {
            log::info!("adding the private records of the type {name} to its new indexes");
            self.backlog.insert(partition.clone(), vec![]);
        }

        self.sweeps.entry(partition.clone()).or_default();
        self.partitions.insert(partition, fields_of(record_type).cloned().collect());
        Ok(())
    }

    fn add_blocks(&mut self, head: Height) -> Result<(), Failure> {
        if !self.registry.rules.has_private_records() {
            self.height = head;
        }

        self.vault.index.status().building_to =
            (head.get() > self.height.get() + AT_ONCE as u64).then_some(head);
        let mut reported = Instant::now();
        while self.height < head && !self.is_interrupted() {
            let height = self.height.next();
            self.add_block(height)?;
            self.height = height;
            if height.get().is_multiple_of(MARK_EVERY) {
                self.write()?;
            }
            if reported.elapsed() >= PAUSE {
                log::info!(
                    height = height.get();
                    "private records are indexed up to block {height} of {head}"
                );
                reported = Instant::now();
            }
        }

        if self.entries.is_empty() && self.purged.is_empty() { Ok(()) } else { self.write() }
    }

    fn add_block(&mut self, height: Height) -> Result<(), Failure> {
        visit_updates(self.ledger, height, |update| {
            update.changes.iter().try_for_each(|change| self.apply(change))
        })
    }

    fn apply(&mut self, change: &InventoryChange<'_>) -> Result<(), Failure> {
        let registry = self.registry.clone();
        let tenants = registry.tenants(&self.vault.own);
        let mut served = change.recipients().filter(|one| tenants.contains(one));
        match change {
            InventoryChange::Store(new) => {
                served.try_for_each(|to| self.add_committed(&new.id, &new.record, to))
            }
            InventoryChange::Share(share) => {
                let Some(shared) = self.ledger.private_record(&share.record)? else {
                    return Ok(());
                };
                served.try_for_each(|to| self.add_committed(&share.record, &shared.record, to))
            }
            InventoryChange::Purge(purge) => self.note_purge(purge),
            InventoryChange::Discard(_) => Ok(()),
        }
    }

    fn note_purge(&mut self, purge: &Purge) -> Result<(), Failure> {
        if let Some(named) = self.ledger.private_record(&purge.record)?
            && let Some(scope) = Scope::of(&named.record)
            && let Some(tag) = named.record.keyed.as_ref().and_then(|keyed| keyed.tag())
            && let Some(first) =
                TagTable::at(&self.state, Moment::LATEST).get(&scope, Some(tag), 1)?
        {
            let location =
                Location { owner: first.owner, first_holders: scope.holders.clone(), tag: *tag };
            if self.registry.tenants(&self.vault.own).contains_any(&scope.holders) {
                self.entries.push(purged_scope(&scope));
            }

            self.purged
                .entry(scope.record_type.clone())
                .or_default()
                .insert(trace(&scope, tag), location);
        }
        Ok(())
    }

    /// Indexes a committed revision of a keyed private record for the organisation `to`.
    fn add_committed(
        &mut self,
        id: &Hash,
        private: &PrivateRecord,
        to: &Name,
    ) -> Result<(), Failure> {
        let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else { return Ok(()) };
        let (Some(tag), table) = (keyed.tag(), TagTable::at(&self.state, Moment::LATEST)) else {
            return Ok(());
        };

        let Some(last) = table.last_near(&scope, Some(tag), keyed.revision())? else {
            return Ok(());
        };
        let is_purged = last.standing == Standing::Purged;
        let made = if last.revision == keyed.revision() {
            Some(last)
        } else {
            table.get(&scope, Some(tag), keyed.revision())?
        };
        // A transaction that lost a race has the same tag as the winner, but made no revision.
        let Some(made) = made.filter(|made| made.content().record == *id) else { return Ok(()) };

        let partition = self.vault.partition(&scope.record_type, to);
        let location =
            Location { owner: made.owner.clone(), first_holders: scope.holders, tag: *tag };
        if !(is_purged && self.is_erased(&partition, &location, &made.content())?) {
            self.add_kept(&partition, &location, &made.content(), awaited_as(to, &made.readers))?;
        }
        Ok(())
    }

    /// Adds the entries of a revision. Returns `false` if its content is awaited.
    fn add(
        &mut self,
        partition: &Partition,
        location: &Location,
        id: &ContentId,
        awaited: &[u8],
    ) -> Result<bool, Failure> {
        // The vault may not have seen the purge yet, and a sweep would miss new entries.
        Ok(self.is_erased(partition, location, id)?
            || self.add_kept(partition, location, id, awaited)?)
    }

    /// Adds the entries of a revision that no purge erases. Returns `false` if its content is
    /// awaited.
    fn add_kept(
        &mut self,
        partition: &Partition,
        location: &Location,
        id: &ContentId,
        awaited: &[u8],
    ) -> Result<bool, Failure> {
        let content = self.vault.get(id)?.map(|content| content.record);
        if content.is_none() && self.vault.is_purged(&id.record)? {
            return Ok(true);
        }
        let Some(record_type) = self.registry.record_types.get(&partition.record_type) else {
            return Ok(true);
        };

        self.partitions.entry(partition.clone()).or_insert_with(|| {
            self.entries.extend(completions(partition, record_type, &self.registry));
            fields_of(record_type).cloned().collect()
        });
        if content.is_none() {
            self.awaiting.insert(partition.clone());
        }

        let mut new = self.entries_of(partition, location, (id, awaited), content.as_ref());
        self.bytes += new.iter().map(Vec::len).sum::<usize>();
        self.entries.append(&mut new);
        if self.bytes > BATCH_BYTES {
            self.write()?;
        }
        Ok(content.is_some())
    }

    fn is_erased(
        &self,
        partition: &Partition,
        location: &Location,
        id: &ContentId,
    ) -> Result<bool, Failure> {
        let purges = TagTable::at(&self.state, Moment::LATEST)
            .purges(&scope_of(partition, location), &location.tag)?;
        let own = partition.hosted.as_ref().unwrap_or(&self.vault.own);
        if purges.is_empty() || purges.binds(own) {
            return Ok(purges.binds(own));
        }
        Ok(self
            .ledger
            .private_record(&id.record)?
            .is_none_or(|revision| purges.erases(&revision.record, own)))
    }

    /// Returns the entries of a revision. If its content is missing, one of them puts the revision
    /// on the `awaited` list.
    fn entries_of(
        &self,
        partition: &Partition,
        location: &Location,
        (id, awaited): (&ContentId, &[u8]),
        content: Option<&Content>,
    ) -> Vec<Vec<u8>> {
        let rules = self
            .registry
            .record_types
            .get(&partition.record_type)
            .and_then(|found| found.keyed.as_ref());
        let Some((rules, fields)) = rules.zip(self.partitions.get(partition)) else {
            return vec![];
        };

        let trace = trace(&scope_of(partition, location), &location.tag);
        let mut new = vec![partition.prefix(&[PRESENT, &trace])];
        if content.is_none() {
            new.push(entry(
                &partition.prefix(&[awaited, &id.to_bytes()]),
                &[0],
                Some(location),
                &trace,
            ));
        }

        // Dishonest holders can give a reader anything. A content without a key cannot be found.
        if let Some(content) = content
            && let Ok(record) = Edit::create(partition.record_type.clone(), content.clone())
                .id(rules, &location.owner)
            && let Ok(json) = content.in_place()
        {
            let record =
                format!("{}\0{}", record.key, record.owner.as_ref().map_or("", Name::as_str))
                    .into_bytes();
            let under = |subject: &[u8], value: &[u8]| {
                entry(&partition.prefix(&[subject, value]), &record, None, &trace)
            };

            new.push(entry(&partition.prefix(&[KEYS]), &record, Some(location), &trace));
            for field in fields {
                new.extend(
                    keys(json, field).iter().map(|value| under(&subject(VALUES, field), value)),
                );
            }

            // These are only candidates, so the revision's own version need not be known.
            let mut versions: Vec<_> = self
                .registry
                .rules_by_version(&partition.record_type)
                .map(|(_, rules)| rules)
                .collect();
            versions.dedup_by(|later, earlier| later.references == earlier.references);
            let named = versions
                .into_iter()
                .flat_map(|rules| references(rules, content).unwrap_or_default());
            new.extend(
                named
                    .map(|(field, _, name)| under(&subject(LINKS, field), &target(&name)))
                    .collect::<BTreeSet<_>>(),
            );
        }

        new.retain(|entry| entry.len() <= MAX_ENTRY_BYTES);
        new
    }

    /// The entries that a sweep must leave: those of the revisions that a purge does not erase for
    /// this partition.
    fn spared(&self, partition: &Partition, location: &Location) -> Result<Vec<Vec<u8>>, Failure> {
        let table = TagTable::at(&self.state, Moment::LATEST);
        let scope = scope_of(partition, location);
        let purges = table.purges(&scope, &location.tag)?;
        let own = partition.hosted.as_ref().unwrap_or(&self.vault.own);

        let mut spared = Vec::new();
        for revision in
            table.revisions_from(&scope, &location.tag, 1).take_while(|_| !purges.binds(own))
        {
            let (made, holders) = revision?;
            if !purges.erases_held_by(&holders, own) {
                let awaited = (&made.content(), awaited_as(own, &made.readers));
                let content = self.vault.get(awaited.0)?.map(|content| content.record);
                // The content may have arrived without being indexed yet, so the entry that awaits
                // it is spared, too.
                spared.extend(self.entries_of(partition, location, awaited, None));
                spared.extend(self.entries_of(partition, location, awaited, content.as_ref()));
            }
        }
        Ok(spared)
    }

    /// Adds the revisions of a record that the partition's organisation has received.
    fn add_record(&mut self, partition: &Partition, location: &Location) -> Result<(), Failure> {
        let vault = self.vault;
        let own = partition.hosted.as_ref().unwrap_or(&vault.own);
        let state = self.state.clone();
        let scope = scope_of(partition, location);
        for revision in
            TagTable::at(&state, Moment::LATEST).revisions_from(&scope, &location.tag, 1)
        {
            let (made, holders) = revision?;
            let id = made.content();
            if holders.contains(own) || made.readers.contains(own) || vault.is_shared(&id, own)? {
                self.add(partition, location, &id, awaited_as(own, &made.readers))?;
            }
        }
        Ok(())
    }

    /// Indexes the awaited contents among `arrivals`. With `None`, looks for every awaited content
    /// in the vault.
    fn add_arrivals(&mut self, arrivals: Option<&[ContentId]>) -> Result<(), Failure> {
        let vault = self.vault;
        let mut done = Vec::new();
        let lists = mem::take(&mut self.awaiting).into_iter().flat_map(|partition| {
            [AWAITED_AS_HOLDER, AWAITED_AS_READER].map(|it| (partition.clone(), it))
        });

        for (partition, awaited) in lists.into_iter().collect::<Vec<_>>() {
            let all = partition.prefix(&[awaited]);
            let prefixes: BTreeSet<Vec<u8>> = match arrivals {
                _ if !self.has(&all)? => continue,
                Some(ids) => {
                    ids.iter().map(|id| partition.prefix(&[awaited, &id.to_bytes()])).collect()
                }
                None => [all.clone()].into(),
            };
            self.awaiting.insert(partition.clone());

            for entry in prefixes.iter().flat_map(|prefix| vault.index.set.scan(prefix, &[])) {
                let entry = entry?;
                let id = entry
                    .get(all.len()..all.len() + size_of::<ContentId>())
                    .and_then(ContentId::from_bytes);
                if let Some((id, location)) = id.zip(location(&entry))
                    && vault.holds(&id)?
                    && self.add(&partition, &location, &id, awaited)?
                {
                    done.push(entry);
                }

                if done.len() >= AT_ONCE {
                    self.replace(mem::take(&mut done))?;
                }
                if self.is_interrupted() {
                    break;
                }
            }
        }

        if done.is_empty() { Ok(()) } else { self.replace(done) }
    }

    /// Writes the new entries, and only then removes the entries that awaited their contents.
    fn replace(&mut self, awaited: Vec<Vec<u8>>) -> Result<(), Failure> {
        self.write()?;
        Ok(self.vault.index.set.remove(awaited)?)
    }

    /// Adds some records to the new indexes of their type. Its other indexes stay in use meanwhile.
    fn add_backlog(&mut self) -> Result<(), Failure> {
        let Some((partition, from)) = self.backlog.pop_first() else { return Ok(()) };
        let vault = self.vault;
        let mut records = vault.index.set.scan(&partition.prefix(&[KEYS]), &from);
        for entry in records.by_ref().take(AT_ONCE) {
            let Some(location) = location(&entry?) else { continue };
            self.add_record(&partition, &location)?;
        }

        if let Some(next) = records.next().transpose()? {
            self.backlog.insert(partition, next);
        } else if let Some(record_type) = self.registry.record_types.get(&partition.record_type) {
            log::info!(
                "the indexes of the type {} have all its private records",
                partition.record_type
            );
            self.entries.extend(completions(&partition, record_type, &self.registry));
        }
        self.write()
    }

    /// Takes one step in each sweep. A sweep reads its whole partition, so requests are served
    /// between the steps.
    fn sweep(&mut self) -> Result<(), Failure> {
        let set = &self.vault.index.set;
        for (partition, (mut traces, from)) in mem::take(&mut self.sweeps) {
            let notes = partition.prefix(&[PURGED]);
            if traces.is_empty() {
                for note in set.scan(&notes, &[]).take(SWEPT_AT_ONCE) {
                    let note = note?;
                    traces.extend(note.last_chunk().map(|trace: &Trace| (*trace, location(&note))));
                }
            }
            if traces.is_empty() {
                continue;
            }

            let mut entries = set.scan(&partition.prefix(&[]), &from);
            let mut found = entries.by_ref().take(SWEPT_AT_ONCE).collect::<Result<Vec<_>, _>>()?;
            found.retain(|entry| belongs_to(entry, &traces) && !entry.starts_with(&notes));
            let next = entries.next().transpose()?;

            let mut spared = BTreeSet::new();
            let affected: BTreeSet<&Trace> =
                found.iter().filter_map(|entry| entry.last_chunk()).collect();
            for location in affected.into_iter().filter_map(|trace| traces.get(trace)?.as_ref()) {
                spared.extend(self.spared(&partition, location)?);
            }
            found.retain(|entry| !spared.contains(entry));
            if !found.is_empty() {
                set.remove(found)?;
            }

            // The purge notes are removed last, so that the sweep is repeated after a crash.
            if next.is_none() {
                // A kept revision whose content is damaged has lost its entries, and must be
                // awaited.
                traces
                    .values()
                    .flatten()
                    .try_for_each(|location| self.add_record(&partition, location))?;
                self.write()?;
                set.remove_where(&notes, |note| belongs_to(note, &traces))?;
            }

            self.sweeps.insert(partition, next.map(|next| (traces, next)).unwrap_or_default());
        }
        Ok(())
    }

    /// Writes the pending entries and purge notes together with the marker.
    fn write(&mut self) -> Result<(), Failure> {
        let set = &self.vault.index.set;
        for (name, traces) in mem::take(&mut self.purged) {
            let of_type = self.partitions.keys().filter(|one| one.record_type == name);
            for (partition, (trace, location)) in
                of_type.flat_map(|one| traces.iter().map(move |trace| (one, trace)))
            {
                if self.has(&partition.prefix(&[PRESENT, trace]))? {
                    self.entries.push(entry(
                        &partition.prefix(&[PURGED]),
                        &[0],
                        Some(location),
                        trace,
                    ));

                    // A further purge may erase what a running sweep has spared.
                    let (running, from) = self.sweeps.entry(partition.clone()).or_default();
                    if running.contains_key(trace) {
                        from.clear();
                    }
                }
            }
        }

        self.bytes = 0;
        Ok(set
            .insert(mem::take(&mut self.entries), &marker(self.ledger, self.height, self.moved)?)?)
    }
}

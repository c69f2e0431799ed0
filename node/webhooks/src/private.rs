//! Fetches the private revisions that a receiver's events show. A missing one delays them only for
//! a limited time.

use std::{cell::Cell, collections::BTreeMap};

use minidlt_client_base::{Session, counted, time::now};
use minidlt_protocol::{
    inventory::InventoryChange,
    keyed::{Edit, EditConsent, RecordConsent},
    private::PrivateRecord,
    transaction::Body,
    types::{Hash, Timestamp},
};
use minidlt_wire::{HeldContents, WithGaps};

use super::{
    event::{Revisions, stored},
    receiver::Receiver,
    status::{TransientError, Work},
};

type WantedRecords<'a> = BTreeMap<Hash, &'a PrivateRecord>;

pub struct PrivateSource<'a> {
    receiver: &'a Receiver,
    session: &'a Session,
    /// When a node first said that it lacks a record of the current transaction.
    waiting_since: Cell<Option<Timestamp>>,
    /// The start of the last wait that was in vain. Older records have had the same time to arrive.
    overdue_before: Cell<Option<Timestamp>>,
}

impl<'a> PrivateSource<'a> {
    pub fn new(receiver: &'a Receiver, session: &'a Session) -> Self {
        Self { receiver, session, waiting_since: Cell::default(), overdue_before: Cell::default() }
    }

    /// Fetches the wanted private revisions of a transaction that took effect at `created`, except
    /// purged ones.
    pub async fn revisions(&self, id: &Hash, body: &Body, created: Timestamp) -> Revisions {
        let Receiver { settings, reporter, .. } = self.receiver;
        let own = &self.session.user.identity.organisation;
        let changes = InventoryChange::of_body(*id, body, true);
        let given = changes.iter().filter(|change| change.gives_to(own).is_some());
        let mut wanted: WantedRecords<'_> = given.filter_map(stored).collect();
        wanted.retain(|_, record| {
            record.keyed.is_some()
                && settings.events.iter().any(|event| event.wants_content(record))
        });
        if wanted.is_empty() || self.receiver.skips(&id.to_string()) {
            return Revisions::default();
        }
        self.waiting_since.set(None);
        let revisions =
            reporter.insist(Work::Blocks, async || self.fetch(id, &wanted, created).await).await;
        if !revisions.missing.is_empty() {
            let records = counted(revisions.missing.len(), "private record");
            reporter.warn(format!(
                "no node provides {records} of {id}; sending private.missing instead"
            ));
        }
        revisions
    }

    async fn fetch(
        &self,
        id: &Hash,
        wanted: &WantedRecords<'_>,
        created: Timestamp,
    ) -> Result<Revisions, TransientError> {
        let mut failure =
            format!("specify a node of {} with --node", self.session.user.identity.organisation);
        let mut revisions =
            Revisions { missing: wanted.keys().copied().collect(), ..Revisions::default() };
        let mut gives_up = false;
        for node in &self.session.nodes {
            let root_of = |id: &Hash| wanted.get(id).map(|record| record.root);
            let found = match node.is_own().await {
                Ok(false) => continue,
                Ok(true) => node.private_contents_with_gaps(id, true, root_of).await,
                Err(error) => Err(error),
            };
            match found {
                Ok(found) => {
                    let is_written_off = found.gaps.is_complete();
                    add(&mut revisions, found, wanted);
                    if revisions.missing.is_empty() {
                        return Ok(revisions);
                    }
                    gives_up |= is_written_off || self.is_overdue(created);
                    failure = format!("{} is still fetching them", node.url());
                }
                Err(error) => failure = error.to_string(),
            }
        }
        if gives_up {
            return Ok(revisions);
        }
        Err(TransientError::of(format_args!(
            "no node provides the private records of {id}: {failure}"
        )))
    }

    fn is_overdue(&self, created: Timestamp) -> bool {
        let since = self.waiting_since.get().unwrap_or_else(now);
        self.waiting_since.set(Some(since));
        let waited_millis = now().millis().saturating_sub(since.millis());
        if u128::from(waited_millis) >= self.receiver.settings.private_wait.as_millis() {
            self.overdue_before.set(Some(since.max(created)));
        }
        Some(created) <= self.overdue_before.get()
    }
}

fn add(revisions: &mut Revisions, found: WithGaps<HeldContents>, wanted: &WantedRecords<'_>) {
    // What a node neither has nor lacks is purged.
    if found.gaps.records.len() >= found.answer.lacking {
        revisions.missing.retain(|id| found.gaps.records.iter().any(|gap| gap.private_id == *id));
    }
    for held in found.answer.records {
        let id = held.private_id;
        revisions.missing.remove(&id);
        let Some(record) = wanted.get(&id) else { continue };
        // Moves depend only on the version of the earlier consent.
        let before = found
            .answer
            .upgraded_from
            .get(&id)
            .map(|&terms| RecordConsent { terms, parties: vec![] });
        let consent = record.consent.clone().map(|after| EditConsent { before, after }.into());
        revisions.fetched.extend(held.into_edit(record).map(|edit| (id, Edit { consent, ..edit })));
    }
}

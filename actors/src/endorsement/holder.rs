//! Keeps the private contents that this node must hold before it endorses: its endorsement promises
//! that they are on disk, with all attachments, and that they fit the record type.

use std::{sync::Arc, time::Duration};

use actix::Recipient;
use minidlt_protocol::{
    block::SharedTransaction,
    contract::SharedReader,
    endorsement::Reason,
    keyed::Moment,
    private::{ContentId, CustodyChange, PrivateContents, PrivateRecord, PrivateRefused, Purge},
    private_keyed::TagTable,
    registry::Registry,
    transaction::{Effect, Refusal, Transaction},
    types::{Hash, Identity},
};
use minidlt_services::{cpu_shares::Payer, members::Members, messages::custody::FetchAttachments};
use minidlt_storage::{
    fatal,
    ledger::reader::{ReadError, Reader},
    vault::{New, Vault, VaultError},
};
use tokio::time::timeout;

use crate::{custody::fetch_attachments, verifier::refuse_on_panic};

/// Limit: how long an endorsement waits for attachments. The gateway waits a little longer for the
/// answer. What takes more time goes on, and the author submits the record again.
const ATTACHMENT_TIMEOUT: Duration = Duration::from_millis(800);

/// A transaction, the contents that its endorsers must hold, and these if they came with it.
pub type HoldRequest = (Vec<ContentId>, SharedTransaction, Option<PrivateContents>);
/// A transaction, and why its content is not held.
pub type HoldResult = (SharedTransaction, Result<(), Reason>);

/// A [`HoldResult`], preceded by the ids of the contents.
type ContentResult = (Vec<ContentId>, SharedTransaction, Result<(), Reason>);

/// Finds a committed private record by its id.
pub type FindRecord = Arc<dyn Fn(&Hash) -> Result<Option<PrivateRecord>, ReadError> + Send + Sync>;

/// Looks private records up in the ledger.
pub fn find_record(reader: Reader) -> FindRecord {
    Arc::new(move |id| Ok(reader.private_record(id)?.map(|found| found.record)))
}

/// Where contents are kept, and who fetches their attachments.
#[derive(Clone)]
pub struct ContentStore {
    pub vault: Arc<Vault>,
    pub find_record: FindRecord,
    /// It has the revisions of private keyed records.
    pub state: SharedReader,
    pub custody: Recipient<FetchAttachments>,
}

impl ContentStore {
    /// Checks a change of custody against the record. Without this, the author of a share could
    /// have a record sent to an organisation that may not have it.
    pub fn check_custody(&self, transaction: &Transaction) -> Result<(), Refusal> {
        let Effect::Custody(change) = &transaction.effect else { return Ok(()) };
        let record = (self.find_record)(change.record()).unwrap_or_else(|error| fatal::stop(error));
        let current = record
            .as_ref()
            .map(|record| TagTable::at(&self.state, Moment::LATEST).holders_for(change, record));
        let current =
            current.transpose().unwrap_or_else(|error| fatal::stop(error)).unwrap_or_default();
        Ok(change
            .check_record(record.as_ref(), &current, &transaction.author)
            .map_err(PrivateRefused::Custody)?)
    }

    /// Checks a purge against the content here. One of an unknown record fails at its execution.
    pub fn check_purge(
        &self,
        transaction: &Transaction,
        registry: &Registry,
    ) -> Result<(), Refusal> {
        let Effect::Custody(change) = &transaction.effect else { return Ok(()) };
        let CustodyChange::Purge(Purge { record: id, .. }) = &**change else { return Ok(()) };
        let Some(record) = (self.find_record)(id).unwrap_or_else(|error| fatal::stop(error)) else {
            return Ok(());
        };
        self.vault
            .check_purge((id, &record), &self.state, registry)
            .unwrap_or_else(|error| fatal::stop(error))
    }

    /// Checks and keeps contents that `gateway` sent, and fetches their attachments from there.
    pub async fn hold(
        self,
        members: Members,
        holding: Vec<HoldRequest>,
        gateway: Identity,
    ) -> Vec<HoldResult> {
        if holding.is_empty() {
            return Vec::new();
        }
        let vault = self.vault.clone();
        let state = self.state.clone();
        let is_alone = holding.len() == 1;
        let payer = Payer::relayed(&gateway.organisation);
        let kept = blocking(move || keep(&vault, &state, &members, &payer, holding)).await;
        let mut held = Vec::new();
        for (ids, transaction, mut result) in kept {
            if result.as_ref().is_err_and(is_attachment_missing) {
                let vault = self.vault.clone();
                let by = transaction.author.organisation.clone();
                let fetch = fetch_attachments(
                    self.custody.clone(),
                    vault.clone(),
                    ids.clone(),
                    gateway.clone(),
                );
                // Others that came with it do not wait. The task continues after the timeout.
                let time = if is_alone { ATTACHMENT_TIMEOUT } else { Duration::ZERO };
                let fetched = timeout(time, actix_rt::spawn(fetch)).await;
                let attached = blocking(move || match fetched {
                    Ok(Ok(Some(full))) => Ok(Err(Refusal::from(vault.no_room(&full, &by)?))),
                    _ => vault.check_attached(&ids),
                });
                result = attached.await.map_err(|refusal| Reason::from(&refusal));
            }
            held.push((transaction, result));
        }
        held
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, VaultError> + Send + 'static,
) -> T {
    minidlt_services::blocking::or_stop(work).await.unwrap_or_else(|error| fatal::stop(error))
}

fn keep(
    vault: &Arc<Vault>,
    state: &SharedReader,
    members: &Members,
    payer: &Payer,
    holding: Vec<HoldRequest>,
) -> Result<Vec<ContentResult>, VaultError> {
    let registry = &members.registry();
    let not_here =
        || Reason::new("private-not-held", "the content of the private record is not here");
    let mut new = Vec::new();
    let mut checked = Vec::new();
    for (ids, transaction, content) in holding {
        if content.is_none() && vault.checks.has(&transaction.id, registry) {
            checked.push((ids, transaction, Ok(())));
            continue;
        }
        // What is here is checked, too: it may have come with a share, which says nothing about its
        // type.
        let found = content.map_or_else(|| vault.get_all(&ids), |content| Ok(Some(content)))?;
        let Some(contents) = found else {
            checked.push((ids, transaction, Err(not_here())));
            continue;
        };
        let check = || {
            vault
                .check(
                    registry.tenants(&vault.own),
                    &transaction,
                    (&ids, &contents),
                    state,
                    registry,
                )
                .unwrap_or_else(|error| fatal::stop(error))
        };
        let fits =
            members.cpu_shares().check_contents(payer, (&transaction, &contents), registry, || {
                refuse_on_panic(check)
            });
        let fits = fits.map(|()| new.extend(New::all(&transaction, &ids, contents)));
        checked.push((ids, transaction, fits.map_err(|refusal| Reason::from(&refusal))));
    }
    let full = vault.keep(&new)?;
    for (ids, transaction, held) in checked.iter_mut().filter(|(_, _, fits)| fits.is_ok()) {
        *held = vault
            .complete((transaction, ids), &full, state)?
            .map_err(|refusal| Reason::from(&refusal));
        for id in ids.iter() {
            if held.is_ok() && !vault.holds(id)? {
                *held = Err(not_here());
            }
        }
    }
    Ok(checked)
}

fn is_attachment_missing(reason: &Reason) -> bool {
    reason.kind == PrivateRefused::ATTACHMENTS
}

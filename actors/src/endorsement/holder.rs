//! Keeps the private contents that this node must hold before it endorses: its endorsement promises that they are on disk,
//! with all attachments, and that they fit the record type.

use std::{sync::Arc, time::Duration};

use actix::Recipient;
use actix_rt::task::spawn_blocking;
use minidlt_protocol::{
    block::SharedTransaction,
    contract::SharedReader,
    endorsement::Reason,
    private::{ContentId, PrivateContent, PrivateRecord, PrivateRefused, private_record},
    transaction::{Effect, Refusal, Transaction},
    types::{Hash, Identity, Name},
};
use minidlt_services::{cpu_shares::Payer, members::Members, messages::custody::FetchAttachments};
use minidlt_storage::{
    fatal,
    ledger::reader::{ReadError, Reader},
    vault::{New, Vault, VaultError},
};
use tokio::time::timeout;

use crate::verifier::refuse_on_panic;

/// Limit: how long an endorsement waits for attachments. The gateway waits a little longer for the answer. What takes
/// more time goes on, and the author submits the record again.
const ATTACHMENT_TIMEOUT: Duration = Duration::from_millis(800);

/// A transaction, the content that its endorsers must hold, and that content if it came with it.
pub type HoldRequest = (ContentId, SharedTransaction, Option<PrivateContent>);
/// A transaction, and why its content is not held.
pub type HoldResult = (SharedTransaction, Result<(), Reason>);

/// The same, with the content.
type ContentResult = (ContentId, SharedTransaction, Result<(), Reason>);

/// Finds the private record in a committed transaction.
pub type FindRecord = Arc<dyn Fn(&Hash) -> Result<Option<PrivateRecord>, ReadError> + Send + Sync>;

/// Looks private records up in the ledger.
pub fn find_record(reader: Reader) -> FindRecord {
    Arc::new(move |id| Ok(reader.transaction(id)?.and_then(|(_, bytes)| private_record(&bytes))))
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
    /// Checks a change of custody against the record. Without this, the author of a share could have a record sent to
    /// an organisation that may not have it.
    pub fn check_custody(&self, transaction: &Transaction) -> Result<(), Refusal> {
        let Effect::Custody(change) = &transaction.effect else { return Ok(()) };
        let record = (self.find_record)(change.record()).unwrap_or_else(|error| fatal::stop(error));
        Ok(change.check_record(record.as_ref(), &transaction.author).map_err(PrivateRefused::Custody)?)
    }

    /// Checks and keeps contents that `gateway` sent, and fetches their attachments from there.
    pub async fn hold(self, members: Members, holding: Vec<HoldRequest>, gateway: Identity) -> Vec<HoldResult> {
        if holding.is_empty() {
            return Vec::new();
        }
        let (vault, state, is_alone) = (self.vault.clone(), self.state.clone(), holding.len() == 1);
        let payer = Payer::relayed(&gateway.organisation);
        let kept = blocking(move || keep(&vault, &state, &members, &payer, holding)).await;
        let mut held = Vec::new();
        for (id, transaction, mut result) in kept {
            if result.as_ref().is_err_and(is_attachment_missing) {
                let fetched = self.custody.send(FetchAttachments { id, from: gateway.clone() });
                // Others that came with it do not wait.
                let patience = if is_alone { ATTACHMENT_TIMEOUT } else { Duration::ZERO };
                result = match timeout(patience, fetched).await {
                    Ok(Ok(false)) => {
                        let (vault, by) = (self.vault.clone(), transaction.author.organisation.clone());
                        Err(blocking(move || no_room(&vault, &id, &by)).await)
                    }
                    _ => {
                        let vault = self.vault.clone();
                        blocking(move || all_attached(&vault, &id)).await
                    }
                };
            }
            held.push((transaction, result));
        }
        held
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T, VaultError> + Send + 'static) -> T {
    spawn_blocking(work).await.unwrap_or_else(|error| fatal::stop(error)).unwrap_or_else(|error| fatal::stop(error))
}

fn keep(
    vault: &Vault,
    state: &SharedReader,
    members: &Members,
    payer: &Payer,
    holding: Vec<HoldRequest>,
) -> Result<Vec<ContentResult>, VaultError> {
    let registry = &members.registry();
    let not_here = || Reason::new("private-not-held", "the content of the private record is not here");
    let (mut new, mut checked) = (Vec::new(), Vec::new());
    for (id, transaction, content) in holding {
        // What is here is checked, too: it may have come with a share, which says nothing about its type.
        let found = content.map_or_else(|| vault.get(&id), |content| Ok(Some(content)))?;
        let Some(content) = found else {
            checked.push((id, transaction, Err(not_here())));
            continue;
        };
        let check =
            || vault.check(&transaction, (&id, &content), state, registry).unwrap_or_else(|error| fatal::stop(error));
        let weight = transaction.content_weight(&content, registry);
        let fits = members.cpu_shares().spend(payer, weight, || refuse_on_panic(check));
        let fits = fits.map(|()| new.push(New::of(&transaction, id, content)));
        checked.push((id, transaction, fits.map_err(|refusal| Reason::from(&refusal))));
    }
    let full = vault.keep(&new)?;
    let held = checked.into_iter().map(|(id, transaction, fits)| {
        let held = match fits {
            Err(reason) => Err(reason),
            Ok(()) if full.contains(&id) => Err(no_room(vault, &id, &transaction.author.organisation)?),
            Ok(()) if vault.holds(&id)? => all_attached(vault, &id)?,
            Ok(()) => Err(not_here()),
        };
        Ok((id, transaction, held))
    });
    held.collect()
}

fn no_room(vault: &Vault, id: &ContentId, by: &Name) -> Result<Reason, VaultError> {
    Ok((&Refusal::from(vault.no_room(id, by)?)).into())
}

fn all_attached(vault: &Vault, id: &ContentId) -> Result<Result<(), Reason>, VaultError> {
    let missing = vault.missing(id)?.into_iter().map(|wanted| wanted.attachment.name).collect::<Vec<_>>();
    let refusal = || Refusal::from(PrivateRefused::Attachments(missing.clone()));
    Ok(if missing.is_empty() { Ok(()) } else { Err((&refusal()).into()) })
}

fn is_attachment_missing(reason: &Reason) -> bool {
    reason.kind == PrivateRefused::ATTACHMENTS
}

//! Has private contents [held](Intake::hold) before this node endorses, and fetches their
//! attachments.

use std::{sync::Arc, time::Duration};

use actix::Recipient;
use minidlt_logic::{
    LocalNode,
    intake::{Arrival, Checked, Intake, check_attached},
    stores::{LedgerStore, StoreError, VaultStore as _},
};
use minidlt_protocol::{
    block::SharedTransaction,
    endorsement::Reason,
    private::{PrivateContents, PrivateRefused},
    transaction::{Refusal, Transaction},
    types::Identity,
};
use minidlt_services::{cpu_shares::Payer, members::Members, messages::custody::FetchAttachments};
use minidlt_storage::{fatal, vault::Vault};
use tokio::time::timeout;

use crate::{custody::fetch_attachments, verifier::refuse_on_panic};

/// Limit: how long an endorsement waits for attachments. The gateway waits a little longer for the
/// answer. What takes more time goes on, and the author submits the record again.
const ATTACHMENT_TIMEOUT: Duration = Duration::from_millis(800);

/// Where contents are kept, and who fetches their attachments.
#[derive(Clone)]
pub struct ContentStore {
    pub members: Members,
    pub ledger: Arc<dyn LedgerStore + Send + Sync>,
    pub vault: Arc<Vault>,
    pub custody: Recipient<FetchAttachments>,
}

impl ContentStore {
    pub fn node(&self) -> LocalNode<'_> {
        self.members.node(&*self.ledger, &*self.vault)
    }

    /// Checks and keeps contents that `gateway` sent, and fetches their attachments from there.
    /// Returns each transaction, and why its contents are not held.
    pub async fn hold(
        self,
        arrivals: Vec<Arrival>,
        gateway: Identity,
    ) -> Vec<(SharedTransaction, Result<(), Reason>)> {
        if arrivals.is_empty() {
            return Vec::new();
        }

        let transactions: Vec<_> = arrivals.iter().map(|one| one.transaction.clone()).collect();
        let store = self.clone();
        let payer = Payer::relayed(&gateway.organisation);
        let results = blocking(move || store.keep(arrivals, payer)).await;

        // Others that came with it do not wait for its attachments.
        let wait = if transactions.len() == 1 { ATTACHMENT_TIMEOUT } else { Duration::ZERO };
        let mut held = Vec::new();
        for (transaction, mut result) in transactions.into_iter().zip(results) {
            if result.as_ref().is_err_and(|reason| reason.kind == PrivateRefused::ATTACHMENTS) {
                let fetched = self.fetch_attachments(&transaction, &gateway, wait).await;
                result = fetched.map_err(|refusal| Reason::from(&refusal));
            }
            held.push((transaction, result));
        }
        held
    }

    fn keep(
        &self,
        arrivals: Vec<Arrival>,
        payer: Payer,
    ) -> Result<Vec<Result<(), Reason>>, StoreError> {
        let node = &self.node();
        let spend = self.members.cpu_shares().budget(payer, &node.registry);
        let budget =
            |transaction: &Transaction, contents: &PrivateContents, check: &dyn Fn() -> Checked| {
                let check = || check().unwrap_or_else(|error| fatal::stop(error));
                spend(transaction, contents, &|| Ok(refuse_on_panic(check)))
            };
        Intake { node, budget: &budget }.hold(arrivals)
    }

    /// The transfer continues after the wait.
    async fn fetch_attachments(
        &self,
        transaction: &Transaction,
        gateway: &Identity,
        wait: Duration,
    ) -> Result<(), Refusal> {
        let ids = self.node().contents_of(transaction);
        let vault = self.vault.clone();
        let fetch =
            fetch_attachments(self.custody.clone(), vault.clone(), ids.clone(), gateway.clone());
        let fetched = timeout(wait, actix_rt::spawn(fetch)).await;

        let by = transaction.author.organisation.clone();
        blocking(move || match fetched {
            Ok(Ok(Some(full))) => Ok(Err(vault.no_room(&full, &by)?.into())),
            _ => Ok(check_attached(&*vault, &ids)?),
        })
        .await
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
) -> T {
    minidlt_services::blocking::or_stop(work).await.unwrap_or_else(|error| fatal::stop(error))
}

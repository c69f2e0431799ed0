//! The way of a submitted transaction into the mempool. The API calls this for each submission.
//!
//! ```text
//! Mempool ─┬─ admitted, or refused
//!          └─ lacks endorsements ─▶ PrivateRecords keeps its content ─▶ Endorsement asks the peers ─▶ Mempool
//! ```
//!
//! So a transaction that needs no peer costs nothing more. No step here has a timeout: after one,
//! nobody would know what became of the transaction. Collecting has a deadline of its own.

use std::{sync::Arc, time::Duration};

use actix::Recipient;
use minidlt_protocol::{
    transaction::Refusal,
    types::{Hash, Identity},
};

use crate::{
    ServiceError,
    messages::{
        endorsement::{Collect, NotTaken},
        mempool::{Admission, Submit},
    },
    private_records::PrivateRecords,
    submission::Submission,
};

/// The actors and the service through which a submission passes.
pub struct Gateway {
    pub mempool: Recipient<Submit>,
    pub endorsement: Recipient<Collect>,
    pub private: Arc<PrivateRecords>,
}

impl Gateway {
    /// Returns the id of each transaction once the Mempool has admitted it, or why it was refused.
    /// `timeout` limits only the collection of endorsements.
    pub async fn submit(
        &self,
        caller: Identity,
        submissions: Vec<Submission>,
        timeout: Duration,
    ) -> Result<Vec<Result<Hash, NotTaken>>, ServiceError> {
        if submissions.is_empty() {
            return Ok(Vec::new());
        }

        let (transactions, contents) = submissions
            .into_iter()
            .map(|submission| (submission.transaction, submission.content))
            .unzip();
        let request = Submit { caller: caller.clone(), transactions };
        let admissions = self.mempool.send(request).await.map_err(ServiceError::Mempool)?;
        let admissions = self.private.keep(&caller, admissions, contents).await?;

        let mut collected =
            self.collect_endorsements(caller, &admissions, timeout).await?.into_iter();
        let outcomes = admissions.into_iter().map(|admission| match admission? {
            Admission::Admitted(id) => Ok(id),
            Admission::LacksEndorsements { lack, .. } => {
                collected.next().unwrap_or_else(|| Err(lack.into()))
            }
        });
        Ok(outcomes.collect())
    }

    /// Has Endorsement complete and submit the transactions that lack endorsements. Returns an
    /// outcome for each of those, in order.
    async fn collect_endorsements(
        &self,
        caller: Identity,
        admissions: &[Result<Admission, Refusal>],
        timeout: Duration,
    ) -> Result<Vec<Result<Hash, NotTaken>>, ServiceError> {
        let transactions: Vec<_> =
            admissions.iter().flatten().filter_map(Admission::unendorsed).cloned().collect();
        if transactions.is_empty() {
            return Ok(Vec::new());
        }

        let request = Collect { caller, transactions, within: timeout };
        self.endorsement.send(request).await.map_err(ServiceError::Endorsement)
    }
}

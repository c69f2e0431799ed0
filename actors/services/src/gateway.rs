//! The way of a submitted transaction into the mempool.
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

pub struct Gateway {
    pub mempool: Recipient<Submit>,
    pub endorsement: Recipient<Collect>,
    pub private: Arc<PrivateRecords>,
}

impl Gateway {
    /// Returns the id of each transaction when the Mempool has taken it, or why it was not taken.
    /// Endorsements are collected for no longer than `within`.
    pub async fn submit(
        &self,
        caller: Identity,
        submissions: Vec<Submission>,
        within: Duration,
    ) -> Result<Vec<Result<Hash, NotTaken>>, ServiceError> {
        if submissions.is_empty() {
            return Ok(Vec::new());
        }
        let (transactions, contents) =
            submissions.into_iter().map(|one| (one.transaction, one.content)).unzip();
        let admissions = self.mempool.send(Submit { caller: caller.clone(), transactions }).await;
        let admissions = self
            .private
            .keep(&caller, admissions.map_err(ServiceError::Mempool)?, contents)
            .await?;
        let transactions: Vec<_> =
            admissions.iter().flatten().filter_map(Admission::unendorsed).cloned().collect();
        let mut collected = if transactions.is_empty() {
            Vec::new()
        } else {
            self.endorsement
                .send(Collect { caller, transactions, within })
                .await
                .map_err(ServiceError::Endorsement)?
        }
        .into_iter();
        let outcome = |admission: Result<Admission, Refusal>| match admission? {
            Admission::Admitted(id) => Ok(id),
            Admission::LacksEndorsements { lack, .. } => {
                collected.next().unwrap_or_else(|| Err(lack.into()))
            }
        };
        Ok(admissions.into_iter().map(outcome).collect())
    }
}

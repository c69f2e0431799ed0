//! Makes a node that joined as a candidate a validator, as soon as the others can rely on its vote.

use std::time::Duration;

use actix::{MailboxError, Recipient};
use minidlt_protocol::{governance::Change, transaction::Operation, types::Identity};
use minidlt_services::{
    log_limit::LogLimit,
    members::Members,
    messages::{
        mempool::{Admission, Submit},
        signer::SignOperation,
        sync::Progress,
    },
};
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

const CHECK_EVERY: Duration = Duration::from_millis(500);
/// How long the change waits for a block. Then the conditions are checked again.
const LIFETIME_MILLIS: u64 = 30_000;

pub struct Candidate {
    pub me: Identity,
    pub members: Members,
    pub progress: watch::Receiver<Progress>,
    pub signer: Recipient<SignOperation>,
    pub submit: Recipient<Submit>,
}

impl Candidate {
    /// Ends when the ledger has this node, and not as a candidate.
    pub async fn run(mut self) -> Result<(), MailboxError> {
        let mut warnings = LogLimit::default();
        loop {
            sleep(CHECK_EVERY).await;
            let change = match self.members.registry().nodes.get(&self.me).map(Change::promotion) {
                Some(None) => return Ok(()),
                Some(Some(change)) if self.is_ready() => change,
                _ => continue,
            };
            let created = self.members.ledger_clock().now;
            let operation = Operation::Change(change.into());
            let signed = self
                .signer
                .send(SignOperation {
                    operation,
                    created,
                    expires: created.plus_millis(LIFETIME_MILLIS),
                })
                .await?;
            let Ok(signed) = signed else { continue };
            let mut answers = self
                .submit
                .send(Submit { caller: self.me.clone(), transactions: vec![(&signed).into()] })
                .await?;
            match answers.pop().and_then(|answer| answer.and_then(Admission::admitted).err()) {
                None => log::info!("this node has caught up, and becomes a validator"),
                Some(error) => warnings.allow().into_iter().for_each(|more| {
                    log::warn!(
                        error:%;
                        "this node cannot become a validator: {error}{more}"
                    )
                }),
            }
            let _expired = timeout(Duration::from_millis(LIFETIME_MILLIS), self.promotion()).await;
        }
    }

    /// Nobody relays votes, so it needs a connection with each validator.
    fn is_ready(&self) -> bool {
        let is_connected = |node: &Identity| self.members.programs().known_by(node).is_some();
        *self.progress.borrow() == Progress::CaughtUp
            && self
                .members
                .registry()
                .nodes
                .iter()
                .all(|(name, node)| !node.votes() || is_connected(name))
    }

    async fn promotion(&mut self) -> Option<()> {
        while self.members.registry().nodes.get(&self.me)?.candidate {
            self.members.changed(false).await?;
        }
        Some(())
    }
}

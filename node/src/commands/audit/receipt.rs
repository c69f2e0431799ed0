//! `minidlt receipt`: fetches the proof that a transaction was committed.

use std::time::Duration;

use minidlt_client::{
    ClientError, NodeClient,
    api::{proposals::missing, transactions::TransactionOutcome},
    keyed::listed,
    proofs::receipts::{Expectation, fetch, not_found},
    time::parse_duration,
};
use minidlt_protocol::{
    genesis::Genesis,
    private::{Disclosure, DisclosureError, PrivateContent},
    receipt::Receipt,
    types::Hash,
};

use crate::{
    failure::Failure,
    flags::{
        names,
        proof::{ProofFlags, Shows},
    },
    lines::superseded,
    say,
};

/// Most superseded revisions that are named.
const TOLD_REVISIONS: usize = 10;

/// Fetch and verify the proof that a transaction was committed
#[derive(Debug, clap::Args)]
pub struct ReceiptCommand {
    #[command(flatten)]
    proof: ProofFlags,
    /// The transaction's id, or the private id of a record in a batch
    #[arg(value_name = "ID")]
    id: Hash,
    /// Include and prove these fields of a private record; other fields stay secret
    #[arg(long, value_name = "FIELD,…", value_parser = names::exact)]
    disclose: Vec<names::Names>,
    /// How long to wait for the next block, which the receipt requires
    #[arg(long, default_value = "10s", value_parser = parse_duration)]
    timeout: Duration,
}

impl ReceiptCommand {
    pub fn run(self) -> Result<(), Failure> {
        let shows = if self.disclose.is_empty() { Shows::Public } else { Shows::Private };
        self.proof.run(shows, async |node, genesis| {
            let fetched = fetch(node, &self.id, genesis, Expectation::Nothing, self.timeout).await;
            if fetched.is_err() {
                note_if_proposed(node, &self.id).await;
            }
            let receipt = fetched.map_err(|error| not_found(error, &self.id))?;
            warn_if_superseded(node, &self.id).await;
            if self.disclose.is_empty() {
                return Ok(receipt);
            }
            let content = node.private(&self.id).await?.content;
            let disclosed =
                disclose(&receipt, (self.id, &content), &self.disclose.concat(), genesis);
            disclosed.map_err(|error| ClientError::Usage(format!("--disclose: {error}")))
        })
    }
}

/// Explains a missing receipt by the status of the proposal.
async fn note_if_proposed(node: &NodeClient, id: &Hash) {
    let Ok(whole) = node.proposal_or_ended(id).await else { return };
    match &whole.proposal.ended {
        Some(ending) => say::note(format_args!("proposal {id} has ended: {}", ending.reason)),
        None => say::note(format_args!("proposal {id} waits for {}", missing(&whole.proposal))),
    }
}

/// A receipt stays good when its records change, and does not show that.
async fn warn_if_superseded(node: &NodeClient, id: &Hash) {
    let Ok(TransactionOutcome::Committed(committed)) = node.transaction(id).await else { return };
    let told = committed.revisions.iter().filter_map(|one| {
        Some(format!(
            "revision {} of {} {} is {}",
            one.revision,
            one.record_type,
            one.name,
            superseded(one)?
        ))
    });
    listed(told.collect::<Vec<_>>().into_iter(), TOLD_REVISIONS).iter().for_each(say::warn);
}

/// Makes a disclosure, and checks it as others will.
fn disclose(
    receipt: &str,
    (id, content): (Hash, &PrivateContent),
    names: &[String],
    genesis: &Genesis,
) -> Result<String, DisclosureError> {
    let mut disclosure = Disclosure::new(Receipt::from_text(receipt)?, content, names)?;
    // The node might have given another content of the batch.
    disclosure.private_id = (id != disclosure.receipt.id).then_some(id);
    disclosure.verify(genesis)?;
    Ok(disclosure.to_text())
}

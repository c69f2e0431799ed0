//! The order of a load, after its survey. `minidlt submit` runs [`deliver`]. So does the task
//! `load`, for Python, TypeScript, the console, `app test` and the simulator.
//!
//! A load keeps no journal, and may be killed at any point. Each transaction takes effect whole or
//! not at all, and one that a node has accepted may still be committed afterwards. Nothing is
//! rolled back. Loading the same rows again continues the work:
//!
//! | stage | what the next load finds |
//! |---|---|
//! | commit the holders' secrets | the node no longer reports them as missing |
//! | sign equal proposals | the rows are unchanged, or the proposal no longer asks for the user |
//! | commit what proposals refer to | these rows are unchanged |
//! | propose the rows that need others | the node lists the proposals, so their rows are skipped |
//! | commit the other rows | these rows are unchanged |
//! | propose the breaks | the node lists these proposals, too |
//!
//! No row is committed twice, even if its first transaction is still pending: both name the same
//! revision of the record, so only one can take effect.

use super::{RowsToPropose, Sending};
use crate::sheet::Change;

/// The choices of a front end that affect the order of a load.
#[derive(Debug, Clone, Copy)]
pub struct DeliveryOptions {
    /// With `None`, only breaks are proposed. The front end must then refuse the rows that need
    /// other people before the load, unless it has their keys.
    pub propose: Option<RowsToPropose>,
    pub prerequisites: Prerequisites,
    pub rows_per_transaction: usize,
}

/// When a load commits the rows that its proposals refer to.
#[derive(Debug, Clone, Copy)]
pub enum Prerequisites {
    /// The command line commits them first, one transaction at a time. Breaks that it finds
    /// meanwhile join the proposals.
    BeforePreparation,
    /// The libraries prepare the proposals first, so that no row is committed if they cannot be
    /// grouped as the caller asked.
    AfterPreparation,
}

/// Why changes are proposed.
#[derive(Debug, Clone, Copy)]
pub enum Occasion {
    /// The user has asked for proposals.
    Request,
    /// They are breaks, or matches that need more people. These are always proposed.
    Breaks,
}

/// Runs single stages of a [`Load`](super::Load), and observes them. It adds what the core lacks:
/// keys, transport, progress, output, signals and the wording of errors.
pub trait FrontEnd {
    type Error;
    /// Proposals that are ready to be sent.
    type Proposals;

    /// Returns how many rows are still to be committed.
    fn left(&self) -> u64;

    /// Runs [`Load::agree_on_secrets`](super::Load::agree_on_secrets).
    fn agree_on_secrets(&mut self) -> impl Future<Output = Result<(), Self::Error>>;

    /// Runs [`Load::sign_waiting`](super::Load::sign_waiting).
    fn sign_waiting(&mut self) -> impl Future<Output = Result<(), Self::Error>>;

    /// Runs [`Load::take_waiting`](super::Load::take_waiting) on every page.
    fn take_waiting(
        &mut self,
        rows: RowsToPropose,
    ) -> impl Future<Output = Result<Vec<Change>, Self::Error>>;

    /// Runs [`Load::take_breaks`](super::Load::take_breaks).
    fn take_breaks(&mut self) -> Vec<Change>;

    /// Reviews and groups changes in a [`ProposalRound`](crate::proposal_round::ProposalRound).
    fn prepare_proposals(
        &mut self,
        changes: Vec<Change>,
        occasion: Occasion,
    ) -> impl Future<Output = Result<Self::Proposals, Self::Error>>;

    /// Runs [`Proposals::send`](crate::proposal_round::Proposals::send).
    fn propose(
        &mut self,
        proposals: Self::Proposals,
    ) -> impl Future<Output = Result<(), Self::Error>>;

    /// Fails if the user's options do not fit a load that has nothing to propose.
    fn check_without_proposals(&self) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Runs [`Load::run`](super::Load::run).
    fn commit(&mut self, sending: Sending) -> impl Future<Output = Result<(), Self::Error>>;

    /// Fails if rows were set aside or deferred.
    fn check_sent(&mut self) -> Result<(), Self::Error>;
}

/// Signs equal proposals, proposes the rows that need other people, and commits the rest.
pub async fn deliver<F: FrontEnd>(
    front_end: &mut F,
    options: DeliveryOptions,
) -> Result<(), F::Error> {
    front_end.agree_on_secrets().await?;
    front_end.sign_waiting().await?;

    if let Some(rows) = options.propose
        && front_end.left() > 0
    {
        propose_waiting(front_end, rows, options).await?;
    } else {
        front_end.check_without_proposals()?;
    }

    let sending =
        Sending { most: options.rows_per_transaction, in_order: false, before_proposals: false };
    front_end.commit(sending).await?;

    // A row can become a break during the commits, if the other party reports at the same time.
    let breaks = front_end.take_breaks();
    if !breaks.is_empty() {
        let proposals = front_end.prepare_proposals(breaks, Occasion::Breaks).await?;
        front_end.propose(proposals).await?;
    }

    // This comes last, so that one absent holder does not hold up the rows of the others.
    front_end.check_sent()
}

/// Proposes rows, once the records that they refer to are on the ledger.
async fn propose_waiting<F: FrontEnd>(
    front_end: &mut F,
    rows: RowsToPropose,
    options: DeliveryOptions,
) -> Result<(), F::Error> {
    let mut changes = front_end.take_waiting(rows).await?;
    let prerequisites =
        Sending { most: options.rows_per_transaction, in_order: false, before_proposals: true };

    let proposals = match options.prerequisites {
        Prerequisites::BeforePreparation => {
            front_end.commit(Sending { in_order: true, ..prerequisites }).await?;
            changes.extend(front_end.take_breaks());
            front_end.prepare_proposals(changes, Occasion::Request).await?
        }
        Prerequisites::AfterPreparation => {
            let proposals = front_end.prepare_proposals(changes, Occasion::Request).await?;
            front_end.commit(prerequisites).await?;
            proposals
        }
    };

    front_end.propose(proposals).await
}

//! Turns the changes of a load into proposals, for the Rust client and the task `load`.
//!
//! ```text
//! review:  withdraw what the changes correct ─▶ skip what was proposed before
//! group:   one batch for each set of parties
//! send:    propose ─▶ sign what others proposed at the same moment
//! ```

use minidlt_core::types::Identity;
use minidlt_rules::withdrawal::Withdrawal;
use serde_json::Value;

use crate::{
    batches::{by_parties, cut},
    catalog::TypeCatalog,
    corrections::Corrections,
    error::Result,
    host::Host,
    inbox::{Offer, explain_withdrawal, outdated_breaks, sign_crossed},
    proposals::{EarlierProposal, Halving, Records, propose, skip_proposed},
    sheet::{Change, Sheet},
};

/// Who proposes some changes, and how.
pub struct ProposalRound {
    pub author: Identity,
    pub types: TypeCatalog,
    pub records: Records,
    pub options: RoundOptions,
}

/// The steps that a round takes. By default, it takes all.
#[derive(Debug, Clone, Copy)]
pub struct RoundOptions {
    /// Whether to withdraw the earlier proposals that the changes correct.
    pub withdraws_outdated: bool,
    /// Whether to leave out the changes that the author's earlier proposals hold.
    pub skips_proposed: bool,
    /// Whether changes with different holders or signers get separate proposals.
    pub groups_by_parties: bool,
    pub halving: Halving,
    /// Whether to sign equal proposals that others made at the same moment.
    pub signs_crossed: bool,
}

impl Default for RoundOptions {
    fn default() -> Self {
        Self {
            withdraws_outdated: true,
            skips_proposed: true,
            groups_by_parties: true,
            halving: Halving::Allowed,
            signs_crossed: true,
        }
    }
}

impl RoundOptions {
    /// Returns the options for a proposal that replaces an earlier one.
    pub fn replacement() -> Self {
        Self {
            withdraws_outdated: false,
            skips_proposed: false,
            groups_by_parties: false,
            halving: Halving::Forbidden,
            signs_crossed: false,
        }
    }
}

impl ProposalRound {
    /// Withdraws the proposals that the changes correct, and takes out the changes that other
    /// earlier proposals hold. Returns those proposals. `reveal` restores the hidden fields of a
    /// record.
    pub async fn review<H: Host>(
        &self,
        host: &H,
        sheet: &Sheet,
        changes: &mut Vec<Change>,
        withdraw: impl AsyncFn(Withdrawal) -> Result<(), H::Error>,
        reveal: impl Fn(&Value) -> Value,
    ) -> Result<Vec<EarlierProposal>, H::Error> {
        let Self { author, types, records, .. } = self;

        let mut withdrawals = Vec::new();
        if self.options.withdraws_outdated && *records == Records::Keyed {
            let corrections = Corrections { host, types, author };
            withdrawals = corrections.of_changes(changes, sheet.options.force).await?;
            withdrawals.extend(outdated_breaks((host, types, author), changes).await?);
        }

        for withdrawal in &withdrawals {
            let outcome = withdraw(withdrawal.clone()).await;
            outcome.map_err(|error| explain_withdrawal(withdrawal, error))?;
        }

        if !self.options.skips_proposed || changes.is_empty() {
            return Ok(Vec::new());
        }
        skip_proposed(host, sheet, author, *records, changes, &withdrawals, reveal).await
    }

    /// Groups the changes that the review has left.
    pub fn group(self, changes: Vec<Change>, rows_per_proposal: usize) -> Proposals {
        let batches =
            if self.options.groups_by_parties { by_parties(changes) } else { vec![changes] };
        Proposals { round: self, batches, rows_per_proposal }
    }
}

/// The proposals of a round, before they are signed.
pub struct Proposals {
    round: ProposalRound,
    batches: Vec<Vec<Change>>,
    rows_per_proposal: usize,
}

impl Proposals {
    /// Returns the changes of each proposal.
    pub fn parts(&self) -> Vec<&[Change]> {
        cut(&self.batches, self.rows_per_proposal)
    }

    /// Sends the proposals until one fails. Then signs those of others that have crossed them.
    pub async fn send<H: Host>(
        &self,
        host: &H,
        send: impl AsyncFn(&[Change]) -> Result<(), H::Error>,
        sign: impl AsyncFn(&Offer) -> Result<(), H::Error>,
    ) -> Result<(), H::Error> {
        let ProposalRound { author, types, records, options } = &self.round;
        propose(self.parts(), options.halving, send).await?;

        if options.signs_crossed && *records == Records::Keyed {
            sign_crossed((host, types, &author.organisation), &self.batches, sign).await?;
        }
        Ok(())
    }
}

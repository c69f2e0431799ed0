//! A node as a gateway and as a peer. A dishonest one keeps whatever it is given.

use minidlt_config::Endorse;
use minidlt_logic::{
    LocalNode, endorsing,
    intake::{Arrival, Checked, Gateway, Intake},
    stores::New,
};
use minidlt_protocol::{
    endorsement::Reason,
    private::PrivateContents,
    transaction::Transaction,
    types::{Identity, Timestamp},
};

use super::Node;
use crate::{
    chain::Chain,
    error::{Error, Result},
};

impl Node {
    /// Takes what `caller` submits here.
    pub fn admit(
        &self,
        caller: &Identity,
        arrival: Arrival,
        chain: &Chain,
        now: Timestamp,
    ) -> Result<()> {
        let node = &self.local(chain, now);
        if !self.is_honest {
            return keep_unchecked(node, arrival);
        }

        let intake = Intake { node, budget: &unlimited };
        let gateway = Gateway { intake, me: &self.identity, readers: &self.readers, caller };
        Ok(gateway.admit(vec![arrival])?.into_iter().collect::<std::result::Result<_, _>>()?)
    }

    /// Does all that comes before its endorsement of a valid transaction. Its refusal goes to
    /// another node.
    pub fn hold(&self, arrival: Arrival, chain: &Chain, now: Timestamp) -> Result<()> {
        let node = &self.local(chain, now);
        if !self.is_honest {
            return keep_unchecked(node, arrival);
        }

        let transaction = &arrival.transaction;
        let mut result = endorsing::check(node, &self.identity, &Endorse::Everything, transaction)?;
        if result.is_ok() && !node.contents_of(transaction).is_empty() {
            result = Intake { node, budget: &unlimited }.hold(vec![arrival])?.into_iter().collect();
        }
        result.map_err(|Reason { kind, reason }| Error::refusal(&kind, reason))
    }
}

/// No check takes any time here.
pub(crate) fn unlimited(
    _: &Transaction,
    _: &PrivateContents,
    check: &dyn Fn() -> Checked,
) -> Checked {
    check()
}

fn keep_unchecked(node: &LocalNode<'_>, Arrival { transaction, contents }: Arrival) -> Result<()> {
    if let Some(contents) = contents.or_else(|| transaction.documents().map(Into::into)) {
        node.vault.keep(&New::all(&transaction, &node.contents_of(&transaction), contents))?;
    }
    // Otherwise its own audit would accuse it.
    node.vault.checks().add_passed(transaction.id, &node.registry);
    Ok(())
}

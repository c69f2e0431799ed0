//! Evidence against this node itself, in a block: it has signed two conflicting votes or proposals.
//! The operator must be told, because the node does not notice: another process did the half of it.

use minidlt_protocol::{block::DecidedBlock, transaction::Effect, types::Identity};

/// What the operator must know and do, if the block has such evidence.
pub fn warning(me: &Identity, block: &DecidedBlock) -> Option<String> {
    let accusation = block.transactions.iter().find_map(|transaction| match &transaction.effect {
        Effect::Evidence(accusation) if accusation.subject.voter == *me => {
            Some((&accusation.subject, transaction.id))
        }
        _ => None,
    });
    let (subject, id) = accusation?;
    Some(format!(
        "{subject} was signed twice, with different contents: the evidence is transaction {id}. \
         Usually this node runs twice, for example from a copy of its directory, or was started \
         with an old copy of its vote log. Stop it everywhere, remove signer-0.log and \
         signer-1.log from its data directory, and start it once"
    ))
}

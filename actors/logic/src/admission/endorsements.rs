//! The steps around the collection of endorsements.

use minidlt_protocol::{
    block::SharedTransaction,
    crypto::Signature,
    endorsement::{Answer, Verdict},
    registry::Registry,
    transaction::{Endorsement, Refusal, Transaction, TransactionBytes, id_of, open},
    types::{Hash, Identity, Timestamp},
};

/// Makes a peer's answer for a refused transaction. Returns `None` if the bytes are so malformed
/// that they have no id, because an answer names its transaction by the id.
pub fn refusal_answer(
    network: &Hash,
    bytes: &TransactionBytes,
    refusal: &Refusal,
) -> Option<Answer> {
    let (signed, _) = open(bytes.as_slice()).ok()?;
    Some(Answer { id: id_of(network, &signed.body), verdict: Verdict::Refused(refusal.into()) })
}

/// Adds the gateway's signature to a share, in place of any earlier one.
pub fn countersign(
    share: &SharedTransaction,
    gateway: &Identity,
    signature: Signature,
    registry: &Registry,
) -> Result<SharedTransaction, Refusal> {
    let mut endorsements = share.endorsements.clone();
    endorsements.retain(|endorsement| endorsement.endorser != *gateway);
    endorsements.push(Endorsement { endorser: gateway.clone(), signature });
    Ok(Transaction::endorsed(share, &endorsements, registry)?.into())
}

/// Repeats the checks whose result may have changed while endorsements were collected.
pub fn recheck(
    transaction: &Transaction,
    is_committed: bool,
    registry: &Registry,
    now: Timestamp,
) -> Result<(), Refusal> {
    if is_committed {
        return Err(Refusal::AlreadyCommitted);
    }
    transaction.check_time(now)?;
    transaction.dry_run(registry, now)
}

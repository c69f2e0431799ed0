//! What a peer is willing to endorse, among the transactions that are valid.

use minidlt_config::Endorse;
use minidlt_protocol::{
    endorsement::Reason,
    private::CustodyChange,
    registry::{EntryKey, NodeRole},
    transaction::{Effect, Transaction},
    types::Identity,
};

use crate::{LocalNode, intake::check_purge, stores::StoreError};

/// Counted in `endorsements_refused`: this node does not have the role `peer`. See
/// `minidlt node show NAME@ORG`.
const NOT_A_PEER: &str = "not-a-peer";
/// Counted in `endorsements_refused`: the setting `endorse` forbids it.
const OPERATOR: &str = "operator";
/// Counted in `endorsements_refused`: it changes a contract. Its author must get the endorsements
/// from people.
const PEOPLE_ALONE: &str = "people-alone";

/// Applies the node's own rules, which come on top of the network's. `endorse` is what its operator
/// allows. If the transaction has contents for this node, it must [hold](crate::intake::Intake::hold)
/// them, too.
pub fn check(
    node: &LocalNode<'_>,
    me: &Identity,
    endorse: &Endorse,
    transaction: &Transaction,
) -> Result<Result<(), Reason>, StoreError> {
    if !node.registry.has_role(me, NodeRole::Peer.into()) {
        return Ok(Err(Reason::new(NOT_A_PEER, "this node has not the role 'peer'")));
    }

    let subjects = match &transaction.effect {
        // The holders' people decide on a purge, and the operator does not. A node that refused
        // would keep a content that they agreed to destroy.
        Effect::Custody(change) if matches!(**change, CustodyChange::Purge(_)) => {
            return Ok(check_purge(node, change)?.map_err(|refusal| Reason::from(&refusal)));
        }
        // In a restatement, an admin of this keeper makes up for lost data of a private book. Its
        // contents are checked when they are held.
        Effect::Decide(_)
            if transaction.restatement().is_some()
                && transaction.author.organisation == me.organisation =>
        {
            return Ok(Ok(()));
        }
        // The same policy decides on calls and on changes of a contract. If nodes signed changes,
        // too, whoever can have a call signed could also have new rules signed.
        Effect::Contract(_) => {
            let why = "a change of a contract is endorsed by people, and by no node";
            return Ok(Err(Reason::new(PEOPLE_ALONE, why)));
        }
        Effect::Invoke(invoke) => vec![EntryKey::Contract(invoke.contract.clone())],
        Effect::Custody(change) => {
            let committed = node.ledger.private_record(change.record())?;
            let record_type = committed.and_then(|committed| committed.record.record_type);
            record_type.map(EntryKey::RecordType).into_iter().collect()
        }
        effect => {
            effect.kind().record_types().into_iter().cloned().map(EntryKey::RecordType).collect()
        }
    };
    Ok(check_setting(node, endorse, transaction, &subjects))
}

/// `subjects` are the types or the contract that the transaction is about.
fn check_setting(
    node: &LocalNode<'_>,
    endorse: &Endorse,
    transaction: &Transaction,
    subjects: &[EntryKey],
) -> Result<(), Reason> {
    let unlisted = subjects
        .iter()
        .find(|subject| !matches!(endorse, Endorse::Listed(listed) if listed.contains(subject)));

    let endorsed = match (endorse, unlisted) {
        (Endorse::Nothing, _) => "nothing".into(),
        (Endorse::Everything, Some(subject))
            if transaction.alone_asks_for_a_peer_of(node.own(), &node.registry) =>
        {
            format!(
                "what policies on the ledger ask for; 'endorse' in its file does not name {subject}"
            )
        }
        (Endorse::Everything, _) => return Ok(()),
        (Endorse::Listed(_), None) if !subjects.is_empty() => return Ok(()),
        (Endorse::Listed(_), Some(subject)) => format!("nothing of {subject}"),
        (Endorse::Listed(_), None) => "no changes, and no records without a type".into(),
    };
    Err(Reason::new(OPERATOR, &format!("this node's operator endorses {endorsed}")))
}

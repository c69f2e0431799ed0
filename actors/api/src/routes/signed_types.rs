//! Finds out where the caller must say that a record is meant to be public.

use minidlt_protocol::{advice::may_have_private, comparison::SignedTypes, types::Name};
use minidlt_wire::limits::INDEX_WAIT;

use super::currency;
use crate::{State, server::problem::Problem};

/// Returns the types in which users of an organisation have signed private records, on the ledger or
/// in proposals. If the node or its index is behind, it returns all in which they may have.
pub async fn signed_types(state: &State, organisation: &Name) -> Result<SignedTypes, Problem> {
    // Proposals are read first, because one leaves the inbox when it is committed.
    let registry = state.api.members.registry();
    let mut signed = state.api.proposals.inbox.store.signed_types(organisation, &registry);

    // The blocks that this node lacks may have private records of any type.
    if currency::staleness(state).is_some() {
        signed.0.insert(None);
        signed.0.extend(registry.record_types.keys().cloned().map(Some));
        return Ok(signed);
    }

    match state.api.index.signed_types(organisation, INDEX_WAIT).await {
        Ok(Some(committed)) => {
            signed.0.extend(committed.0);
            return Ok(signed);
        }
        Ok(None) => {}
        Err(error) => log::warn!(error:%; "the signers of private records are unknown: {error}"),
    }

    // The state shows only who may have private records with a key.
    let reader = state.api.ledger.state();
    signed.0.insert(None);
    for (name, definition) in &registry.record_types {
        if definition.keyed.is_none() || may_have_private(&reader, &registry, name, organisation)? {
            signed.0.insert(Some(name.clone()));
        }
    }
    Ok(signed)
}

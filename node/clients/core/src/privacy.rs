//! Whether a type is private, if another organisation's node denies it. Such a node could lie to
//! get rows and keys.

use minidlt_core::{codec, types::Name};
use minidlt_proofs::{
    genesis::Genesis,
    state_proof::{MAX_VALUE_BYTES, StateProof},
};
use minidlt_rules::registry::{EntryKey, KeyRules};
use serde::Deserialize;

/// Not a `RecordType`, which takes the engine for schemas.
#[derive(Deserialize)]
struct Definition {
    keyed: Option<KeyRules>,
}

/// Decides by the genesis, or else by the type's state proof. Neither rules out that a public type
/// has become private since. `None` asks for a proof, or for a later one: the absence of a type
/// says nothing about it.
pub fn is_private(
    name: &Name,
    genesis: &Genesis,
    proof: Option<&str>,
) -> Result<Option<bool>, String> {
    let has_privacy =
        |keyed: &Option<KeyRules>| keyed.as_ref().is_some_and(|rules| rules.private.is_some());
    let key = EntryKey::RecordType(name.clone()).to_string();
    let mut value = match (genesis.restarted(), genesis.record_types.get(name)) {
        (Some(predecessor), _) => predecessor.initial_state().remove(key.as_bytes()),
        (None, Some(found)) => return Ok(Some(has_privacy(&found.keyed))),
        (None, None) => None,
    };
    let bad =
        |why: &dyn ToString| format!("no proof that type {name} is public: {}", why.to_string());
    if let (None, Some(text)) = (&value, proof) {
        let proof = StateProof::from_text(text).map_err(|error| bad(&error))?;
        proof.verify(genesis).map_err(|error| bad(&error))?;
        if proof.proven.key != key {
            return Err(bad(&format!("it is about {}", proof.proven.key)));
        }
        value = proof.proven.value.map(|value| value.0);
    }
    let found = value.map(|value| codec::decode::<Definition>(&value, MAX_VALUE_BYTES)).transpose();
    Ok(found.map_err(|error| bad(&error))?.map(|found| has_privacy(&found.keyed)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::{from_str, from_value, json};

    use super::*;

    #[test]
    fn denial_needs_the_genesis_or_a_proof_of_that_type() {
        let vectors: BTreeMap<String, String> =
            from_str(include_str!("../../../../protocol/tests/vectors.json")).unwrap();
        let mut genesis: Genesis = from_str(&vectors["genesis bft, as JSON"]).unwrap();
        let name = "lot".parse().unwrap();
        assert_eq!(is_private(&name, &genesis, None), Ok(None));
        let other = &vectors["state proof of presence, policy/orderers"];
        assert!(
            is_private(&name, &genesis, Some(other))
                .unwrap_err()
                .ends_with("it is about policy/orderers")
        );
        let forged =
            other.replace("policy/orderers", &EntryKey::RecordType(name.clone()).to_string());
        assert!(
            is_private(&name, &genesis, Some(&forged)).unwrap_err().contains("public: proven.")
        );
        for (keyed, expected) in [
            (json!(null), false),
            (json!({"key": ["id"], "private": {"holders": ["Org01"]}}), true),
        ] {
            genesis
                .record_types
                .insert(name.clone(), from_value(json!({"schema": true, "keyed": keyed})).unwrap());
            assert_eq!(is_private(&name, &genesis, None), Ok(Some(expected)));
        }
    }
}

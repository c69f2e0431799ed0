//! Proofs of records with a key.

use minidlt_core::types::Name;
use minidlt_proofs::{
    genesis::Genesis,
    record_proof::{ProvenPrivacy, ProvenRecord, RecordProof},
};
use minidlt_rules::{
    api::rows::Record,
    keyed::{RecordId, split_owner},
};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::{refusal::Refusal, text};

/// Which record somebody has asked for.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecordName {
    #[serde(rename = "type")]
    record_type: String,
    /// `KEY`, or `KEY@OWNER`.
    name: String,
    /// The organisation of whoever asked.
    own: Name,
}

impl RecordName {
    /// Whether a proof of this record, or of its absence, answers the question.
    fn is_answered(&self, id: &RecordId, is_there: bool) -> bool {
        // Any name after an `@` may be that of a member who joined after the genesis. So such a key
        // finds only one's own record.
        let may_name_owner = split_owner(&self.name).is_some();
        let is_own = id.owner.as_ref() == Some(&self.own);
        // That others lack a key says nothing of one's own record.
        let is_meant = if may_name_owner { is_there && is_own } else { is_there || is_own };

        let by_key = id.key == self.name && is_meant;
        id.record_type.as_str() == self.record_type && (id.name() == self.name || by_key)
    }
}

/// What a sound proof says.
pub fn verify(
    genesis: &Genesis,
    proof: &str,
    about: Option<&RecordName>,
) -> Result<Value, Refusal> {
    let proof = RecordProof::from_text(proof).map_err(text)?;
    let ProvenRecord { height, until, ids, revision, private } = proof.verify(genesis)?;
    let is_answered =
        |about: &&RecordName| ids.iter().any(|id| about.is_answered(id, revision.is_some()));
    if let Some(RecordName { record_type, name, .. }) = about.filter(|about| !is_answered(about)) {
        if split_owner(name).is_some() && ids.iter().all(|id| id.key == *name) {
            let reason = format!("{name} may be a key, or KEY@OWNER; write {name}@OWNER");
            return Err(reason.into());
        }

        let found: Vec<_> = ids.iter().map(RecordId::to_string).collect();
        return Err(
            format!("it is about {}, not about {record_type} {name}", found.join(", ")).into()
        );
    }
    let owners: Vec<_> = ids.iter().filter_map(|id| id.owner.as_ref()).collect();
    let mut record =
        ids.first().zip(revision).map(|(id, revision)| Record::new(id.clone(), revision));
    if let Some((record, ProvenPrivacy { holders, readers, private_id })) =
        record.as_mut().zip(private.clone())
    {
        record.holders = holders;
        record.readers = readers;
        record.private_id = Some(private_id);
    }
    let record = serde_json::to_value(record).map_err(text)?;
    let mut answer = json!({
        "kind": "record_proof", "network": proof.network, "height": height, "created": until,
        "type": proof.record_type, "key": proof.key, "owners": owners, "record": record,
    });
    if let Some(private) = private {
        answer["caveats"] = json!([private.caveat()]);
    }
    Ok(answer)
}

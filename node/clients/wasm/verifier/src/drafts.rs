//! Files with which others endorse a transaction, as the program writes them with `--out`.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_client_core::{
    audience::Audiences,
    catalog::TypeCatalog,
    differences::{Differences, KeyFields},
};
use minidlt_core::{
    crypto::Signature,
    types::{Hash, Identity, Name, Timestamp},
};
use minidlt_rules::{
    api::draft::Draft,
    governance::{AddOrganisation, Change, ChangeOrganisation, ChangeRefused, ca},
    transaction::{Endorsement, Operation, TransactionBytes},
};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::text;

/// An endorsement, as clients write it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GivenEndorsement {
    endorser: Identity,
    /// In base64.
    signature: String,
}

/// The file of a signed transaction.
pub fn of(transaction: &str, network: &Hash) -> Result<Value, String> {
    let bytes = TransactionBytes::from(STANDARD.decode(transaction).map_err(text)?);
    let draft = Draft::of(bytes, network).map_err(text)?;
    check_ca(&draft.body.operation).map_err(text)?;
    shown(&draft)
}

pub fn read(file: &str, network: &Hash) -> Result<Value, String> {
    shown(&Draft::from_text(file, network).map_err(text)?)
}

pub fn audience(transaction: &str, network: &Hash) -> Result<Value, String> {
    let draft =
        Draft::of(STANDARD.decode(transaction).map_err(text)?.into(), network).map_err(text)?;
    Ok(Audiences::of(&draft.body.operation).to_json())
}

pub fn payments_of(
    transaction: &str,
    network: &Hash,
    own: &Name,
    types: &TypeCatalog,
) -> Result<Value, String> {
    let draft =
        Draft::of(STANDARD.decode(transaction).map_err(text)?.into(), network).map_err(text)?;
    Ok(json!({ "payments": types.payments_of(&draft, &[], own)? }))
}

pub fn changes(
    transactions: [String; 2],
    network: &Hash,
    keys: &KeyFields,
) -> Result<Value, String> {
    let [before, after] = transactions.map(|transaction| {
        let draft =
            Draft::of(STANDARD.decode(transaction).map_err(text)?.into(), network).map_err(text)?;
        if draft.contents().len() < draft.body.operation.private_records().len() {
            return Err(format!(
                "the content of proposal {} is destroyed, so nothing can be compared",
                draft.id
            ));
        }
        Ok(draft)
    });
    Ok(Differences::of(&before?, &after?, keys).to_json())
}

pub fn endorse(
    file: &str,
    network: &Hash,
    endorsements: Vec<GivenEndorsement>,
    now: Timestamp,
) -> Result<Value, String> {
    let mut draft = Draft::from_text(file, network).map_err(text)?;
    check_ca(&draft.body.operation).map_err(text)?;
    draft.check_date(now).map_err(text)?;
    for GivenEndorsement { endorser, signature } in endorsements {
        let signature =
            Signature::read(&STANDARD.decode(signature).map_err(text)?).map_err(text)?;
        draft.endorse(Endorsement { endorser, signature }).map_err(text)?;
    }
    shown(&draft)
}

/// The file, what it holds, and what is sent in the end.
fn shown(draft: &Draft) -> Result<Value, String> {
    let endorsers: Vec<_> = draft.signed.endorsements.iter().map(|one| &one.endorser).collect();
    Ok(json!({
        "text": draft.to_text().map_err(text)?,
        "id": draft.id,
        "author": draft.body.author,
        "expires": draft.body.expires,
        "operation": draft.operation(),
        "endorsers": endorsers,
        "audience": Audiences::of(&draft.body.operation).to_json(),
        "record": draft.record(),
        "transaction": STANDARD.encode(draft.to_bytes().as_slice()),
    }))
}

/// Checks the CA that an organisation would get, by the rule of blocks. The program and the nodes
/// also check it with OpenSSL, which is not here.
fn check_ca(operation: &Operation) -> Result<(), ChangeRefused> {
    let Operation::Change(change) = operation else { return Ok(()) };
    let (organisation, ca) = match &**change {
        Change::AddOrganisation(AddOrganisation { organisation, ca, .. })
        | Change::ChangeOrganisation(ChangeOrganisation { organisation, ca: Some(ca), .. }) => {
            (organisation, ca)
        }
        Change::Join(join) if let Some(node) = &join.request.first_node => {
            (&join.request.organisation, &node.ca)
        }
        _ => return Ok(()),
    };
    ca::check(ca)
        .map_err(|reason| ChangeRefused::BadCa { organisation: organisation.clone(), reason })
}

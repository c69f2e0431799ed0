//! The page for the proof of one record.

use minidlt_proofs::{
    genesis::Genesis,
    record_proof::{ProvenRecord, RecordProof},
};

use super::{
    Format,
    page::{Basis, Facts, Page, time},
};

const PRIVATE: &str = "The record is private: only the chosen fields are in this file, and only \
                       its holders checked them. Other holders may have a record with the same \
                       key.";

pub(super) fn render(format: Format, proof: &[u8], genesis: &Genesis) -> Result<String, String> {
    let proof = RecordProof::from_text(&String::from_utf8_lossy(proof))
        .map_err(|error| error.to_string())?;
    let ProvenRecord { height, until, revision, private, .. } =
        proof.verify(genesis).map_err(|error| error.to_string())?;
    let RecordProof { record_type, key, network, .. } = proof;
    let absent =
        || format!("there is no {record_type} {key} to print; only a plain proof shows an absence");
    let revision = revision.ok_or_else(absent)?;

    let noun = if revision.cancelled { "Cancelled record" } else { "Record" };
    let mut page = Page::new(format.layout(), &format!("{noun}: {record_type} {key}"));
    page.content(&revision.content)?;
    page.heading("On the ledger");
    let mut facts = Facts::default();
    facts.add(
        "Current revision",
        format_args!("{}, by {} at {}", revision.revision, revision.author, time(revision.created)),
    );
    facts.add("Owner", &revision.owner);
    facts.add_names("Held by", private.as_ref().map_or(&[], |private| &private.holders));
    facts.add("Transaction", revision.transaction);
    revision.documents.iter().for_each(|document| facts.add_attachment(&document.attachment()));
    page.facts(facts);
    Ok(page.finish(&Basis { network, height, time: until }, private.map(|_| PRIVATE).as_slice()))
}

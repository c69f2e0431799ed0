//! Tells what the proof of a finding shows.

use minidlt_client::time::rfc3339;
use minidlt_protocol::{
    bookkeeping::{FindingProof, ProvenFinding},
    genesis::Genesis,
};
use serde_json::json;

use crate::say::one_line;

pub fn verify(text: &str, genesis: &Genesis, show: bool) -> Result<String, String> {
    let proof = FindingProof::from_text(text).map_err(|error| error.to_string())?;
    let proven = proof.verify(genesis).map_err(|error| error.to_string())?;
    let ProvenFinding { keeper, transaction, breach, contents, .. } = &proven;
    let header = &proof.receipt.block.header;
    let mut lines = vec![format!(
        "the keeper {keeper} accepted transaction {} in block {} of {} at {}, although it {breach}",
        transaction.id,
        header.height,
        genesis.network,
        rfc3339(header.created)
    )];
    lines.extend(proven.caveat().map(|caveat| format!("NOT CONCLUSIVE: {caveat}")));
    if show {
        lines.push(format!("network {}", proof.receipt.network));
        lines.push(format!(
            "signed by {}",
            transaction.signed_by().map(ToString::to_string).collect::<Vec<_>>().join(", ")
        ));
        let labelled = ["the record", "its previous revision"].into_iter().zip(contents);
        lines
            .extend(labelled.map(|(label, content)| format!("{label}: {}", json!(content.record))));
    }
    Ok(lines.iter().map(|line| one_line(line)).collect::<Vec<_>>().join("\n    "))
}

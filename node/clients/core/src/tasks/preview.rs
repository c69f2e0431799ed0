//! The tasks `compare` and `preview`, which tell what a load would do, and sign nothing.

use std::collections::BTreeMap;

use minidlt_rules::api::rows::ComparedRow;
use serde_json::{Value, json};

use super::{
    exchange::RequestId,
    failure::{Failure, RowErrors},
    job::Job,
};
use crate::{
    batches::{by_parties, waits_for},
    error::Error,
    inbox::Offer,
    load::{in_memory, only_waiting},
    payments::Payment,
    sheet::{Change, InputRow, pages},
    survey::{Finding, survey},
};

/// Returns the node's verdict on each row.
pub async fn compare(job: &Job, rows: &[InputRow]) -> Result<Vec<ComparedRow>, Error<RequestId>> {
    let mut verdicts = Vec::new();
    for page in pages(in_memory(rows), usize::MAX) {
        verdicts.extend(job.sheet.compare(job, &page?).await?);
    }
    Ok(verdicts)
}

/// Returns the verdicts with their edits, the errors, and who must sign which rows.
pub async fn preview(job: &Job, rows: &[InputRow]) -> Result<Value, Failure> {
    let mut verdicts = Vec::new();
    let mut changes = Vec::new();
    let inspect = |_: &InputRow, verdict: &ComparedRow, finding: &Finding<'_>| {
        let mut verdict = json!(verdict);
        if let Some(derived) = &finding.derived {
            verdict["edit"] = json!(derived.change.edit);
            changes.push(derived.change.clone());
        }
        verdicts.push(verdict);
    };

    let mut errors = RowErrors::default();
    let plan =
        survey((job, &job.sheet), in_memory(rows), inspect, |error| errors.add(error)).await?;
    for error in plan.deferred.values() {
        errors.add(error.clone());
    }

    changes.retain(|change| !errors.contains(change.row));
    let payments = payments(job, &changes, &plan.offers)?;

    let offered_rows = plan.offered();
    changes.retain(|change| !offered_rows.contains(&change.row));
    let batches = by_parties(only_waiting(changes));
    let parties: Value = batches.iter().map(|batch| summary(batch)).collect();

    Ok(json!({
        "rows": verdicts,
        "errors": errors.into_json(),
        "parties": parties,
        "audience": plan.audiences.to_json(),
        "outsiders": plan.outsiders,
        "accepted_terms": plan.accepted_terms,
        "signs": plan.offers,
        "payments": payments,
    }))
}

/// Returns what the author's organisation pays and receives. If a row signs a match, the proposed
/// edit counts instead of the row's.
fn payments(
    job: &Job,
    changes: &[Change],
    offers: &[Offer],
) -> Result<Vec<Payment>, Error<RequestId>> {
    let matches: BTreeMap<_, _> = offers.iter().flat_map(|offer| &offer.matches).collect();
    let edits =
        changes.iter().map(|change| matches.get(&change.row).copied().unwrap_or(&change.edit));

    let organisation = &job.author.organisation;
    job.sheet.types().payments(edits, organisation, organisation).map_err(Error::unfit)
}

/// Returns the rows of some changes, and the people who must sign them.
pub fn summary(changes: &[Change]) -> Value {
    let rows: Vec<_> = changes.iter().map(|change| change.row).collect();
    json!({ "rows": rows, "waits_for": waits_for(changes).unwrap_or_default() })
}

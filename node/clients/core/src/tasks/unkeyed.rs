//! The tasks `parties` and `propose_all`, which take whole records instead of keyed rows.
//!
//! An *offer* is an existing proposal whose records are all among the user's rows. The user signs
//! it instead of proposing those rows again.

use std::{cell::RefCell, collections::BTreeMap};

use minidlt_core::content::Content;
use minidlt_rules::keyed::Edit;
use serde_json::{Value, json};

use super::{
    exchange::RequestId,
    failure::{Failure, RowErrors},
    job::Job,
    options::Delivery,
    preview::{compare, summary},
};
use crate::{
    batches::{Pace, by_parties, cut, send_all, waits_for},
    error::{Error, Reason},
    host::Host,
    inbox::take_offered,
    proposals::UNDER_WAY,
    sheet::{Change, InputRow},
};

/// Groups records by who must sign them. Fails if the node refuses any.
pub async fn parties(job: &Job, records: Vec<Content>) -> Result<Vec<Vec<Change>>, Failure> {
    let records = records.into_iter().enumerate();
    let rows: Vec<_> = records.map(|(number, record)| InputRow::whole(number, record)).collect();
    let verdicts = compare(job, &rows).await?;

    let mut errors = RowErrors::default();
    for (row, verdict) in verdicts.iter().enumerate() {
        if let Some(refusal) = &verdict.refusal {
            errors.add(Reason::Refused(refusal.clone()).at(row, verdict));
        }
    }
    errors.into_result()?;

    let mut changes = Vec::new();
    for (row, verdict) in rows.into_iter().zip(verdicts) {
        let content = row.with_computed(&verdict).into_owned();
        let edit = Edit::create(job.sheet.record_type.clone(), content);
        // Without `targets`, references between rows do not affect the groups or their order.
        changes.push(Change { targets: vec![], ..Change::new(row.number, edit, verdict) });
    }
    Ok(by_parties(changes))
}

/// Commits or proposes records without a key. Returns the rows of each request, whatever its
/// outcome.
pub async fn propose_all(
    job: &Job,
    records: Vec<Content>,
    delivery: &Delivery,
) -> Result<Value, Failure> {
    let mut changes: Vec<_> = parties(job, records).await?.into_iter().flatten().collect();
    if changes.iter().any(|change| change.name.is_some()) {
        let name = &job.sheet.record_type;
        let what = format!("type {name} has a key: use records(type).load with propose");
        return Err(Failure::Usage(what));
    }

    let mut offers = Vec::new();
    if let Some(organisation) = &job.sheet.options.signer {
        let with_already_signed = false;
        offers = take_offered((job, &job.sheet, organisation), &mut changes, with_already_signed)
            .await?;
    }

    // Group the changes again, because the offers may have taken some of them. A group that needs
    // other people's signatures is proposed, and the rest are submitted directly.
    let (waiting, direct): (Vec<_>, _) =
        by_parties(changes).into_iter().partition(|batch| waits_for(batch).is_some());
    let proposals = cut(&waiting, delivery.rows_per_proposal(&job.sheet)?);
    delivery.check_proposal_count(proposals.len())?;
    let rows_per_transaction = 1;
    let transactions = cut(&direct, rows_per_transaction);

    // Nothing is sent if a record cannot be encoded.
    for part in proposals.iter().chain(&transactions) {
        job.unkeyed_transaction(part, None)?;
    }

    let total = offers.len() + proposals.len() + transactions.len();
    let requests = Requests { job, delivery, total, results: RefCell::default() };
    for offer in &offers {
        let outcome = job.sign(offer).await;
        requests.add_result(offer.rows[0], json!({ "rows": offer.rows, "waits_for": "" }), outcome);
    }
    requests.send("propose", proposals, UNDER_WAY).await;
    requests.send("submit", transactions, Job::PRIVATE_AT_ONCE).await;

    Ok(requests.results.into_inner().into_values().collect())
}

/// The requests of [`propose_all`]. One that fails does not stop the others.
struct Requests<'a> {
    job: &'a Job,
    delivery: &'a Delivery,
    /// How many requests there are, unless some must be halved.
    total: usize,
    /// The result of each request, by its first row.
    results: RefCell<BTreeMap<usize, Value>>,
}

impl Requests<'_> {
    async fn send(&self, kind: &str, parts: Vec<&[Change]>, at_once: usize) {
        let send = async |part: &[Change]| {
            let transaction = self.job.unkeyed_transaction(part, self.delivery.keep_for)?;
            let (request, _) = self.job.exchange.request(kind, transaction).await?;
            Ok(request)
        };
        let report =
            |part: &[Change], outcome| self.add_result(part[0].row, summary(part), outcome);

        // A request that is too large is normally sent again in halves. But the replacement of a
        // proposal must remain one proposal.
        let pace = Pace { at_once, may_halve: !self.delivery.replaces };
        let always_continue = || true;
        send_all(parts, pace, always_continue, send, report).await;
    }

    /// Adds a result. It names its request, under which the library has kept the outcome.
    fn add_result(
        &self,
        first_row: usize,
        mut result: Value,
        outcome: Result<RequestId, Error<RequestId>>,
    ) {
        if let Ok(request) | Err(Error::Host { cause: request, .. }) = outcome {
            result["request"] = json!(request);
        }

        let mut results = self.results.borrow_mut();
        results.insert(first_row, result);
        self.job.exchange.progress.replace(json!([results.len(), self.total.max(results.len())]));
    }
}

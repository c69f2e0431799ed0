//! What the client libraries can have done with rows that are in memory.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use futures_util::FutureExt as _;
use minidlt_core::{
    content::Content,
    types::{Hash, Identity, Name},
};
use minidlt_rules::{
    api::{
        draft::Draft,
        rows::{COMPARED_ROWS, ComparedRow},
    },
    keyed::Edit,
};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{
    exchange::{Exchange, Machine, RequestId},
    failure::{Failure, described},
    job::Job,
};
use crate::{
    batches::{Pace, by_parties, cut, send_all, waits_for},
    catalog::TypeCatalog,
    edits::{HeldEdit, prepare},
    error::{Error, NOT_HERE, Reason, RowError},
    host::Host,
    inbox::{Offer, breaks, equal, sign_crossed, take_offered, unmatched},
    load::{Load, Sending, in_memory},
    merge::fields,
    private::{edits_of, holders},
    proposals::{UNDER_WAY, propose, skip_proposed},
    sheet::{Change, InputRow, Options, Sheet, pages},
    steps::{StepReport, StepRun},
    survey::{Finding, survey},
    upgrades::UpgradeRun,
    verdict::takes_step,
};

#[derive(Deserialize)]
pub struct Start {
    sheet: GivenSheet,
    task: Task,
    #[serde(default)]
    rows: Vec<Content>,
    seed: Hash,
    now: u64,
}

#[derive(Deserialize)]
struct GivenSheet {
    #[serde(rename = "type")]
    record_type: Name,
    author: Identity,
    #[serde(flatten)]
    options: Options,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Task {
    /// Commits or proposes the rows of a type with a key. Returns the counts and the ids.
    Load(Delivery),
    /// Returns the node's verdict on each row.
    Compare {},
    /// Returns the verdicts with their edits, the errors, and who must sign which rows.
    Preview {},
    /// Groups any records by who must sign them.
    Parties {},
    /// Commits or proposes records without a key. Returns the rows of each request, whatever its
    /// outcome.
    ProposeAll(Delivery),
    /// Returns the transaction of one edit. The node is asked if it is private, or with `check`.
    Edit { edit: Edit, check: Option<bool>, propose: Option<bool> },
    /// Returns one transaction for edits of any types. With `propose`, `waiting` names an equal
    /// proposal.
    Apply { edits: Vec<HeldEdit>, propose: Option<bool> },
    /// Takes a step for many records.
    Step(StepRun),
    /// Takes many records to the current version of their type.
    Upgrade(UpgradeRun),
    /// Returns the breaks, and the conditions that find unmatched records.
    Breaks {},
    /// Returns what the author's organisation pays and receives by a transaction, which is in
    /// base64 with its private contents. The sheet's type does not matter.
    Payments { transaction: String, network: Hash },
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Delivery {
    propose: bool,
    /// Whether the caller has the keys of other people.
    endorsers: bool,
    replaces: bool,
    per: Option<String>,
    /// In milliseconds.
    keep_for: Option<u64>,
}

impl Delivery {
    /// The changes of each proposal.
    fn cut<'a>(
        &self,
        sheet: &Sheet,
        batches: &'a [Vec<Change>],
    ) -> Result<Vec<&'a [Change]>, Failure> {
        let parts = match self.per.as_deref() {
            None | Some("parties") => cut(batches, sheet.rows_per_transaction(COMPARED_ROWS)),
            Some("row") => cut(batches, 1),
            _ => return Err(Failure::Usage(r#"per: "parties" or "row" is expected"#.into())),
        };
        if self.replaces && parts.len() != 1 {
            return Err(Failure::Usage(format!(
                "replaces: these rows make {} proposals, and must make one",
                parts.len()
            )));
        }
        Ok(parts)
    }
}

impl Start {
    pub fn machine(self) -> Machine {
        let Self { sheet: GivenSheet { record_type, author, mut options }, task, rows, seed, now } =
            self;
        options.holders = options.holders.map(|others| holders(&author.organisation, &others));
        options.fields = fields(&options.columns).or(options.fields);
        let exchange = Rc::new(Exchange::default());
        exchange.now.set(now);
        let is_private = options.holders.is_some();
        let job = Job {
            exchange: exchange.clone(),
            sheet: Sheet { record_type, options },
            author,
            seed,
            is_private,
        };
        let last = |outcome: Result<_, _>| {
            outcome.map_or_else(|why| json!({ "failed": why }), |done| json!({ "done": done }))
        };
        Machine { exchange, task: run(job, task, rows).map(last).fuse().boxed_local() }
    }
}

async fn run(mut job: Job, task: Task, rows: Vec<Content>) -> Result<Value, Failure> {
    if !job.sheet.options.attachments.is_empty()
        && rows.len() != 1
        && !matches!(task, Task::Edit { .. })
    {
        return Err(Failure::Usage("attachments belong to a single record: give one row".into()));
    }
    if ![0, rows.len()].contains(&job.sheet.options.originals.len()) {
        return Err(Failure::Usage("originals: give one entry for each row".into()));
    }
    let types = TypeCatalog::fetch(&job).await?;
    job.sheet = Sheet::new(&job.sheet.record_type, &types, job.sheet.options);
    job.is_private = job.sheet.is_private();
    // A waiting proposal would lack the endorsers' signatures, and replace nothing.
    let may_sign =
        !matches!(&task, Task::Load(it) | Task::ProposeAll(it) if it.endorsers || it.replaces);
    job.sheet.options.only_commits = matches!(&task, Task::Load(it) if !it.propose);
    let may_sign = may_sign && (!job.sheet.options.only_commits || job.sheet.is_matching());
    job.sheet.options.signer = may_sign.then(|| job.author.organisation.clone());
    job.sheet.options.sends_waiting = matches!(task, Task::Load(_));
    match task {
        Task::Step(run) => {
            let commit = async |part: &[Change]| job.commit(part).await.map(|(_, id)| id);
            let progress = |stepped: u64, _| {
                drop(job.exchange.progress.replace(json!({ "stepped": stepped })))
            };
            let report = run
                .run((&job, job.sheet.clone(), &job.author.organisation), commit, progress)
                .await?;
            let StepReport { stepped, transactions, errors, payments } = report;
            Ok(json!(StepReport { stepped, transactions, errors: described(errors), payments }))
        }
        Task::Upgrade(run) => job.upgrade(&run).await,
        Task::Breaks {} => {
            let unmatched: BTreeSet<_> = job.sheet.all_rules().flat_map(unmatched).collect();
            Ok(json!({
                "breaks": breaks(&job, &job.sheet.record_type, &types).await?,
                "unmatched": unmatched,
            }))
        }
        Task::Payments { transaction, network } => {
            let draft = STANDARD
                .decode(transaction)
                .ok()
                .and_then(|bytes| Draft::of(bytes.into(), &network).ok());
            let draft = draft
                .ok_or_else(|| Failure::Usage("this is no transaction of the network".into()))?;
            job.is_private = true;
            let private = edits_of((&job, &types), &draft.body.operation, draft.contents()).await?;
            let payments = types
                .payments_of(&draft, &private, &job.author.organisation)
                .map_err(Failure::Usage)?;
            Ok(json!({ "payments": payments }))
        }
        Task::Load(delivery) => load(&job, &keyed(rows)?, &delivery).await,
        Task::Compare {} => Ok(json!(compare(&job, &keyed(rows)?).await?)),
        Task::Preview {} => preview(&job, &keyed(rows)?).await,
        Task::Parties {} => {
            Ok(parties(&job, rows).await?.iter().map(|batch| summary(batch)).collect())
        }
        Task::ProposeAll(delivery) => propose_all(&job, rows, &delivery).await,
        Task::Edit { edit, check, propose } => {
            let mut held = HeldEdit { edit, holders: job.holders().to_vec() };
            if job.is_private && held.edit.documents.is_empty() {
                held.edit.documents.clone_from(&job.sheet.options.attachments);
            }
            if check == Some(true)
                && !held.may_be_private(&types)
                && !types.computes(&held.edit.record_type)
            {
                held.check(&job, &types, true).await?;
            }
            apply(job, &types, vec![held], propose).await
        }
        Task::Apply { edits, propose } => apply(job, &types, edits, propose).await,
    }
}

async fn apply(
    mut job: Job,
    types: &TypeCatalog,
    mut edits: Vec<HeldEdit>,
    propose: Option<bool>,
) -> Result<Value, Failure> {
    for one in edits.iter_mut().filter(|one| !one.holders.is_empty()) {
        one.holders = holders(&job.author.organisation, &one.holders);
    }
    job.is_private = edits.iter().any(|one| one.may_be_private(types));
    let changes =
        prepare((&job, types), &edits, true, async |part: &[Change]| job.commit(part).await)
            .await?;
    let mut transaction = job.edits(&changes)?;
    transaction["endorse"] = true.into();
    if propose == Some(true)
        && let Some(offer) = equal((&job, types, &job.author.organisation), &changes).await?
    {
        transaction["waiting"] = json!(offer.proposal);
    }
    Ok(transaction)
}

fn keyed(rows: Vec<Content>) -> Result<Vec<InputRow>, Failure> {
    let read = |(at, row)| {
        InputRow::keyed(at, row).map_err(|what| Failure::Usage(format!("rows[{at}]: {what}")))
    };
    rows.into_iter().enumerate().map(read).collect()
}

fn summary(changes: &[Change]) -> Value {
    let rows: Vec<_> = changes.iter().map(|change| change.row).collect();
    json!({ "rows": rows, "waits_for": waits_for(changes).unwrap_or_default() })
}

/// Keeps the first error of each row.
fn keep(errors: &mut BTreeMap<usize, RowError>) -> impl FnMut(RowError) {
    |error| _ = errors.entry(error.row).or_insert(error)
}

fn refuse(errors: impl IntoIterator<Item = RowError>) -> Result<(), Failure> {
    let errors = described(errors);
    if errors.is_empty() { Ok(()) } else { Err(Failure::Rows(errors)) }
}

async fn compare(job: &Job, rows: &[InputRow]) -> Result<Vec<ComparedRow>, Error<RequestId>> {
    let mut verdicts = Vec::new();
    for page in pages(in_memory(rows), usize::MAX) {
        verdicts.extend(job.sheet.compare(job, &page?).await?);
    }
    Ok(verdicts)
}

async fn preview(job: &Job, rows: &[InputRow]) -> Result<Value, Failure> {
    let mut shown = Vec::new();
    let mut changes = Vec::new();
    let mut errors = BTreeMap::new();
    let each = |_: &InputRow, verdict: &ComparedRow, finding: &Finding<'_>| {
        shown.push(json!(verdict));
        changes.extend(finding.derived.as_ref().map(|derived| derived.change.clone()));
    };
    let plan = survey((job, &job.sheet), in_memory(rows), each, keep(&mut errors)).await?;
    plan.deferred.values().cloned().for_each(keep(&mut errors));
    changes.iter().for_each(|change| shown[change.row]["edit"] = json!(change.edit));
    changes.retain(|change| !errors.contains_key(&change.row));
    let own = &job.author.organisation;
    let offered = plan.offered();
    let matches: BTreeMap<_, _> = plan.offers.iter().flat_map(|offer| &offer.matches).collect();
    let edits =
        changes.iter().map(|change| matches.get(&change.row).copied().unwrap_or(&change.edit));
    let payments = job.sheet.types().payments(edits, own, own);
    let payments = payments.map_err(Error::<RequestId>::unfit)?;
    changes.retain(|change| !offered.contains(&change.row));
    let waiting = by_parties(changes)
        .into_iter()
        .filter(|batch| waits_for(batch).is_some())
        .flatten()
        .collect();
    let parties: Value = by_parties(waiting).iter().map(|batch| summary(batch)).collect();
    Ok(json!({
        "rows": shown, "errors": described(errors.into_values()), "parties": parties,
        "audience": plan.audiences.to_json(),
        "outsiders": plan.outsiders,
        "signs": plan.offers,
        "payments": payments,
    }))
}

async fn load(job: &Job, rows: &[InputRow], delivery: &Delivery) -> Result<Value, Failure> {
    let sheet = &job.sheet;
    let mut errors = BTreeMap::new();
    let mut unsigned = Vec::new();
    let each = |row: &InputRow, verdict: &ComparedRow, _: &Finding<'_>| {
        if !verdict.waits_for.is_empty()
            && !delivery.propose
            && !delivery.endorsers
            && !takes_step(verdict.matching)
        {
            unsigned.push(
                Reason::NeedsSignatures { people: verdict.waits_for.clone() }
                    .at(row.number, verdict),
            );
        }
    };
    let plan = survey((job, sheet), in_memory(rows), each, keep(&mut errors)).await?;
    let offered = plan.offered();
    unsigned.into_iter().filter(|error| !offered.contains(&error.row)).for_each(keep(&mut errors));
    refuse(errors.into_values())?;
    let load = Load::new(job, sheet.clone(), || in_memory(rows), plan);
    load.agree_on_secrets(async |part: &[Change]| job.commit(part).await).await?;
    deliver(job, &load, delivery).await
}

async fn deliver(job: &Job, load: &Load<'_, Job>, delivery: &Delivery) -> Result<Value, Failure> {
    let ids = RefCell::new(BTreeMap::new());
    let proposed = Cell::new(0);
    let declined = Cell::new(0);
    // Adds ids to those of a report, and updates its counts.
    let update = |mut report: Value, new: &[(&str, Value)]| {
        let mut counts = json!(load.counts());
        counts["proposed"] = proposed.get().into();
        counts["declined"] = declined.get().into();
        for list in ["transactions", "proposals"] {
            let new = new.iter().filter(|(of, _)| *of == list).map(|(_, id)| id.clone());
            counts[list] = report[list]
                .as_array_mut()
                .into_iter()
                .flatten()
                .map(Value::take)
                .chain(new)
                .collect();
        }
        counts
    };
    let note = |list: &'static str, (first, rows): (usize, usize), id: Value| {
        proposed.set(proposed.get() + if list == "proposals" { rows } else { 0 });
        ids.borrow_mut().insert(first, (list, id.clone()));
        job.exchange.progress.replace_with(|report| update(report.take(), &[(list, id)]));
    };
    let sign = async |offer: &Offer| {
        let signed = if offer.asks_you { job.sign(offer).await.map(drop) } else { Ok(()) };
        signed.map(|()| note("proposals", (offer.rows[0], 0), json!(offer.proposal)))
    };
    load.sign_waiting(sign).await?;
    let batches_of = async |mut waiting: Vec<Change>, skips: bool| -> Result<_, Failure> {
        if !delivery.replaces {
            job.withdraw_outdated(&waiting).await?;
        }
        if skips && !waiting.is_empty() {
            for (one, rows) in
                skip_proposed((job, &job.sheet), (&job.author, true), &mut waiting, Value::clone)
                    .await?
            {
                if one["ended"].is_null() {
                    note("proposals", (rows[0], rows.len()), one["id"].clone());
                } else {
                    declined.set(declined.get() + rows.len());
                }
            }
        }
        Ok(by_parties(waiting))
    };
    let mut waiting = Vec::new();
    for page in load.pages(usize::MAX).take_while(|_| delivery.propose) {
        waiting.extend(load.take_waiting(page?, false).await?);
    }
    // An earlier proposal may lack the endorsers' signatures.
    let batches = batches_of(waiting, !delivery.replaces && !delivery.endorsers).await?;
    let parts = delivery.cut(&job.sheet, &batches)?;
    let commit = async |part: &[Change]| job.commit(part).await;
    let committed = |part: &[Change], (_, id): (_, String)| {
        note("transactions", (part[0].row, part.len()), id.into())
    };
    let sending =
        |before_proposals| Sending { most: COMPARED_ROWS, in_order: false, before_proposals };
    load.run(sending(true), &commit, &committed).await?;
    let send = async |part: &[Change]| {
        let sent = job.exchange.request("propose", job.edits(part)?).await;
        sent.map(|(_, id)| note("proposals", (part[0].row, part.len()), id.into()))
    };
    propose(parts, delivery.replaces, &send).await?;
    if let Some(own) = &job.sheet.options.signer {
        sign_crossed((job, &job.sheet.types(), own), &batches, async |offer: &Offer| {
            job.sign(offer).await.map(drop)
        })
        .await?;
    }
    load.run(sending(false), &commit, &committed).await?;
    propose(cut(&batches_of(load.take_breaks(), true).await?, COMPARED_ROWS), false, &send).await?;
    check_sent(load)?;
    Ok(update(Value::Null, &ids.take().into_values().collect::<Vec<_>>()))
}

fn check_sent(load: &Load<'_, Job>) -> Result<(), Failure> {
    let refusal = |cause: &String| Reason::refused(NOT_HERE, cause).into_objection();
    let failed = load.take_unsent();
    let deferred = load.deferred_by_cause();
    let mut unsent = Vec::new();
    unsent.extend(failed.iter().map(
        |group| json!({ "rows": group.rows, "holders": group.holders, "request": group.cause }),
    ));
    unsent.extend(
        deferred
            .iter()
            .map(|(cause, rows)| json!({ "rows": rows, "holders": [], "refused": refusal(cause) })),
    );
    match (failed.first(), deferred.keys().next()) {
        (Some(first), _) => Err(Failure::Unsent { request: first.cause, unsent }),
        (None, Some(cause)) => Err(Failure::Deferred { refused: refusal(cause), unsent }),
        (None, None) => Ok(()),
    }
}

async fn parties(job: &Job, records: Vec<Content>) -> Result<Vec<Vec<Change>>, Failure> {
    let rows: Vec<_> =
        records.into_iter().enumerate().map(|(at, record)| InputRow::whole(at, record)).collect();
    let name = &job.sheet.record_type;
    let lists_it = |types: &Value| {
        types.as_array().into_iter().flatten().any(|one| one["name"] == name.as_str())
    };
    let verdicts = match compare(job, &rows).await {
        // An earlier node lacks this route. It refuses what needs others, and says why.
        Err(error)
            if error.is("not-found")
                && lists_it(&job.get("/v1/record-types").await?["record_types"]) =>
        {
            vec![ComparedRow::default(); rows.len()]
        }
        compared => compared?,
    };
    refuse(
        verdicts
            .iter()
            .enumerate()
            .filter_map(|(at, one)| Some(Reason::Refused(one.refusal.clone()?).at(at, one))),
    )?;
    let change = |(row, verdict): (InputRow, _)| {
        Change::new(
            row.number,
            Edit::create(name.clone(), row.with_computed(&verdict).into_owned()),
            verdict,
        )
    };
    Ok(by_parties(
        rows.into_iter()
            .zip(verdicts)
            .map(change)
            .map(|one| Change { targets: vec![], ..one })
            .collect(),
    ))
}

async fn propose_all(
    job: &Job,
    records: Vec<Content>,
    delivery: &Delivery,
) -> Result<Value, Failure> {
    let batches = parties(job, records).await?;
    let name = &job.sheet.record_type;
    if batches.iter().flatten().any(|change| change.name.is_some()) {
        return Err(Failure::Usage(format!(
            "type {name} has a key: use records(type).load with propose"
        )));
    }
    let mut changes: Vec<_> = batches.into_iter().flatten().collect();
    let mut offers = Vec::new();
    if let Some(own) = &job.sheet.options.signer {
        offers = take_offered((job, &job.sheet, own), &mut changes, false).await?;
    }
    let (waiting, direct): (Vec<_>, _) =
        by_parties(changes).into_iter().partition(|batch| waits_for(batch).is_some());
    let proposed = delivery.cut(&job.sheet, &waiting)?;
    let submitted = cut(&direct, 1);
    // Nothing is sent if a record cannot be encoded.
    proposed.iter().chain(&submitted).try_for_each(|part| job.records(part, None).map(drop))?;
    let total = proposed.len() + submitted.len() + offers.len();
    let results = RefCell::new(BTreeMap::new());
    let note = |first: usize,
                mut result: Value,
                outcome: Result<(RequestId, String), Error<RequestId>>| {
        let mut results = results.borrow_mut();
        if let Ok((request, _)) | Err(Error::Host { cause: request, .. }) = outcome {
            result["request"] = json!(request);
        }
        results.insert(first, result);
        job.exchange.progress.replace(json!([results.len(), total.max(results.len())]));
    };
    for offer in &offers {
        note(offer.rows[0], json!({ "rows": offer.rows, "waits_for": "" }), job.sign(offer).await);
    }
    let report = |part: &[Change], outcome| note(part[0].row, summary(part), outcome);
    for (parts, kind, at_once) in
        [(proposed, "propose", UNDER_WAY), (submitted, "submit", Job::PRIVATE_AT_ONCE)]
    {
        let send = async |part: &[Change]| {
            job.exchange.request(kind, job.records(part, delivery.keep_for)?).await
        };
        send_all(parts, Pace { at_once, may_halve: !delivery.replaces }, || true, send, &report)
            .await;
    }
    Ok(results.take().into_values().collect())
}

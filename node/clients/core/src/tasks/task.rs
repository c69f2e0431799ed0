//! The tasks that a client library can start, on rows that are in memory. The longer ones have
//! files of their own.

use std::{collections::BTreeSet, rc::Rc};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use futures_util::FutureExt as _;
use minidlt_core::{
    content::Content,
    types::{Hash, Identity, Name},
};
use minidlt_rules::{api::draft::Draft, keyed::Edit};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{
    exchange::{Exchange, Machine},
    failure::{Failure, described},
    job::Job,
    load::load,
    options::Delivery,
    preview::{compare, preview, summary},
    unkeyed::{parties, propose_all},
};
use crate::{
    catalog::TypeCatalog,
    corrections::Corrections,
    edits::{EditOptions, HeldEdit, prepare, type_that_needs_own_node},
    error::Error,
    exports::{marked_holders, objection_to_publishing},
    host::Host as _,
    inbox::{breaks, equal, unmatched},
    merge::fields,
    private::{edits_of, holders},
    publication::{objection_without_key, without_own_node},
    selection::names_records,
    sheet::{Change, InputRow, Options, Sheet},
    steps::StepRun,
    upgrades::UpgradeRun,
};

/// The message that starts a task.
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
    /// Withdraws the author's proposals that a transaction corrects, before that is proposed. It is
    /// given as for `Payments`. Returns their ids.
    Correct { transaction: String, network: Hash },
}

impl Start {
    /// Returns the state machine that runs the task.
    pub fn machine(self) -> Machine {
        let GivenSheet { record_type, author, mut options } = self.sheet;
        options.holders = options.holders.map(|others| holders(&author.organisation, &others));
        options.organisation = Some(author.organisation.clone());
        options.fields = fields(&options.columns).or(options.fields);

        let exchange = Rc::new(Exchange::default());
        exchange.now.set(self.now);
        let job = Job {
            exchange: exchange.clone(),
            is_private: options.holders.is_some(),
            sheet: Sheet { record_type, options },
            author,
            seed: self.seed,
        };

        let task = run(job, self.task, self.rows).map(|outcome| match outcome {
            Ok(result) => json!({ "done": result }),
            Err(failure) => json!({ "failed": failure }),
        });
        Machine { exchange, task: task.fuse().boxed_local() }
    }
}

impl Task {
    /// Returns whether rows may sign equal proposals of others.
    fn may_sign(&self, sheet: &Sheet) -> bool {
        match self {
            Self::Load(delivery) => {
                delivery.may_reuse_proposals() && (delivery.propose || sheet.is_matching())
            }
            Self::ProposeAll(delivery) => delivery.may_reuse_proposals(),
            _ => true,
        }
    }

    /// Returns whether the task takes keys that the user has given, which may mean private records.
    fn resolves_keys(&self, sheet: &Sheet) -> bool {
        match self {
            Self::Load(_) | Self::Compare {} | Self::Preview {} => true,
            Self::Step(run) => names_records(sheet, &run.conditions),
            Self::Upgrade(run) => names_records(sheet, &run.conditions),
            _ => false,
        }
    }
}

async fn run(mut job: Job, task: Task, rows: Vec<Content>) -> Result<Value, Failure> {
    check_files(&job.sheet.options, &task, rows.len())?;

    let types = TypeCatalog::fetch(&job).await?;
    job.sheet = Sheet::new(&job.sheet.record_type, &types, job.sheet.options);
    job.is_private = job.sheet.is_private();
    if job.sheet.may_mean_private() && task.resolves_keys(&job.sheet) {
        let record_type = job.sheet.record_type.clone();
        require_own_node(&mut job, &record_type).await?;
    }
    if task.may_sign(&job.sheet) {
        job.sheet.options.signer = Some(job.author.organisation.clone());
    }

    match task {
        Task::Load(delivery) => {
            job.sheet.options.only_commits = !delivery.propose;
            job.sheet.options.sends_waiting = true;
            load(&job, &keyed_rows(rows)?, &delivery).await
        }
        Task::Compare {} => Ok(json!(compare(&job, &keyed_rows(rows)?).await?)),
        Task::Preview {} => preview(&job, &keyed_rows(rows)?).await,
        Task::Parties {} => {
            let batches = parties(&job, rows).await?;
            Ok(batches.iter().map(|batch| summary(batch)).collect())
        }
        Task::ProposeAll(delivery) => {
            check_publication(&job.sheet, &types, &rows)?;
            propose_all(&job, rows, &delivery).await
        }
        Task::Edit { edit, check, propose } => {
            let edit = held_edit(&job, edit);
            if check == Some(true) {
                check_public_edit(&job, &types, &edit).await?;
            }
            apply(job, &types, vec![edit], propose).await
        }
        Task::Apply { edits, propose } => apply(job, &types, edits, propose).await,
        Task::Step(run) => step(&job, &run).await,
        Task::Upgrade(run) => job.upgrade(&run).await,
        Task::Breaks {} => list_breaks(&job, &types).await,
        Task::Payments { transaction, network } => {
            payments(job, &types, &decode_draft(&transaction, &network)?).await
        }
        Task::Correct { transaction, network } => {
            correct(job, &types, &decode_draft(&transaction, &network)?).await
        }
    }
}

/// Keeps all further requests of a job at the nodes of the user's organisation. Fails if none answers.
async fn require_own_node(job: &mut Job, record_type: &Name) -> Result<(), Failure> {
    job.is_private = true;
    match job.get("/v1/record-types").await {
        Ok(_) => Ok(()),
        Err(Error::Host { .. }) => Err(Failure::Refused(without_own_node(record_type))),
        Err(error) => Err(error.into()),
    }
}

/// Refuses records without a key whose user must say who gets them, and has not.
fn check_publication(sheet: &Sheet, types: &TypeCatalog, rows: &[Content]) -> Result<(), Failure> {
    if sheet.is_private() || sheet.options.is_public_only() {
        return Ok(());
    }

    let is_marked = |row: &Content| row.to_json().is_ok_and(|row| marked_holders(&row).is_some());
    let of_export = || rows.iter().any(is_marked).then(objection_to_publishing);
    let objection = objection_without_key(types, Some(&sheet.record_type)).or_else(of_export);
    let Some(mut refusal) = objection else { return Ok(()) };
    refusal.detail.push_str("; name their holders, or give the option public-only");
    Err(Failure::Refused(refusal))
}

/// Checks that the attachments and originals fit the number of rows.
fn check_files(options: &Options, task: &Task, row_count: usize) -> Result<(), Failure> {
    let is_single_record = row_count == 1 || matches!(task, Task::Edit { .. });
    if !options.attachments.is_empty() && !is_single_record {
        return Err(Failure::Usage("attachments belong to a single record: give one row".into()));
    }

    if !options.originals.is_empty() && options.originals.len() != row_count {
        return Err(Failure::Usage("originals: give one entry for each row".into()));
    }
    Ok(())
}

fn keyed_rows(contents: Vec<Content>) -> Result<Vec<InputRow>, Failure> {
    let mut rows = Vec::with_capacity(contents.len());
    for (number, content) in contents.into_iter().enumerate() {
        let row = InputRow::keyed(number, content)
            .map_err(|what| Failure::Usage(format!("rows[{number}]: {what}")))?;
        rows.push(row);
    }
    Ok(rows)
}

/// Gives an edit the sheet's holders and, if it is private, the sheet's attachments.
fn held_edit(job: &Job, mut edit: Edit) -> HeldEdit {
    if job.is_private && edit.documents.is_empty() {
        edit.documents.clone_from(&job.sheet.options.attachments);
    }
    HeldEdit { edit, holders: job.holders().to_vec() }
}

/// Asks the node to check an edit. It is left to [`apply`] if it may be private or has computed
/// fields, or if it may be meant for a private record.
async fn check_public_edit(job: &Job, types: &TypeCatalog, edit: &HeldEdit) -> Result<(), Failure> {
    let record_type = &edit.edit.record_type;
    if !edit.may_be_private(types) && !types.computes(record_type) && !types.is_mixed(record_type) {
        edit.check(job, types, true).await?;
    }
    Ok(())
}

/// Returns one transaction for these edits. Only the secrets that they need are committed here.
async fn apply(
    mut job: Job,
    types: &TypeCatalog,
    mut edits: Vec<HeldEdit>,
    propose: Option<bool>,
) -> Result<Value, Failure> {
    for edit in &mut edits {
        if !edit.holders.is_empty() {
            edit.holders = holders(&job.author.organisation, &edit.holders);
        }
    }
    job.is_private = edits.iter().any(|edit| edit.may_be_private(types));

    let stated = &job.sheet.options;
    let options = EditOptions {
        accept_keys: true,
        consent: stated.consent_choice(),
        public_only: stated.is_public_only(),
        force: stated.force,
        check: false,
    };
    let own = job.author.organisation.clone();
    if let Some(record_type) = type_that_needs_own_node(&edits, types, &own, options) {
        require_own_node(&mut job, record_type).await?;
    }

    let commit_secret = async |part: &[Change]| job.commit(part).await;
    let changes = prepare((&job, types, Some(&own)), &edits, options, commit_secret).await?;
    let mut transaction = job.keyed_transaction(&changes)?;
    transaction["endorse"] = true.into();

    if propose == Some(true)
        && let Some(offer) = equal((&job, types, &job.author.organisation), &changes).await?
    {
        transaction["waiting"] = json!(offer.proposal);
    }
    Ok(transaction)
}

async fn step(job: &Job, run: &StepRun) -> Result<Value, Failure> {
    let commit = async |part: &[Change]| job.commit(part).await;
    let progress = |stepped: u64, _| {
        job.exchange.progress.replace(json!({ "stepped": stepped }));
    };

    let context = (job, job.sheet.clone(), &job.author.organisation);
    let outcome = run.execute(context, commit, progress, |_| {}).await?.map_errors(described);

    let mut report = json!(outcome.report);
    if run.check {
        report["records"] = json!(outcome.records);
    }
    if !outcome.outsiders.is_empty() {
        report["outsiders"] = json!(outcome.outsiders);
    }
    Ok(report)
}

async fn list_breaks(job: &Job, types: &TypeCatalog) -> Result<Value, Failure> {
    let conditions: BTreeSet<_> = job.sheet.all_rules().flat_map(unmatched).collect();
    let breaks = breaks(job, &job.sheet.record_type, types).await?;
    Ok(json!({ "breaks": breaks, "unmatched": conditions }))
}

async fn payments(mut job: Job, types: &TypeCatalog, draft: &Draft) -> Result<Value, Failure> {
    // The transaction may have private records, whatever the sheet's type is.
    job.is_private = true;
    let private_edits = edits_of((&job, types), &draft.body.operation, draft.contents()).await?;

    let payments = types.payments_of(draft, &private_edits, &job.author.organisation);
    Ok(json!({ "payments": payments.map_err(Failure::Usage)? }))
}

async fn correct(mut job: Job, types: &TypeCatalog, draft: &Draft) -> Result<Value, Failure> {
    job.is_private = !draft.body.operation.private_records().is_empty();
    let corrections = Corrections { host: &job, types, author: &job.author };

    let mut withdrawn = Vec::new();
    for withdrawal in corrections.of_draft(draft).await? {
        withdrawn.push(withdrawal.proposal);
        job.withdraw(withdrawal).await?;
    }
    Ok(json!({ "withdrawn": withdrawn }))
}

fn decode_draft(base64: &str, network: &Hash) -> Result<Draft, Failure> {
    let bytes = STANDARD.decode(base64).ok();
    let draft = bytes.and_then(|bytes| Draft::of(bytes.into(), network).ok());
    draft.ok_or_else(|| Failure::Usage("this is no transaction of the network".into()))
}

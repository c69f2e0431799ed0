//! Takes a step for all selected records that balances cover. It is a load of rows with only a key and the new fields.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::{content::Content, types::Name};
use minidlt_rules::{
    inventory::Gaps,
    keyed::Edit,
    registry::{KeyRules, Policy, Step},
    rows::{COMPARED_ROWS, ComparedRow, Record, SheetRow},
};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::{
    consent::{ConsentGuard, may_ask},
    error::{Error, REFUSED_BY_KEEPER, Reason, Result, RowError},
    host::Host,
    load::{IDLE_ROUNDS, Load, Sending, in_memory},
    payments::Payment,
    selection::{KEEPER_REFUSAL, check_count, for_each_record, is_party, selects_key, unseen},
    sheet::{Amend, Change, InputRow, Sheet, replaced},
    survey::{Plan, survey},
};

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct StepRun {
    /// The state that the records get.
    pub state: String,
    /// Each is `FIELD:OP:VALUE`.
    #[serde(rename = "where")]
    pub conditions: Vec<String>,
    /// Fields of the step, with their values.
    pub set: Map<String, Value>,
    /// Whether nothing is sent.
    pub check: bool,
    /// Whether other people's signatures are added to each transaction.
    pub endorsers: bool,
}

#[derive(Debug, Clone, serde::Serialize)]
pub struct StepReport<T, E = RowError> {
    pub stepped: u64,
    pub transactions: Vec<T>,
    /// The records that were skipped, such as shortfalls.
    pub errors: Vec<E>,
    pub payments: Vec<Payment>,
}

/// What a run would do with the records as they are now.
struct Round {
    plan: Plan,
    /// The edits that can be made, by row.
    due: BTreeMap<usize, Edit>,
    /// The name of each row's record.
    names: Vec<Option<String>>,
    errors: Vec<RowError>,
}

impl Round {
    async fn plan<H: Host>(host: &H, sheet: &Sheet, rows: &[InputRow]) -> Result<Self, H::Error> {
        let mut edits = Vec::new();
        let mut names = Vec::new();
        let mut errors = Vec::new();
        let each = |row, verdict: ComparedRow, _| {
            names.push(verdict.name.clone());
            if replaced(&verdict).is_some() {
                edits.push(sheet.change(row, verdict).map(|change| (change.row, change.edit)));
            }
        };
        let mut plan = survey((host, sheet), in_memory(rows), each, |error| errors.push(error)).await?;
        let mut due = edits.into_iter().collect::<Result<BTreeMap<_, _>, H::Error>>()?;
        errors.extend(plan.deferred.values().cloned());
        for error in &errors {
            plan.open[error.row] = None;
            due.remove(&error.row);
        }
        Ok(Self { plan, due, names, errors })
    }
}

impl StepRun {
    /// `own` is the user's organisation. `progress` gets how many records are done, and of how many.
    pub async fn run<H: Host, T>(
        &self,
        target: (&H, Sheet, &Name),
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        progress: impl FnMut(u64, u64),
    ) -> Result<StepReport<T>, H::Error> {
        self.run_announcing(target, commit, progress, |_| {}).await
    }

    /// The same. `announce` gets each payment before it is signed. The report has those that took effect.
    pub async fn run_announcing<H: Host, T>(
        &self,
        (host, mut sheet, own): (&H, Sheet, &Name),
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        mut progress: impl FnMut(u64, u64),
        mut announce: impl FnMut(Payment),
    ) -> Result<StepReport<T>, H::Error> {
        // Without `force`, a record could not return to an earlier state.
        let options = &mut sheet.options;
        (options.fields, options.amend, options.force) = (Some([].into()), Amend::All, true);
        (options.signer, options.is_alone) = (None, !self.endorsers);
        if !options.consent && !options.rules.moves.is_empty() {
            options.consent_guard = Some(ConsentGuard::read(host, own, self.endorsers).await?);
        }
        let sum = |edits: &[Edit]| sheet.types().payments(edits, own, own).map_err(Error::<H::Error>::unfit);
        let mut announced = BTreeSet::new();
        let (mut edits, mut transactions, mut idle) = (Vec::new(), Vec::new(), 0);
        let mut gaps;
        let mut errors = loop {
            let rows;
            (rows, gaps) = self.rows_after_arrivals(host, &sheet, own).await?;
            let before = edits.len();
            let Round { plan, mut due, mut names, mut errors } = Round::plan(host, &sheet, &rows).await?;
            // A later round repeats the records that the first one has left.
            due.retain(|row, edit| announced.insert((names[*row].clone(), edit.replaces)));
            let due = Vec::from_iter(due.into_values());
            if self.check {
                edits = due;
                break errors;
            }
            sum(&due)?.into_iter().for_each(&mut announce);
            drop(due);
            let load = Load::new(host, sheet.clone(), || in_memory(&rows), plan);
            let total = before as u64 + load.left();
            let report = |part: &[Change], id| {
                edits.extend(part.iter().map(|change| change.edit.clone()));
                transactions.push(id);
                progress(edits.len() as u64, total);
            };
            load.agree_on_secrets(&commit).await?;
            let sending = Sending { most: COMPARED_ROWS, in_order: false, before_proposals: false };
            let ended = load.run(sending, &commit, report).await;
            idle = if edits.len() == before { idle + 1 } else { 0 };
            let (refused, mut unsent): (Vec<_>, _) = load.unsent.take().into_iter().partition(|it| it.is_refused);
            match (ended, unsent.pop()) {
                // Others have changed records or balances, so the plan is out of date.
                (Err(error), _) if idle < IDLE_ROUNDS && (error.is_conflict() || matches!(error, Error::Row(_))) => {}
                (Err(error), _) => return Err(error),
                (_, Some(unsent)) => return Err(Error::Host { kind: String::new(), cause: unsent.cause }),
                // The records that took the step since may have funded the refused ones.
                _ if idle == 0 && !refused.is_empty() => {}
                _ => {
                    errors.extend(refused.into_iter().flat_map(|it| it.rows).map(|row| {
                        let reason = Reason::refused(REFUSED_BY_KEEPER, KEEPER_REFUSAL);
                        RowError { row, name: names[row].take(), changes: vec![], reason }
                    }));
                    break errors;
                }
            }
        };
        // A missing record may be due, unless the user has named another one.
        if !selects_key(&self.conditions, &sheet.options.rules) || edits.is_empty() {
            errors.extend(unseen(&gaps));
        }
        let payments = sum(&edits)?;
        Ok(StepReport { stepped: edits.len() as u64, transactions, errors, payments })
    }

    /// The latest revisions may still be on their way to the node.
    async fn rows_after_arrivals<H: Host>(
        &self,
        host: &H,
        sheet: &Sheet,
        own: &Name,
    ) -> Result<(Vec<InputRow>, Gaps), H::Error> {
        let (rows, gaps) = self.rows(host, sheet, own).await?;
        if gaps.missing == 0 {
            return Ok((rows, gaps));
        }
        host.pause().await;
        self.rows(host, sheet, own).await
    }

    /// The steps of one version that lead to the state, each with the field that holds states.
    fn steps_in<'a>(&self, rules: &'a KeyRules) -> impl Iterator<Item = (&'a String, &'a Step)> {
        let all = rules.states.iter().flat_map(|states| states.steps.iter().map(|step| (&states.field, step)));
        all.filter(|(_, step)| step.to == self.state && step.from != self.state)
    }

    /// A condition for each state from which any version of the type has such a step.
    fn starts<E>(&self, sheet: &Sheet) -> Result<BTreeSet<String>, E> {
        let state = &self.state;
        let refused = |what: String| Error::refused("bad-request", what);
        let steps = Vec::from_iter(sheet.all_rules().flat_map(|rules| self.steps_in(rules)));
        if steps.is_empty() {
            let others = sheet.all_rules().flat_map(KeyRules::steps).filter(|step| step.from != step.to);
            let known = Vec::from_iter(BTreeSet::from_iter(others.map(|step| &step.to)));
            let name = &sheet.record_type;
            return Err(refused(format!("type {name} has no step to '{state}'; its steps lead to {known:?}")));
        }
        if let Some(field) = self.set.keys().find(|field| steps.iter().all(|(_, step)| !step.fields.contains(field))) {
            return Err(refused(format!("the step to '{state}' does not set {field}; amend that field separately")));
        }
        Ok(steps.iter().map(|(field, step)| format!("{field}:eq:{}", step.from)).collect())
    }

    /// The records that have been unchanged longest come first.
    async fn rows<H: Host>(&self, host: &H, sheet: &Sheet, own: &Name) -> Result<(Vec<InputRow>, Gaps), H::Error> {
        let skips_others = !self.endorsers && !selects_key(&self.conditions, &sheet.options.rules);
        let mut rows = BTreeMap::new();
        let mut gaps = Gaps::default();
        for start in self.starts::<H::Error>(sheet)? {
            let add = |record: Record, content: &Value| {
                let rules = sheet.rules_for(Some(&record));
                // A condition also finds nested fields of that name, and records whose version lacks the step.
                let Some((field, step)) = self.steps_in(rules).find(|(field, step)| content[field] == step.from) else {
                    return Ok(());
                };
                if skips_others && is_for_others(rules, step, &record, own) {
                    return Ok(());
                }
                let mut row = self.set.clone();
                row.retain(|field, _| step.fields.contains(field));
                row.extend(rules.key.iter().map(|field| (field.clone(), content[field].clone())));
                row.insert(field.clone(), self.state.as_str().into());
                let content = Content::from_json(&row.into());
                let row = SheetRow { content, revision: Some(record.revision), owner: Some(record.owner) };
                rows.insert((record.height, record.name), row);
                check_count(rows.len())
            };
            let conditions = [self.conditions.clone(), vec![start]].concat();
            gaps.merge(for_each_record(host, sheet, &conditions, add).await?);
        }
        let rows = rows.into_values().enumerate().map(|(number, given)| InputRow { number, given, is_tied: false });
        Ok((rows.collect(), gaps))
    }
}

/// Whether each record decides who takes a step, and this one leaves the user's organisation out. If the type decides,
/// nothing is skipped: the wrong user must learn who can take the step.
fn is_for_others(rules: &KeyRules, step: &Step, record: &Record, own: &Name) -> bool {
    if record.owner == *own {
        return false;
    }
    let policy = step.policy.as_ref().or(rules.amend.as_ref().filter(|_| !step.is_match()));
    let names_others = |policy: &Policy| {
        policy.looks_into_records() && !may_ask(policy, &record.content.to_json().unwrap_or_default(), own)
    };
    // Without a policy, the step is for the owner or the parties.
    policy.is_none_or(names_others) && !is_party(rules, record, own)
}

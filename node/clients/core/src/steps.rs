//! Takes a step for all selected records that balances cover. It is a load of rows with only a key
//! and the new fields.
//!
//! ```text
//! list records ─▶ rows ─ survey ─▶ round ─▶ announce payments ─▶ load ─▶ report
//!      ▲                                                          │
//!      └──────────── records or balances have changed ────────────┘
//! ```

mod runner;

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::{content::Content, types::Name};
use minidlt_rules::{
    api::rows::{Record, SheetRow},
    inventory::Gaps,
    registry::{KeyRules, Policy, Step},
};
use serde::Deserialize;
use serde_json::{Map, Value};

use self::runner::{Ending, Runner};
use crate::{
    consent::{ConsentGuard, may_ask},
    error::{Error, Result, RowError},
    host::Host,
    payments::Payment,
    selection::{check_count, for_each_record, is_party, selects_key, unseen},
    sheet::{Amend, Change, InputRow, Options, Sheet},
    states::scalar_of,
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

impl StepRun {
    /// `own` is the user's organisation. `progress` gets how many records are done, and of how
    /// many.
    pub async fn run<H: Host, T>(
        &self,
        target: (&H, Sheet, &Name),
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        progress: impl FnMut(u64, u64),
    ) -> Result<StepReport<T>, H::Error> {
        self.run_announcing(target, commit, progress, |_| {}).await
    }

    /// The same. `announce` gets each payment before it is signed. The report has those that took
    /// effect.
    pub async fn run_announcing<H: Host, T>(
        &self,
        (host, mut sheet, own): (&H, Sheet, &Name),
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        mut progress: impl FnMut(u64, u64),
        mut announce: impl FnMut(Payment),
    ) -> Result<StepReport<T>, H::Error> {
        self.prepare(host, &mut sheet.options, own).await?;
        let mut runner = Runner::new(host, &sheet, own);
        loop {
            let (rows, gaps) = self.rows_after_arrivals(host, &sheet, own).await?;
            let round = runner.plan(&rows).await?;
            let ending = if self.check {
                runner.pretend(round)?
            } else {
                runner.new_payments(&round)?.into_iter().for_each(&mut announce);
                runner.send(round, &commit, &mut progress).await?
            };
            let Ending::Done { errors } = ending else { continue };

            let mut report = runner.into_report(errors);
            // A missing record may be due, unless the user has named another one.
            if !selects_key(&self.conditions, &sheet.options.rules) || report.stepped == 0 {
                report.errors.extend(unseen(&gaps));
            }
            return Ok(report);
        }
    }

    async fn prepare<H: Host>(
        &self,
        host: &H,
        options: &mut Options,
        own: &Name,
    ) -> Result<(), H::Error> {
        options.fields = Some(BTreeSet::new());
        options.amend = Amend::All;
        // Otherwise a record could not return to an earlier state.
        options.force = true;
        options.signer = None;
        options.is_alone = !self.endorsers;
        options.sends_waiting = self.endorsers;
        // A type with moves has versions under just those rules under which its keeper nets.
        options.nets_rings = options.rules.private.is_some() && options.versions.is_some();
        if !options.consent && !options.rules.moves.is_empty() {
            options.consent_guard = Some(ConsentGuard::read(host, own, self.endorsers).await?);
        }
        Ok(())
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
        let all = rules
            .states
            .iter()
            .flat_map(|states| states.steps.iter().map(|step| (&states.field, step)));
        all.filter(|(_, step)| step.to == self.state && step.from != self.state)
    }

    /// A condition for each state from which any version of the type has such a step.
    fn starts<E>(&self, sheet: &Sheet) -> Result<BTreeSet<String>, E> {
        let state = &self.state;
        let refused = |what: String| Error::refused("bad-request", what);
        let steps: Vec<_> = sheet.all_rules().flat_map(|rules| self.steps_in(rules)).collect();
        if steps.is_empty() {
            let others =
                sheet.all_rules().flat_map(KeyRules::steps).filter(|step| step.from != step.to);
            let known: Vec<_> =
                others.map(|step| &step.to).collect::<BTreeSet<_>>().into_iter().collect();
            let name = &sheet.record_type;
            return Err(refused(format!(
                "type {name} has no step to '{state}'; its steps lead to {known:?}"
            )));
        }
        if let Some(field) =
            self.set.keys().find(|field| steps.iter().all(|(_, step)| !step.fields.contains(field)))
        {
            return Err(refused(format!(
                "the step to '{state}' does not set {field}; amend that field separately"
            )));
        }
        Ok(steps.iter().map(|(field, step)| format!("{field}:eq:{}", step.from)).collect())
    }

    /// The records that have been unchanged longest come first.
    async fn rows<H: Host>(
        &self,
        host: &H,
        sheet: &Sheet,
        own: &Name,
    ) -> Result<(Vec<InputRow>, Gaps), H::Error> {
        let skips_others = !self.endorsers && !selects_key(&self.conditions, &sheet.options.rules);
        let mut rows = BTreeMap::new();
        let mut gaps = Gaps::default();
        for start in self.starts::<H::Error>(sheet)? {
            let add = |record: Record| {
                let value = |field: &str| scalar_of(&record.content, field);
                let rules = sheet.rules_for(Some(&record));
                // A condition also finds nested fields of that name, and records whose version
                // lacks the step.
                let Some((field, step)) =
                    self.steps_in(rules).find(|(field, step)| value(field) == step.from)
                else {
                    return Ok(());
                };
                if skips_others && is_for_others(rules, step, &record, own) {
                    return Ok(());
                }
                let mut row = self.set.clone();
                row.retain(|field, _| step.fields.contains(field));
                row.extend(rules.key.iter().map(|field| (field.clone(), value(field))));
                row.insert(field.clone(), self.state.as_str().into());
                let content = Content::from_json(&row.into());
                let row = SheetRow {
                    content,
                    revision: Some(record.revision),
                    owner: Some(record.owner),
                };
                rows.insert((record.height, record.name), row);
                check_count(rows.len())
            };
            let conditions = [self.conditions.clone(), vec![start]].concat();
            gaps.merge(for_each_record(host, sheet, &conditions, add).await?);
        }
        let rows = rows.into_values().enumerate().map(|(number, given)| InputRow {
            number,
            given,
            is_tied: false,
        });
        Ok((rows.collect(), gaps))
    }
}

/// Whether each record decides who takes a step, and this one leaves the user's organisation out.
/// If the type decides, nothing is skipped: the wrong user must learn who can take the step.
fn is_for_others(rules: &KeyRules, step: &Step, record: &Record, own: &Name) -> bool {
    if record.owner == *own {
        return false;
    }
    let policy = step.policy.as_ref().or(rules.amend.as_ref().filter(|_| !step.is_match()));
    let names_others = |policy: &Policy| {
        policy.looks_into_records()
            && !may_ask(policy, &record.content.to_json().unwrap_or_default(), own)
    };
    // Without a policy, the step is for the owner or the parties.
    policy.is_none_or(names_others) && !is_party(rules, record, own)
}

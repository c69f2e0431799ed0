//! Turns each action into a task of the client core, or into a change. What needs other people is
//! proposed.

use minidlt_import::{OWNER, REVISION};
use minidlt_protocol::{
    governance::{Change, CloseBook},
    keyed::{Edit, terms_of},
    registry::RecordType,
    rows::Record,
    transaction::Operation,
    types::{Hash, Identity, Name},
};
use serde_json::{Value, json};

use super::{
    acceptance,
    ledger::{Ledger, NO_CHANGE, Result, StepError, TaskRun, only_record},
    proposals::{self, Inbox},
};
use crate::{
    folder::Application,
    mistake::Mistakes,
    scenario::{
        fields::fields_of,
        rows::{Cells, RowSource, Rows, assign, path_of},
        steps::{Act, Action, RecordName, Selection},
    },
};

struct Author<'a, 'b> {
    ledger: &'a mut Ledger<'b>,
    user: &'a Identity,
}

/// Returns the proposals that it has made or signed.
pub fn perform(ledger: &mut Ledger<'_>, inbox: &Inbox, act: &Act) -> Result<Vec<Hash>> {
    let mut author = Author { ledger, user: &act.author };
    match &act.action {
        Action::Load { record_type, rows, amend } => author.load(record_type, rows, *amend),
        Action::Set { record, state, fields } => author.set(record, state.as_deref(), fields),
        Action::Cancel(record) => author.cancel(record),
        Action::Step { selection, state, fields } => author.step(selection, state, fields),
        Action::Upgrade { selection, fields } => author.upgrade(selection, fields),
        Action::Sign(which) => author.sign(inbox.select(which)),
        Action::Close { book, through } => {
            author.change(Change::CloseBook(CloseBook::new(book.clone(), *through)))
        }
        Action::Apply(application) => author.apply(application),
        Action::Accept(entries) => acceptance::accept(author.ledger, act, entries),
    }
}

impl Author<'_, '_> {
    fn load(&mut self, name: &Name, source: &RowSource, amend: bool) -> Result<Vec<Hash>> {
        let record_type = self.ledger.record_type(name)?;
        let Rows { records, options: mut sheet } = source.read(&fields_of(&record_type))?;
        if record_type.keyed.is_none() {
            return self.load_unkeyed(name, records);
        }
        sheet["type"] = json!(name);
        sheet["amend"] = json!(if amend { "all" } else { "none" });
        self.run(json!({"load": {"propose": true}}), sheet, records)
    }

    fn load_unkeyed(&mut self, name: &Name, records: Vec<Value>) -> Result<Vec<Hash>> {
        let run = self.ledger.run(
            self.user,
            json!({"propose_all": {}}),
            json!({"type": name}),
            records,
        )?;
        check_rows(&run)?;
        run.result.into_report()?;
        Ok(run.proposals)
    }

    /// It is the load of a row with only the key and these fields, so the core computes what
    /// follows from them.
    fn set(&mut self, name: &RecordName, state: Option<&str>, cells: &Cells) -> Result<Vec<Hash>> {
        let record = self.find(name)?;
        let version = self.ledger.type_version(
            self.user,
            &name.record_type,
            terms_of(record.consent.as_deref()),
        )?;
        let fields = fields_of(&version);
        let rules = version.keyed.unwrap_or_default();
        let mut cells = cells.clone();
        if let Some(state) = state {
            let states = rules.states.ok_or(format!("{name} has no states"))?;
            cells.insert(states.field, state.into());
        }
        if let Some(field) = rules.key.iter().find(|field| cells.contains_key(*field)) {
            return Err(StepError::refusal(format_args!(
                "{field} is part of the key, which never changes"
            )));
        }
        let content = assign(&fields, json!(record.content), &cells)?;
        let named: Vec<_> =
            rules.key.iter().chain(cells.keys()).map(|name| path_of(name, &fields)[0]).collect();
        let mut row = Value::from_iter(
            named.iter().filter_map(|field| Some((*field, content.get(field)?.clone()))),
        );
        row[OWNER] = json!(record.owner);
        row[REVISION] = json!(record.revision);

        // A scenario states each action in full, so nothing in it is a guess.
        let sheet = json!({
            "type": name.record_type,
            "fields": named,
            "amend": "all",
            "force": true,
            "accept_keys": true,
            "consent": state.is_none(),
        });
        self.run(json!({"load": {"propose": true}}), sheet, vec![row])
    }

    fn cancel(&mut self, name: &RecordName) -> Result<Vec<Hash>> {
        let Record { record_type, owner, revision, content, .. } = self.find(name)?;
        let sheet = json!({"type": record_type});
        let mut edit = Edit {
            owner: Some(owner),
            replaces: Some(revision),
            ..Edit::create(record_type, content)
        };
        edit.before = edit.content.take();
        let task = json!({"edit": {"edit": edit, "check": true, "propose": true}});
        let mut transaction =
            self.ledger.run(self.user, task, sheet, vec![])?.result.into_report()?;
        match serde_json::from_value(transaction["waiting"].take())? {
            Some(equal) => proposals::sign(self.ledger, self.user, &[equal]).map(|_| vec![equal]),
            None => {
                proposals::deliver(self.ledger, self.user, serde_json::from_value(transaction)?)
            }
        }
    }

    fn step(
        &mut self,
        Selection { record_type, conditions }: &Selection,
        state: &str,
        cells: &Cells,
    ) -> Result<Vec<Hash>> {
        let version = self.version_with_step(record_type, state)?;
        let set = assign(&fields_of(&version), json!({}), cells)?;
        let task = json!({"step": {"state": state, "where": conditions, "set": set}});

        let states = version.keyed.and_then(|rules| rules.states);
        let no_consent = states.is_some_and(|states| {
            let mut steps = states.steps.iter().filter(|step| step.to == state);
            steps.all(|step| states.is_dispute(step))
        });
        let sheet = json!({"type": record_type, "consent": true, "no_consent": no_consent});
        self.run(task, sheet, vec![])
    }

    /// The newest one, or else the current one.
    fn version_with_step(&mut self, name: &Name, state: &str) -> Result<RecordType> {
        let current = self.ledger.record_type(name)?;
        for number in (0..=current.terms).rev() {
            let version = self.ledger.type_version(self.user, name, number)?;
            if version.keyed.iter().flat_map(|rules| rules.steps()).any(|step| step.to == state) {
                return Ok(version);
            }
        }
        Ok(current)
    }

    fn upgrade(
        &mut self,
        Selection { record_type, conditions }: &Selection,
        cells: &Cells,
    ) -> Result<Vec<Hash>> {
        let (removed, given): (Cells, Cells) =
            cells.clone().into_iter().partition(|(_, cell)| cell == "");
        let set = assign(&fields_of(&self.ledger.record_type(record_type)?), json!({}), &given)?;
        let remove: Vec<_> = removed.keys().collect();
        let task = json!({
            "upgrade": {"where": conditions, "set": set, "remove": remove, "consent": true},
        });
        self.run(task, json!({"type": record_type}), vec![])
    }

    fn sign(&mut self, candidates: &[Hash]) -> Result<Vec<Hash>> {
        let signed = proposals::sign(self.ledger, self.user, candidates)?;
        if signed.is_empty() {
            return Err(StepError::refusal(
                "nothing to sign: it has ended, or does not ask for this user",
            ));
        }
        Ok(signed)
    }

    fn apply(&mut self, application: &Application) -> Result<Vec<Hash>> {
        let mut mistakes = Mistakes::default();
        let plan = application.plan(&self.ledger.registry, &mut mistakes);
        if !mistakes.is_empty() {
            return Err(StepError::Refusal(mistakes.iter().map(ToString::to_string).collect()));
        }
        if plan.keys().next().is_none() {
            return Err(StepError::refusal(NO_CHANGE));
        }
        self.change(Change::SetDefinitions(plan))
    }

    fn change(&mut self, change: Change) -> Result<Vec<Hash>> {
        proposals::deliver(self.ledger, self.user, Operation::Change(change.into()).into())
    }

    fn find(&mut self, name: &RecordName) -> Result<Record> {
        only_record(self.ledger.records(self.user, name)?, name, self.user.name.as_str())
    }

    /// Runs a task that reports its `transactions`.
    fn run(&mut self, task: Value, sheet: Value, rows: Vec<Value>) -> Result<Vec<Hash>> {
        let run = self.ledger.run(self.user, task, sheet, rows)?;
        check_rows(&run)?;
        let mut report = run.result.into_report()?;
        // They include equal ones that were waiting already.
        let proposals = serde_json::from_value::<Option<Vec<Hash>>>(report["proposals"].take())?
            .unwrap_or_default();
        if proposals.is_empty() && items(&report["transactions"]).is_empty() {
            return Err(StepError::refusal(NO_CHANGE));
        }
        Ok(proposals)
    }
}

/// Fails with the cause of each row that a task has refused, skipped or not sent.
fn check_rows(TaskRun { result, .. }: &TaskRun) -> Result<()> {
    let (rows, requests) = match &result.report {
        Ok(report) => (&report["errors"], report),
        Err(failure) => (&failure["rows"], &failure["unsent"]),
    };
    let mut causes: Vec<_> = items(rows).iter().map(cause_of).collect();
    causes.extend(
        items(requests).iter().filter_map(|part| Some(result.refusal_of(part)?.detail.clone())),
    );
    if causes.is_empty() { Ok(()) } else { Err(StepError::Refusal(causes)) }
}

fn cause_of(error: &Value) -> String {
    // The core's advice names options of the libraries.
    let people = error["values"]["people"].as_str().map(|people| format!("it needs {people}"));
    let detail = people.as_deref().or(error["detail"].as_str()).unwrap_or_default();
    error["name"].as_str().map_or(detail.into(), |name| format!("{name}: {detail}"))
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

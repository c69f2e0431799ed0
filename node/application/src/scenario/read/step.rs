//! Reads one step of a scenario. Each function reads all its keywords before it gives up, so that
//! no mistake hides another.

use std::{collections::BTreeSet, path::Path};

use minidlt_import::{OWNER, Place, RecordError};
use minidlt_protocol::{
    calendar::{parse_time, rfc3339},
    types::{Name, Timestamp},
};
use serde_json::{Value, json};

use super::{
    mapping::{Mapping, list, members, parsed, text},
    names::Names,
};
use crate::{
    folder::{Application, NETWORK_FILE},
    mistake::Mistake,
    scenario::{
        rows::{Cells, RowSource, import},
        steps::{
            Acceptance, Act, Action, BalanceExpectation, Outcome, Proposals, RecordExpectation,
            Selection, Step,
        },
    },
};

const KINDS: [&str; 12] = [
    "load", "set", "cancel", "step", "upgrade", "sign", "close", "apply", "accept", "record",
    "book", "time",
];

pub struct StepReader<'a> {
    pub folder: &'a Path,
    pub names: Names<'a>,
    /// The last time that the scenario has set.
    pub clock: Option<Timestamp>,
}

impl StepReader<'_> {
    pub fn read(&mut self, mut step: Mapping<'_>) -> Option<Step> {
        step.require_any(&KINDS);
        let found = match KINDS.into_iter().find(|kind| step.has(kind))? {
            "record" => self.record(&mut step).map(Step::Record),
            "book" => self.balance(&mut step).map(Step::Balance),
            "time" => step.required("time", |value| self.later_time(value)).map(Step::Time),
            kind => self.act(kind, &mut step).map(Step::Act),
        };
        step.finish();
        found
    }

    fn later_time(&mut self, value: &Value) -> Result<Timestamp, String> {
        let time = time(value)?;
        match self.clock.replace(time) {
            None => Err("the scenario needs a `start`, or this time would soon be past".into()),
            Some(before) if time <= before => Err(format!("it must be after {}", rfc3339(before))),
            Some(_) => Ok(time),
        }
    }

    /// Reads a step in which users act: the action, its author and signers, and the expected
    /// outcome.
    fn act(&mut self, kind: &str, step: &mut Mapping<'_>) -> Option<Act> {
        let action = match kind {
            "load" => self.load(step),
            "set" => self.set(step),
            "cancel" => {
                step.required("cancel", |value| self.names.record(text(value)?)).map(Action::Cancel)
            }
            "step" => self.step(step),
            "upgrade" => self.upgrade(step),
            "sign" => step.required("sign", proposals).map(Action::Sign),
            "close" => self.close(step),
            "accept" => self.accept(step),
            _ => self.apply(step),
        };

        let users = step.required("as", |value| list(value, |user| self.names.user(text(user)?)));
        let refusal = step.optional("refused", |value| list(value, parsed)).map(Outcome::Refusal);
        let wait = step.optional("waits_for", |value| list(value, parsed)).map(Outcome::Wait);
        step.exclude("refused", "waits_for");

        let (author, signers) = users.as_ref()?.split_first()?;
        if matches!(action, Some(Action::Step { .. })) && (wait.is_some() || !signers.is_empty()) {
            step.report(
                "step",
                "a step for many records cannot be proposed to others; name one record by its key",
            );
        }

        let expected = refusal.or(wait).unwrap_or(Outcome::Success);
        Some(Act { author: author.clone(), signers: signers.to_vec(), action: action?, expected })
    }

    fn load(&self, step: &mut Mapping<'_>) -> Option<Action> {
        let record_type = step.required("load", |value| self.names.record_type(text(value)?));
        let amend = step.optional("amend", parsed).unwrap_or(false);
        let file = step.optional("file", text).map(|file| self.folder.join(file));
        let rows = step.optional("rows", |value| list(value, |row| members(row).cloned()));
        step.require_any(&["file", "rows"]);
        step.exclude("file", "rows");

        if let Some(file) = &file {
            self.check_sheet(step, record_type.as_ref(), file);
        }
        for (at, mut row) in rows.iter().flatten().cloned().enumerate() {
            if let Some(Err(cause)) =
                row.remove(OWNER).map(|owner| self.names.organisation(text(&owner)?))
            {
                step.report(&format!("rows.{at}.{OWNER}"), cause);
            }
            self.check_cells(step, &format!("rows.{at}"), record_type.as_ref(), &row);
        }

        let rows = file.map(RowSource::File).or(rows.map(RowSource::Inline))?;
        Some(Action::Load { record_type: record_type?, rows, amend })
    }

    fn set(&self, step: &mut Mapping<'_>) -> Option<Action> {
        let record = step.required("set", |value| self.names.record(text(value)?));
        step.require_any(&["fields"]);
        let fields = self.cells(step, "fields", record.as_ref().map(|record| &record.record_type));
        Some(Action::Set { record: record?, state: None, fields })
    }

    fn step(&self, step: &mut Mapping<'_>) -> Option<Action> {
        let mut record = None;
        let record_type = step.required("step", |value| match text(value)? {
            name if name.contains(' ') => {
                Ok(record.insert(self.names.record(name)?).record_type.clone())
            }
            name => self.names.keyed_type(name),
        });
        let state =
            step.required("to", |value| self.names.state(record_type.as_ref(), text(value)?));
        let fields = self.cells(step, "fields", record_type.as_ref());

        Some(match record {
            Some(record) => Action::Set { record, state, fields },
            None => Action::Step {
                selection: self.selection(step, record_type)?,
                state: state?,
                fields,
            },
        })
    }

    fn upgrade(&self, step: &mut Mapping<'_>) -> Option<Action> {
        let record_type = step.required("upgrade", |value| self.names.keyed_type(text(value)?));
        let fields = self.cells(step, "fields", record_type.as_ref());
        Some(Action::Upgrade { selection: self.selection(step, record_type)?, fields })
    }

    fn close(&self, step: &mut Mapping<'_>) -> Option<Action> {
        let book = step.required("close", |value| self.names.book(text(value)?));
        let through = step.required("through", parsed);
        Some(Action::Close { book: book?, through: through? })
    }

    fn apply(&mut self, step: &mut Mapping<'_>) -> Option<Action> {
        let application = other_folder(step, "apply", self.folder);
        self.names.add(application.as_ref());
        Some(Action::Apply(application?.into()))
    }

    fn accept(&self, step: &mut Mapping<'_>) -> Option<Action> {
        let record_type = step.required("accept", |value| self.names.private_type(text(value)?));
        let holders = step.optional("holder", |value| {
            list(value, |entry| self.names.holder(record_type.as_ref(), text(entry)?))
        });
        let readers = step.optional("reader", |value| {
            list(value, |entry| self.names.reader(record_type.as_ref(), text(entry)?))
        });

        Some(Action::Accept(Acceptance {
            record_type: record_type?,
            holders: holders.unwrap_or_default(),
            readers: readers.unwrap_or_default(),
        }))
    }

    fn record(&self, step: &mut Mapping<'_>) -> Option<RecordExpectation> {
        let record = step.required("record", |value| self.names.record(text(value)?));
        let record_type = record.as_ref().map(|record| &record.record_type);
        let visible_to = step.optional("visible_to", |value| {
            list(value, |name| self.names.organisation(text(name)?))
        });
        Some(RecordExpectation {
            state: step.optional("state", |value| self.names.state(record_type, text(value)?)),
            fields: self.cells(step, "fields", record_type),
            is_cancelled: step.optional("cancelled", parsed).unwrap_or(false),
            version: step.optional("version", parsed),
            visible_to: visible_to.map(BTreeSet::from_iter),
            record: record?,
        })
    }

    fn balance(&self, step: &mut Mapping<'_>) -> Option<BalanceExpectation> {
        let book = step.required("book", |value| self.names.book(text(value)?));
        let account = step.required("account", |value| self.names.account(text(value)?));
        let asset = step.required("asset", parsed);

        step.require_any(&["balance", "reserved", "available", "frozen"]);
        for undated in ["reserved", "available", "frozen"] {
            step.exclude("value_date", undated);
        }
        if step.has("value_date") && book.as_ref().is_some_and(|book| self.names.lacks_dates(book))
        {
            step.report(
                "value_date",
                "value_date: the book has no value dates; give it `dated: true`",
            );
        }

        Some(BalanceExpectation {
            value_date: step.optional("value_date", parsed),
            balance: step.optional("balance", parsed),
            reserved: step.optional("reserved", parsed),
            available: step.optional("available", parsed),
            is_frozen: step.optional("frozen", parsed),
            book: book?,
            account: account?,
            asset: asset?,
        })
    }

    fn selection(&self, step: &mut Mapping<'_>, record_type: Option<Name>) -> Option<Selection> {
        let mut conditions = Vec::new();
        for (field, value) in self.cells(step, "where", record_type.as_ref()) {
            match text(&value) {
                // Only the index of a real node finds all spellings of a reference.
                _ if self.names.is_reference(record_type.as_ref(), &field) => {
                    step.report(
                        "where",
                        format_args!("where: {field} is a reference; select by another field"),
                    );
                }
                Ok(value) => conditions.push(format!("{field}:eq:{value}")),
                Err(cause) => step.report("where", format_args!("where: {field}: {cause}")),
            }
        }
        Some(Selection { record_type: record_type?, conditions })
    }

    fn cells(
        &self,
        step: &mut Mapping<'_>,
        keyword: &'static str,
        record_type: Option<&Name>,
    ) -> Cells {
        let cells = step.optional(keyword, members).cloned().unwrap_or_default();
        self.check_cells(step, keyword, record_type, &cells);
        cells
    }

    fn check_cells(
        &self,
        step: &mut Mapping<'_>,
        place: &str,
        record_type: Option<&Name>,
        cells: &Cells,
    ) {
        for (name, cell) in cells {
            if let Err(cause) = self
                .names
                .check(record_type, |fields| fields.assign_cells(&mut json!({}), name, cell))
            {
                step.report(&format!("{place}.{name}"), cause);
            }
        }
    }

    fn check_sheet(&self, step: &mut Mapping<'_>, record_type: Option<&Name>, file: &Path) {
        for error in
            self.names.check(record_type, |fields| import(file, fields)).err().unwrap_or_default()
        {
            match error {
                RecordError::Invalid { place: Place::Line(line), what, .. } => {
                    step.mistakes.add(Mistake {
                        file: file.into(),
                        line: line as usize,
                        cause: what,
                    });
                }
                other => step.report("file", other),
            }
        }
    }
}

/// The application in the folder that a keyword names.
pub fn other_folder(
    mapping: &mut Mapping<'_>,
    keyword: &'static str,
    own: &Path,
) -> Option<Application> {
    let folder = mapping.optional(keyword, |value| match own.join(text(value)?) {
        folder if folder.join(NETWORK_FILE).is_file() => Ok(folder),
        folder => {
            Err(format!("{} has no {NETWORK_FILE}; name an application's folder", folder.display()))
        }
    });
    Application::read(&folder?, mapping.mistakes)
}

pub fn time(value: &Value) -> Result<Timestamp, String> {
    let text = text(value)?;
    // Without a dash, a bare year would be read as milliseconds.
    let time = parse_time(text).ok().filter(|_| text.contains('-'));
    time.ok_or_else(|| format!("{text:?} is not a time such as 2026-03-01 or 2026-03-01T09:30:00Z"))
}

fn proposals(value: &Value) -> Result<Proposals, String> {
    match text(value)? {
        "last" => Ok(Proposals::Last),
        "all" => Ok(Proposals::All),
        _ => Err("expected last or all".into()),
    }
}

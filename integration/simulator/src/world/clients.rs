//! Has the client core load sheets, edit records, and run steps and upgrades.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::types::Hash;
use minidlt_sandbox::{Client, Draft, Error, Result, Submission};
use serde_json::{Value, json};

use super::{World, absent, convert, people_except};
use crate::{
    history::{Flags, Load, RecordChange, Review, Run, Selection, SingleEdit, UpgradeRun},
    model::{Fields, Member, Model, Org, Record, RecordAddress},
};

/// What a client has done, as its user sees it.
#[derive(Clone, Default)]
pub struct ClientLog {
    /// The transactions that it has submitted or proposed.
    pub sent: Vec<Hash>,
    /// The proposals of others that it has signed.
    pub signed: Vec<Hash>,
    /// `None` if it has failed, or was killed.
    pub report: Option<Value>,
    /// What the signers of each organisation were shown before they signed.
    pub previews: BTreeMap<Org, Value>,
}

impl World {
    pub(super) fn load(&mut self, load: &Load) -> Result<()> {
        let mut sheet = sheet(&load.record_type, &load.flags);
        sheet["amend"] = json!(if load.amend { "all" } else { "none" });
        if load.is_table {
            sheet["columns"] = columns(&load.rows);
        }
        let rows = load.rows.iter().map(|row| Fields::default().merged(&row.0));
        let rows = json!(rows.collect::<Vec<_>>());

        if load.previewed {
            let mut client = self.client(load.author, load.flags.gateway);
            let preview = client.run(&json!({"preview": {}}), sheet.clone(), &rows);
            self.log_preview(load.author.organisation, preview)?;
        }

        let task = json!({"load": {"propose": load.propose}});
        self.command(load.author, |client| {
            client.gateway = load.flags.gateway.map(Org::name);
            client.killed_after = load.killed_after;
            client.run(&task, sheet, &rows)
        })?;

        if load.approved {
            self.approve_sent()?;
        }
        Ok(())
    }

    pub(super) fn run(&mut self, run: &Run) -> Result<()> {
        let mut task = run_task(&run.only, &run.selection);
        task["state"] = json!(run.state);

        let mut sheet = self.run_sheet(&run.record_type, &run.selection)?;
        sheet["consent"] = json!(run.consent);
        sheet["no_consent"] = json!(run.no_consent);

        self.command(run.author, |client| {
            client.killed_after = run.killed_after;
            client.run(&json!({"step": task}), sheet, &json!([]))
        })?;
        self.save_review(&run.selection);
        Ok(())
    }

    pub(super) fn upgrade(&mut self, run: &UpgradeRun) -> Result<()> {
        let mut task = run_task(&run.only, &run.selection);
        task["consent"] = json!(run.consent);
        let sheet = self.run_sheet(&run.record_type, &run.selection)?;

        self.command(run.author, |client| {
            client.run(&json!({"upgrade": task}), sheet, &json!([]))
        })?;
        self.save_review(&run.selection);

        if run.approved {
            self.approve_sent()?;
        }
        Ok(())
    }

    pub(super) fn edit(&mut self, edit: &SingleEdit, model: &Model) -> Result<()> {
        let record_type = edit.change.record_type();
        let stated = stated_edit(edit, model)?;
        let task = if edit.is_listed {
            json!({"apply": {"edits": [{"edit": stated, "holders": edit.flags.holders}]}})
        } else {
            json!({"edit": {"edit": stated}})
        };

        let mut client = self.client(edit.author, edit.flags.gateway);
        let transaction = client.run(&task, sheet(record_type, &edit.flags), &json!([]))?;
        let draft: Draft = convert(transaction)?;

        let mut submission = self.network.sign(&edit.author.identity(), draft)?;
        self.network.endorse(&mut submission, &people_except(&[].into()))?;
        if model.definitions.types.get(record_type).is_some_and(|it| !it.keyed.moves.is_empty()) {
            self.show_payments(edit, &submission)?;
        }

        self.command(edit.author, |client| {
            client.gateway = edit.flags.gateway.map(Org::name);
            client.submit(&submission)?;
            Ok(json!({}))
        })?;
        self.network.settle()?;
        self.last_commit = Some(submission.id);
        self.network.result_of(&submission.id)
    }

    fn show_payments(&mut self, edit: &SingleEdit, submission: &Submission) -> Result<()> {
        let endorsements = submission.transaction.endorsements.iter();
        let endorsers = endorsements.filter_map(|endorsement| Member::of(&endorsement.endorser));

        for signer in endorsers.chain([edit.author]) {
            let payments =
                self.client(signer, None).payments(submission, edit.change.record_type());
            self.log_preview(signer.organisation, payments)?;
        }
        Ok(())
    }

    fn client(&mut self, user: Member, gateway: Option<Org>) -> Client<'_> {
        let mut client = Client::new(&mut self.network, user.identity());
        client.gateway = gateway.map(Org::name);
        client
    }

    /// Has a user's client do some work, and logs it.
    fn command(
        &mut self,
        user: Member,
        work: impl FnOnce(&mut Client<'_>) -> Result<Value>,
    ) -> Result<()> {
        let mut client = Client::new(&mut self.network, user.identity());
        let report = work(&mut client);

        self.last_client.sent = client.sent;
        self.last_client.signed = client.signed;
        self.last_client.report = Some(report?);
        Ok(())
    }

    /// A preview that is refused does not keep its user from trying the command.
    fn log_preview(&mut self, reader: Org, preview: Result<Value>) -> Result<()> {
        match preview {
            Ok(preview) => _ = self.last_client.previews.insert(reader, preview),
            Err(Error::Refusal(_)) => {}
            Err(fault) => return Err(fault),
        }
        Ok(())
    }

    fn approve_sent(&mut self) -> Result<()> {
        self.approve(&self.last_client.sent.clone(), &people_except(&[].into()))
    }

    /// Returns the options of a run, with the keys or the review that name its records.
    fn run_sheet(&self, record_type: &str, selection: &Selection) -> Result<Value> {
        let mut sheet = json!({"type": record_type, "keys": selection.keys});
        if let Some(Review::Use(number)) = selection.review {
            sheet["reviewed"] = self.reviews.get(&number).ok_or_else(|| absent("review"))?.clone();
        }
        Ok(sheet)
    }

    fn save_review(&mut self, selection: &Selection) {
        if let Some(Review::Save(number)) = selection.review
            && let Some(report) = &self.last_client.report
        {
            self.reviews.insert(number, report["records"].clone());
        }
    }
}

fn sheet(record_type: &str, flags: &Flags) -> Value {
    let mut sheet = json!({
        "type": record_type,
        "consent": flags.consent,
        "no_consent": flags.no_consent,
        "force": flags.force,
    });

    if flags.public_only {
        sheet["private_matches"] = json!("ignore");
    }
    if !flags.holders.is_empty() {
        sheet["holders"] = json!(flags.holders);
    }
    sheet
}

/// Returns what the tasks `step` and `upgrade` have in common.
fn run_task(only: &BTreeMap<String, String>, selection: &Selection) -> Value {
    let conditions: Vec<_> =
        only.iter().map(|(field, text)| format!("{field}:eq:{text}")).collect();
    json!({"where": conditions, "check": matches!(selection.review, Some(Review::Save(_)))})
}

fn columns(rows: &[Fields]) -> Value {
    let names: BTreeSet<_> = rows.iter().flat_map(|row| row.0.keys()).collect();
    names.into_iter().map(|name| json!({"path": [name]})).collect()
}

/// Returns an edit as a program states it, after it has read the record.
fn stated_edit(edit: &SingleEdit, model: &Model) -> Result<Value> {
    let reader = edit.author.organisation;
    match &edit.change {
        RecordChange::Create { record_type, content } => {
            Ok(json!({"type": record_type, "content": content}))
        }
        RecordChange::Set { record, fields } => {
            let record = read(record, reader, model)?;
            let mut stated = cancellation(record);
            stated["content"] = json!(record.current().content.merged(&fields.0));
            Ok(stated)
        }
        RecordChange::Cancel(record) => Ok(cancellation(read(record, reader, model)?)),
    }
}

fn read<'a>(address: &RecordAddress, reader: Org, model: &'a Model) -> Result<&'a Record> {
    let record = model.locate(address).map(|position| &model.records[position]);
    record.filter(|record| record.is_visible_to(reader)).ok_or_else(|| absent("record"))
}

fn cancellation(record: &Record) -> Value {
    json!({
        "type": record.name.record_type,
        "owner": record.owner,
        "replaces": record.revisions.len(),
        "before": record.current().content,
    })
}

//! Invalid variants of an honest private edit.

use minidlt_logic::stores::LedgerStore as _;
use minidlt_protocol::{
    private::{PrivateContent, PrivateEdit, PrivateRecord},
    transaction::Operation,
};
use minidlt_sandbox::{Draft, Error, Result};

use super::Trial;
use crate::{
    history::{Request, Row, RowChange},
    model::{Fields, Member, Org, Role},
    world::convert,
};

#[derive(Clone)]
pub(super) struct Edit {
    pub author: Member,
    pub record: PrivateRecord,
    content: PrivateContent,
}

impl Edit {
    pub fn draft(&self) -> Result<Draft> {
        let record = PrivateRecord {
            root: self.content.root().map_err(Error::fault)?,
            ..self.record.clone()
        };
        Ok(Draft {
            contents: vec![self.content.clone()],
            ..Operation::revising(vec![], vec![record]).into()
        })
    }

    fn with_false(&self, field: &str) -> Result<Self> {
        let mut forged = self.clone();
        forged.content.record =
            convert(convert::<Fields>(&self.content.record)?.with(field, "forged"))?;
        Ok(forged)
    }

    fn with_holder(&self, holder: Org) -> Self {
        let mut record = self.record.clone();
        record.holders.push(holder.name());
        record.holders.sort();
        record.readers.retain(|reader| *reader != holder.name());
        keep_first_holders(&mut record, &self.record);
        Self { record, ..self.clone() }
    }
}

impl Trial<'_> {
    pub(super) fn prepare(&mut self, author: Member, request: Request) -> Result<Edit> {
        let draft = self.world.draft(author, &request, self.model)?;
        match (draft.operation.private_records(), &draft.contents[..]) {
            ([record], [content]) => {
                Ok(Edit { author, record: record.clone(), content: content.clone() })
            }
            _ => Err(Error::refusal("not-private", "it is no private edit")),
        }
    }

    pub(super) fn forge_edit(&mut self, author: Member, row: &Row) -> Result<()> {
        let edit = self.prepare(author, row.clone().into())?;
        let version = edit.record.consent.as_ref().map_or(0, |consent| consent.terms);
        let Some(privacy) =
            &self.model.definitions.version(&row.record.record_type, version).keyed.private
        else {
            return Ok(());
        };
        let party = privacy.holders.iter().rev().find_map(|entry| entry.strip_prefix('/'));
        self.forge_claims(&edit)?;
        self.attempt(|trial| trial.exceed_limit(author, row))?;
        self.attempt(|trial| trial.lose_attachment(&edit, row))?;
        self.attempt(|trial| {
            let clerk = author.organisation.member(Role::Submitter);
            let draft = trial.prepare(clerk, row.clone().into())?.draft()?;
            trial.show_as_excluded("an edit", author.organisation, draft)
        })?;
        if let Some(row) = party.and_then(|party| with_field(row, party, "Nowhere")) {
            self.attempt(|trial| {
                let forged = trial.prepare(author, row.into())?;
                trial.show("a party that is no member", &forged)
            })?;
        }
        if !edit.record.joining.is_empty() {
            self.attempt(|trial| trial.withhold_attachment(author, row))?;
            self.join_namesakes(&edit, row)?;
        }
        let fields: Fields = convert(&edit.content.record)?;
        let outsider = self.model.hosts.keys().copied().find(|member| {
            !edit.record.holders.contains(&member.name())
                && privacy.holders.iter().all(|entry| fields.party(entry) != Some(*member))
        });
        if matches!(edit.record.keyed, Some(PrivateEdit::Create { .. })) {
            let mut pointers = privacy.holders.iter().filter_map(|entry| entry.strip_prefix('/'));
            if let Some(parties) = pointers.next().zip(pointers.next()) {
                self.attempt(|trial| trial.repeat_name_at_host(row, parties.into()))?;
            }

            let rival = party
                .zip(outsider)
                .and_then(|(party, outsider)| with_field(row, party, outsider.as_str()));
            return self.race_creations(&edit, rival);
        }
        if let Some(outsider) = outsider {
            let mut forged = edit.with_holder(outsider);
            self.show("a holder that has never joined", &forged)?;
            forged.record.joining.push(outsider.name());
            forged.record.joining.sort();
            let witnesses = [edit.record.holders_before(), vec![outsider.name()]].concat();
            self.show_holders(
                "a joining holder that is not named",
                author,
                forged.draft()?,
                &witnesses,
            )?;
        }
        self.race_purge(&edit, &row.record)
    }

    /// For flaws that a joining holder cannot see.
    fn show(&mut self, flaw: &str, edit: &Edit) -> Result<()> {
        self.show_holders(flaw, edit.author, edit.draft()?, &edit.record.holders_before())
    }

    fn forge_claims(&mut self, edit: &Edit) -> Result<()> {
        let unsigned = Draft { contents: vec![edit.with_false("note")?.content], ..edit.draft()? };
        self.show_holders(
            "another content than was signed",
            edit.author,
            unsigned,
            &edit.record.holders,
        )?;
        self.show("the tag of another key", &edit.with_false("id")?)?;
        if matches!(edit.record.keyed, Some(PrivateEdit::Cancel { .. })) {
            self.show("a cancellation with a new content", &edit.with_false("note")?)?;
        }
        let mut late = edit.clone();
        if let Some(deadline) = late.record.deadline.take() {
            let lifetime_millis =
                deadline.millis().saturating_sub(self.world.network.now.millis()) + 1;
            let draft = Draft { lifetime_millis, ..late.draft()? };
            // Other holders may lack the records that the check reads.
            self.show_holders(
                "an edit that outlives a check",
                edit.author,
                draft,
                &[edit.author.organisation.name()],
            )?;
        }
        Ok(())
    }

    fn exceed_limit(&mut self, author: Member, row: &Row) -> Result<()> {
        let edit = self.prepare(author, Request::Attach(row.clone()))?;
        let bytes: u64 = edit.content.attachments.iter().map(|file| file.bytes).sum();
        self.world
            .network
            .nodes
            .values_mut()
            .for_each(|node| node.vault.max_attached_bytes = bytes - 1);
        self.show("attachments beyond its limit", &edit)
    }

    /// Only the second row of a batch has an attachment, and that never arrives.
    fn lose_attachment(&mut self, first: &Edit, row: &Row) -> Result<()> {
        let mut row = row.clone();
        let RowChange::Create(fields) = &mut row.change else { return Ok(()) };
        row.record.key += "b";
        fields.0.insert("id".into(), row.record.key.as_str().into());
        let second = self.prepare(first.author, Request::Attach(row))?;

        for node in self.world.network.nodes.values_mut() {
            node.vault.gets_attachments = false;
        }
        let batch = Operation::revising(vec![], vec![first.record.clone(), second.record]);
        let draft = Draft { contents: vec![first.content.clone(), second.content], ..batch.into() };
        self.show_holders("a batch without its files", first.author, draft, &first.record.holders)
    }

    fn withhold_attachment(&mut self, author: Member, row: &Row) -> Result<()> {
        let change = RowChange::Set(Fields::default().with("note", "see the attachment"));
        let attaching =
            self.prepare(author, Request::Attach(Row { record: row.record.clone(), change }))?;
        self.commit(author, attaching.draft()?)?;
        let mut edit = self.prepare(author, row.clone().into())?;
        edit.content.attachments.clear();
        if edit.record.joining.is_empty() {
            Ok(())
        } else {
            self.show("a join without the attachments", &edit)
        }
    }

    /// A joining holder cannot check tags, so one batch could give it two records with one name.
    fn join_namesakes(&mut self, edit: &Edit, row: &Row) -> Result<()> {
        let siblings = self.model.records.iter().filter(|other| {
            other.name.record_type == row.record.record_type && other.name.owner == row.record.owner
        });
        for custody in siblings.filter_map(|sibling| sibling.current().private.as_ref()) {
            if let Some(other) = self
                .world
                .network
                .chain
                .private_record(&convert(&custody.id)?)?
                .map(|committed| committed.record)
                && other.holders_after() == edit.record.holders_before()
            {
                let keyed = other.keyed.and_then(|it| {
                    Some(PrivateEdit::Amend { tag: *it.tag()?, replaces: it.revision() })
                });
                let content = edit.with_false("note")?.content;
                let mut second = PrivateRecord {
                    keyed,
                    root: content.root().map_err(Error::fault)?,
                    ..edit.record.clone()
                };
                keep_first_holders(&mut second, &other);
                let batch = Operation::revising(vec![], vec![edit.record.clone(), second]);
                let draft = Draft { contents: vec![edit.content.clone(), content], ..batch.into() };
                self.show_holders(
                    "two records with one name",
                    edit.author,
                    draft,
                    &edit.record.joining,
                )?;
            }
        }
        Ok(())
    }
}

fn keep_first_holders(record: &mut PrivateRecord, original: &PrivateRecord) {
    let first =
        if original.first_holders.is_empty() { &original.holders } else { &original.first_holders };
    record.first_holders = if *first == record.holders { vec![] } else { first.clone() };
}

/// `None` for a cancellation.
fn with_field(row: &Row, field: &str, value: &str) -> Option<Row> {
    let mut row = row.clone();
    let (RowChange::Create(fields) | RowChange::Set(fields)) = &mut row.change else { return None };
    fields.0.insert(field.into(), value.into());
    Some(row)
}

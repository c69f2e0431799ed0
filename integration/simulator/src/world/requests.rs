//! Makes the ledger's operation for a request.

use std::slice;

use minidlt_protocol::{
    governance::{AcceptRecordType, Change, Join, JoinRequest, TypeAcceptance},
    registry::Agreement,
    transaction::Operation,
    types::{Height, Name, RulesVersion},
};
use minidlt_sandbox::{Draft, Error, Result, RowEdit};
use serde_json::{Value, json};

use super::{World, absent, forgery::forge, names::convert, placeholders::document};
use crate::{
    history::{Request, Row, RowChange},
    model::{Book, Fields, Member, Model, Org, changes::DEFINITION_LISTS, compact},
};

impl World {
    pub fn draft(&mut self, author: Member, request: &Request, model: &Model) -> Result<Draft> {
        let registry = self.network.chain.registry.clone();
        let operation = match request {
            Request::Edit { rows, forgeries } => {
                let rows = rows.iter().map(row_edit).collect::<Result<Vec<_>>>()?;
                return forgeries
                    .iter()
                    .try_fold(self.network.prepare(&author.identity(), &rows)?, forge);
            }
            Request::Withdraw { proposal } => convert(json!({
                "withdraw": {"proposal": self.proposal(*proposal)?.id, "user": author.identity()},
            }))?,

            Request::Attach(row) => {
                return attach(self.network.prepare(&author.identity(), &[row_edit(row)?])?);
            }
            Request::Upgrade(rows) => {
                let rows =
                    rows.iter().map(|row| upgrade(row, model)).collect::<Result<Vec<_>>>()?;
                return self.network.prepare(&author.identity(), &rows);
            }
            Request::CreateUnder { version, row } => {
                let row = RowEdit { version: Some(*version), ..row_edit(row)? };
                return self.network.prepare(&author.identity(), &[row]);
            }

            Request::AddBook { name, book } => addition("set_book", name, compact(book))?,
            Request::AddType { name, definition } => {
                addition("set_record_type", name, definition.to_json())?
            }
            Request::ChangeType { name, changes } => {
                let mut record_type =
                    model.definitions.types.get(name).ok_or_else(|| absent("type"))?.clone();
                changes.iter().for_each(|change| change.clone().apply(&mut record_type));
                let mut set = record_type.to_json();
                set["name"] = json!(name);
                set["revision"] = json!(registry.record_types[&convert::<Name>(name)?].revision);
                change("set_record_type", set)?
            }
            Request::AcceptType { name } => {
                let name: Name = convert(name)?;
                let privacy = registry.privacy(&name).ok_or_else(|| absent("private type"))?;
                let pending =
                    AcceptRecordType::pending(name.clone(), author.organisation.name(), privacy);
                change("accept_record_type", json!(pending.ok_or_else(|| absent("addition"))?))?
            }
            Request::Accepting(request) => self.accepting(author, request, model)?,
            Request::SetUnit { book, unit } => {
                self.change_book(book, model, |book| book.unit = Some(unit.clone()))?
            }
            Request::SetIssuer { book, issue } => {
                self.change_book(book, model, |book| book.issue = Some(issue.clone()))?
            }
            Request::SetAuthority { book, authority } => {
                self.change_book(book, model, |book| book.authority.clone_from(authority))?
            }
            Request::CloseBook { book, through } => {
                change("close_book", json!({"name": book, "through": through}))?
            }
            Request::Together(parts) => self.together(author, parts, model)?,

            Request::Restate(restatement) => return self.restate(author, restatement, model),

            Request::Host(host) => {
                Operation::Change(Change::Join(self.join(*host, vec![], model)?.into()).into())
            }
            Request::Remove(organisation) => {
                let entry = registry
                    .organisations
                    .get(&organisation.name())
                    .ok_or_else(|| absent("member"))?;
                change(
                    "remove_organisation",
                    json!({"organisation": organisation, "revision": entry.revision}),
                )?
            }
            Request::AdoptRules(version) => {
                let (name, policy) =
                    Agreement { version: RulesVersion::new(*version), from: Height::GENESIS }
                        .policy();
                change("set_policy", json!({"name": name, "policy": policy}))?
            }

            Request::Custody(request) => return self.draft_custody(author, request, model),
            Request::Purge(name) => {
                let record = model.record(name).ok_or_else(|| absent("record"))?;
                let custody =
                    record.current().private.as_ref().ok_or_else(|| absent("private record"))?;
                convert(json!({
                    "custody": {"purge": {"record": custody.id, "holders": record.holders()}},
                }))?
            }
        };
        Ok(operation.into())
    }

    /// Drafts the edit of a record that has these holders, whatever others have its name.
    pub fn draft_among(&mut self, author: Member, row: &Row, holders: &[Org]) -> Result<Draft> {
        let holders: Vec<_> = holders.iter().map(|holder| holder.name()).collect();
        self.network.prepare_among(&author.identity(), &[row_edit(row)?], &holders)
    }

    fn accepting(&mut self, author: Member, request: &Request, model: &Model) -> Result<Operation> {
        let registry = self.network.chain.registry.clone();
        let parts = match request {
            Request::Host(host) => {
                let mut accepts = Vec::new();
                for (name, record_type) in &registry.record_types {
                    let Some(privacy) = record_type.privacy() else { continue };
                    accepts.extend(TypeAcceptance::pending(name, &Org::Shop.name(), privacy));
                }
                let join = self.join(*host, accepts, model)?;
                return Ok(Operation::Change(Change::Join(join.into()).into()));
            }
            Request::Together(parts) => parts,
            single => slice::from_ref(single),
        };

        let mut operation = self.together(author, parts, model)?;
        if let Operation::Change(change) = &mut operation
            && let Change::SetDefinitions(set) = &mut **change
        {
            set.accept_additions(|name| registry.privacy(name));
        }
        Ok(operation)
    }

    fn together(&mut self, author: Member, parts: &[Request], model: &Model) -> Result<Operation> {
        let singles =
            parts.iter().map(|part| Ok(json!(self.draft(author, part, model)?.operation)));
        let singles = singles.collect::<Result<Vec<_>>>()?;
        let of_kind = |kind: &str| {
            Value::from_iter(
                singles.iter().filter_map(|single| single["change"].get(kind).cloned()),
            )
        };
        change(
            "set_definitions",
            DEFINITION_LISTS.into_iter().map(|(list, kind)| (list, of_kind(kind))).collect(),
        )
    }

    fn change_book(
        &self,
        name: &str,
        model: &Model,
        alter: impl FnOnce(&mut Book),
    ) -> Result<Operation> {
        let mut book = model.definitions.books.get(name).ok_or_else(|| absent("book"))?.clone();
        alter(&mut book);
        let mut set = compact(&book);
        set["name"] = json!(name);
        set["revision"] =
            json!(self.network.chain.registry.books[&convert::<Name>(name)?].revision);
        change("set_book", set)
    }

    fn join(&mut self, host: Org, accepts: Vec<TypeAcceptance>, model: &Model) -> Result<Join> {
        let label = self.network.next_seed().to_string();
        let request = JoinRequest {
            network: self.network.chain.network,
            created: self.network.now,
            organisation: Org::Shop.name(),
            admin: convert("admin")?,
            admin_key: self.network.keyring.generate(&label)?,
            host: Some(host.name()),
            recovery_key: Some(self.network.keyring.generate("recovery")?),
            first_node: None,
            votes: false,
            moves: model.is_member(Org::Shop),
            next_recovery_key: None,
            accepts,
        };
        let signature = self.network.keyring.get(&request.signer())?.sign(&request.statement());
        Ok(Join { request, signature })
    }
}

fn change(kind: &str, content: Value) -> Result<Operation> {
    convert(json!({"change": {kind: content}}))
}

fn row_edit(Row { record, change }: &Row) -> Result<RowEdit> {
    let fields = match change {
        RowChange::Create(fields) | RowChange::Set(fields) => fields.clone(),
        RowChange::Cancel => Fields::default(),
    };
    Ok(RowEdit {
        record_type: convert(&record.record_type)?,
        owner: record.owner.map(Org::name),
        fields: fields.with("id", record.key.as_str()).0,
        cancels: *change == RowChange::Cancel,
        version: None,
    })
}

fn upgrade(row: &Row, model: &Model) -> Result<RowEdit> {
    let current =
        model.definitions.types.get(&row.record.record_type).ok_or_else(|| absent("type"))?;
    Ok(RowEdit { version: Some(current.version), ..row_edit(row)? })
}

fn attach(mut draft: Draft) -> Result<Draft> {
    match (&mut draft.operation, draft.contents.first_mut()) {
        (Operation::Revise(edits), _) => edits[0].documents = vec![document("scan.pdf")],
        (Operation::Private(record), Some(content)) => {
            content.attachments = vec![document("scan.pdf")];
            record.root = content.root().map_err(Error::fault)?;
        }
        _ => return Err(absent("edit")),
    }
    Ok(draft)
}

fn addition(kind: &str, name: &str, mut definition: Value) -> Result<Operation> {
    definition["name"] = json!(name);
    change(kind, definition)
}

//! Has a node prove all that it can about one record, and compares that with the model.

use std::{collections::BTreeSet, fmt::Debug};

use minidlt_protocol::{
    day::Day,
    keyed::{Moment, RecordId},
    private_keyed::{HeldRecord, Scope, TagTable},
    record_proof::RecordProof,
    state::RecordReader as _,
    statement::{BalanceSpan, RecordName, Writer},
    tally,
    types::{Hash, Timestamp},
};
use minidlt_sandbox::{Error, Node};
use serde_json::{Value, json};

use super::proof::Proof;
use crate::{
    model::{Account, Amount, Balance, Model, Org, Record, Revision},
    proofs::{Prover, StatementSource},
    violation::{Promise::Reproducibility, Violation},
    world::{World, convert},
};

type Result<T = ()> = std::result::Result<T, Violation>;

pub struct Inquiry<'a> {
    record: &'a Record,
    world: &'a World,
    model: &'a Model,
    pub proofs: Vec<Proof>,
}

fn unproven(cause: impl ToString) -> Violation {
    Reproducibility.violation("a node cannot make a proof", cause)
}

fn same<T: PartialEq + Debug>(what: &str, shown: T, expected: T) -> Result {
    let detail = || format!("{what}: {shown:?} instead of {expected:?}");
    if shown == expected {
        Ok(())
    } else {
        Err(Reproducibility.violation("a proof shows something false", detail()))
    }
}

fn lines(statement: &Value) -> impl Iterator<Item = &Value> {
    statement["lines"].as_array().into_iter().flatten()
}

impl<'a> Inquiry<'a> {
    pub fn new(record: &'a Record, world: &'a World, model: &'a Model) -> Self {
        Self { record, world, model, proofs: vec![] }
    }

    pub fn run(&mut self) -> Result {
        self.receipts()?;
        match &self.record.current().private {
            None => self.public_record()?,
            Some(custody) => self.private_record(&convert(&custody.id).map_err(unproven)?)?,
        }
        self.period()?;
        let flows = self.record.revisions.iter().flat_map(|revision| self.record.flows(revision));
        for (route, _) in flows.filter(|(_, flow)| flow.posted > 0).take(1) {
            for name in [route.from, route.to].map(Option::unwrap_or_default) {
                let account =
                    Account { book: route.book.clone(), name, asset: route.asset.clone() };
                if !(account.is_control() && account.name.is_empty()) {
                    self.balance(&account)?;
                }
                self.dated_balances(
                    &account,
                    route.date.as_ref().unwrap_or(&self.record.current().origin.day),
                )?;
            }
        }
        Ok(())
    }

    fn prover(&self) -> Prover<'a> {
        Prover::new(&self.world.network)
    }

    /// The honest node of a member, if it is running.
    fn node_of(&self, member: Org) -> Option<&'a Node> {
        self.world
            .network
            .node_of(&member.name())
            .ok()
            .filter(|_| self.model.has_honest_node(member))
    }

    fn verify(&mut self, proof: Proof) -> Result<Value> {
        let shown = proof.verify(&self.prover().chain.genesis);
        self.proofs.push(proof);
        shown
    }

    /// Of its last revision, and of the last transactions before and after a recovery.
    fn receipts(&mut self) -> Result {
        let chain = self.prover().chain;
        let mut results =
            BTreeSet::from([(convert(&self.record.current().origin.id).map_err(unproven)?, true)]);
        let around =
            chain.lineage.recovered_at().previous().map(|height| chain.blocks_after(height));
        for block in around.into_iter().flatten().take(2) {
            results.extend(
                block
                    .transactions
                    .last()
                    .zip(block.results.last())
                    .map(|(last, result)| (last.id, result.is_ok())),
            );
        }
        for (id, succeeded) in results {
            let receipt = self.prover().receipt(&id).map_err(unproven)?;
            same(
                "receipt",
                self.verify(Proof::Receipt(receipt.to_text()))?,
                json!({"id": id, "succeeded": succeeded}),
            )?;
        }
        Ok(())
    }

    fn id(&self) -> Result<RecordId> {
        let name = &self.record.name;
        Ok(RecordId {
            record_type: convert(&name.record_type).map_err(unproven)?,
            key: name.key.clone(),
            owner: name.owner.map(Org::name),
        })
    }

    fn public_record(&mut self) -> Result {
        let id = self.id()?;
        let absence = self
            .prover()
            .record_proof(&RecordId { key: "unused".into(), ..id.clone() })
            .map_err(unproven)?;
        same("absent record", self.verify(Proof::Record(absence.to_text()))?, Value::Null)?;
        self.current_revision(&self.prover().record_proof(&id).map_err(unproven)?)?;
        self.revisions(RecordName::Public(id))
    }

    fn private_record(&mut self, private_id: &Hash) -> Result {
        let held = self.locate(private_id)?;
        let content = &self.record.current().content;
        // Dishonest holders can change a key.
        let is_provable = !self.record.is_purged() && content.text("/id") == Some(&held.id.key);
        let mut nodes = self
            .record
            .holders()
            .into_iter()
            .filter_map(|holder| Some((holder.name(), self.node_of(holder)?)));
        if let Some((holder, node)) = nodes
            .find(|(_, node)| is_provable && node.vault.content(&held.last.content()).is_some())
        {
            let head = self.prover().certified_head().map_err(unproven)?;
            let fields: Vec<_> = content.0.keys().cloned().collect();
            let proof = RecordProof::of_private(
                &*self.prover().chain.state,
                head,
                &held,
                &node.vault.view(&holder),
                &fields,
            );
            self.current_revision(&proof.map_err(unproven)?.0)?;
        }
        let Scope { record_type, holders } = held.scope;
        self.revisions(RecordName::Private { record_type, holders, tag: held.tag })
    }

    fn locate(&self, private_id: &Hash) -> Result<HeldRecord> {
        let state = &*self.prover().chain.state;
        let unknown = || unproven("the ledger lacks a private record");
        let (private, _) =
            state.private_record(private_id).map_err(unproven)?.ok_or_else(unknown)?;
        let scope = Scope::of(&private).ok_or_else(unknown)?;
        let tag = private.keyed.and_then(|keyed| keyed.tag().copied()).ok_or_else(unknown)?;
        let last =
            TagTable::at(state, Moment::LATEST).last(&scope, Some(&tag)).map_err(unproven)?;
        Ok(HeldRecord { id: self.id()?, scope, tag, last: last.ok_or_else(unknown)? })
    }

    fn current_revision(&mut self, proof: &RecordProof) -> Result {
        let shown = self.verify(Proof::Record(proof.to_text()))?;
        let current = self.record.current();
        same("revision", &shown["revision"], &json!(self.record.revisions.len()))?;
        same("owner", &shown["owner"], &json!(self.record.owner))?;
        same("cancelled", shown["cancelled"] == true, current.is_cancelled)?;
        same("content", &shown["content"], &json!(current.content))
    }

    fn revisions(&mut self, name: RecordName) -> Result {
        let statement = StatementSource::public(self.prover())
            .write(|source| Writer::history(source, name, &[]));
        let shown = self.verify(Proof::Statement(statement.map_err(unproven)?))?;
        let (purges, edits): (Vec<_>, Vec<_>) =
            lines(&shown).partition(|line| line["records"][0]["action"] == "purge");
        same("purged", !purges.is_empty(), self.record.is_purged())?;
        same("revisions", edits.len(), self.record.revisions.len())?;
        for (line, revision) in edits.into_iter().zip(&self.record.revisions) {
            same("transaction", &line["transaction"], &json!(revision.origin.id))?;
            if revision.private.is_none() {
                same("earlier content", &line["records"][0]["content"], &json!(revision.content))?;
            }
        }
        Ok(())
    }

    /// A statement of the type has all revisions that concern the record's owner, and none that did
    /// not take effect.
    fn period(&mut self) -> Result {
        let Record { name, owner, .. } = self.record;
        let has_tally = |revision: &Revision| self.record.type_of(revision).tally;
        if !has_tally(self.record.current()) || !self.model.is_member(*owner) {
            return Ok(());
        }
        let account =
            tally::Account { record_type: self.id()?.record_type, organisation: owner.name() };
        let statement = StatementSource::public(self.prover())
            .write(|source| Writer::period(source, account, (None, None), &[]));
        let shown = self.verify(Proof::Statement(statement.map_err(unproven)?))?;
        let listed: BTreeSet<_> =
            lines(&shown).filter_map(|line| line["transaction"].as_str()).collect();
        let mut unknown = listed.clone();
        for record in
            self.model.records.iter().filter(|record| record.name.record_type == name.record_type)
        {
            for revision in &record.revisions {
                let id = revision.origin.id.as_str();
                unknown.remove(id);
                let accounts = record
                    .moves(revision)
                    .into_iter()
                    .flat_map(|(route, _)| [route.from, route.to]);
                let is_concerned = match &revision.private {
                    Some(custody) => {
                        custody.holders.contains(owner) || custody.readers.contains(owner)
                    }
                    None => {
                        record.owner == *owner
                            || accounts.flatten().any(|account| Org::of(&account) == Some(*owner))
                    }
                };
                if is_concerned && has_tally(revision) {
                    same(
                        &format!("{} is listed for {owner}", record.name),
                        listed.contains(id),
                        true,
                    )?;
                }
            }
        }
        same("further transactions", unknown, BTreeSet::new())
    }

    fn balance(&mut self, account: &Account) -> Result {
        let Some(summary) = self.summary(account, Some(Timestamp::from_millis(0)), None)? else {
            return Ok(());
        };
        let [posted, reserved] =
            ["balance", "reserved"].map(|part| hundredths(&summary["closing"][part]));
        same("control", summary["control"].is_string(), account.is_control())?;
        same(&format!("{account:?}"), Balance { posted, reserved }, self.model.balances.of(account))
    }

    /// The statements of this day, and of the last closed one.
    fn dated_balances(&mut self, account: &Account, day: &String) -> Result {
        let Model { definitions, decisions, turnover, .. } = self.model;
        if !definitions.is_dated(&account.book)
            || account.is_control()
            || decisions.is_misstated(&account.book)
        {
            return Ok(());
        }
        for day in definitions.closed.get(&account.book).into_iter().chain([day]) {
            let value_date: Day = day.parse().map_err(unproven)?;
            let Some(summary) =
                self.summary(account, Some(value_date.start()), Some(value_date))?
            else {
                continue;
            };
            let days = || turnover.through(account, day);
            let opening: Amount =
                days().filter(|(earlier, _)| *earlier < day).map(|(_, amount)| amount).sum();
            let closing = days().map(|(_, amount)| amount).sum();
            let shown = ["opening", "closing"].map(|end| hundredths(&summary[end]["balance"]));
            same(&format!("{account:?} on {day}"), shown, [opening, closing])?;
            same("value date", &summary["value_date"], &json!(day))?;
            same("final", &summary["final"], &json!(definitions.is_closed(&account.book, day)))?;
        }
        Ok(())
    }

    /// What the verified proof of a balance says. `None` if no node owes one.
    fn summary(
        &mut self,
        account: &Account,
        since: Option<Timestamp>,
        value_date: Option<Day>,
    ) -> Result<Option<Value>> {
        let book = convert(&account.book).map_err(unproven)?;
        let span = BalanceSpan {
            book,
            account: account.name.clone(),
            asset: account.asset.clone(),
            since,
            at: None,
        };
        let expected = self.model.balances.0.get(account).copied();
        let statement = match self.model.definitions.books[&account.book].keeper {
            None => StatementSource::public(self.prover())
                .write(|source| Writer::balance_on(source, span, value_date)),
            Some(keeper) => {
                let node = self.node_of(Org::of(&account.name).unwrap_or(keeper));
                let Some(node) = node.filter(|_| !self.model.dishonest.contains(&keeper)) else {
                    return Ok(None);
                };
                self.prover().private_balance_on(node, &keeper.name(), span, value_date)
            }
        };
        let statement = match statement {
            Err(Error::Refusal(objection)) if objection.kind == "blocked" => return Ok(None),
            // A payment to oneself is no movement.
            Err(Error::Refusal(objection))
                if objection.kind == "not-found" && expected.is_none() =>
            {
                return Ok(None);
            }
            other => other.map_err(unproven)?,
        };
        Ok(Some(self.verify(Proof::Statement(statement))?["summary"].take()))
    }
}

fn hundredths(amount: &Value) -> Amount {
    let number = amount.as_str().and_then(|text| text.parse().ok()).or(amount.as_f64());
    (number.unwrap_or_default() * 100.0).round() as Amount
}

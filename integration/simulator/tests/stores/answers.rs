//! Asks the real stores and their twin the same questions.

use std::{collections::BTreeSet, fmt::Debug};

use fastrand::Rng;
use minidlt_config::Readers;
use minidlt_logic::{
    LocalNode,
    custody::CommittedRecord,
    reads::{
        self, Reader,
        balances::BalanceRequest,
        index::IndexStore,
        parameters::query,
        private_books::{KnownAccounts, check_followed},
        records::ListRequest,
    },
    stores::{LedgerStore as _, Note, VaultNotes, VaultStore as _},
};
use minidlt_protocol::{
    private::ContentId,
    registry::RecordType,
    types::{Hash, Identity, Name},
};
use minidlt_sandbox::{Network, Node};
use minidlt_wire::Completeness;
use serde_json::{Value, json};

use super::{Result, real::RealNode};

pub struct Comparison<'a> {
    pub real: &'a RealNode,
    pub twin: &'a Node,
    pub network: &'a Network,
}

/// All pages of a list.
#[derive(Debug, Default, PartialEq)]
struct List {
    rows: Vec<Value>,
    /// Each with whether it is written off.
    gaps: BTreeSet<(Hash, bool)>,
    /// Whether a page has counted more missing records than it has named.
    has_unnamed_gaps: bool,
    refusal: Option<String>,
}

/// Adds the page for a query string to a list, and returns the cursor of the next.
type ReadPage<'a> = &'a dyn Fn(&Reader<'_>, &str, &mut List) -> reads::Result<Option<String>>;

impl Comparison<'_> {
    /// Fails with the first difference.
    pub fn compare_reads(&self, contents: &BTreeSet<ContentId>, random: &mut Rng) -> Result {
        let registry = &self.network.chain.registry;
        for id in contents {
            self.compare_content(id, random)?;
        }

        let served = registry.tenants(&self.twin.identity.organisation);
        let members = registry.organisations.keys().filter(|member| served.contains(member));
        for caller in members.filter_map(|member| self.network.reader_of(member)) {
            for (name, record_type) in &registry.record_types {
                self.compare_records(caller, name, record_type, random)?;
            }
            for (name, book) in &registry.books {
                let Some(keeper) = &book.keeper else { continue };
                let [real, twin] = self.lists(caller, "zero=true", &|reader, text, list| {
                    read_balances(reader, name, keeper, text, list)
                });
                same(&format!("book {name} for {caller}"), real, twin)?;
            }
        }
        Ok(())
    }

    pub fn compare_inventory(&self) -> Result {
        let real = self.real.vault();
        let twin = &self.twin.vault;

        let mut held = twin.stored();
        held.retain(|id| twin.is_held(id));
        same_ids("held", real.held(None, usize::MAX)?, held)?;

        // Only the real vault knows the files of attachments.
        let mut lacking = Vec::new();
        for id in real.lacking(None, usize::MAX)? {
            let record = CommittedRecord::find(&self.network.chain, &id.record)?;
            if record.is_none_or(|record| record.id == id) {
                lacking.push(id);
            }
        }
        same_ids("lacking", lacking, twin.lacking())?;

        let later = self.network.now.plus_millis(1);
        same_ids("proposed", real.proposed_before(later)?, twin.proposed_before(later)?)
    }

    fn compare_content(&self, id: &ContentId, random: &mut Rng) -> Result {
        let real = self.real.vault();
        let twin = &self.twin.vault;
        let record = id.record;

        let real_content = real.get(id)?;
        let twin_content = twin.content(id);
        same(&format!("{record} is stored"), real_content.is_some(), twin_content.is_some())?;
        if real_content.as_ref() != twin_content.as_deref() {
            return Err(format!("{record} has another content").into());
        }

        let organisations = &self.network.chain.registry.organisations;
        let member = random.choice(organisations.keys()).expect("there are members");
        let bulk = real.bulk_reader();
        let real: &dyn VaultNotes = if random.bool() { real } else { &bulk };
        same(
            &format!("the notes of {record} for {member}"),
            self.notes(real, id, member)?,
            self.notes(twin, id, member)?,
        )
    }

    fn notes(&self, notes: &dyn VaultNotes, id: &ContentId, member: &Name) -> Result<Value> {
        let Network { chain, now, .. } = self.network;
        let record = &id.record;
        let Some(committed) = chain.private_record(record)? else { return Ok(Value::Null) };

        let private = &committed.record;
        Ok(json!({
            "granted": notes.noted(record, Note::Granted)?,
            "recipients": notes.recipients(record, private)?,
            "purged": notes.is_purged_for(record, member)?,
            "gives": notes.gives(record, private, member)?,
            "shows": notes.shows(record, private, member, *now)?,
            "may_send": notes.may_send(record, private, chain.registry.tenants(member), *now)?,
        }))
    }

    /// Lists a type now, as it was at some height, and with a condition.
    fn compare_records(
        &self,
        caller: &Identity,
        name: &Name,
        record_type: &RecordType,
        random: &mut Rng,
    ) -> Result {
        let Some(rules) = &record_type.keyed else { return Ok(()) };
        let read: ReadPage<'_> = &|reader, text, list| read_records(reader, name, text, list);
        let lacking: Vec<_> = self.twin.vault.lacking().iter().map(|id| id.record).collect();

        let height = random.u64(..=self.network.chain.head.height.get());
        let mut rows = Vec::new();
        for text in [format!("height={height}"), "cancelled=true".into()] {
            let [mut real, twin] = self.lists(caller, &text, read);
            // A new index of a field also finds lost revisions that no list needs.
            real.gaps.retain(|gap| twin.gaps.contains(gap) || !lacking.contains(&gap.0));
            same(&format!("{name}?{text} for {caller}"), &real, &twin)?;
            rows = twin.rows;
        }

        let indexed = record_type.indexes.iter().chain(&rules.key).chain(rules.references.keys());
        let field = random.choice(indexed.collect::<Vec<_>>()).expect("there is a key");
        let Some(row) = random.choice(rows) else { return Ok(()) };
        let Some(value) = row["content"][field].as_str() else { return Ok(()) };

        let operator = ["eq", "eq", "ge", "lt"][random.usize(..4)];
        let text = format!("where={field}:{operator}:{value}");
        // An index spares the real stores from reading some lost contents, so the gaps may differ.
        let [real, twin] = self.lists(caller, &text, read).map(|list| (list.rows, list.refusal));
        same(&format!("{name}?{text} for {caller}"), real, twin)
    }

    /// The real stores' list, and the twin's.
    fn lists(&self, caller: &Identity, text: &str, read: ReadPage<'_>) -> [List; 2] {
        let Network { chain, now, .. } = self.network;
        let member = &caller.organisation;
        let real = self.real.local(*now);
        let twin = self.twin.local(chain, *now);
        [
            list(&real, &|| Box::new(self.real.indexes(member, &real.state)), caller, text, read),
            list(&twin, &|| Box::new(self.twin.indexes(chain, member)), caller, text, read),
        ]
    }
}

fn list<'a>(
    node: &LocalNode<'_>,
    indexes: &dyn Fn() -> Box<dyn IndexStore + 'a>,
    caller: &Identity,
    text: &str,
    read: ReadPage<'_>,
) -> List {
    let mut list = List::default();
    let mut after = String::new();
    loop {
        let index = &*indexes();
        let reader = Reader { node, index, caller, readers: &Readers::Everybody, log: &|_| {} };
        match read(&reader, &format!("{text}&limit=3{after}"), &mut list) {
            Ok(Some(next)) => after = format!("&after={next}"),
            Ok(None) => return list,
            Err(error) => return List { refusal: Some(error.to_string()), ..List::default() },
        }
    }
}

fn read_records(
    reader: &Reader<'_>,
    record_type: &Name,
    text: &str,
    list: &mut List,
) -> reads::Result<Option<String>> {
    let reading = ListRequest::parse(reader, record_type.as_str(), text)?.page(reader)?;
    list.has_unnamed_gaps |= reading.unnamed > 0;

    let page = reading.sort(reader, Completeness::Partial)?;
    let gaps = page.missing.gaps.records.iter().chain(&page.missing.undelivered.records);
    list.gaps.extend(gaps.map(|gap| (gap.private_id, gap.written_off)));
    list.rows.extend(page.answer.records.iter().map(|record| json!(record)));
    Ok(page.answer.next)
}

fn read_balances(
    reader: &Reader<'_>,
    book: &Name,
    keeper: &Name,
    text: &str,
    list: &mut List,
) -> reads::Result<Option<String>> {
    let node = reader.node;
    let request = BalanceRequest::parse(&node.registry, book.as_str(), query(text)?)?;
    check_followed(node, keeper)?;
    let accounts = node.bookkeeping(|books| {
        KnownAccounts::read(books, reader.organisation(), book.clone(), keeper.clone())
    })?;

    let page = request.page(reader, &request.pages(node.ledger, text)?, Some(&accounts))?;
    list.rows.extend(page.balances.iter().map(|balance| json!(balance)));
    Ok(page.next)
}

fn same_ids(subject: &str, real: Vec<ContentId>, twin: Vec<ContentId>) -> Result {
    let real = BTreeSet::from_iter(real);
    let twin = BTreeSet::from_iter(twin);
    same(&format!("{subject} by only one"), &real - &twin, &twin - &real)
}

fn same<T: Debug + PartialEq>(subject: &str, real: T, twin: T) -> Result {
    if real == twin {
        return Ok(());
    }
    Err(format!("{subject}:\n   real: {real:?}\nsandbox: {twin:?}").into())
}

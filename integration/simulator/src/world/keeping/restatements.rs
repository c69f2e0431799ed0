//! The keeper's node writes a worksheet, and people complete it from their own documents, for which
//! the model stands.

use minidlt_protocol::{
    bookkeeping::{BookView, StatedExtract, Worksheet},
    books::Transfer,
    decimal::Decimal,
    transaction::Operation,
};
use minidlt_sandbox::{Chain, Draft, Error, Node, Result};
use serde_json::json;

use super::{EARLY_DAY, add_or_remove, inapplicable};
use crate::{
    history::{Mistake, Restatement, Subject},
    model::{
        Amount, Balance, Extract, Flows, Member, Model, Org, Origin, Record, RecordName, Route,
    },
    world::{World, absent, convert},
};

/// The people who prepare a restatement.
struct Accountant<'a> {
    restatement: &'a Restatement,
    keeper: Org,
    node: &'a Node,
    chain: &'a Chain,
    model: &'a Model,
}

impl World {
    pub(in crate::world) fn restate(
        &mut self,
        author: Member,
        restatement: &Restatement,
        model: &Model,
    ) -> Result<Draft> {
        let seed = self.network.next_seed();
        let book = model.definitions.books.get(&restatement.book);
        let keeper = book.and_then(|book| book.keeper).ok_or_else(|| absent("private book"))?;
        let chain = &self.network.chain;
        let node = self.network.node_of(&keeper.name())?;
        let sheet = Accountant { restatement, keeper, node, chain, model }.worksheet()?;
        let sealed = sheet.seal(&chain.registry.books[&sheet.book], &author.identity(), &seed);
        let (decision, contents) =
            sealed.map_err(|mistake| Error::refusal("bad-worksheet", mistake))?;
        Ok(Draft { contents, ..Operation::Decide(decision.into()).into() })
    }

    /// The organisations whose accounts the running node of a book's keeper lacks, or has refuted.
    pub fn blocked(&self, book: &str, keeper: Org) -> Result<Vec<Org>> {
        let book = convert(book)?;
        let node = self.network.node_of(&keeper.name())?;
        node.bookkeeping(&self.network.chain, |books| {
            let gaps = books.blocked(&book, &BookView::Whole)?;
            let refuted = books.false_restatements(&book)?;
            gaps.iter().map(|gap| &gap.organisation).chain(refuted.keys()).map(convert).collect()
        })
    }

    /// Whether a running node audits all accounts of a book.
    pub fn has_whole_book(&self, book: &str, node: Org) -> Result<bool> {
        let book = convert(book)?;
        let node = self.network.node_of(&node.name())?;
        node.bookkeeping(&self.network.chain, |books| Ok(books.view(&book)? == BookView::Whole))
    }
}

impl Accountant<'_> {
    fn worksheet(&self) -> Result<Worksheet> {
        let Restatement { book, organisation, subject, mistake } = self.restatement;
        let mut sheet = Worksheet::new(convert(book)?, organisation.name());
        match subject {
            Subject::Missing => self.add_missing(&mut sheet)?,
            Subject::Record(name) => self.add_record(&mut sheet, name)?,
            Subject::Release(name) => self.add_release(&mut sheet, name)?,
        }
        if sheet.extracts.is_empty() {
            return Err(absent("extract"));
        }
        mistake
            .iter()
            .try_for_each(|mistake| self.misstate(&mut sheet.extracts[0], *mistake))
            .ok_or_else(inapplicable)?;
        Ok(sheet)
    }

    fn extracts(&self) -> impl Iterator<Item = &Extract> {
        let of_book = self.model.decisions.of(&self.restatement.book);
        of_book.filter(|extract| extract.organisation == self.restatement.organisation)
    }

    fn add_missing(&self, sheet: &mut Worksheet) -> Result<()> {
        let mut last = 0;
        while let Some(number) = self.node.bookkeeping(self.chain, |books| {
            books.next_missing(&sheet.book, &sheet.organisation, last)
        })? {
            self.add(
                sheet,
                self.extracts()
                    .find(|extract| extract.number == number)
                    .ok_or_else(|| absent("decision"))?,
            )?;
            last = number;
        }
        Ok(())
    }

    fn add_record(&self, sheet: &mut Worksheet, name: &RecordName) -> Result<()> {
        let has_record = |extract: &&Extract| {
            extract.entries.iter().any(|entry| self.model.records[entry.record].name == *name)
        };
        let extracts = || self.extracts().filter(has_record);
        let last =
            extracts().filter(|extract| !extract.is_release).last().map(|extract| extract.number);
        let is_wanted = |extract: &&Extract| {
            if extract.is_release {
                self.restatement.mistake != Some(Mistake::WithoutRelease)
            } else {
                extract.replacement.is_some() || Some(extract.number) == last
            }
        };
        extracts().filter(is_wanted).try_for_each(|extract| self.add(sheet, extract))
    }

    fn add(&self, sheet: &mut Worksheet, extract: &Extract) -> Result<()> {
        let stored = self.node.decision(&self.keeper.name(), extract.number, self.chain)?;
        self.node.bookkeeping(self.chain, |books| books.add_lost(sheet, &stored.committed()))?;
        let stated = sheet
            .extracts
            .last_mut()
            .filter(|_| self.restatement.mistake != Some(Mistake::Uncompleted));
        for record in stated.into_iter().flat_map(|stated| &mut stated.records) {
            let entry = self
                .model
                .decisions
                .entry(&record.id.to_string())
                .ok_or_else(|| absent("revision"))?;
            if extract.is_release {
                record.moves = self.release_of(&self.model.records[entry.record])?;
            } else if record.lost {
                record.moves = self.transfers(&entry.flows, &entry.origin)?;
                record.asset = extract.asset_of(entry).cloned();
            }
        }
        Ok(())
    }

    /// If the node declines, people write it by hand.
    fn add_release(&self, sheet: &mut Worksheet, name: &RecordName) -> Result<()> {
        let record = self.model.record(name).ok_or_else(|| absent("record"))?;
        let revision = record.current();
        let id = convert(revision.private.as_ref().map(|custody| &custody.id))?;
        let (transaction, _) = self
            .chain
            .transaction(&convert(&revision.origin.id)?)
            .ok_or_else(|| absent("transaction"))?;
        if self
            .node
            .bookkeeping(self.chain, |books| books.add_release(sheet, transaction, &id))?
            .is_err()
        {
            let stated = json!({
                "id": id,
                "type": name.record_type,
                "revision": record.revisions.len(),
                "transaction": transaction.id,
                "lost": false, "moves": self.release_of(record)?,
            });
            let extract = self.extracts().find(|extract| {
                extract.entries.iter().any(|entry| entry.transaction == revision.origin.id)
            });
            let readers = &extract.ok_or_else(|| absent("extract"))?.readers;
            sheet.extracts.push(convert(json!({"readers": readers, "records": [stated]}))?);
        }
        Ok(())
    }

    fn release_of(&self, record: &Record) -> Result<Vec<Transfer>> {
        let mut flows = Flows::new();
        for (route, flow) in record.flows(record.current()) {
            let is_lifted = route.is_control()
                && route.to.as_deref().and_then(Org::of) == Some(self.restatement.organisation);
            let change = Balance {
                posted: if is_lifted { -flow.posted } else { 0 },
                reserved: -flow.reserved,
            };
            flows.entry(Route { date: None, is_forced: false, ..route }).or_default().add(change);
        }
        self.transfers(&flows, &record.current().origin)
    }

    /// Those that change the restated accounts.
    fn transfers(&self, flows: &Flows, origin: &Origin) -> Result<Vec<Transfer>> {
        let decimal = |amount: Amount| Decimal::from_units(amount.into(), 2).map_err(Error::fault);
        let mut transfers = Vec::new();
        for (route, change) in flows.iter().filter(|(route, _)| route.book == self.restatement.book)
        {
            if route.owners(*change, self.keeper).contains(&self.restatement.organisation) {
                transfers.push(Transfer {
                    date: convert(origin.value_date(route).filter(|_| change.posted != 0))?,
                    forced: route.is_forced,
                    book: convert(&route.book)?,
                    asset: route.asset.clone(),
                    from: route.from.clone(),
                    to: route.to.clone(),
                    amount: decimal(change.posted)?,
                    reserved: decimal(change.reserved)?,
                });
            }
        }
        Ok(transfers)
    }

    /// `None` if the mistake does not apply.
    fn misstate(&self, stated: &mut StatedExtract, mistake: Mistake) -> Option<()> {
        let first = stated.records.iter_mut().flat_map(|record| &mut record.moves).next();
        let raise = |value: &mut Decimal, by: i64| {
            value.checked_add(by.into()).map(|sum| *value = sum).ok()
        };
        match mistake {
            Mistake::Amount(amount) => raise(&mut first?.amount, amount)?,
            Mistake::Reserved(amount) => {
                raise(&mut first.filter(|first| first.from.is_some())?.reserved, amount)?
            }
            Mistake::Backdate => {
                first.filter(|first| first.from != first.to)?.date = EARLY_DAY.parse().ok()
            }
            Mistake::Receiver(receiver) => first?.to = Some(receiver.to_string()),
            Mistake::Reader(reader) => add_or_remove(&mut stated.readers, reader),
            Mistake::Target(owner) => {
                let id = stated.replaces?.to_string();
                let own = self.extracts().find(|extract| extract.original.content.id == id)?;
                let mut others = self
                    .model
                    .decisions
                    .of(&own.book)
                    .filter(|other| other.organisation != own.organisation);
                let other =
                    others.find(|other| other.number == own.number && other.organisation == owner);
                let target = other.map(|other| &other.original).or(own.replacement.as_ref())?;
                stated.replaces = target.content.id.parse().ok();
            }
            Mistake::Uncompleted | Mistake::WithoutRelease => {}
        }
        Some(())
    }
}

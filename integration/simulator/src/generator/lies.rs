//! Transactions that a keeper should stop, and what a dishonest one does instead.

use std::collections::BTreeSet;

use serde_json::json;

use super::{Generator, edits::holders};
use crate::{
    history::{Action, BlockFlaw, Forgery, Lie, Request, Row, RowChange, Timing, Transaction},
    model::{Definitions, Fields, Model, Org, Record, RecordName},
    world::World,
};

impl Generator {
    /// A dishonest keeper mostly gets an honest reader, since nobody else can check a whole book.
    pub(super) fn dishonest(&mut self, definitions: &mut Definitions) -> BTreeSet<Org> {
        let mut dishonest: BTreeSet<Org> = self.some_of(Org::FOUNDERS, 40);
        let keepers: BTreeSet<_> =
            definitions.books.values().filter_map(|book| book.keeper).collect();
        let reader =
            self.pick(Org::FOUNDERS.into_iter().filter(|founder| !keepers.contains(founder)));
        if let Some(reader) = reader.filter(|_| !keepers.is_disjoint(&dishonest) && self.chance(85))
        {
            dishonest.remove(&reader);
            let moving = definitions
                .types
                .values_mut()
                .filter(|record_type| !record_type.keyed.moves.is_empty());
            moving
                .flat_map(|record_type| &mut record_type.keyed.private)
                .for_each(|privacy| privacy.readers = vec![reader]);
        }
        dishonest
    }

    /// An audit shows only a book's first difference. So most lies are told in a copy of the
    /// history, which ends after this many more actions.
    pub fn branch_length(&mut self, action: &Action, model: &Model) -> Option<u32> {
        if std::mem::take(&mut self.wants_branch) {
            return Some(2);
        }
        let is_lie = match action {
            Action::Lie { lies, .. } => lies.iter().all(|lie| lie.flaw().is_none()),
            Action::Submit(Transaction {
                author, request: Request::Restate(restatement), ..
            }) => restatement.mistake.is_some() && model.dishonest.contains(&author.organisation),
            _ => false,
        };
        let is_mark =
            matches!(action, Action::Lie { lies, .. } if matches!(lies[..], [Lie::Mark(_), ..]));
        (is_lie && self.chance(96)).then(|| if is_mark { 3 } else { self.random.u32(1..=2) })
    }

    pub(super) fn lie(&mut self, _: &World, model: &Model) -> Option<Action> {
        if self.chance(45) {
            let transaction = if self.chance(50) {
                self.inside_edit(model)?
            } else {
                self.excessive_edit(model)?
            };
            let liar =
                keeper_of(&transaction, model).filter(|keeper| model.dishonest.contains(keeper))?;
            let record = model.record(&first_row(&transaction)?.record);
            let payer = record.and_then(|record| record.current().content.text("/from"));
            let sequel = payer.and_then(|account| self.harmless_sequel(account, model));
            let transactions = [transaction].into_iter().chain(sequel).collect();
            return Some(Action::Lie { liar, transactions, lies: vec![Lie::AcceptAll] });
        }
        let count = self.one_of([1, 1, 2]);
        let transactions = self.kept_edits(count, model);
        let liar = keeper_of(transactions.first()?, model)
            .filter(|keeper| model.dishonest.contains(keeper))?;
        let holders = holders(first_row(&transactions[0])?, model);
        let victim = self
            .pick(holders.iter().copied().filter(|holder| *holder != liar))
            .filter(|_| self.chance(85));
        let victim = victim.unwrap_or(liar);
        let other =
            self.pick(holders.into_iter().filter(|holder| *holder != victim)).unwrap_or(liar);
        let mut lies = match self.random.u32(..18) {
            0 | 1 => vec![Lie::Amount(victim, self.one_of([-1, 5]))],
            2 => vec![Lie::Amount(victim, -1), Lie::Amount(other, 1)],
            3 => vec![Lie::NoMovements(victim)],
            4 | 5 => vec![Lie::ForeignMovements(victim)],
            6 | 7 => vec![Lie::UnknownRecord(victim)],
            8 => vec![Lie::Assets],
            9 => vec![Lie::Root(victim)],
            10..14 => vec![Lie::Mark(victim)],
            14 => vec![Lie::NoMovements(victim), Lie::Mark(victim)],
            15 => vec![Lie::Backdate(victim)],
            16 => vec![Lie::Forced(victim)],
            _ => vec![Lie::RefuseAll],
        };
        lies.extend(self.chance(15).then_some(Lie::Withhold));
        Some(Action::Lie { liar, transactions, lies })
    }

    /// Sometimes returns a valid transaction on an account, so that a lie about that is not the last
    /// entry of its extract.
    pub(super) fn harmless_sequel(&mut self, account: &str, model: &Model) -> Option<Transaction> {
        if self.chance(25) {
            return None;
        }

        let fields = Fields::default().with("to", account).with("amount", 1);
        let sequel = self.measure("measure", &fields.with("kind", "freeze"), model)?;
        Some(Transaction { timing: Timing::NextBlock, ..sequel })
    }

    pub(super) fn flawed_block(&mut self, _: &World, model: &Model) -> Option<Action> {
        let reader = self.one_of(Org::FOUNDERS);
        let flaw = self.one_of([
            BlockFlaw::Reader(reader),
            BlockFlaw::MissingExtract,
            BlockFlaw::SurplusExtract,
            BlockFlaw::StaleFollows,
            BlockFlaw::OutdatedRead,
            BlockFlaw::FutureRead,
            BlockFlaw::TwoDecisions,
            BlockFlaw::TwoDecisions,
            BlockFlaw::OtherAuthor,
            BlockFlaw::OtherAuthor,
            BlockFlaw::NoDecision,
            BlockFlaw::DecisionLast,
            BlockFlaw::ReversedTransactions,
            BlockFlaw::MissingTransaction,
        ]);
        let count = if matches!(flaw, BlockFlaw::TwoDecisions | BlockFlaw::ReversedTransactions) {
            3
        } else {
            1
        };
        let transactions = self.kept_edits(count, model);
        let keeper = keeper_of(transactions.first()?, model)?;
        let lie = Lie::Block(flaw);
        let liar = *self
            .pick(model.dishonest.iter().filter(|liar| **liar == keeper || !lie.needs_keeper()))?;
        Some(Action::Lie { liar, transactions, lies: vec![lie] })
    }

    pub(super) fn excess(&mut self, _: &World, model: &Model) -> Option<Action> {
        let Transaction { author, request, .. } = self.excessive_edit(model)?;
        Some(self.submit(author, request))
    }

    pub(super) fn inside_forgery(&mut self, _: &World, model: &Model) -> Option<Action> {
        let Transaction { author, request, .. } = self.inside_edit(model)?;
        Some(self.submit(author, request))
    }

    /// New lots, each made of the next.
    pub(super) fn circle(&mut self, _: &World, model: &Model) -> Option<Action> {
        model.definitions.types.get("lot")?.keyed.references.get("lot")?;
        let (_, Row { change: RowChange::Create(fields), .. }) = self.creation("lot", model)?
        else {
            return None;
        };
        let author = fields.party("/from")?;
        let fields = fields
            .with("from", author.as_str())
            .with("to", author.as_str())
            .with("lines", json!([{"amount": 5}]));
        let keys = (0..self.one_of([2, 2, 3]))
            .map(|_| Fields::default().with("id", format!("L{}", self.number())));
        let names =
            keys.map(|key| model.name_of("lot", &key, author)).collect::<Option<Vec<_>>>()?;
        let rows = names.iter().zip(names.iter().cycle().skip(1)).map(|(name, input)| Row {
            record: name.clone(),
            change: RowChange::Create(fields.clone().with("lot", input.reference())),
        });
        let mut transaction = Transaction::new(
            self.person(author),
            Request::Edit { rows: rows.collect(), forgeries: vec![] },
        );
        let Some(liar) =
            keeper_of(&transaction, model).filter(|keeper| model.dishonest.contains(keeper))
        else {
            return Some(Action::Submit(transaction));
        };
        transaction.timing = Timing::NextBlock;
        Some(Action::Lie { liar, transactions: vec![transaction], lies: vec![Lie::AcceptAll] })
    }

    /// Ordinary edits that probably move a private book.
    pub(super) fn kept_edits(&mut self, count: usize, model: &Model) -> Vec<Transaction> {
        let moves = |row: &Row| {
            let (RowChange::Create(fields) | RowChange::Set(fields)) = &row.change else {
                return false;
            };
            let states = model.definitions.types[&row.record.record_type].keyed.states.as_ref();
            states.map_or(fields.0.contains_key("amount"), |states| {
                states.posted.iter().chain(&states.pending).any(|state| state == fields.state())
            })
        };
        let mut edit = || {
            let (author, row) = self.row(model).filter(|(_, row)| moves(row))?;
            model.definitions.keeper_of(&row.record.record_type)?;
            Some(self.undecided(author, row))
        };
        (0..5 * count).filter_map(|_| edit()).take(count).collect()
    }

    /// One that probably overdraws an account of a private book, or repeats an asset.
    fn excessive_edit(&mut self, model: &Model) -> Option<Transaction> {
        let is_kept =
            |record: &Record| model.definitions.keeper_of(&record.name.record_type).is_some();
        let assets = model
            .records
            .iter()
            .filter(|record| record.name.record_type == "lot" && is_kept(record));
        if let Some(asset) = self.pick(assets).filter(|_| self.chance(40)) {
            let (author, row) = (0..8).find_map(|_| {
                self.creation("lot", model).filter(|(_, row)| row.record.owner == asset.name.owner)
            })?;
            return Some(self.undecided(author, Row { record: asset.name.clone(), ..row }));
        }
        let pays = |record: &Record| {
            record.flows(record.current()).keys().any(|route| route.from.is_some())
        };
        let record = self.record(model, |record| is_kept(record) && pays(record))?;
        let fields = if record.current().content.0.contains_key("lines") {
            Fields::default().with("lines", json!([{"amount": 500}]))
        } else {
            Fields::default().with("amount", self.one_of([90, 500]))
        };
        let author = self.pick(record.holders())?;
        Some(
            self.undecided(
                author,
                Row { record: record.name.clone(), change: RowChange::Set(fields) },
            ),
        )
    }

    /// A forged edit of a record whose keeper and other holders are all dishonest, so that only
    /// readers can object.
    fn inside_edit(&mut self, model: &Model) -> Option<Transaction> {
        let is_inside = |record: &Record| {
            model.has_dishonest_keeper(record)
                && record.holders().iter().all(|holder| model.dishonest.contains(holder))
        };
        let earlier = self.record(model, is_inside).filter(|_| self.chance(60));
        let (author, mut row) = match earlier {
            Some(record) if self.chance(60) => {
                let change =
                    RowChange::Set(self.amendment(record.type_in(&model.definitions), model));
                (self.pick(record.holders())?, Row { record: record.name.clone(), change })
            }
            _ => self.inside_creation(model)?,
        };
        let mut slipped = match self.random.u32(..5) {
            0 => Fields::default().with("amount", self.one_of([-3.0, -3.0, 2.5])),
            1 => Fields::default().with("to", self.value("to", model)),
            2 => self.false_fields(&row, model),
            _ => Fields::default(),
        };
        if let RowChange::Create(fields) = &mut row.change {
            // The client asks for nobody's signature on an amount of zero.
            let amount = fields.0.insert("amount".into(), 0.into())?;
            slipped.0.entry("amount").or_insert(amount);
            let namesakes = model
                .records
                .iter()
                .filter(|record| record.name.record_type == row.record.record_type);
            let namesake =
                self.pick(namesakes.filter(|record| record.name.owner == row.record.owner));
            slipped.0.extend(
                namesake
                    .filter(|_| self.chance(40))
                    .map(|record| ("id".into(), json!(record.name.key))),
            );
        }

        let mut forgeries = vec![Forgery::Content(slipped)];
        forgeries.extend(self.chance(50).then_some(Forgery::NoNeeds));

        let mut rows = vec![row];
        if let RowChange::Create(fields) = &rows[0].change
            && self.chance(50)
        {
            // A harmless record comes first.
            let key = format!("H{}", self.number());
            let record = RecordName { key, ..rows[0].record.clone() };
            rows.push(Row { record, change: RowChange::Create(fields.clone()) });
            forgeries.push(Forgery::Reversal);
        }

        let transaction = Transaction::new(self.person(author), Request::Edit { rows, forgeries });
        Some(Transaction { timing: Timing::NextBlock, ..transaction })
    }

    fn inside_creation(&mut self, model: &Model) -> Option<(Org, Row)> {
        let is_inside = |name: &&String| {
            model
                .definitions
                .keeper_of(name)
                .is_some_and(|keeper| model.dishonest.contains(&keeper))
        };
        let name = self.pick(model.definitions.types.keys().filter(is_inside))?;
        let (_, Row { mut record, change: RowChange::Create(mut fields) }) =
            self.creation(name, model)?
        else {
            return None;
        };
        let author = *self.pick(&model.dishonest)?;
        fields.0.remove("agent");
        fields =
            fields.with("from", author.as_str()).with("to", self.pick(&model.dishonest)?.as_str());
        record.owner = record.owner.and(Some(author));
        Some((author, Row { record, change: RowChange::Create(fields) }))
    }

    fn undecided(&mut self, author: Org, row: Row) -> Transaction {
        Transaction {
            timing: Timing::NextBlock,
            ..Transaction::new(self.person(author), row.into())
        }
    }
}

fn first_row(transaction: &Transaction) -> Option<&Row> {
    if let Request::Edit { rows, .. } = &transaction.request { rows.first() } else { None }
}

fn keeper_of(transaction: &Transaction, model: &Model) -> Option<Org> {
    model.definitions.keeper_of(&first_row(transaction)?.record.record_type)
}

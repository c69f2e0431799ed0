//! What the authority of a book does, and what others try in its place. A *measure* is a record
//! whose `kind` makes it a limit, a freeze or a forced move for the account `to`.

use super::{Generator, definitions::payment};
use crate::{
    feature::Feature,
    history::{Action, Lie, Request, Row, RowChange, Timing, Transaction, TypeChange},
    model::{Balance, Book, Condition, Control, Fields, Model, Move, Org, Policy, Record, Role},
    world::World,
};

/// The book that a network adds if its `cash` has no authority.
const LATE_BOOK: &str = "credit";

impl Generator {
    pub(super) fn authority(&mut self, keeper: Option<Org>) -> Policy {
        let mut person =
            || Policy::Member(keeper.unwrap_or(self.one_of(Org::FOUNDERS)).member(self.role()));
        let mut people = vec![person(), person()];
        match self.random.u32(..10) {
            0 => Policy::Any { any: people },
            1 => Policy::All { all: people },
            _ => people.remove(0),
        }
    }

    /// The moves of a measure, in the book and the asset of this payment.
    pub(super) fn measures(&mut self, payment: &Move, book: &Book) -> Vec<Move> {
        let limit = Move {
            from: None,
            control: Some(Control::Limit),
            when: Some(Condition::IsLimit),
            ..payment.clone()
        };
        let freeze = Move {
            asset: None,
            amount: "1".into(),
            control: Some(Control::Freeze),
            when: Some(Condition::IsFreeze),
            ..limit.clone()
        };
        let levy = Move {
            from: payment.to.clone(),
            to: payment.from.clone().filter(|_| self.chance(70)),
            forced: true,
            when: Some(Condition::IsLevy),
            ..payment.clone()
        };
        book.assets.is_none().then_some(limit).into_iter().chain([freeze, levy]).collect()
    }

    /// One of the organisations that a book's authority names.
    pub(super) fn officer(&mut self, book: &str, model: &Model) -> Option<Org> {
        Some(
            self.pick(model.definitions.authority(book)?.members(&Fields::default()))?.organisation,
        )
    }

    /// Unless it is a limit, it concerns an account that has something to lose.
    pub(super) fn plausible_measure(
        &mut self,
        mut fields: Fields,
        book: &str,
        model: &Model,
    ) -> Option<Fields> {
        fields = fields.with("from", self.officer(book, model)?.as_str());
        let definition = &model.definitions.books[book];
        if fields.text("/kind") == Some("limit") && definition.assets.is_none() {
            // The issuer of a private book can sign only as a holder.
            if let Some(issuer) =
                self.pick(definition.issue.iter().flat_map(|issue| issue.members(&fields)))
            {
                fields = fields.with("from", issuer.organisation.as_str());
            }
            return Some(fields.with("amount", self.random.u32(10..40)));
        }
        let accounts = model.balances.0.keys();
        let accounts = accounts.filter(|account| {
            account.book == book && !account.name.is_empty() && !account.is_control()
        });
        let frozen =
            self.pick(accounts.clone().filter(|account| model.balances.is_frozen(account)));
        let account = frozen.filter(|_| self.chance(60)).or_else(|| self.pick(accounts))?;
        let asset_field = if definition.assets.is_some() { "lot" } else { "asset" };
        Some(fields.with("to", account.name.as_str()).with(asset_field, account.asset.as_str()))
    }

    /// Often the account's owner signs nothing, and sometimes the authority does not.
    pub(super) fn take_measure(&mut self, _: &World, model: &Model) -> Option<Action> {
        let name = self.one_of(["measure", "measure", "recall"]);
        let mut transaction = self.measure(name, &Fields::default(), model)?;
        if self.chance(70) {
            return Some(self.submit(transaction.author, transaction.request));
        }
        transaction.refusing = Org::ALL.into();
        Some(Action::Submit(transaction))
    }

    pub(super) fn measure(
        &mut self,
        name: &str,
        given: &Fields,
        model: &Model,
    ) -> Option<Transaction> {
        let (anybody, Row { mut record, change: RowChange::Create(fields) }) =
            self.creation(name, model)?
        else {
            return None;
        };
        let book = &model.definitions.types[name].keyed.moves.first()?.book;
        let author = self.officer(book, model).filter(|_| self.chance(85)).unwrap_or(anybody);
        record.owner = record.owner.and(Some(author));
        let row = Row { record, change: RowChange::Create(fields.merged(&given.0)) };
        Some(Transaction::new(self.person(author), row.into()))
    }

    /// The authority alone cancels a reservation or a control, and sometimes tries that with a
    /// payment.
    pub(super) fn overrule(&mut self, _: &World, model: &Model) -> Option<Action> {
        let book = self.pick(model.definitions.books.keys())?;
        let officer = self.officer(book, model)?;
        let may_be_paid = self.chance(15);
        let is_wanted = |record: &Record| {
            let mut flows =
                record.flows(record.current()).into_iter().filter(|(route, _)| route.book == *book);
            flows.any(|(route, Balance { reserved, .. })| {
                reserved > 0 || route.is_control() || may_be_paid
            })
        };
        let record = self.record(model, is_wanted)?.name.clone();
        if self.chance(25) {
            return Some(Action::Probe { record, state: None });
        }
        let cancellation = Transaction::new(
            self.person(officer),
            Row { record, change: RowChange::Cancel }.into(),
        );
        let refusing = Org::ALL.into_iter().filter(|other| *other != officer).collect();
        Some(Action::Submit(Transaction { refusing, ..cancellation }))
    }

    /// A payment is signed, and then its payer is frozen. Afterwards no honest client would prepare
    /// it.
    pub(super) fn freeze_payer(&mut self, _: &World, model: &Model) -> Option<Action> {
        model.definitions.types.get("measure")?;
        let (mut payment, content) = self.next_payment(model)?;
        let account = if self.chance(70) {
            content.party("/from")?.as_str()
        } else {
            content.text("/from")?
        };
        let mut freeze = self.measure(
            "measure",
            &Fields::default().with("kind", "freeze").with("to", account),
            model,
        )?;
        let Some(liar) = model
            .definitions
            .keeper_of("payment")
            .filter(|keeper| model.dishonest.contains(keeper))
        else {
            return self.race(payment, freeze);
        };
        freeze.timing = Timing::NextBlock;
        payment.timing = Timing::NextBlock;

        let sequel = self.harmless_sequel(account, model);
        let transactions = [freeze, payment].into_iter().chain(sequel).collect();
        Some(Action::Lie { liar, transactions, lies: vec![Lie::AcceptAll] })
    }

    /// An edit that probably pays or reserves, and the content after it.
    pub(super) fn next_payment(&mut self, model: &Model) -> Option<(Transaction, Fields)> {
        (0..12).find_map(|_| {
            let (author, row) =
                self.row(model).filter(|(_, row)| row.record.record_type == "payment")?;
            let (RowChange::Create(fields) | RowChange::Set(fields)) = &row.change else {
                return None;
            };
            let earlier = model.record(&row.record).map(|record| record.current().content.clone());
            let content = earlier.unwrap_or_default().merged(&fields.0);
            let states = model.definitions.types["payment"].keyed.states.as_ref();
            let moves = states.is_none_or(|states| {
                states.posted.iter().chain(&states.pending).any(|state| state == content.state())
            });
            moves.then(|| (Transaction::new(self.person(author), row.into()), content))
        })
    }

    /// A handover. A majority also tries to add, remove or replace an authority.
    pub(super) fn set_authority(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (name, book) = self.pick(&model.definitions.books)?;
        let authority = match self.random.u32(..12) {
            0 => None,
            1 => Some(self.authority(None)),
            2 => Some(Policy::Member(book.keeper.or(self.founder(model))?.member(Role::Peer))),
            _ => Some(self.authority(book.keeper)),
        };
        self.govern(Request::SetAuthority { book: name.clone(), authority }, model)
    }

    /// A network whose cash has no authority adds a book with one, and moves its payments there.
    pub(super) fn introduce_credit(&mut self, _: &World, model: &Model) -> Option<Action> {
        let definitions = &model.definitions;
        let cash = definitions.books.get("cash").filter(|cash| cash.authority.is_none())?;
        let Some(book) = definitions.books.get(LATE_BOOK) else {
            let book =
                Book { authority: Some(self.authority(cash.keeper)), ..self.book(cash.keeper) };
            return self.govern(Request::AddBook { name: LATE_BOOK.into(), book }, model);
        };
        let on_credit = payment(LATE_BOOK, "EUR");
        let payments = &definitions.types["payment"].keyed;
        if !definitions.types.contains_key("measure") {
            let moves = self.measures(&on_credit, book);
            let readers = payments.private.as_ref().map_or(&[][..], |privacy| &privacy.readers);
            let definition = self.record_type(moves, readers, definitions).into();
            return self.govern(Request::AddType { name: "measure".into(), definition }, model);
        }
        // Some records should still be of the old version.
        let has_payments = model.records.iter().any(|record| record.name.record_type == "payment");
        if !has_payments
            || !self.has(Feature::TypeChanges)
            || payments.moves.iter().any(|rule| rule.book == LATE_BOOK)
        {
            return None;
        }
        let moves = self.moves(on_credit, Some(&payment("cash", "EUR")));
        let changes = vec![TypeChange::Moves(self.with_move_options(moves, definitions))];
        self.govern(Request::ChangeType { name: "payment".into(), changes }, model)
    }
}

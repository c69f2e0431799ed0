//! Random books and types. One type issues each book, `payment` and `trade` move amounts, and
//! `order` moves nothing. An authority has `measure` for cash, and `recall` for goods.
//! The types `bill` and `deal` are in [`intent`](super::intent).

use super::Generator;
use crate::{
    feature::Feature,
    model::{
        Book, Check, Condition, Definitions, Move, Org, Policy, Privacy, RecordType, Role, States,
        Step,
    },
};

pub(super) const BILL: &str = "bill";
pub(super) const DEAL: &str = "deal";

pub(super) const STATES: [&str; 4] = ["open", "held", "done", "void"];

pub(super) fn strings<const N: usize>(texts: [&str; N]) -> Vec<String> {
    texts.map(String::from).into()
}

pub(super) fn payment(book: &str, asset: &str) -> Move {
    let [asset, from, to] = [asset, "/from", "/to"].map(|value| Some(value.to_owned()));
    Move { book: book.into(), asset, from, to, amount: "/amount".into(), ..Move::default() }
}

impl Generator {
    pub(super) fn definitions(&mut self) -> Definitions {
        let mut definitions = Definitions::default();
        let keeper = self.sometimes(Feature::Privacy, 80).then(|| self.one_of(Org::FOUNDERS));
        let readers: Vec<_> =
            self.has(Feature::Readers).then(|| self.one_of(Org::FOUNDERS)).into_iter().collect();
        let currency = self.one_of(["EUR", "EUR", "/asset"]);
        let cash = payment("cash", currency);
        definitions.books.insert("cash".into(), self.book(keeper));
        let mut types = vec![
            ("order", vec![]),
            ("deposit", vec![Move { from: None, ..cash.clone() }]),
            ("payment", self.moves(cash.clone(), Some(&cash))),
        ];
        if definitions.authority("cash").is_some() {
            types.push(("measure", self.measures(&cash, &definitions.books["cash"])));
        }
        if self.has(Feature::RecordAssets) {
            let own_keeper =
                if self.chance(65) { keeper } else { keeper.map(|_| self.one_of(Org::FOUNDERS)) };
            let mut book = Book { assets: Some("lot".into()), ..self.book(own_keeper) };
            book.issue.take_if(|_| self.chance(70));
            definitions.books.insert("goods".into(), book);
            let goods = payment("goods", "/lot");
            let mut of_lots = vec![Move { asset: None, from: None, ..goods.clone() }];
            // A lot can be made of another.
            of_lots.extend(self.sometimes(Feature::Lines, 85).then(|| Move {
                to: None,
                each: Some("/lines".into()),
                ..goods.clone()
            }));
            types.push(("lot", of_lots));
            if definitions.authority("goods").is_some() {
                types.push(("recall", self.measures(&goods, &definitions.books["goods"])));
            }
            types.push(("trade", self.moves(goods, (own_keeper == keeper).then_some(&cash))));
        }
        for (name, moves) in types {
            let record_type = self.record_type(moves, &readers, &definitions);
            definitions.types.insert(name.into(), record_type);
        }

        if self.has(Feature::Intent) {
            let bill = self.bill_type(&cash, &readers, &definitions);
            definitions.types.insert(BILL.into(), bill);
            definitions.types.insert(DEAL.into(), self.deal_type());
        }
        definitions
    }

    pub(super) fn book(&mut self, keeper: Option<Org>) -> Book {
        let authority = self.sometimes(Feature::Authority, 85).then(|| self.authority(keeper));
        let dated = self.sometimes(Feature::ValueDates, 90);
        let issue = (authority.is_none() || self.chance(50)).then(|| self.valid_issuer());
        Book {
            decimals: self.one_of([0, 2]),
            issue,
            spend: self.role(),
            assets: None,
            keeper,
            authority,
            dated,
            unit: self.chance(20).then(|| "t".into()),
        }
    }

    fn valid_issuer(&mut self) -> Policy {
        let role = self.role();
        Policy::Member(self.one_of(Org::FOUNDERS).member(role))
    }

    /// Rarely a node, which must be refused.
    pub(super) fn issuer(&mut self) -> Policy {
        if self.chance(5) {
            return Policy::Member(self.one_of(Org::FOUNDERS).member(Role::Peer));
        }
        self.valid_issuer()
    }

    pub(super) fn role(&mut self) -> Role {
        self.one_of([Role::Submitter, Role::Submitter, Role::Admin])
    }

    /// A move, perhaps for each line, and perhaps with a fee that goes back or is consumed.
    pub(super) fn moves(&mut self, mut main: Move, cash: Option<&Move>) -> Vec<Move> {
        // A condition is written either for lines or for records.
        if main.when.is_none() {
            main.each = self.sometimes(Feature::Lines, 70).then(|| "/lines".into());
        }
        let fee = cash.filter(|_| self.chance(50)).map(|cash| Move {
            from: Some(self.one_of(["/from", "/to", "/to"]).into()),
            to: self.chance(70).then(|| "/from".into()),
            amount: self.one_of(["/fee", "/fee", "1"]).into(),
            ..cash.clone()
        });
        [main].into_iter().chain(fee).collect()
    }

    /// Adds some of the options that the books allow.
    pub(super) fn with_move_options(
        &mut self,
        mut moves: Vec<Move>,
        definitions: &Definitions,
    ) -> Vec<Move> {
        for (position, rule) in
            moves.iter_mut().enumerate().filter(|(_, rule)| rule.control.is_none())
        {
            let book = &definitions.books[&rule.book];
            let is_main = position == 0;
            if book.dated && self.chance(85) {
                rule.date =
                    Some(if is_main || self.chance(90) { "/day" } else { "2030-01-01" }.into());
            }
            rule.forced |=
                !is_main && book.authority.is_some() && rule.from.is_some() && self.chance(20);
            let may_be_signed = !rule.forced
                && (book.assets.is_none() || (rule.from.is_some() && rule.to.is_some()));
            rule.signed = may_be_signed && self.sometimes(Feature::MoveOptions, 60);
            if rule.when.is_none()
                && rule.from.is_some()
                && self.sometimes(Feature::MoveOptions, 50)
            {
                rule.when = Some(if rule.each.is_some() {
                    Condition::HasAmount
                } else {
                    Condition::HasNote
                });
            }
        }
        moves
    }

    pub(super) fn record_type(
        &mut self,
        moves: Vec<Move>,
        readers: &[Org],
        definitions: &Definitions,
    ) -> RecordType {
        let book = moves.first().map(|first| &definitions.books[&first.book]);
        let issues = moves.iter().any(|rule| rule.from.is_none());
        let mut new = RecordType { tally: self.chance(30), ..RecordType::default() };
        new.indexes = self.some_of(strings(["to"]), 20);
        new.keyed.common = self.chance(25);
        new.keyed.fixed = self.fixed_fields();
        if book.map_or_else(|| self.sometimes(Feature::Privacy, 50), |book| book.keeper.is_some()) {
            // A keeper must have the orders that its checks read.
            let keeper = match book {
                Some(book) => book.keeper,
                None => definitions.books["cash"]
                    .keeper
                    .filter(|_| self.sometimes(Feature::References, 75)),
            };
            new.keyed.private = Some(self.privacy(keeper, readers));
        }
        if moves.iter().any(|rule| rule.asset.as_deref() == Some("/lot")) {
            new.keyed.references.insert("lot".into(), "lot".into());
        }
        let can_link =
            |order: &RecordType| order.keyed.private.is_none() || new.keyed.private.is_some();
        // A trade can wait for a payment that waits for an order.
        let target = if definitions.types.contains_key("payment") && self.chance(40) {
            "payment"
        } else {
            "order"
        };
        if !issues
            && self.has(Feature::References)
            && definitions.types.get(target).is_some_and(can_link)
        {
            new.keyed.references.insert("link".into(), target.into());
        }
        if issues && book.is_some_and(|book| book.issue.is_none() && book.assets.is_some()) {
            new.keyed.fixed = strings(["amount"]);
        }
        new.keyed.moves = self.with_move_options(moves, definitions);
        new.policy = self.chance(20).then(|| self.policy(&new));
        new.keyed.amend = self.chance(50).then(|| self.policy(&new));
        new.keyed.cancel = self.chance(40).then(|| self.policy(&new));
        new.checks = self.type_checks(&new);
        if book.is_none() || self.chance(if issues { 20 } else { 85 }) {
            new.keyed.states = Some(self.states(&new));
            new.keyed.common |= new.steps().iter().any(|step| step.is_match);
        }
        new
    }

    pub(super) fn fixed_fields(&mut self) -> Vec<String> {
        self.some_of(strings(["from", "to", "amount"]), 12)
    }

    pub(super) fn privacy(&mut self, keeper: Option<Org>, readers: &[Org]) -> Privacy {
        let mut holders = strings(["/from", "/to"]);
        holders.extend(self.sometimes(Feature::PartyChanges, 60).then(|| "/agent".into()));
        holders.extend(keeper.map(|keeper| keeper.to_string()));
        Privacy {
            holders,
            readers: self
                .some_of(readers.iter().copied().filter(|reader| Some(*reader) != keeper), 90),
        }
    }

    pub(super) fn policy(&mut self, record_type: &RecordType) -> Policy {
        let mut parts = vec![self.signer(record_type), self.signer(record_type)];
        match self.random.u32(..12) {
            0 => Policy::Any { any: parts },
            1 => Policy::All { all: parts },
            2 => Policy::AtLeast {
                at_least: 2,
                of: [parts, vec![self.signer(record_type)]].concat(),
            },
            _ => parts.remove(0),
        }
    }

    /// For a private record, only the signatures of its holders count.
    fn signer(&mut self, record_type: &RecordType) -> Policy {
        let role = self.role();
        let named = match &record_type.keyed.private {
            Some(privacy) => self.pick(privacy.holders.iter().filter_map(|holder| Org::of(holder))),
            None => Some(self.one_of(Org::FOUNDERS)),
        };
        match named.filter(|_| self.chance(35)) {
            Some(organisation) if organisation != Org::Shop && self.chance(12) => {
                Policy::Several { organisation, role: Role::Submitter, count: 2 }
            }
            Some(organisation) => Policy::Member(organisation.member(role)),
            None => {
                Policy::Party { organisation_in: self.one_of(["/from", "/to", "/to"]).into(), role }
            }
        }
    }

    pub(super) fn type_checks(&mut self, record_type: &RecordType) -> Vec<Check> {
        let mut checks: Vec<_> = self.some_of([Check::SmallAmount, Check::NoReduction], 20);
        let has_deadline = self.sometimes(Feature::Deadlines, 10);
        let always = self.chance(70);
        let deadline = if always { Check::BeforeDeadline } else { Check::WithinYear };
        checks.extend(has_deadline.then_some(deadline));
        checks
            .extend(self.sometimes(Feature::Deadlines, 10).then_some(Check::Unexpired { always }));
        if record_type.keyed.references.contains_key("link") && self.chance(30) {
            checks.push(Check::LinkIsNotVoid { always });
        }
        checks
    }

    fn states(&mut self, record_type: &RecordType) -> States {
        let mut states = States { first: strings(["open"]), ..States::default() };
        states.first.extend(self.some_of::<_, Vec<_>>(strings(["held"]), 60));
        let rare = [
            ("open", "done"),
            ("held", "open"),
            ("done", "held"),
            ("done", "void"),
            ("void", "open"),
        ];
        let rare: Vec<_> = self.some_of(rare, 25);
        for (from, to) in
            [("open", "held"), ("held", "done"), ("held", "void")].into_iter().chain(rare)
        {
            states.steps.push(self.step(from, to, record_type));
        }
        if !record_type.keyed.moves.is_empty() {
            states.posted = strings(["done"]);
            states.pending.extend(self.has(Feature::Reservations).then(|| "held".into()));
            if self.has(Feature::Matching) && record_type.keyed.moves[0].from.is_some() {
                states.steps[0].is_match = true;
                states.steps[0].policy.take_if(|_| self.chance(80));
            }
        }
        // A ring cannot reserve, and only the keeper holds all its records.
        let keeper = record_type
            .keyed
            .private
            .iter()
            .flat_map(|privacy| &privacy.holders)
            .find_map(|holder| Org::of(holder));
        if let Some(keeper) =
            keeper.filter(|_| !states.posted.is_empty() && self.sometimes(Feature::Races, 60))
        {
            states.steps.retain(|step| step.from != "open" || step.to != "done");
            let policy = Some(Policy::Member(keeper.member(Role::Submitter)));
            states.steps.push(Step {
                from: "open".into(),
                to: "done".into(),
                policy,
                ..Step::default()
            });
        }
        states
    }

    pub(super) fn step(&mut self, from: &str, to: &str, record_type: &RecordType) -> Step {
        let mut step = Step { from: from.into(), to: to.into(), ..Step::default() };
        step.policy = self.chance(85).then(|| self.policy(record_type));
        step.documents = self.sometimes(Feature::Documents, 40);
        step.fields = self.some_of(strings(["note", "fee", "agent", "to"]), 12);
        let has_dates = record_type.keyed.moves.iter().any(|rule| rule.date.is_some());
        step.fields.extend((has_dates && self.chance(20)).then(|| "day".into()));
        if record_type.keyed.references.contains_key("link")
            && self.chance(if to == "done" { 80 } else { 5 })
        {
            let check = if self.chance(25) { Check::HasLink } else { Check::LinkIsDone };
            step.checks.push(check);
            step.fields.extend((check == Check::HasLink || self.chance(30)).then(|| "link".into()));
        }
        if self.sometimes(Feature::Deadlines, 30) {
            step.checks.push(if to == "void" {
                Check::AfterDeadline
            } else {
                Check::BeforeDeadline
            });
        }
        step
    }
}

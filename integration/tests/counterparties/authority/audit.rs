//! What the audit finds of limits, freezes, forced moves and closings, with the records and without
//! them.

use minidlt_protocol::{
    bookkeeping::BookView,
    day::Day,
    registry::Registry,
    state::{self, Entry, StateError, StateReader, Table, encode_row},
};
use minidlt_simulator::proofs::Prover;

use super::*;

/// Books in which nobody is frozen, and everybody has Fjord's limit.
struct LenientBooks<'a>(&'a dyn StateReader);

impl StateReader for LenientBooks<'_> {
    fn get(&self, table: Table, key: &[u8]) -> std::result::Result<Option<Vec<u8>>, StateError> {
        let Some(memo) = BalanceId::of_key(key).filter(|id| id.control().is_some()) else {
            return self.0.get(table, key);
        };
        let of_fjord =
            state::value(self.0, u64::MAX, &BalanceId { account: "Fjord".into(), ..memo }.key())?;
        Ok(of_fjord.map(|value| encode_row(key, 0, Some(&value))))
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> std::result::Result<Vec<Entry>, StateError> {
        self.0.range(table, from, to, limit)
    }
}

impl Example {
    /// The keeper accepts all that waits, and ignores the closings that this registry lacks.
    fn decide_leniently(&mut self, registry: &Registry) {
        let author = self.node_mut(KEEPER).identity.clone();
        let waiting: Vec<_> = self.network.mempool.undecided().cloned().collect();
        let round = self.books_at(KEEPER, |books| {
            let lenient = Bookkeeping { books: &LenientBooks(books.books), registry, ..*books };
            lenient.decide(&author, waiting.iter().map(|shared| &***shared), self.network.now)
        });
        let draft = round.expect("books").draft.expect("a decision");
        assert_eq!(draft.decision.refused, []);
        let signed = self.network.sign_decision(&author, draft).expect("signed");
        let block = [vec![self.network.verify(&signed).expect("valid")], waiting].concat();
        self.network.commit_block(block, registry.rules).expect("a block");
    }

    /// The reader reports the keeper. So do all auditors once they have only the extracts.
    #[track_caller]
    fn finds_breach_in(&mut self, submission: &Submission) {
        assert!(self.difference_at("Regulator").is_some());
        self.lose_everywhere(&[submission.id]);
        assert_eq!(
            AUDITORS.map(|auditor| self.difference_at(auditor)),
            [Some(DifferenceKind::Rules); 3]
        );
    }

    /// The code of the reader's finding, as a third party verifies it after a further closing.
    fn proven_breach(&mut self) -> String {
        self.close_through("2020-06-30");
        let findings = self
            .books_at("Regulator", |books| books.findings_in(&name("clearing"), &BookView::Whole));
        let finding = findings.expect("books").pop().expect("a finding");
        assert!(!finding.message.contains("-01-"), "{finding}");
        let proof = Prover::new(&self.network)
            .finding_proof(&finding, &self.network.nodes[&name("Regulator")]);
        proof.expect("a proof").verify(&self.network.chain.genesis).expect("valid").breach.code()
    }
}

#[test]
fn cover_is_judged_at_the_end_of_each_run_between_acts_of_the_authority() {
    let start = clearing();
    let registry = &start.network.chain.registry;
    let act = |edit: &str| (KEEPER, edit.to_owned());
    let pay = |sum| ("Harbour", charge(sum, "paid"));
    let with_waiting = |edits: &[(&str, String)]| {
        let mut market = start.clone();
        let mut sent: Vec<_> =
            edits.iter().map(|(author, edit)| market.endorsed(author, edit)).collect();
        (market, sent.remove(0))
    };
    let (mut in_time, _) = with_waiting(&[pay(100), act(FREEZE), act(&notice("limit", 1))]);
    in_time.network.settle().expect("blocks");
    in_time.agrees_on("-100/0");
    let (mut netted, _) = with_waiting(&[pay(150), ("Fjord", refund(50))]);
    netted.decide_leniently(registry);
    netted.agrees_on("-100/0");
    for edits in [
        vec![pay(150), ("Fjord", refund(49))],
        vec![pay(150), act(&notice("limit", 150))],
        vec![pay(150), act(FREEZE), ("Fjord", refund(50))],
    ] {
        let (mut market, payment) = with_waiting(&edits);
        market.decide_leniently(registry);
        market.finds_breach_in(&payment);
    }
}

#[test]
fn payment_from_a_frozen_account_is_found_by_its_owner_and_not_by_the_receiver() {
    let mut market = clearing();
    market.accepts(KEEPER, FREEZE);
    let payment = market.endorsed("Harbour", &charge(1, "paid"));
    market.decide_leniently(&market.network.chain.registry.clone());
    market.finds_breach_in(&payment);
    assert_eq!(market.difference_at("Fjord"), None);
}

#[test]
fn act_without_the_authority_and_future_date_are_found_and_proven() {
    let mut start = clearing();
    start.accepts(KEEPER, &notice("grant", 10));
    start.corrupt_all_nodes();
    for (edit, field, value, code) in [
        (notice("nothing", 5), "kind", "levy", "missing-signature"),
        (notice("nothing", 5), "kind", "limit", "missing-signature"),
        (charge(5, "paid"), "day", "2999-01-01", "date-in-future"),
    ] {
        let mut market = start.clone();
        let valid = market.sign("Harbour", &edit).expect("signed");
        let forged = market.with_field(&valid, field, value);
        market.commit(&forged).expect("no node checks it");
        assert_eq!(market.proven_breach(), code);
        market.finds_breach_in(&forged);
    }
}

#[test]
fn closing_voids_pending_decisions_and_passed_checks() {
    let mut market = clearing();
    let payment = market.endorsed("Harbour", &charge(5, "paid"));
    let before = market.network.chain.registry.clone();
    let held_back = market.decided();
    market.close_through("2020-01-31");
    fails(market.clone().network.commit_block(held_back, before.rules), "does not follow");
    assert!(market.clone().is_refused_by_keeper(&payment));

    market.decide_leniently(&before);
    assert_eq!(market.difference_at("Harbour"), Some(DifferenceKind::Rules));
    assert_eq!(market.proven_breach(), "date-closed");
    market.finds_breach_in(&payment);
}

#[test]
fn joining_holder_checks_the_dates_of_its_own_accounts() {
    let mut market = clearing();
    market.accepts("Harbour", &charge(5, "held"));
    let joining = market
        .endorsed("Harbour Larkspur Depository", "charge {id: C5, to: Larkspur, status: paid}");
    market.close_through("2020-01-31");
    assert!(market.clone().is_refused_by_keeper(&joining));
    // Its extract has the first open day, as if this were an agreed step.
    market.decide_leniently(&market.network.chain.registry.clone());
    assert_eq!(market.difference_at("Larkspur"), Some(DifferenceKind::Rules));
}

#[test]
fn honest_keeper_is_judged_by_the_closings_of_its_time() {
    let mut market = clearing();
    let oldest = market.network.chain.registry.clone();
    let payment = market.accepts("Harbour", &charge(1, "paid"));
    market.accepts("Harbour", &charge(2, "held"));
    let step = market.endorsed(KEEPER, "charge@Harbour {id: C2, status: paid}");
    market.close_through("2020-01-25");
    market.close_through("2020-01-31");
    assert!(!market.is_refused_by_keeper(&step));
    let tomorrow = Day::of(market.network.now).next().to_string();
    let early = market.accepts("Harbour", &charge(4, "paid").replace("2020-01-20", &tomorrow));
    let freeze = market.accepts(KEEPER, FREEZE);
    market.close_through("2020-02-29");

    let mut outdated = market.clone();
    outdated.network.chain.registry = oldest;
    for mut market in [market, outdated] {
        for lost in [vec![], vec![payment.id, step.id, early.id, freeze.id]] {
            market.lose_everywhere(&lost);
            market.agrees_on("-7/0");
            let (_, movements) = market
                .books_at("Harbour", |books| harbours_euros().movements(books.books, 2))
                .expect("read");
            assert_eq!(movements[0].date, "2020-02-01".parse().ok());
        }
    }
}

#[test]
fn keeper_that_nets_lots_made_of_each_other_is_reported() {
    let mut market = super::super::netting::clearing(&[]);
    market.accepts("Baltic", "lot {id: K, to: Baltic, uses: [], status: open}");
    market.accepts("Baltic", "lot {id: L, to: Baltic, input: K, uses: [{used: 1}], status: open}");
    market.accepts("Baltic", "lot {id: K, input: L, uses: [{used: 1}]}");
    for lot in ["K", "L"] {
        market.endorsed(KEEPER, &format!("lot {{id: {lot}, status: settled}}"));
    }
    let mut forgetful = Registry::clone(&market.network.chain.registry);
    forgetful.books.get_mut(&name("goods")).expect("a book").assets = None;
    market.decide_leniently(&forgetful);
    let audit = market.books_at("Regulator", |books| books.audit(&name("goods"))).expect("books");
    assert_eq!(audit.difference.map(|difference| difference.kind), Some(DifferenceKind::Rules));
}

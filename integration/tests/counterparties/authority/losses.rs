//! Controls and value dates in purges, restatements and releases.

use minidlt_protocol::{bookkeeping::Worksheet, decision::KeeperEntry};

use super::*;

const BOTH: &str = "Depository Harbour";

impl Example {
    fn purge_notice(&mut self, record: Hash) -> Result<()> {
        let purge =
            json!({"custody": {"purge": {"record": record, "holders": [KEEPER, "Harbour"]}}});
        self.commit_draft(
            BOTH,
            serde_json::from_value::<Operation>(purge).expect("an operation").into(),
        )
    }

    /// Loses the records of the last decision, and these organisations' extracts. Returns Harbour's
    /// worksheet as text.
    fn lose_last_decision(&mut self, owners: &[&str]) -> String {
        let keeper = name(KEEPER);
        let chain = self.network.chain.clone();
        let number = KeeperEntry::read(&*chain.state, &keeper).expect("an entry").decisions;
        let stored =
            self.network.nodes[&keeper].decision(&keeper, number, &chain).expect("a decision");
        let committed = stored.committed();
        let decision = committed.decision;
        let mut lost = decision.transactions.clone();
        for (roots, (id, _)) in
            decision.extracts.iter().zip(decision.records(committed.entry.transaction, &keeper))
        {
            lost.extend(owners.contains(&roots.organisation.as_str()).then_some(id));
        }
        self.lose_everywhere(&lost);
        let mut sheet = Worksheet::new(name("clearing"), name("Harbour"));
        self.books_at(KEEPER, |books| books.add_lost(&mut sheet, &committed)).expect("a worksheet");
        json!(sheet).to_string()
    }

    fn restate_text(&mut self, worksheet: &str) -> Result<()> {
        let sheet: Worksheet = serde_json::from_str(worksheet).expect("a worksheet");
        let seed = self.network.next_seed();
        let book = &self.network.chain.registry.books[&sheet.book];
        let (decision, contents) = sheet.seal(book, &self.users(KEEPER)[0], &seed).expect("sealed");
        self.commit_draft(BOTH, Draft { contents, ..Operation::Decide(decision.into()).into() })
    }

    fn release_notice(&mut self, record: Hash) {
        self.purge_notice(record).expect("nobody has it");
        let mut sheet = Worksheet::new(name("clearing"), name("Harbour"));
        let (transaction, _) = self.network.chain.transaction(&record).expect("committed");
        let added =
            self.books_at(KEEPER, |books| books.add_release(&mut sheet, transaction, &record));
        added.expect("books").expect("a control");
        self.restate_text(&json!(sheet).to_string()).expect("released");
    }
}

#[test]
fn active_control_cannot_be_purged() {
    let mut market = clearing();
    for (edit, lifting) in
        [(FREEZE, "cancel notice {id: F}"), (&notice("limit", 5), &notice("limit", 0))]
    {
        let active = market.accepts(KEEPER, edit);
        fails(market.purge_notice(active.id), "sets a credit limit or a freeze");
        let lifted = market.accepts(KEEPER, lifting);
        market.purge_notice(lifted.id).expect("purged");
    }
    market.accepts(KEEPER, &notice("grant", 9));
    let levy = market.accepts(KEEPER, &notice("levy", 2));
    market.purge_notice(levy.id).expect("purged");
    for wiped in AUDITORS {
        market.node_mut(wiped).wipe();
        market.network.catch_up().expect("it fetches its contents");
    }
    market.agrees_on("7/0");
}

#[test]
fn lost_freeze_and_limit_are_restated_and_then_lifted() {
    let mut market = clearing();
    market.accepts(KEEPER, &notice("grant", 9));
    let [freeze, limit, _] = [FREEZE, &notice("limit", 60), &notice("levy", 9)]
        .map(|edit| market.endorsed(KEEPER, edit));
    market.network.settle().expect("blocks");
    let sheet = market.lose_last_decision(&["Harbour"]);
    assert!(sheet.contains(r#""control":"freeze""#) && !sheet.contains("\" "), "{sheet}");
    for mistake in [
        sheet.replace(r#""-40""#, r#""40""#),
        sheet.replace(r#""forced":true"#, r#""forced":false"#),
    ] {
        fails(market.restate_text(&mistake), "do not match those of Depository");
    }
    market.restate_text(&sheet).expect("restated");
    market.refuses("Harbour", &charge(1, "paid"), REFUSED);

    market.release_notice(freeze.id);
    market.refuses("Harbour", &charge(61, "paid"), REFUSED);
    market.accepts("Harbour", &charge(1, "paid"));
    market.release_notice(limit.id);
    market.refuses("Harbour", &charge(2, "paid"), REFUSED);
    market.agrees_on("-1/0");
}

#[test]
fn restatement_keeps_the_value_date() {
    let mut market = clearing();
    market.close_through("2019-12-31");
    market.accepts("Harbour", &charge(5, "paid"));
    market.close_through("2020-01-31");
    let mut with_original = market.clone();
    let sheet = market.lose_last_decision(&["Harbour"]);
    let dated = |day| sheet.replace("2020-01-20", day);
    fails(with_original.restate_text(&dated("2020-01-21")), "differ from the original");
    fails(market.restate_text(&dated("2020-01-21")), "do not match those of Fjord");
    fails(market.restate_text(&dated("2019-12-31")), "closed or in the future");

    market.node_mut(KEEPER).is_honest = false;
    market.restate_text(&dated("2019-12-31")).expect("no node checks it");
    assert_eq!(market.difference_at("Harbour"), Some(DifferenceKind::Rules));
    market.node_mut(KEEPER).is_honest = true;
    market.restate_text(&sheet).expect("corrected");
    market.agrees_on("-5/0");
}

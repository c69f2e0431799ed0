//! Private books: what a keeper decides, and what a dishonest keeper, member or proposer can do.

mod absence;
mod corrections;
mod depot;
mod losses;
mod lossy;
mod self_transfers;
mod shortcuts;

use minidlt_protocol::{
    block::{CertifiedBlock, SharedTransaction},
    bookkeeping::{
        BookView,
        DifferenceKind::{Balances, Movements, Rules},
    },
    books::{BalanceId, BalanceOpening, BalanceTree},
    codec,
    decision::{Decision, KeeperEntry},
    genesis,
    mempool::{BlockBudget, Mempool},
    private::{ContentId, CustodyChange, PrivateContent, PrivateRecord, Purge},
    receipt::CertifiedHeader,
    state::{StateError, StateReader},
    statement::{BalanceSpan, CertifiedHead, MAGIC, Part, Source, Subject, Verifier, Writer},
    tagged::check_purge,
    transaction::{Content, Operation, TransactionBytes},
    types::{Hash, Height},
};
use serde_json::{Value, json};

use self::depot::{BUYER, Depot, KEEPER, Node, PEERS, READER, SELLER, depot_genesis, org};
use crate::common::{ADMINS, name};

fn payment(id: &str, amount: u64, status: &str) -> Value {
    json!({"id": id, "from": "Org01", "to": "Org02/client", "amount": amount, "status": status})
}

fn pay(depot: &mut Depot, id: &str, amount: u64) -> SharedTransaction {
    depot.waiting(SELLER, "payment", payment(id, amount, "paid"))
}

#[track_caller]
fn says(text: &str, part: &str) {
    assert!(text.contains(part), "expected {part:?} in {text:?}");
}

#[test]
fn keeper_refuses_an_overdraft_and_each_party_has_only_its_accounts() {
    let mut depot = Depot::new();
    let waiting =
        [("A", 60), ("B", 60), ("C", 40), ("A", 0)].map(|(id, amount)| pay(&mut depot, id, amount));
    let results = depot.settle(&waiting);
    assert_eq!([&results[0], &results[2]], ["ok", "ok"]);
    says(&results[1], "Org04, the keeper of its books, refused it");
    assert!(!results[1].contains("40") && !results[1].contains("EUR"), "{}", results[1]);
    assert!(
        !results[3].contains("keeper") && results[3] != "ok",
        "a conflict is told as one: {}",
        results[3]
    );
    let accounts = |at| ["Org01", "Org02/client", ""].map(|account| depot.has(at, account));
    assert_eq!([KEEPER, READER].map(accounts), [["0/0", "100/0", "100/0"]; 2]);
    assert_eq!(accounts(BUYER), ["0/0", "100/0", "0/0"]);
    let views = [SELLER, READER, KEEPER]
        .map(|at| depot.books(at, |books| books.view(&name("cash")).unwrap()));
    assert_eq!(views, [BookView::Accounts(org(SELLER)), BookView::Whole, BookView::Whole]);
    assert_eq!(depot.differences("cash"), [None; 4]);
}

#[test]
fn holders_refuse_a_payment_without_its_payer() {
    let mut depot = Depot::new();
    let honest = depot.row(BUYER, "payment", payment("A", 60, "paid"));
    let mut unsigned = honest.clone();
    unsigned.private.needs = None;
    assert_eq!(depot.held(SELLER, BUYER, &unsigned), "bad-private-content");
    unsigned.private.consent.as_mut().unwrap().parties.clear();
    assert_eq!(depot.held(SELLER, BUYER, &unsigned), "consent-missing");

    let judged = |private: PrivateRecord| {
        let signers = [ADMINS[BUYER], PEERS[SELLER], PEERS[BUYER], PEERS[KEEPER]];
        depot.food.check(&signers, Operation::Private(private.into())).unwrap_err().to_string()
    };
    says(&judged(honest.private.clone()), "admin of Org01");
    says(
        &judged(PrivateRecord { consent: None, ..honest.private.clone() }),
        "`consent` does not fit",
    );
    let holders = vec![org(SELLER), org(BUYER)];
    says(&judged(PrivateRecord { holders, ..honest.private.clone() }), "Org04 keeps the books");
}

#[test]
fn joining_payer_checks_its_own_consent() {
    let mut depot = Depot::new();
    let own = json!({"id": "A", "from": "Org01", "to": "Org01/a", "amount": 5, "status": "held"});
    let created = depot.waiting(SELLER, "payment", own);
    depot.settle(&[created]);
    let other = json!({"id": "A", "from": "Org02", "to": "Org01", "amount": 0, "status": "held"});
    let mut row = depot.row(SELLER, "payment", other);
    assert_eq!(row.private.joining, [org(BUYER)]);
    // The others have agreed to leave it out.
    row.content.record = Content::from_json(
        &json!({"id": "A", "from": "Org02", "to": "Org01", "amount": 5, "status": "held"}),
    );
    assert_eq!(depot.held(BUYER, SELLER, &row), "consent-missing");
    let joined = depot.waiting(SELLER, "payment", payment("A", 7, "paid"));
    assert_eq!(depot.settle(&[joined]), ["ok"]);
    assert_eq!([depot.has(SELLER, "Org01"), depot.has(BUYER, "Org02/client")], ["93/0", "7/0"]);
    assert_eq!(depot.differences("cash"), [None; 4]);
}

#[test]
fn block_has_a_kept_transaction_only_after_a_current_decision_of_its_keeper() {
    let mut depot = Depot::new();
    let [a, b] = ["A", "B"].map(|id| pay(&mut depot, id, 10));
    let decision = depot.decide(&[a.clone(), b.clone()]).decision;
    let honest = depot.signed(PEERS[KEEPER], &decision);
    let block = |first: &SharedTransaction| vec![first.clone(), a.clone(), b.clone()];
    assert_eq!(depot.judged(&block(&honest)), "ok");
    let plain = depot.food.network.transaction(ADMINS[0], 77);
    let mut strange = decision.clone();
    strange.extracts[1].organisation = org(READER);
    let mut unread = decision.clone();
    unread.extracts[0].readers.clear();
    for (transactions, reason) in [
        (block(&depot.signed(PEERS[KEEPER], &unread)), "its extracts are not"),
        (vec![a.clone()], "must come first"),
        (vec![honest.clone(), a.clone()], "must follow it"),
        (vec![honest.clone(), b.clone(), a.clone()], "must follow it"),
        ([vec![plain], block(&honest)].concat(), "must come first"),
        (block(&depot.signed(PEERS[SELLER], &decision)), "is not the keeper"),
        (block(&depot.signed(ADMINS[KEEPER], &decision)), "only a peer"),
        (
            block(
                &depot.signed(PEERS[KEEPER], &Decision { follows: Hash::ZERO, ..decision.clone() }),
            ),
            "does not follow",
        ),
        (block(&depot.signed(PEERS[KEEPER], &strange)), "its extracts are not"),
    ] {
        says(&depot.judged(&transactions), reason);
    }
    // Another node of the keeper was first.
    let late = depot.signed(PEERS[KEEPER], &depot.decide(std::slice::from_ref(&b)).decision);
    depot.settle(&[a]);
    says(&depot.judged(&[late, b]), "does not follow");
}

#[test]
fn pool_gives_a_decision_only_with_its_transactions() {
    let mut depot = Depot::new();
    let [a, b] = ["A", "B"].map(|id| pay(&mut depot, id, 10));
    let decision = depot.decide(&[a.clone(), b.clone()]).decision;
    let signed = depot.signed(PEERS[KEEPER], &decision);
    let plain = depot.food.network.transaction(ADMINS[0], 77);
    let mut pool = Mempool::default();
    let now = depot.food.ledger.head.created;
    let registry = &depot.food.ledger.registry;
    let picked = |pool: &Mempool| {
        (
            pool.has_work(now, registry),
            pool.pick(BlockBudget::UNLIMITED, now, registry)
                .iter()
                .map(|it| it.id)
                .collect::<Vec<_>>(),
        )
    };
    let after = |last| KeeperEntry { last, ..KeeperEntry::default() }.into();
    pool.set_basis(org(KEEPER), after(decision.follows));
    [&b, &signed].into_iter().for_each(|one| pool.insert(one.clone(), now).unwrap());
    assert_eq!(picked(&pool), (false, vec![]));
    assert!(pool.has_work(b.expires.plus_millis(1), registry), "a block ends the wait");
    [&plain, &a].into_iter().for_each(|one| pool.insert(one.clone(), now).unwrap());
    assert_eq!(picked(&pool), (true, vec![signed.id, a.id, b.id, plain.id]));

    // A false decision must not make an honest proposer's block invalid.
    let false_one = depot.signed(PEERS[KEEPER], &Decision { extracts: vec![], ..decision });
    pool.insert(false_one, now).unwrap();
    assert_eq!((pool.len(), picked(&pool)), (4, (true, vec![plain.id])));
    pool.insert(signed, now).unwrap();
    pool.set_basis(org(KEEPER), after(a.id));
    assert_eq!(picked(&pool).1, [plain.id]);
    pool.drop_stale_decisions(now);
    assert_eq!(pool.len(), 3);
}

#[test]
fn accepted_overdraft_is_found_by_the_payer_and_the_reader() {
    let mut depot = Depot::new();
    let honest = depot.nodes[KEEPER].clone();
    // The keeper decides with books from before the seller had spent its money.
    let spent = pay(&mut depot, "A", 100);
    depot.settle(&[spent]);
    let again = [pay(&mut depot, "B", 100)];
    let real = depot.nodes[KEEPER].books.clone();
    let stale = honest.books.into_iter().filter(|(key, _)| key.starts_with(b"record/"));
    depot.nodes[KEEPER].books.extend(stale);
    let decision = depot.decide(&again);
    depot.nodes[KEEPER].books = real;
    assert_eq!(depot.commit(decision, &again), ["ok"]);
    assert_eq!(depot.differences("cash"), [Some(Rules), None, Some(Rules), Some(Rules)]);
}

#[test]
fn altered_balance_is_found_by_its_owner_and_the_reader() {
    let mut depot = Depot::new();
    let waiting = [pay(&mut depot, "A", 10)];
    let mut draft = depot.decide(&waiting);
    draft.decision.extracts.iter_mut().find(|it| it.organisation == org(BUYER)).unwrap().balances =
        waiting[0].id;
    depot.commit(draft, &waiting);
    assert_eq!(depot.differences("cash"), [None, Some(Balances), Some(Balances), Some(Balances)]);
    assert_eq!(depot.has(BUYER, "Org02/client"), "10/0", "it keeps what the records say");
}

#[test]
fn skipped_transaction_is_found_by_both_parties_and_the_reader() {
    let mut depot = Depot::new();
    let waiting = ["A", "B"].map(|id| pay(&mut depot, id, 10));
    let mut draft = depot.decide(&waiting[..1]);
    draft.decision.transactions.push(waiting[1].id);
    assert_eq!(depot.commit(draft, &waiting), ["ok", "ok"]);
    assert_eq!(depot.differences("cash"), [Some(Movements); 4]);
}

fn purge(depot: &mut Depot, transaction: &SharedTransaction) -> String {
    let holders = transaction.holders().unwrap().to_vec();
    let signers = (0..4)
        .filter(|at| holders.contains(&org(*at)))
        .flat_map(|at| [ADMINS[at], PEERS[at]])
        .collect::<Vec<_>>();
    let operation =
        Operation::Custody(CustodyChange::Purge(Purge { record: transaction.id, holders }).into());
    let signed = depot.food.network.shared(&depot.food.sign(&signers, operation));
    depot.food.block_of(&[signed]).remove(0)
}

#[test]
fn invoice_is_issued_once_whoever_holds_it_and_also_after_its_purge() {
    let mut depot = Depot::new();
    let invoice = |to: &str| json!({"id": "INV-17", "from": "Org01", "to": to});
    let both = ["Org02", "Org03"].map(|to| depot.waiting(SELLER, "invoice", invoice(to)));
    let results = depot.settle(&both);
    assert_eq!(results[0], "ok");
    says(&results[1], "refused it");
    assert_eq!(purge(&mut depot, &both[0]), "ok");
    depot.destroy(both[0].id);
    depot.nodes[KEEPER].books.clear();
    depot.follow(KEEPER);
    let again = depot.waiting(SELLER, "invoice", invoice("Org03"));
    says(&depot.settle(&[again])[0], "refused it");
}

#[test]
fn purge_needs_a_current_revision_that_reserves_nothing_and_books_are_rebuilt_without_it() {
    let mut depot = Depot::new();
    let held = depot.waiting(SELLER, "payment", payment("SECRET-KEY", 30, "held"));
    depot.settle(std::slice::from_ref(&held));
    let endorsed = |depot: &Depot, one: &SharedTransaction| {
        let private = &one.private_records()[0];
        let ledger = &depot.food.ledger;
        let content =
            depot.nodes[SELLER].contents.get(&ContentId { record: one.id, root: private.root });
        check_purge(private, content, &*ledger.state, &ledger.registry)
            .unwrap()
            .map_or_else(|it| it.to_string(), |()| "ok".into())
    };
    says(&endorsed(&depot, &held), "reserves an amount");
    let paid = pay(&mut depot, "SECRET-KEY", 30);
    depot.settle(std::slice::from_ref(&paid));
    says(&purge(&mut depot, &held), "its current revision");
    assert_eq!(endorsed(&depot, &paid), "ok");

    let amendment = pay(&mut depot, "SECRET-KEY", 31);
    let under_way =
        depot.signed(PEERS[KEEPER], &depot.decide(std::slice::from_ref(&amendment)).decision);
    assert_eq!(purge(&mut depot, &paid), "ok");
    says(&depot.judged(&[under_way, amendment.clone()]), "does not follow");
    [held.id, paid.id, amendment.id].into_iter().for_each(|id| depot.destroy(id));
    for at in [SELLER, READER, KEEPER] {
        let before = std::mem::take(&mut depot.nodes[at].books);
        depot.follow(at);
        let Node { books, contents, .. } = &depot.nodes[at];
        assert!(
            books
                .iter()
                .filter(|(key, _)| !key.starts_with(b"audit/"))
                .all(|(key, value)| before[key] == *value)
        );
        assert_eq!((books.len(), depot.has(at, "Org01")), (before.len(), "70/0".into()));
        assert_eq!(depot.books(at, |books| books.audit(&name("cash")).unwrap().from_extracts), 2);
        let stored = [
            codec::encode(&contents.values().collect::<Vec<_>>()),
            books.values().flatten().flatten().copied().collect::<Vec<_>>(),
        ];
        assert!(!stored.concat().windows(10).any(|bytes| bytes == b"SECRET-KEY"));
    }
    assert_eq!(depot.differences("cash"), [None; 4]);
}

#[test]
fn reader_that_is_a_party_keeps_the_whole_book() {
    let mut depot = Depot::new();
    let held = depot.waiting(SELLER, "payment", payment("A", 5, "held"));
    depot.settle(&[held]);
    let to_reader =
        json!({"id": "A", "from": "Org01", "to": "Org03", "amount": 7, "status": "paid"});
    let joined = depot.waiting(SELLER, "payment", to_reader);
    assert_eq!(depot.settle(&[joined]), ["ok"]);
    assert_eq!(depot.books(READER, |books| books.view(&name("cash")).unwrap()), BookView::Whole);
    assert_eq!(["Org01", "Org03"].map(|account| depot.has(READER, account)), ["93/0", "7/0"]);
    assert_eq!(depot.differences("cash"), [None; 4]);
}

#[test]
fn purge_of_one_record_does_not_hide_the_rest_of_its_decision() {
    let mut depot = Depot::new();
    let decoy = depot.waiting(KEEPER, "deposit", json!({"id": "X", "to": "Org04", "amount": 0}));
    let waiting = [decoy.clone(), pay(&mut depot, "A", 10), pay(&mut depot, "B", 10)];
    let mut draft = depot.decide(&waiting[..2]);
    draft.decision.transactions.push(waiting[2].id);
    depot.commit(draft, &waiting);
    assert_eq!(purge(&mut depot, &decoy), "ok");
    depot.destroy(decoy.id);
    depot.nodes[READER].books.clear();
    depot.follow(READER);
    let audit = depot.books(READER, |books| books.audit(&name("cash")).unwrap());
    assert_eq!((audit.from_extracts, audit.difference.map(|it| it.kind)), (1, Some(Movements)));
}

struct Prover<'a>(&'a Depot, usize);

impl Source for Prover<'_> {
    fn state(&self) -> &dyn StateReader {
        &*self.0.food.ledger.state
    }

    fn books(&self) -> &dyn StateReader {
        &self.0.nodes[self.1]
    }

    fn head(&self) -> Result<Option<CertifiedHead>, StateError> {
        let food = &self.0.food;
        let CertifiedBlock { block, certificate } = self.0.food.chain.last().unwrap().clone();
        let header = CertifiedHeader::new(
            &food.network.id,
            block.header,
            certificate,
            &food.network.validators,
        );
        Ok(Some(CertifiedHead {
            network: food.network.id,
            voter_changes: vec![],
            header,
            version: food.ledger.head.certified_version,
        }))
    }

    fn transaction(&self, _: Height, _: u32) -> Result<Option<TransactionBytes>, StateError> {
        Ok(None)
    }

    fn content(&self, _: &Hash, _: &PrivateRecord) -> Result<Option<PrivateContent>, StateError> {
        Ok(None)
    }
}

fn opening(depot: &Depot, id: &BalanceId) -> BalanceOpening {
    BalanceTree { reader: &depot.nodes[SELLER], book: &id.book, organisation: &org(SELLER) }
        .open(id)
        .unwrap()
        .unwrap()
        .0
}

fn verified(depot: &Depot, bytes: &[u8]) -> Result<String, String> {
    let mut verifier = Verifier::new(depot.food.network.genesis.clone());
    let summary = verifier
        .read_lines(bytes, drop)
        .and_then(|()| verifier.finish())
        .map_err(|it| it.to_string())?;
    let Subject::Balance(of) = summary.subject else { panic!("{summary}") };
    Ok(format!("{} after {}, by {}", of.closing.balance, of.movements, of.keeper.unwrap()))
}

#[test]
fn party_proves_a_past_balance_and_nothing_else() {
    let mut depot = Depot::new();
    let mut times = Vec::new();
    for account in ["Org02", "Org01/hidden-1", "Org01/hidden-2", "Org01/hidden-3", "Org01/hidden-4"]
    {
        let record =
            json!({"id": account, "from": "Org01", "to": account, "amount": 10, "status": "paid"});
        let waiting = depot.waiting(SELLER, "payment", record);
        depot.settle(&[waiting]);
        times.push(depot.food.ledger.head.created);
    }
    depot.food.block(vec![]);
    let prove = |account: &str, since, at| {
        let span = BalanceSpan {
            book: name("cash"),
            account: account.into(),
            asset: "EUR".into(),
            since,
            at,
        };
        let source = Prover(&depot, SELLER);
        let mut writer = Writer::private_balance(
            &source,
            span.clone(),
            &org(KEEPER),
            opening(&depot, &span.id()),
        )
        .unwrap();
        writer.next(&source, usize::MAX).unwrap()
    };
    let past = prove("Org01", None, Some(times[1]));
    assert_eq!(verified(&depot, &past).unwrap(), "80 after 0, by Org04");
    assert!(!past.windows(6).any(|bytes| bytes == b"hidden"));
    assert_eq!(
        verified(&depot, &prove("Org01", Some(times[2]), None)).unwrap(),
        "50 after 3, by Org04"
    );
    assert_eq!(
        verified(&depot, &prove("Org01/hidden-4", None, None)).unwrap(),
        "10 after 0, by Org04"
    );

    let mut parts = Vec::<Part>::new();
    let mut rest = &past[MAGIC.len()..];
    while let Some((size, after)) = rest.split_first_chunk() {
        let (part, after) = after.split_at(u32::from_be_bytes(*size) as usize);
        parts.push(codec::decode(part, part.len()).unwrap());
        rest = after;
    }
    for forgery in 0..5 {
        let mut parts = parts.clone();
        let Part::Balance(proof) = &mut parts[1] else { panic!("the second part") };
        let private = proof.private.as_mut().unwrap();
        match forgery {
            0 => proof.span.account = "Org01/hidden-1".into(),
            1 => {
                private.opening.leaf.postings[0].1.balance = 1_000_u64.to_string().parse().unwrap()
            }
            2 => private.decision.created = times[0],
            3 => private.opening.index += 8,
            _ => proof.private = None,
        }
        let bytes = [MAGIC.to_vec(), parts.iter().flat_map(Part::to_bytes).collect()].concat();
        says(&verified(&depot, &bytes).unwrap_err(), "its balance is not that of this account");
    }
}

#[test]
fn type_and_book_agree_on_privacy_and_keeper() {
    for (pointer, value, reason) in [
        ("/books/cash/keeper", Value::Null, "would reveal what a private type moves"),
        ("/books/cash/keeper", json!("Nobody"), "which is no organisation"),
        ("/books/cash/keeper", json!("Org02"), "add it to 'holders'"),
        ("/record_types/payment/keyed/private", Value::Null, "only a type with 'private'"),
    ] {
        let mut changed = json!(depot_genesis());
        let (parent, field) = pointer.rsplit_once('/').unwrap();
        let parent = changed.pointer_mut(parent).unwrap().as_object_mut().unwrap();
        parent.remove(field);
        parent.extend((!value.is_null()).then(|| (field.to_owned(), value)));
        says(
            &genesis::check(&serde_json::from_value(changed).unwrap()).unwrap_err().to_string(),
            reason,
        );
    }
}

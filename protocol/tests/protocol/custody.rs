//! Changes of who holds a private record, as they are executed: against the record on the ledger.

use std::sync::Arc;

use minidlt_protocol::{
    contract::{CommittedTransaction, Engine},
    private::{CustodyChange, PrivateRecord, Purge, Share},
    state::{self, ExecutionResult},
    transaction::{Body, Operation, SignedTransaction, TransactionBytes},
    types::{Hash, Height},
};

use crate::common::{ADMIN, BROKER, Network, TRADER, header_after, key, name};

const ROOT: Hash = Hash::from_bytes([7; 32]);

#[test]
fn change_of_custody_fails_unless_it_fits_a_record_that_is_on_the_ledger() {
    let network = Network::bft();
    let mut ledger = network.ledger();
    let holders = vec![name("Org01"), name("Org03")];
    let private = PrivateRecord::new(ROOT, holders.clone());
    let sign = |(author, seed): (&str, u8), operation| {
        SignedTransaction::sign(&Body { operation, ..network.body(author, 1) }, &key(seed))
    };
    let private = TransactionBytes::from(&sign(TRADER, Operation::Private(private.into())));
    let id = |n| Hash::from_bytes([n; 32]);
    // The third one is in a later block, which a node has when it checks its whole ledger.
    let found = [
        (1, 0, private.clone()),
        (2, 0, network.transaction(TRADER, 1).bytes.clone()),
        (3, 1, private),
    ];
    for (n, height, transaction) in found {
        let committed = CommittedTransaction {
            height: Height::new(height),
            position: 0,
            created: ledger.head.created,
            transaction,
            is_ok: true,
        };
        Arc::make_mut(&mut ledger.state).1.insert(id(n), committed);
    }
    let outcome = |author, change: CustodyChange| {
        let transaction = network.shared(&sign(author, Operation::Custody(change.into())));
        let header = header_after(&ledger.head, ledger.head.created);
        let given = [&**transaction].into_iter();
        let done = state::execute(
            &ledger.state,
            &ledger.registry,
            &ledger.head,
            &header,
            given,
            &Engine::default(),
        );
        match done.expect("it executes").outcomes.remove(0).readable() {
            ExecutionResult::Ok => String::new(),
            ExecutionResult::Failed { reason } => reason,
            other @ ExecutionResult::Returned(_) => panic!("{other:?}"),
        }
    };
    let share = |record, root| {
        CustodyChange::Share(Share { record: id(record), root, with: name("Org02") })
    };
    assert_eq!(outcome(TRADER, share(1, ROOT)), "");
    assert_eq!(outcome(TRADER, share(1, Hash::ZERO)), "the record has another root");
    assert_eq!(
        outcome(BROKER, share(1, ROOT)),
        "only organisations that the record names as holders can do this"
    );
    for none in [2, 3, 4] {
        assert_eq!(outcome(TRADER, share(none, ROOT)), "there is no such private record", "{none}");
    }
    let known = CustodyChange::Share(Share { record: id(1), root: ROOT, with: name("Org03") });
    assert_eq!(outcome(TRADER, known), "the organisation holds the record already");
    let purge = |holders| CustodyChange::Purge(Purge { record: id(1), holders });
    assert_eq!(outcome(ADMIN, purge(holders)), "");
    assert_eq!(outcome(ADMIN, purge(vec![name("Org01")])), "the record has other holders");
}

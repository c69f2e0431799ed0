//! Withdrawals on the ledger: who may withdraw what, and which of a withdrawal and its transaction
//! wins.

use minidlt_protocol::{
    block::{DecidedBlock, SharedTransaction, check_against_state},
    genesis::Genesis,
    mempool::{BlockBudget, Mempool},
    proposals::{Outcome, Proposal},
    state::ExecutionResult,
    transaction::{Body, SignedTransaction},
    types::RulesVersion,
    vote::ConsensusMode,
};
use serde_json::{Value, json};

use crate::common::{
    ADMIN, ADMINS, AUDITOR, BROKER, Ledger, NOW, Network, TRADER, genesis, identity, key,
};

type Member = (&'static str, u8);
const PEER: Member = ("node1@Org02", 2);

struct Market {
    network: Network,
    ledger: Ledger,
}

impl Market {
    fn new(rules: RulesVersion) -> Self {
        let sellers = json!({
            "any": [
                {"organisation": "Org02", "role": "submitter"},
                {"organisation": "Org03", "role": "admin"},
            ],
        });
        let types = json!({
            "order": {"schema": true, "policy": sellers},
            "lot": {"schema": true, "keyed": {"key": ["lot"]}},
        });
        let record_types = serde_json::from_value(types).expect("types");
        let network = Network::of(Genesis { rules, record_types, ..genesis(ConsensusMode::Bft) });
        Self { ledger: network.ledger(), network }
    }

    fn signed(&self, author: Member, operation: Value, endorsers: &[Member]) -> SharedTransaction {
        let operation = serde_json::from_value(operation).expect("an operation");
        let mut signed = SignedTransaction::sign(
            &Body { operation, ..self.network.body(author.0, 1) },
            &key(author.1),
        );
        endorsers
            .iter()
            .for_each(|(endorser, seed)| self.network.endorse(&mut signed, endorser, *seed));
        self.network.shared(&signed)
    }

    /// Always the same order of the trader. The broker or the admin of Org03 must sign it.
    fn order(&self, endorsers: &[Member]) -> SharedTransaction {
        self.signed(TRADER, json!({"record": {"type": "order", "contents": [{}]}}), endorsers)
    }

    fn withdrawal(&self, by: Member, of: Member) -> SharedTransaction {
        self.signed(
            by,
            json!({"withdraw": {"proposal": self.order(&[]).id, "user": identity(of.0)}}),
            &[],
        )
    }

    /// Checks a block that all validators have signed.
    fn check(&self, transactions: &[SharedTransaction]) -> Result<DecidedBlock, String> {
        let Ledger { head, state, registry, .. } = &self.ledger;
        check_against_state(transactions, state, registry)
            .expect("read")
            .map_err(|error| error.to_string())?;
        let certified = self.network.certified(head, transactions, &[0, 1, 2, 3]);
        DecidedBlock::certified(certified, &self.network.id, head, registry)
            .map_err(|error| error.to_string())
    }

    fn commit(&mut self, transactions: &[SharedTransaction]) -> Vec<ExecutionResult> {
        self.ledger.execute(&self.check(transactions).expect("a valid block")).outcomes
    }
}

#[test]
fn withdrawal_voids_the_same_signatures_in_its_own_block_and_in_later_ones() {
    let cases: [(Member, Member, &[Member], Option<Member>); 9] = [
        (TRADER, TRADER, &[BROKER], Some(TRADER)),
        (ADMIN, TRADER, &[BROKER], Some(TRADER)),
        (BROKER, BROKER, &[BROKER], Some(BROKER)),
        (ADMINS[1], ADMINS[1], &[BROKER], Some(BROKER)),
        // Neither a colleague's signature, nor a node's.
        (BROKER, BROKER, &[ADMINS[1], ADMINS[2]], None),
        (ADMINS[1], BROKER, &[PEER, ADMINS[2]], None),
        // Whoever is not needed stops only the copy with that endorsement, and the id is not used
        // up.
        (ADMINS[3], ADMINS[3], &[BROKER, ADMINS[3]], Some(ADMINS[3])),
        (ADMINS[3], ADMINS[3], &[BROKER], None),
        (BROKER, BROKER, &[ADMINS[2]], None),
    ];
    for (by, of, endorsers, void) in cases {
        let mut market = Market::new(RulesVersion::LATEST);
        let both = [market.withdrawal(by, of), market.order(endorsers)];
        let mut pool = Mempool::default();
        both.iter().for_each(|one| pool.insert(one.clone(), NOW).unwrap());
        assert_eq!(
            pool.pick(BlockBudget::UNLIMITED, NOW, &market.ledger.registry),
            both[..if void.is_some() { 1 } else { 2 }]
        );
        let together = market.check(&both);
        assert_eq!(market.commit(&both[..1]), [ExecutionResult::Ok]);
        for verdict in [together, market.check(&both[1..])] {
            match (verdict.err(), void) {
                (Some(said), Some((void, _))) => {
                    assert!(said.contains(&format!("the signature of {void}")), "{said}")
                }
                other => assert_eq!(other, (None, None), "{by:?}, {endorsers:?}"),
            }
        }
        assert!(
            market.check(&[market.order(&[])]).is_err(),
            "stripped, it is invalid and not failed"
        );
    }
}

#[test]
fn withdrawal_fails_only_after_its_transaction_took_effect() {
    let mut market = Market::new(RulesVersion::LATEST);
    let late =
        ExecutionResult::Failed { reason: r#"{"code":"late-withdrawal","height":"1"}"#.into() };
    assert_eq!(
        market.commit(&[market.order(&[BROKER]), market.withdrawal(TRADER, TRADER)])[1],
        late
    );
    assert_eq!(market.commit(&[market.withdrawal(ADMIN, TRADER)]), [late]);
    assert_eq!(market.ledger.head.state_version, 0);

    // One that is on the ledger as failed can still be replaced.
    let lot = |kg: u8| {
        market.signed(
            TRADER,
            json!({"revise": [{"type": "lot", "content": {"lot": "L-1", "kg": kg}}]}),
            &[],
        )
    };
    let withdrawal = |by| {
        market.signed(
            by,
            json!({"withdraw": {"proposal": lot(2).id, "user": identity(TRADER.0)}}),
            &[],
        )
    };
    let first = [lot(1), lot(2), withdrawal(TRADER)];
    let second = [withdrawal(ADMIN)];
    assert_eq!(
        market.commit(&first).iter().map(ExecutionResult::is_ok).collect::<Vec<_>>(),
        [true, false, true]
    );
    assert_eq!(market.commit(&second), [ExecutionResult::Ok]);
}

#[test]
fn withdrawal_is_for_the_signer_and_the_signers_admins_from_rules_4_on() {
    for rules in [RulesVersion::FOURTH, RulesVersion::LATEST] {
        let market = Market::new(rules);
        let earlier = Market::new(RulesVersion::THIRD);
        let of_trader =
            json!({"withdraw": {"proposal": market.order(&[]).id, "user": identity(TRADER.0)}});
        for (market, withdrawal, reason) in [
            (
                &market,
                market.signed(ADMINS[1], of_trader, &ADMINS[2..]),
                "only trader@Org01 and admins of Org01",
            ),
            (&market, market.withdrawal(TRADER, ADMIN), "only admin@Org01 and admins of Org01"),
            (&market, market.withdrawal(ADMINS[1], PEER), "is not a user"),
            (&market, market.withdrawal(AUDITOR, AUDITOR), "role"),
            (&earlier, earlier.withdrawal(TRADER, TRADER), "from version 4 of the rules on"),
        ] {
            let said = market.check(&[withdrawal]).unwrap_err();
            assert!(said.contains(reason), "{said}");
        }
    }
}

#[test]
fn withdrawal_of_a_user_does_not_undo_that_of_an_admin() {
    let mut market = Market::new(RulesVersion::LATEST);
    market.commit(&[market.withdrawal(ADMINS[1], ADMINS[1]), market.withdrawal(BROKER, BROKER)]);
    assert!(
        market
            .check(&[market.order(&[ADMINS[1], ADMINS[2]])])
            .unwrap_err()
            .contains("was withdrawn")
    );
}

#[test]
fn proposal_follows_the_withdrawals_on_the_ledger() {
    let mut market = Market::new(RulesVersion::LATEST);
    let registry = market.ledger.registry.clone();
    let proposal = Proposal::new(market.order(&[]), &registry).unwrap();
    let mut proposal = proposal.endorsed(&market.order(&[BROKER]).endorsements, &registry).unwrap();
    assert!(proposal.is_complete());
    let replaced = json!({
        "withdraw": {"proposal": proposal.id(), "user": identity(TRADER.0), "replaced": true},
    });
    for (withdrawal, outcome) in [
        (market.withdrawal(BROKER, BROKER), None),
        (market.signed(TRADER, replaced, &[]), Some(Outcome::Replaced)),
        (market.withdrawal(ADMIN, TRADER), Some(Outcome::Withdrawn)),
    ] {
        assert!(
            proposal.after_withdrawals(&market.ledger.state, &registry, NOW).unwrap().is_none()
        );
        market.commit(&[withdrawal]);
        proposal =
            proposal.after_withdrawals(&market.ledger.state, &registry, NOW).unwrap().unwrap();
        assert_eq!((proposal.outcome(), proposal.endorsers().count()), (outcome, 0));
    }
}

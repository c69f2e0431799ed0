//! Blocks with several changes: their effect, and when it begins.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    block::{self, Block, CertifiedBlock},
    crypto::SecretKey,
    genesis::Genesis,
    governance::{Change, ChangeNode, ChangeUser},
    registry::{MemberStatus, Role},
    state::ExecutionResult,
    transaction::{Body, Operation, Refusal, SignedTransaction, Transaction, TransactionBytes},
    types::{Identity, Round, RulesVersion},
    vote::{Certificate, CommitSignature, ConsensusMode, Phase, Vote},
};

use super::{change_node, change_user, enrol, governed_genesis, public};
use crate::common::{ADMIN, ADMINS, Ledger, Network, TRADER, identity, key, node, node_key};

/// A chain of blocks with changes of the registry.
pub struct Run {
    pub network: Network,
    pub ledger: Ledger,
    pub chain: Vec<CertifiedBlock>,
    /// By which its blocks are made.
    pub rules: RulesVersion,
    nonce: u64,
}

impl Run {
    pub fn new(consensus: ConsensusMode) -> Self {
        Self::of(Genesis { consensus, ..governed_genesis() })
    }

    pub fn under(rules: RulesVersion) -> Self {
        Self::of(Genesis { rules, ..governed_genesis() })
    }

    fn of(genesis: Genesis) -> Self {
        let rules = genesis.rules;
        let network = Network::of(genesis);
        let ledger = network.ledger();
        Self { network, ledger, chain: Vec::new(), rules, nonce: 0 }
    }

    pub fn sign(&mut self, change: Change, signers: &[(&str, u8)]) -> SignedTransaction {
        self.nonce += 1;
        let (author, endorsers) = signers.split_first().unwrap();
        let operation = Operation::Change(change.into());
        let created = self.ledger.head.created;
        let expires = created.plus_millis(60_000);
        let body = Body { operation, created, expires, ..self.network.body(author.0, self.nonce) };
        let mut signed = SignedTransaction::sign(&body, &key(author.1));
        endorsers.iter().for_each(|(who, seed)| self.network.endorse(&mut signed, who, *seed));
        signed
    }

    /// Commits these transactions, also if they fail. The validators of the height certify the
    /// block with `keys`.
    pub fn commit(
        &mut self,
        signed: &[SignedTransaction],
        keys: &BTreeMap<Identity, SecretKey>,
    ) -> Vec<ExecutionResult> {
        let height = self.ledger.head.height.next();
        let validators = self.ledger.registry.validators_at(height).clone();
        let proposer = validators.proposer(height, Round::ZERO).unwrap().identity.clone();
        let created = self.ledger.head.created.plus_millis(1_000);
        let shared = |signed: &SignedTransaction| {
            let parsed =
                Transaction::parse(TransactionBytes::from(signed), &self.network.id).unwrap();
            Arc::new(parsed.verify(&self.ledger.registry).unwrap())
        };
        let shared: Vec<_> = signed.iter().map(shared).collect();
        let header =
            block::build(&self.ledger.head, self.rules, Round::ZERO, proposer, created, &shared)
                .header;
        let block = header.hash(&self.network.id);
        let digest =
            Vote { phase: Phase::Precommit, height, round: Round::ZERO, block: Some(block) };
        let digest = digest.statement(&self.network.id);
        let signatures = validators.as_slice().iter().map(|voter| {
            let signature = keys[&voter.identity].sign(&digest);
            CommitSignature { voter: voter.identity.clone(), signature }
        });
        let certificate =
            Certificate { height, round: Round::ZERO, block, signatures: signatures.collect() };
        let transactions = shared.iter().map(|transaction| transaction.bytes.clone()).collect();
        let certified = CertifiedBlock { block: Block { header, transactions }, certificate };
        let outcomes = self.ledger.take(&self.network, &certified).outcomes;
        self.chain.push(certified);
        outcomes
    }
}

pub fn voters_keys() -> BTreeMap<Identity, SecretKey> {
    (0..4).map(|at| (node(at), node_key(at))).chain([(identity("node4@Org05"), key(90))]).collect()
}

/// Why a transaction failed, in English.
pub fn failed(outcome: &ExecutionResult) -> String {
    match outcome.clone().readable() {
        ExecutionResult::Failed { reason } => reason,
        other => panic!("it took effect: {other:?}"),
    }
}

#[test]
fn first_of_two_conflicting_changes_wins() {
    let mut run = Run::new(ConsensusMode::Bft);
    let roles = |role| ChangeUser { roles: Some([role].into()), ..change_user(TRADER.0, 0) };
    let both = [Role::Auditor, Role::Submitter]
        .map(|role| run.sign(Change::ChangeUser(roles(role)), &ADMINS[..1]));
    let twice =
        [51, 52].map(|seed| run.sign(enrol("new@Org01", seed, &[Role::Submitter]), &ADMINS[..1]));
    // Enrols another admin, who takes a role from the first one below.
    let second = run.sign(enrol("boss@Org01", 53, &[Role::Admin, Role::UserInvoker]), &ADMINS[..1]);
    let list: Vec<_> = [&both[..1], &twice[..], &[second]].concat();
    // Only one of the two changes of roles is in this block; the other follows in the next one.
    let outcomes = run.commit(&list, &voters_keys());
    assert_eq!(
        (&outcomes[0], &outcomes[1], &outcomes[3]),
        (&ExecutionResult::Ok, &ExecutionResult::Ok, &ExecutionResult::Ok)
    );
    assert_eq!(
        failed(&outcomes[2]),
        "user/new@Org01 is there already; a name is never given twice, not even after a revocation"
    );
    let outcomes = run.commit(&both[1..], &voters_keys());
    assert_eq!(
        failed(&outcomes[0]),
        "user/trader@Org01 has revision 1 by now, this is a change of revision 0; look at it and \
         sign anew"
    );
    let off = ChangeUser { roles: Some([Role::Submitter].into()), ..change_user(ADMIN.0, 0) };
    let off = run.sign(Change::ChangeUser(off), &[("boss@Org01", 53)]);
    let late = run.sign(enrol("late@Org01", 54, &[Role::Submitter]), &ADMINS[..1]);
    let outcomes = run.commit(&[off, late], &voters_keys());
    assert_eq!(outcomes[0], ExecutionResult::Ok);
    assert!(failed(&outcomes[1]).contains("has none of the roles"), "{outcomes:?}");
}

/// Who votes at a height far ahead may still change, and so may its key. A node that verifies the
/// evidence after the change must come to the same result as one that did before.
#[test]
fn evidence_about_a_later_height_is_refused_once_the_key_was_replaced() {
    let mut run = Run::new(ConsensusMode::Bft);
    let early = run.network.accusing(TRADER, 1_000, run.network.lie(3, 100));
    let parsed = || Transaction::parse(TransactionBytes::from(&early), &run.network.id).unwrap();
    let held = parsed().verify(&run.ledger.registry).expect("by the key of now");
    assert_eq!(held.check_rules(&run.ledger.registry), Ok(()));
    let again = parsed();
    let rotate = ChangeNode { public_key: Some(public(70)), ..change_node(node(3), 0) };
    let rotate = run.sign(Change::ChangeNode(rotate), &[ADMINS[3]]);
    assert_eq!(run.commit(&[rotate], &voters_keys()), [ExecutionResult::Ok]);
    let now = &run.ledger.registry;
    assert!(matches!(again.verify(now), Err(Refusal::BadEvidence(_))));
    assert_eq!(held.check_rules(now), Err(Refusal::KeyReplaced(node(3))));
}

#[test]
fn enrolled_user_may_submit_in_the_next_block_until_revoked() {
    let mut run = Run::new(ConsensusMode::Bft);
    let record = |run: &Run, who: &str, seed: u8, nonce: u64| {
        let created = run.ledger.head.created;
        let body =
            Body { created, expires: created.plus_millis(60_000), ..run.network.body(who, nonce) };
        let signed = SignedTransaction::sign(&body, &key(seed));
        Transaction::parse(TransactionBytes::from(&signed), &run.network.id).unwrap()
    };
    let early = record(&run, "new@Org01", 50, 1_000);
    let unknown = Err(Refusal::UnknownAuthor(identity("new@Org01")));
    assert_eq!(early.authorise(&run.ledger.registry, None), unknown);
    let enrolment = run.sign(enrol("new@Org01", 50, &[Role::Submitter]), &ADMINS[..1]);
    run.commit(&[enrolment], &voters_keys());
    let held = early.verify(&run.ledger.registry).expect("it is enrolled now");
    assert_eq!(held.authorise(&run.ledger.registry, Some(&node(0))), Ok(()));

    // After a key was replaced, signatures with the former key are not valid.
    let rotate = ChangeUser { public_key: Some(public(51)), ..change_user("new@Org01", 0) };
    let rotate = run.sign(Change::ChangeUser(rotate), &ADMINS[..1]);
    run.commit(&[rotate], &voters_keys());
    assert_eq!(
        held.check_keys(&run.ledger.registry),
        Err(Refusal::KeyReplaced(identity("new@Org01")))
    );
    let list = [Arc::new(held)];
    let header = run.network.certified(&run.ledger.head, &list, &[]).block.header;
    let refused = header.check_transactions(list.iter().map(|t| &***t), &run.ledger.registry);
    assert!(refused.unwrap_err().to_string().contains("was replaced"));

    let revoke =
        ChangeUser { standing: Some(MemberStatus::Revoked), ..change_user("new@Org01", 1) };
    let revoke = run.sign(Change::ChangeUser(revoke), &ADMINS[..1]);
    run.commit(&[revoke], &voters_keys());
    let late = record(&run, "new@Org01", 51, 1_001);
    assert_eq!(late.authorise(&run.ledger.registry, None), unknown);
}

//! Invalid blocks from the Byzantine node when it is the proposer. It also proposes valid blocks in
//! the same way, and these are committed. So an invalid block fails only because of its fault.

use std::{collections::BTreeSet, iter, time::Duration};

use minidlt_integration::{Author, Cluster, Delivery, Route, now, until};
use minidlt_protocol::{
    block::CompactBlock,
    codec,
    consensus::{ConsensusMessage, PolkaCertificate},
    crypto::SecretKey,
    governance::{Change, ChangeUser, RemoveOrganisation},
    limits::{CLOCK_WINDOW_MILLIS, MAX_BLOCK_TRANSACTIONS},
    merkle,
    message::{ConsensusContent, Content, PoolContent, SyncContent},
    receipt::CertifiedHeader,
    registry::MemberStatus,
    transaction::{Body, Operation, SignedTransaction, TransactionBytes, id_of, open},
    types::{Hash, Height, Identity, Round, Timestamp},
    vote::{CommitSignature, Phase, Proposal, Vote},
};
use serde_json::json;

use super::{
    BYZANTINE, HONEST,
    counts::Counts,
    honest_three,
    node::{ByzantineNode, Turn},
};

/// Attempts to have a valid block committed. On a busy machine the proposal may be too late.
const TRIES: usize = 10;

/// A proposed block, and the parts of it that the Byzantine node sends on request.
#[derive(Clone)]
struct Offer {
    block: CompactBlock,
    transactions: Vec<TransactionBytes>,
    says_body: bool,
}

impl Offer {
    /// Creates a valid block of these transactions.
    fn of(turn: &Turn, transactions: Vec<TransactionBytes>) -> Self {
        let block = CompactBlock { header: turn.header.clone(), leaves: Vec::new() };
        let mut offer = Self { block, transactions, says_body: true };
        offer.list(
            offer.transactions.iter().map(|bytes| merkle::leaf_hash(bytes.as_slice())).collect(),
        );
        offer
    }

    /// Replaces the block's leaves, and makes its root fit.
    fn list(&mut self, leaves: Vec<Hash>) {
        self.block.header.transactions_root = merkle::root(&leaves);
        self.block.leaves = leaves;
    }
}

/// How the honest nodes report the fault.
enum Report {
    /// They refuse a message, for this reason.
    Refused(&'static str),
    /// They refuse a transaction that they requested, for this reason.
    TransactionRefused(&'static str),
    /// They only write this to the log, since the block may become valid later.
    Logged(&'static str),
    /// They report nothing, since withholding data breaks no rule.
    Nothing,
}

struct Lie {
    what: &'static str,
    seen: Report,
    offer: Offer,
}

/// Creates different transactions of one author.
struct Pen {
    author: Author,
    nonce: u64,
}

impl Pen {
    fn body(&mut self) -> Body {
        self.nonce += 1;
        self.author.body(self.nonce, &json!({ "by": "the Byzantine node", "number": self.nonce }))
    }

    fn sign(&self, body: &Body) -> TransactionBytes {
        self.author.sign(body).into()
    }

    fn transaction(&mut self) -> TransactionBytes {
        let body = self.body();
        self.sign(&body)
    }

    fn change(&mut self, change: Change) -> TransactionBytes {
        let body = Body { operation: Operation::Change(change.into()), ..self.body() };
        self.sign(&body)
    }
}

pub fn lie(cluster: &Cluster, counts: &Counts, byzantine: &mut ByzantineNode) {
    // These nonces differ from those of the load.
    let mut pen = Pen { author: Author::of(cluster, "trader"), nonce: 1 << 48 };
    let mut admin = Pen { author: Author::of(cluster, "admin"), nonce: 1 << 48 };
    let committed = is_committed_without_a_lie(byzantine, &mut pen);
    let mut at = 0;
    loop {
        let turn = byzantine.turn();
        let Some(Lie { what, seen, offer }) =
            lies(&turn, &mut pen, &mut admin, &committed).into_iter().nth(at)
        else {
            break;
        };
        let log = HONEST.map(|node| cluster.log(node).len());
        let sent = now();
        HONEST.into_iter().for_each(|to| propose(byzantine, to, &offer));
        if not_committed(byzantine, what, &[offer]) < sent {
            // On a busy machine it came after the next round's block, and not all have looked at
            // it.
            counts.begin_anew();
            continue;
        }
        match seen {
            Report::Refused(reason) => counts.refused(what, reason, 1),
            Report::TransactionRefused(reason) => counts.transaction_refused(what, reason),
            Report::Logged(line) => {
                let logged = |i: usize| {
                    cluster.log_since(HONEST[i], log[i]).lines().any(|logged| logged.contains(line))
                };
                until(&format!("all tell of {what}"), || (0..HONEST.len()).all(logged));
                counts.nothing(what);
            }
            Report::Nothing => counts.nothing(what),
        }
        at += 1;
    }
    println!("{at} invalid blocks were proposed");
    changes_that_fail(cluster, byzantine, &mut admin);
    proposes_two(cluster, counts, byzantine, &mut pen);
    is_committed_without_a_lie(byzantine, &mut pen);
}

/// Returns all invalid blocks. One of them is proposed in each turn.
fn lies(turn: &Turn, pen: &mut Pen, admin: &mut Pen, committed: &TransactionBytes) -> Vec<Lie> {
    let elsewhere = Hash::from_bytes([0xee; 32]);
    let refused = |reason| Report::Refused(reason);
    let mut lies = Vec::new();
    let mut tell = |what, seen, mut offer: Offer, twist: &dyn Fn(&mut Offer)| {
        twist(&mut offer);
        lies.push(Lie { what, seen, offer });
    };
    let mut sound = || Offer::of(turn, vec![pen.transaction()]);

    tell("another block before", refused("invalid-block"), sound(), &|o| {
        o.block.header.previous = elsewhere
    });
    tell("another state", refused("invalid-block"), sound(), &|o| {
        o.block.header.state_root = elsewhere
    });
    tell("other results", refused("invalid-block"), sound(), &|o| {
        o.block.header.results_root = elsewhere
    });
    tell("another proposer", refused("invalid-block"), sound(), &|o| {
        o.block.header.proposer = turn.head.block.header.proposer.clone();
    });
    tell("a time before the head's", refused("invalid-block"), sound(), &|o| {
        o.block.header.created = turn.head.block.header.created.minus_millis(1);
    });
    tell("a time to come", Report::Logged("must wait"), sound(), &|o| {
        o.block.header.created = o.block.header.created.plus_millis(2 * CLOCK_WINDOW_MILLIS);
    });
    tell(
        "an old time under another of its rounds",
        Report::Logged("its round is 4"),
        sound(),
        &|o| {
            o.block.header.round = Round::new(4);
            o.block.header.created = turn.head.block.header.created;
        },
    );
    tell("a transaction twice", refused("invalid-block"), sound(), &|o| {
        o.list([o.block.leaves[0]; 2].into())
    });
    tell("another tree", refused("bad-content"), sound(), &|o| {
        o.block.header.transactions_root = elsewhere
    });
    tell("more transactions than allowed", refused("bad-content"), sound(), &|o| {
        o.list(vec![elsewhere; MAX_BLOCK_TRANSACTIONS + 1]);
    });
    tell("a block that it keeps to itself", Report::Nothing, sound(), &|o| o.says_body = false);
    tell("a transaction that it keeps to itself", Report::Nothing, sound(), &|o| {
        o.transactions.clear()
    });

    let mut with = |what, reason, transaction| {
        tell(what, Report::TransactionRefused(reason), Offer::of(turn, vec![transaction]), &|_| {});
    };
    let other = SecretKey::from_bytes(&[7; 32]).expect("a key");
    let forged = codec::encode(&SignedTransaction::sign(&pen.body(), &other));
    with("a forged signature", "gossip-bad-signature", forged.into());
    let nobody: Identity = "nobody@Org01".parse().expect("an identity");
    let body = Body { author: nobody, ..pen.body() };
    let unknown = pen.sign(&body);
    with("an unknown author", "gossip-unknown-author", unknown);
    let begun = turn.header.created.minus_millis(1_000);
    let over = turn.header.created.minus_millis(1);
    let body = Body { created: begun, expires: over, ..pen.body() };
    let expired = pen.sign(&body);
    with("an expired transaction", "gossip-expired-transaction", expired);
    with("a transaction that is committed", "gossip-already-committed", committed.clone());
    with(
        "a change by who has not the role",
        "gossip-role-missing",
        pen.change(suspend("admin@Org01", 0)),
    );

    // Well-formed changes, signed by a member with the right role. Only the execution of the block
    // shows that they are not permitted.
    let mut change = |what, change| {
        let transaction = admin.change(change);
        tell(what, refused("invalid-block"), Offer::of(turn, vec![transaction]), &|_| {});
    };
    change("a change of another organisation's user", suspend("admin-Org02@Org02", 0));
    let removed = "Org02".parse().expect("a name");
    let remove =
        Change::RemoveOrganisation(RemoveOrganisation { organisation: removed, revision: 0 });
    change("a change without the consent that it needs", remove);
    lies
}

fn suspend(user: &str, revision: u64) -> Change {
    Change::ChangeUser(ChangeUser {
        user: user.parse().expect("an identity"),
        revision,
        public_key: None,
        roles: None,
        gateways: None,
        standing: Some(MemberStatus::Suspended),
    })
}

/// Changes that a gateway would refuse, but that a block may contain. They are committed as failed,
/// with the same reason on every node, and change nothing.
fn changes_that_fail(cluster: &Cluster, byzantine: &ByzantineNode, admin: &mut Pen) {
    let lies = [
        (suspend("trader@Org01", 7), "this is a change of revision 7; look at it and sign anew"),
        (
            suspend("admin@Org01", 0),
            "Org01 would be left without an admin who is active; enrol another first",
        ),
    ];
    for (change, reason) in lies {
        let transaction = commits(byzantine, || admin.change(change.clone()));
        let (signed, body) = open(transaction.as_slice()).expect("as it was made");
        let id = id_of(&body.network, &signed.body);
        for node in HONEST {
            let at = format!("/v1/transactions/{id}");
            until("it is told", || cluster.get(node, &at)["status"] == "committed");
            let result = cluster.get(node, &at)["result"].clone();
            assert_eq!(result["status"], "failed", "{result}");
            assert!(
                result["reason"].as_str().is_some_and(|logged| logged.contains(reason)),
                "{result}"
            );
        }
    }
    let users = HONEST.map(|node| cluster.get(node, "/v1/users"));
    assert!(users.iter().all(|list| *list == users[0]), "the same on all");
    let standings =
        users[0]["users"].as_array().expect("users").iter().map(|user| &user["standing"]);
    assert!(
        standings.into_iter().all(|standing| standing.is_null()),
        "nobody was suspended: {users:?}"
    );
}

fn propose(byzantine: &ByzantineNode, to: usize, offer: &Offer) {
    let height = turn_of(offer);
    let round = Round::ZERO;
    let block = offer.block.header.hash(&byzantine.network);
    let proposal =
        byzantine.route(to).proposal(Proposal { height, round, polka_round: None, block });
    byzantine.say(
        to,
        &Content::Consensus(ConsensusContent::ConsensusMessage(ConsensusMessage::Proposal(
            proposal,
        ))),
    );
    if offer.says_body {
        byzantine.say(to, &Content::Consensus(ConsensusContent::Body(offer.block.clone())));
    }
}

fn turn_of(offer: &Offer) -> Height {
    offer.block.header.height
}

/// Answers requests for transactions of these blocks until the height is decided. Returns the
/// header of the decided block.
fn decided(byzantine: &ByzantineNode, offers: &[Offer]) -> CertifiedHeader {
    let height = turn_of(&offers[0]);
    byzantine.listen("the height is decided", |byzantine, Delivery { from, content, .. }| {
        match content {
            Content::Pool(PoolContent::Get { block, leaves }) => {
                let asked = offers
                    .iter()
                    .filter(|offer| offer.block.header.hash(&byzantine.network) == block);
                let wanted = |bytes: &&TransactionBytes| {
                    leaves.contains(&merkle::leaf_hash(bytes.as_slice()))
                };
                let transactions: Vec<_> =
                    asked.flat_map(|offer| &offer.transactions).filter(wanted).cloned().collect();
                if !transactions.is_empty() {
                    byzantine.say(from, &Content::Pool(PoolContent::Got { block, transactions }));
                }
                None
            }
            Content::Consensus(ConsensusContent::ConsensusMessage(wire)) => {
                (wire.height() > height).then_some(())
            }
            Content::Sync(SyncContent::Alive(alive)) => (alive.height >= height).then_some(()),
            _ => None,
        }
    });
    HONEST.iter().find_map(|node| byzantine.standing(*node, Some(height))).expect("it is decided")
}

/// Returns when the block was created that was committed instead.
fn not_committed(byzantine: &ByzantineNode, what: &str, offers: &[Offer]) -> Timestamp {
    let decided = decided(byzantine, offers);
    let header = &decided.header;
    let certificate = &decided.certificate;
    assert!(
        header.proposer != byzantine.me && certificate.round > Round::ZERO,
        "{what} was committed: {header:?}"
    );
    header.created
}

/// Has a valid block committed. Returns its transaction.
fn is_committed_without_a_lie(byzantine: &ByzantineNode, pen: &mut Pen) -> TransactionBytes {
    commits(byzantine, || pen.transaction())
}

/// Has a block with such a transaction committed. Returns the transaction.
fn commits(
    byzantine: &ByzantineNode,
    mut make: impl FnMut() -> TransactionBytes,
) -> TransactionBytes {
    for _ in 0..TRIES {
        let transaction = make();
        let offer = Offer::of(&byzantine.turn(), vec![transaction.clone()]);
        HONEST.into_iter().for_each(|to| propose(byzantine, to, &offer));
        if decided(byzantine, std::slice::from_ref(&offer)).hash
            == offer.block.header.hash(&byzantine.network)
        {
            return transaction;
        }
    }
    panic!("none of {TRIES} sound blocks was committed");
}

/// Proposes two valid blocks in one round. One node gets them in another order than the others.
/// Each node reports the equivocation, neither block is committed, and the evidence is recorded on
/// the ledger.
fn proposes_two(cluster: &Cluster, counts: &Counts, byzantine: &ByzantineNode, pen: &mut Pen) {
    let turn = byzantine.turn();
    let offers = [(); 2].map(|()| Offer::of(&turn, vec![pen.transaction()]));
    let [first, second] = &offers;
    for to in HONEST {
        let order = if to == HONEST[0] { [second, first] } else { [first, second] };
        order.into_iter().for_each(|offer| propose(byzantine, to, offer));
    }
    not_committed(byzantine, "one of two blocks", &offers);
    counts.refused("two blocks", "equivocation", 1);
    let height = turn_of(first).get();
    let recorded = |node: &usize| {
        let status = cluster.get(*node, "/v1/status");
        let entries = status["evidence"].as_array().into_iter().flatten();
        let kinds: BTreeSet<String> = entries
            .filter(|entry| {
                entry["voter"]["name"] == format!("node{BYZANTINE}") && entry["height"] == height
            })
            .map(|entry| entry["kind"].to_string())
            .collect();
        kinds.contains("\"proposal\"")
    };
    until("all have it recorded", || HONEST.iter().all(recorded));
}

#[test]
#[ignore = "full"]
fn block_of_another_round_waits_for_its_polka() {
    let (mut cluster, _load) = honest_three();
    let byzantine = ByzantineNode::among(&cluster);
    let [node, second, third] = HONEST;
    let mut pen = Pen { author: Author::of(&cluster, "trader"), nonce: 1 << 48 };
    let mut offer = Offer::of(&byzantine.turn(), vec![pen.transaction()]);
    // Alone, the node stays in this round.
    [second, third].into_iter().for_each(|other| cluster.kill_node(other));
    offer.block.header.round = Round::new(4);
    let height = turn_of(&offer);
    let round = Round::ZERO;
    let block = offer.block.header.hash(&byzantine.network);
    // A node fetches the transactions only if it accepts the header.
    let is_fetch = |heard: Delivery| {
        matches!(
            heard.content,
            Content::Pool(PoolContent::Get { block: of, .. }) if of == block
        )
    };
    propose(&byzantine, node, &offer);
    until("the block waits", || cluster.log(node).contains("must wait for a quorum's prevotes"));
    assert!(
        !iter::from_fn(|| byzantine.next(Duration::ZERO)).any(is_fetch),
        "it was accepted without a polka"
    );

    let signatures = [BYZANTINE, second, third].map(|voter| {
        let signed = Route::of(&cluster, voter, node).vote(Vote {
            phase: Phase::Prevote,
            height,
            round,
            block: Some(block),
        });
        CommitSignature { voter: signed.voter, signature: signed.signature }
    });
    let polka = ConsensusMessage::Polka(PolkaCertificate {
        height,
        round,
        block,
        signatures: signatures.into(),
    });
    byzantine.say(node, &Content::Consensus(ConsensusContent::ConsensusMessage(polka)));
    byzantine
        .listen("the block's transactions are fetched", |_, heard| is_fetch(heard).then_some(()));
}

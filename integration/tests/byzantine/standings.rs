//! False claims about the Byzantine node's head, and answers to requests that were never made. The
//! honest nodes continue to vote and do not report a fork.

use std::collections::BTreeSet;

use minidlt_integration::Cluster;
use minidlt_protocol::{
    limits::MAX_BLOCK_TRANSACTIONS,
    message::{Alive, Content, PoolContent, SyncContent},
    receipt::CertifiedHeader,
    transaction::TransactionBytes,
    types::{Hash, Height, RulesVersion},
    vote::CommitSignature,
};

use super::{HONEST, counts::Counts, node::ByzantineNode};

/// Number of requests sent at once. A node answers one and queues one.
const QUESTIONS: usize = 30;
const ELSEWHERE: Hash = Hash::from_bytes([0xee; 32]);

pub fn lie(cluster: &Cluster, counts: &Counts, byzantine: &mut ByzantineNode) {
    byzantine.open_anew();
    let genuine = byzantine.standing(HONEST[0], None).expect("blocks were committed");
    let highest = Height::new(u64::MAX);
    for (what, at, shown) in made_up(byzantine, &genuine) {
        let claimed = if at.is_some() { genuine.header.height } else { highest };
        claims_and_shows(byzantine, claimed, at, &[Some(shown)]);
        counts.refused(what, "bad-standing", 1);
    }
    claims_far_ahead(byzantine, &genuine);
    counts.refused("below a head far ahead, a made-up block", "bad-standing", 1);
    claims_and_shows(byzantine, highest, None, &[Some(genuine.clone()), Some(genuine)]);
    counts.refused("a second answer", "unasked-standing", 1);
    answers_nobody_asked_for(cluster, counts, byzantine);

    for node in HONEST {
        let status = cluster.get(node, "/v1/status");
        assert_eq!(status["voting"]["state"], "voting", "node {node}: {status}");
        assert_eq!(cluster.metric(node, "minidlt_forks"), 0.0, "node {node}");
    }
}

/// Returns forged headers. A height is given if the header is to be shown as another block at that
/// past height.
fn made_up(
    byzantine: &ByzantineNode,
    genuine: &CertifiedHeader,
) -> Vec<(&'static str, Option<Height>, CertifiedHeader)> {
    let named = |shown| named(byzantine, shown);
    let mut ahead = genuine.clone();
    // Further ahead, the honest nodes would not know the validators.
    ahead.header.height = genuine.header.height.next().next();
    let ahead = named(ahead);
    let mut signed = ahead.clone();
    let digest = signed.certificate.vote();
    let by_me = byzantine.route(HONEST[0]).vote(digest).signature;
    signed.certificate.signatures = ahead
        .certificate
        .signatures
        .iter()
        .map(|one| CommitSignature { signature: by_me, ..one.clone() })
        .collect();
    let mut fewer = genuine.clone();
    fewer.certificate.signatures.truncate(2);
    fewer.header.height = fewer.header.height.next();
    let mut other = genuine.clone();
    other.header.created = other.header.created.plus_millis(1);
    let height = genuine.header.height;
    vec![
        ("a head ahead, by the signatures of another", None, ahead),
        ("a head ahead, signed by itself for all", None, signed),
        ("a head by too few", None, named(fewer)),
        ("another block of the past", Some(height), named(other)),
    ]
}

/// Makes the header's hash and certificate fit, but not the signatures.
fn named(byzantine: &ByzantineNode, mut shown: CertifiedHeader) -> CertifiedHeader {
    shown.hash = shown.header.hash(&byzantine.network);
    shown.certificate.height = shown.header.height;
    shown.certificate.block = shown.hash;
    shown
}

/// Shows a head so far ahead that its validators are not known yet. Each node then asks for a
/// header that it can verify, and gets a forged one.
fn claims_far_ahead(byzantine: &ByzantineNode, genuine: &CertifiedHeader) {
    let shown_at = |height| {
        let mut shown = genuine.clone();
        shown.header.height = height;
        Content::Sync(SyncContent::HeadProof(Some(named(byzantine, shown))))
    };
    let far = Height::new(genuine.header.height.get() + 1_000_000);
    claims_and_shows(byzantine, far, None, &[]);
    HONEST.into_iter().for_each(|node| byzantine.say(node, &shown_at(far)));
    let mut waiting: BTreeSet<usize> = HONEST.into();
    byzantine.listen("all have asked for what they can judge", |byzantine, heard| {
        if let Content::Sync(SyncContent::Synchronise { at: Some(at) }) = heard.content
            && waiting.remove(&heard.from)
        {
            byzantine.say(heard.from, &shown_at(at));
        }
        waiting.is_empty().then_some(())
    });
}

/// Claims to have a block at this height until each node has asked for proof: for the head, or for
/// the height `at`. Answers with the headers in `shown`.
fn claims_and_shows(
    byzantine: &ByzantineNode,
    height: Height,
    at: Option<Height>,
    shown: &[Option<CertifiedHeader>],
) {
    let claim = Alive {
        network: byzantine.network,
        height,
        head: ELSEWHERE,
        binding: None,
        rules: RulesVersion::default(),
        program: None,
    };
    let claim = Content::Sync(SyncContent::Alive(claim));
    let mut waiting: BTreeSet<usize> = HONEST.into();
    byzantine.forget();
    byzantine.say_to_all(&claim);
    byzantine.listen("all have asked for proof", |byzantine, heard| {
        match heard.content {
            Content::Sync(SyncContent::Synchronise { at: asked })
                if asked == at && waiting.remove(&heard.from) =>
            {
                shown.iter().for_each(|shown| {
                    byzantine.say(heard.from, &Content::Sync(SyncContent::HeadProof(shown.clone())))
                });
            }
            // A node that has asked recently does not react to a claim. So the claim is repeated.
            Content::Sync(SyncContent::Alive(_)) if waiting.contains(&heard.from) => {
                byzantine.say(heard.from, &claim)
            }
            _ => {}
        }
        waiting.is_empty().then_some(())
    });
}

fn answers_nobody_asked_for(cluster: &Cluster, counts: &Counts, byzantine: &ByzantineNode) {
    let from = Height::new(1);
    let blocks = vec![byzantine.block(HONEST[0], from)];
    byzantine.sync_to_all(&SyncContent::Blocks { from, blocks });
    counts.refused("blocks", "unasked-blocks", 1);
    let junk = vec![TransactionBytes::from(vec![0]); MAX_BLOCK_TRANSACTIONS + 1];
    byzantine.say_to_all(&Content::Pool(PoolContent::Gossip(junk)));
    counts.refused("more gossip than a block holds", "too-many-transactions", 1);
    (0..QUESTIONS)
        .for_each(|_| byzantine.sync_to_all(&SyncContent::GetBlocks { from, bytes: u64::MAX }));
    counts.refused_some("more questions than are answered", "asked-too-soon");
    assert!(HONEST.iter().all(|node| cluster.is_ready(*node)));
}

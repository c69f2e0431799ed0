use minidlt_protocol::merkle::leaf_hash;

use super::*;

const PARTS: usize = 8;
const ANSWER_ITEMS: usize = 3;

/// A part's key and version. The higher version wins.
type Item = (usize, usize);

#[derive(Debug, PartialEq)]
enum Message {
    Have(Hashes<usize>),
    Get(Vec<usize>),
    Items(Vec<Item>),
}

#[derive(Default)]
struct Node {
    gossip: Gossip<usize>,
    versions: [usize; PARTS],
    /// Whether it sends parts unasked, as with logins.
    pushes: bool,
}

fn name(number: usize) -> Identity {
    format!("node{number}@Bank").parse().unwrap()
}

fn hashes(versions: [usize; PARTS]) -> Hashes<usize> {
    versions.iter().map(|version| leaf_hash(&version.to_be_bytes())).enumerate().collect()
}

impl Node {
    /// Has announced its parts to the nodes 1 and 2.
    fn connected(pushes: bool) -> Self {
        let mut node = Self { pushes, ..Self::default() };
        node.gossip.set_connected(name(1), true);
        node.gossip.set_connected(name(2), true);
        assert_eq!(node.round().len(), 2);
        node
    }

    fn receive(&mut self, from: Identity, message: Message) {
        let sender = self.gossip.sender(from);
        match message {
            Message::Have(hashes) => sender.on_have(hashes),
            Message::Get(keys) => sender.on_get(keys),
            Message::Items(items) => {
                for (key, version) in items {
                    self.versions[key] = self.versions[key].max(version);
                }
            }
        }
    }

    fn round(&mut self) -> Vec<(Identity, Message)> {
        if !self.gossip.begin_round() {
            return Vec::new();
        }

        let own = hashes(self.versions);
        let part = |key: &usize| vec![(*key, self.versions[*key])];
        let mut sent = Vec::new();
        for (to, peer) in &mut self.gossip.peers {
            let mut messages = Vec::from_iter(peer.announce(&own).map(Message::Have));
            if self.pushes {
                messages.extend(peer.push(&own).iter().map(part).map(Message::Items));
            } else {
                messages.extend(peer.ask(&own).map(Message::Get));
                messages.extend(peer.answer(ANSWER_ITEMS, part).map(Message::Items));
            }
            sent.extend(messages.into_iter().map(|message| (to.clone(), message)));
        }
        sent
    }
}

/// Runs four nodes in a line. In the first 100 of 400 steps, parts change and half of the messages
/// are lost. Messages are always delayed and reordered.
fn converges(seed: usize, pushes: bool) {
    let mut state = seed as u64;
    let mut below = |bound: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as usize % bound
    };

    let mut nodes: Vec<_> = (0..4).map(|_| Node { pushes, ..Node::default() }).collect();
    for number in 1..nodes.len() {
        nodes[number].gossip.set_connected(name(number - 1), true);
        nodes[number - 1].gossip.set_connected(name(number), true);
    }

    let mut latest = [0; PARTS];
    let mut in_flight = Vec::new();
    for step in 1..400 {
        let is_unsettled = step < 100;
        if is_unsettled {
            let node = &mut nodes[below(4)];
            let key = below(PARTS);
            node.versions[key] = step;
            latest[key] = step;
            node.gossip.is_due = true;
        }

        for (from, node) in nodes.iter_mut().enumerate() {
            if step % 60 == 0 {
                node.gossip.announce_again();
            }
            for (to, message) in node.round() {
                if !is_unsettled || below(2) == 0 {
                    in_flight.push((step + below(5), from, to, message));
                }
            }
        }

        for (_, from, to, message) in in_flight.extract_if(.., |(due, ..)| *due <= step) {
            let to = (0..4).find(|number| name(*number) == to).unwrap();
            nodes[to].receive(name(from), message);
        }
    }

    assert!(nodes.iter().all(|node| node.versions == latest), "seed {seed}");
    assert!(in_flight.is_empty(), "seed {seed}: nodes that agree go on sending");
}

#[test]
fn nodes_that_request_converge_despite_lost_and_reordered_messages() {
    (0..50).for_each(|seed| converges(seed, false));
}

#[test]
fn nodes_that_push_converge_despite_lost_and_reordered_messages() {
    (0..50).for_each(|seed| converges(seed, true));
}

#[test]
fn flooding_peer_gets_one_bounded_answer_a_round_and_delays_no_other() {
    let mut node = Node::connected(false);
    for _ in 0..100 {
        node.receive(name(1), Message::Get((0..5).collect()));
    }
    node.receive(name(2), Message::Get(vec![7]));

    let items = |keys: &[usize]| Message::Items(keys.iter().map(|key| (*key, 0)).collect());
    assert_eq!(node.round(), [(name(1), items(&[0, 1, 2])), (name(2), items(&[7]))]);
    assert_eq!(node.round(), [(name(1), items(&[3, 4]))]);
    assert!(!node.gossip.begin_round());
}

#[test]
fn silent_peer_is_asked_once_and_delays_no_other() {
    let mut node = Node::connected(false);
    let have = || Message::Have(hashes([1, 0, 0, 0, 0, 0, 0, 0]));
    let get = |number| (name(number), Message::Get(vec![0]));

    node.receive(name(1), have());
    assert_eq!(node.round(), [get(1)]);
    node.receive(name(2), have());
    assert_eq!(node.round(), [get(2)]);

    node.gossip.set_connected(name(2), false);
    node.gossip.ask_again();
    assert_eq!(node.round(), [get(1)]);
}

#[test]
fn part_is_pushed_once_and_a_new_connection_is_told_again() {
    let mut node = Node::connected(true);
    node.receive(name(1), Message::Have(hashes([1, 0, 0, 0, 0, 0, 0, 0])));
    assert_eq!(node.round(), [(name(1), Message::Items(vec![(0, 0)]))]);

    node.gossip.set_connected(name(1), true);
    assert_eq!(node.round(), [(name(1), Message::Have(hashes([0; PARTS])))]);
}

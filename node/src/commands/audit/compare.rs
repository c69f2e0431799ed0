//! `minidlt compare`: finds out whether nodes have the same chain, and where they first differ.
//!
//! Every node is asked, even if others do not answer, and gets a line in the output. Nodes of the
//! user's own network are compared with the first of them.

use std::{
    collections::BTreeMap,
    fmt,
    future::Future,
    io::{self, Write as _},
};

use futures_util::future::join_all;
use minidlt_client::{ClientError, NodeClient, NodeUrl, api::blocks::RawBlock, block_on};
use minidlt_protocol::types::{Hash, Height, Identity};
use minidlt_wire::Status;
use thiserror::Error;

use crate::{failure::Failure, flags::connect::Connect, say};

/// Check that nodes have the same chain
///
/// Reports the first height at which a node differs. Exits with 1 if a node differs or is
/// unreachable.
#[derive(Debug, clap::Args)]
pub struct Compare {
    #[command(flatten)]
    connect: Connect,
    /// Two or more nodes, each as https://HOST:PORT
    #[arg(value_name = "URL", required = true, num_args = 2.., value_parser = node_url)]
    nodes: Vec<String>,
}

fn node_url(text: &str) -> Result<String, String> {
    let parsed: Result<NodeUrl, _> = text.parse();
    parsed.map(|url| url.to_string()).map_err(|_| "expected https://HOST:PORT".into())
}

impl Compare {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let session = self.connect.session(&self.nodes)?;
            let nodes = session.nodes.clone();
            let network = session.user.network;

            let answers = join_all(nodes.iter().map(|node| node.status())).await;
            let head =
                |node: &NodeClient, status: Status| match session.check_network(node, &status) {
                    // A node of another network is reported later, as `Comparison::OtherNetwork`.
                    Ok(()) | Err(ClientError::OtherNetwork { .. }) => Ok(Head::from(status)),
                    Err(outdated) => Err(outdated),
                };
            let asked = nodes.iter().zip(answers);
            let asked = asked.map(|(node, answer)| {
                (node.url().clone(), answer.and_then(|status| head(node, status)))
            });
            let asked: Vec<NodeHead> = asked.collect();
            same_node(&asked).map_or(Ok(()), |same| Err(Failure::usage(same)))?;

            let rows = examine(asked, &network, &nodes).await;
            let verdict = Verdict::of(&rows);
            let printed = print(&rows, &verdict);
            // A difference is reported even if the rows cannot be printed.
            if !verdict.all_the_same() {
                return Err(Failure::failed(verdict));
            }
            printed.map_err(Failure::from)
        })
    }
}

/// Prints the rows, and the verdict if all chains are the same. Otherwise the verdict is the
/// command's error.
fn print(rows: &[NodeComparison], verdict: &Verdict) -> io::Result<()> {
    let mut out = say::out();
    rows.iter().try_for_each(|row| writeln!(out, "{row}"))?;
    if verdict.all_the_same() { writeln!(out, "{verdict}") } else { Ok(()) }
}

/// A node's address, and the head that it reports.
type NodeHead = (NodeUrl, Result<Head, ClientError>);

/// Two addresses of the same node: comparing it with itself proves nothing.
#[derive(Debug, Error)]
#[error("{} and {} are the same node, {node}; specify different nodes", urls[0], urls[1])]
struct SameNode {
    node: Identity,
    urls: [NodeUrl; 2],
}

fn same_node(asked: &[NodeHead]) -> Option<SameNode> {
    let mut answered = asked.iter().filter_map(|(url, answer)| Some((url, answer.as_ref().ok()?)));
    let mut seen: BTreeMap<(Hash, &Identity), &NodeUrl> = BTreeMap::new();
    answered.find_map(|(url, head)| {
        let before = seen.insert((head.network, &head.node), url)?;
        Some(SameNode { node: head.node.clone(), urls: [before.clone(), url.clone()] })
    })
}

/// The chains to compare.
trait Chains {
    async fn hash(&self, node: usize, height: Height) -> Result<Hash, ClientError>;
}

impl Chains for Vec<NodeClient> {
    async fn hash(&self, node: usize, height: Height) -> Result<Hash, ClientError> {
        Ok(self[node].block::<RawBlock>(&height.to_string()).await?.hash)
    }
}

/// The head that a node reports.
#[derive(Debug, Clone)]
struct Head {
    node: Identity,
    network: Hash,
    height: Height,
    hash: Hash,
}

impl From<Status> for Head {
    fn from(status: Status) -> Self {
        Self {
            node: status.node,
            network: status.network.id,
            height: status.height,
            hash: status.head,
        }
    }
}

impl fmt::Display for Head {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}  height {}, {}", self.node, self.height, self.hash)
    }
}

/// How a node compares with the first one.
#[derive(Debug)]
enum Comparison {
    /// It is the first one, or has the same chain as far as both reach.
    Same(Head),
    Differs {
        head: Head,
        from: NodeUrl,
        height: Height,
        hashes: [Hash; 2],
    },
    OtherNetwork {
        theirs: Hash,
        ours: Hash,
    },
    Unknown(ClientError),
}

/// What is printed about one node, in a line.
#[derive(Debug)]
struct NodeComparison {
    url: NodeUrl,
    standing: Comparison,
}

impl fmt::Display for NodeComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}  ", self.url)?;
        match &self.standing {
            Comparison::Same(head) => write!(f, "{head}"),
            Comparison::Differs { head, from, height, hashes: [theirs, firsts] } => {
                write!(
                    f,
                    "{head}; first differs from {from} at height {height}: {theirs} and {firsts}"
                )
            }
            Comparison::OtherNetwork { theirs, ours } => {
                write!(
                    f,
                    "another network: its genesis is {theirs}, that of the user's directory {ours}"
                )
            }
            Comparison::Unknown(error) => {
                // Most errors begin with the node's URL, which the line has already.
                let error = error.to_string();
                let name = format!("{} ", self.url);
                write!(f, "not compared: {}", error.strip_prefix(&name).unwrap_or(&error))
            }
        }
    }
}

/// Compares each node with a reference chain. The first node of `network` that answered is the
/// first reference. A longer chain that agrees with the reference replaces it.
async fn examine(
    asked: Vec<NodeHead>,
    network: &Hash,
    chains: &impl Chains,
) -> Vec<NodeComparison> {
    let mut longest: Option<(usize, NodeUrl, Height)> = None;
    let mut rows = Vec::with_capacity(asked.len());
    for (node, (url, answer)) in asked.into_iter().enumerate() {
        let standing = match (answer, longest.clone()) {
            (Err(error), _) => Comparison::Unknown(error),
            (Ok(head), _) if head.network != *network => {
                Comparison::OtherNetwork { theirs: head.network, ours: *network }
            }
            (Ok(head), None) => {
                longest = Some((node, url.clone(), head.height));
                Comparison::Same(head)
            }
            (Ok(head), Some((other, from, top))) => {
                match fork(chains, [node, other], top.min(head.height)).await {
                    Ok(None) => {
                        if head.height > top {
                            longest = Some((node, url.clone(), head.height));
                        }
                        Comparison::Same(head)
                    }
                    Ok(Some((height, hashes))) => {
                        Comparison::Differs { head, from, height, hashes }
                    }
                    Err(error) => Comparison::Unknown(error),
                }
            }
        };
        rows.push(NodeComparison { url, standing });
    }
    rows
}

/// The lowest height up to `top` where two nodes differ, with the hash that each has there.
async fn fork(
    chains: &impl Chains,
    [one, other]: [usize; 2],
    top: Height,
) -> Result<Option<(Height, [Hash; 2])>, ClientError> {
    let differ = async |height: Height| {
        Ok::<_, ClientError>(chains.hash(one, height).await? != chains.hash(other, height).await?)
    };
    match first_difference(top, differ).await? {
        None => Ok(None),
        Some(height) => {
            Ok(Some((height, [chains.hash(one, height).await?, chains.hash(other, height).await?])))
        }
    }
}

/// The lowest height up to `top` where two chains differ. Each block holds the hash of the one
/// before, so they also differ at all later heights, and a binary search finds the first.
async fn first_difference<F, E>(
    top: Height,
    differ: impl Fn(Height) -> F,
) -> Result<Option<Height>, E>
where
    F: Future<Output = Result<bool, E>>,
{
    if !differ(top).await? {
        return Ok(None);
    }

    let mut low = 0;
    let mut high = top.get();
    while low < high {
        let middle = low + (high - low) / 2;
        if differ(Height::new(middle)).await? {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    Ok(Some(Height::new(high)))
}

/// The result over all rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Verdict {
    all: usize,
    same: usize,
    /// The lowest head of the nodes that have the same chain.
    common: Height,
    differing: usize,
    foreign: usize,
    unknown: usize,
}

impl Verdict {
    fn of(rows: &[NodeComparison]) -> Self {
        let count =
            |is: fn(&Comparison) -> bool| rows.iter().filter(|row| is(&row.standing)).count();
        let heads = rows.iter().filter_map(|row| match &row.standing {
            Comparison::Same(head) => Some(head.height),
            _ => None,
        });
        Self {
            all: rows.len(),
            same: count(|standing| matches!(standing, Comparison::Same(_))),
            common: heads.min().unwrap_or_default(),
            differing: count(|standing| matches!(standing, Comparison::Differs { .. })),
            foreign: count(|standing| matches!(standing, Comparison::OtherNetwork { .. })),
            unknown: count(|standing| matches!(standing, Comparison::Unknown(_))),
        }
    }

    fn all_the_same(&self) -> bool {
        self.same == self.all
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { all, same, common, differing, foreign, unknown } = *self;
        if self.all_the_same() {
            return write!(f, "same chain up to height {common}, the lowest of their heads");
        }

        match (same, differing) {
            (0, _) => write!(f, "none of {all} nodes could be compared")?,
            (1, 0) => write!(f, "only 1 of {all} nodes could be compared, and with no other")?,
            (_, 0) => write!(f, "{same} of {all} nodes hold the same chain up to height {common}")?,
            _ => write!(
                f,
                "not the same chain: {differing} of {all} nodes differ from the first that answered"
            )?,
        }

        if foreign > 0 {
            write!(f, "; of another network than the user's: {foreign}")?;
        }
        if unknown > 0 {
            write!(f, "; could not be asked: {unknown}")?;
        }
        Ok(())
    }
}

impl std::error::Error for Verdict {}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    const OURS: Hash = Hash::from_bytes([1; 32]);
    const OTHERS: Hash = Hash::from_bytes([2; 32]);

    /// Mock nodes. The hash of a block repeats one byte.
    struct MockChains(Vec<&'static [u8]>);

    fn block(byte: u8) -> Hash {
        Hash::from_bytes([byte; 32])
    }

    impl Chains for MockChains {
        async fn hash(&self, node: usize, height: Height) -> Result<Hash, ClientError> {
            let found =
                usize::try_from(height.get()).ok().and_then(|height| self.0[node].get(height));
            found.map(|byte| block(*byte)).ok_or_else(|| unreachable(node))
        }
    }

    fn url(node: usize) -> String {
        format!("https://n{node}:1")
    }

    fn unreachable(node: usize) -> ClientError {
        ClientError::Unreachable { url: url(node), reason: "refused".into() }
    }

    /// A node's network and chain; `None` if it does not answer.
    type Node = Option<(Hash, &'static [u8])>;

    fn node(network: Hash, chain: &'static [u8]) -> Node {
        Some((network, chain))
    }

    fn head(at: usize, (network, chain): (Hash, &'static [u8])) -> Head {
        let top = chain.len() - 1;
        let node = format!("node{at}@Org01").parse().unwrap();
        Head { node, network, height: Height::new(top as u64), hash: block(chain[top]) }
    }

    fn compared(nodes: &[Node]) -> (Vec<String>, Verdict) {
        let answer =
            |at: usize, node: &Node| node.map(|node| head(at, node)).ok_or_else(|| unreachable(at));
        let asked =
            nodes.iter().enumerate().map(|(at, node)| (url(at).parse().unwrap(), answer(at, node)));
        let chains = MockChains(
            nodes.iter().map(|node| node.map(|(_, chain)| chain).unwrap_or_default()).collect(),
        );
        let rows = block_on(examine(asked.collect(), &OURS, &chains));
        (rows.iter().map(NodeComparison::to_string).collect(), Verdict::of(&rows))
    }

    #[test]
    fn compared_nodes_agree_up_to_the_lowest_head() {
        let (_, verdict) =
            compared(&[node(OURS, &[1, 5, 6]), node(OURS, &[1, 5]), node(OURS, &[1, 5, 6, 7])]);
        assert!(verdict.all_the_same());
        assert_eq!(verdict.to_string(), "same chain up to height 1, the lowest of their heads");
    }

    #[test]
    fn comparison_continues_if_a_node_does_not_answer() {
        let (lines, verdict) = compared(&[None, node(OURS, &[1, 5]), node(OURS, &[1, 5])]);
        assert_eq!(lines[0], "https://n0:1  not compared: cannot be reached: refused");
        assert_eq!(lines[2], format!("https://n2:1  node2@Org01  height 1, {}", block(5)));
        assert_eq!(
            verdict.to_string(),
            "2 of 3 nodes hold the same chain up to height 1; could not be asked: 1"
        );
        let (_, alone) = compared(&[node(OURS, &[1]), None]);
        assert!(alone.to_string().starts_with("only 1 of 2 nodes could be compared"), "{alone}");
        let (_, nobody) = compared(&[None, None]);
        assert_eq!(nobody.to_string(), "none of 2 nodes could be compared; could not be asked: 2");
    }

    #[test]
    fn comparison_of_a_node_with_itself_is_refused() {
        let chain: &'static [u8] = &[1, 5];
        let asked = |nodes: [usize; 2]| {
            let heads = nodes.map(|at| Ok(head(at, (OURS, chain))));
            let asked: Vec<NodeHead> =
                heads.into_iter().zip(0..).map(|(it, at)| (url(at).parse().unwrap(), it)).collect();
            same_node(&asked).map(|same| same.to_string())
        };
        assert_eq!(asked([0, 1]), None);
        let expected =
            "https://n0:1 and https://n1:1 are the same node, node7@Org01; specify different nodes";
        assert_eq!(asked([7, 7]).as_deref(), Some(expected));
    }

    #[test]
    fn comparison_names_different_nodes_and_the_height() {
        let (lines, verdict) =
            compared(&[node(OURS, &[1, 5, 6]), node(OURS, &[1, 5, 6]), node(OURS, &[1, 5, 9, 9])]);
        let differs =
            format!("; first differs from https://n0:1 at height 2: {} and {}", block(9), block(6));
        assert!(lines[2].ends_with(&differs), "{}", lines[2]);
        assert!(!verdict.all_the_same());
        let expected = "not the same chain: 1 of 3 nodes differ from the first that answered";
        assert_eq!(verdict.to_string(), expected);
    }

    #[test]
    fn nodes_are_also_compared_above_the_first_one() {
        let (lines, verdict) =
            compared(&[node(OURS, &[1, 5]), node(OURS, &[1, 5, 6]), node(OURS, &[1, 5, 9])]);
        assert!(lines[2].contains("first differs from https://n1:1 at height 2"), "{}", lines[2]);
        assert!(!verdict.all_the_same());
    }

    #[test]
    fn comparison_names_nodes_of_another_network() {
        let (lines, verdict) = compared(&[node(OTHERS, &[2, 3]), node(OTHERS, &[2, 3])]);
        assert_eq!(
            verdict,
            Verdict {
                all: 2,
                same: 0,
                common: Height::GENESIS,
                differing: 0,
                foreign: 2,
                unknown: 0
            }
        );
        assert!(lines[1].contains(&format!("its genesis is {OTHERS}")), "{}", lines[1]);
    }

    #[test]
    fn binary_search_finds_the_first_difference() {
        for top in [0, 1, 2, 7, 1000] {
            for first in (0..=top).chain([top + 1]) {
                let asked = Cell::new(0);
                let differ = async |height: Height| {
                    asked.set(asked.get() + 1);
                    Ok::<_, ()>(height.get() >= first)
                };
                let found = block_on(first_difference(Height::new(top), differ)).unwrap();
                assert_eq!(found, (first <= top).then(|| Height::new(first)), "{top} {first}");
                assert!(asked.get() <= 12);
            }
        }
    }
}

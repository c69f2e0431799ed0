//! The sandbox has done everything when an action returns. Real nodes say when they are as far.

use std::collections::BTreeSet;

use minidlt_protocol::types::{Name, RulesVersion};
use minidlt_sandbox::{Chain, Node};
use minidlt_simulator::{model::Org, world::convert};

use crate::{
    ids::PrivateIds,
    network::{RealNetwork, items, text},
};

/// Returns a height that all these nodes have reached, with nothing left to commit.
pub fn wait_for_blocks(network: &RealNetwork, founders: &[Org], rules: RulesVersion) -> u64 {
    network.wait("all nodes have the last block", || {
        let mut heights = Vec::new();
        for founder in founders {
            let status = network.get(*founder, "/v1/status")?;
            let connected =
                items(&status["peers"]).filter(|peer| peer["state"] == "connected").count();
            let is_idle =
                status["mempool"]["transactions"] == 0 && status["rules"]["version"] == rules.get();
            if !is_idle || connected + 1 != founders.len() {
                return Err(format!("{founder} says {status}"));
            }
            heights.push(status["height"].as_u64().expect("a height"));
        }
        heights.dedup();
        if let [height] = heights[..] {
            Ok(height)
        } else {
            Err(format!("the heights are {heights:?}"))
        }
    })
}

/// An empty block soon follows the last one with transactions. Until then, that is not archived,
/// and validators vote.
pub fn wait_for_empty_block(network: &RealNetwork, founder: Org) {
    network.wait("an empty block follows", || {
        let head = network.get(founder, "/v1/blocks/latest")?;
        if head["height"] == 0 || items(&head["content"]).next().is_none() {
            Ok(())
        } else {
            Err(head.to_string())
        }
    });
}

/// Until `private missing` would list exactly what the node in memory lacks.
pub fn wait_for_contents(
    network: &RealNetwork,
    founder: Org,
    height: u64,
    node: &Node,
    ids: &PrivateIds,
) {
    let expected: BTreeSet<_> =
        node.vault.lacking().iter().map(|id| ids.real(id.record).unwrap_or("extracts")).collect();
    network.wait("the node lacks the same contents as in memory", || {
        let page = network.get(founder, "/v1/private/missing")?;
        let missing = items(&page["items"])
            .map(|item| if item["kind"] == "extract" { "extracts" } else { text(&item["id"]) });
        let is_final = page["recovering"].is_null() && page["height"].as_u64() >= Some(height);
        if !is_final || missing.into_iter().collect::<BTreeSet<_>>() != expected {
            return Err(format!(
                "at block {height}, {founder} should lack {expected:?}, and says {page}"
            ));
        }
        Ok(())
    });
}

/// Until the node has checked all decisions that it can, as `book check` waits.
pub fn wait_for_books(network: &RealNetwork, founder: Org, node: &Node, chain: &Chain) {
    network.wait("the node has checked the keepers", || {
        for book in items(&network.get(founder, "/v1/status")?["books"]) {
            assert!(book["difference"].is_null(), "{founder} accuses an honest keeper: {book}");
            let name = convert(&book["name"]).unwrap();
            // Their number depends on which transactions share a decision.
            let expected = match unchecked_decisions(founder, &name, node, chain) {
                0 => 0,
                _ => items(&network.get(founder, &format!("/v1/books/{name}/gaps"))?["unchecked"])
                    .count()
                    .max(1),
            };
            if book["behind"] != expected {
                return Err(format!(
                    "{founder} should be {expected} decisions behind, and says {book}"
                ));
            }
        }
        Ok(())
    });
}

pub fn unchecked_decisions(member: Org, book: &Name, node: &Node, chain: &Chain) -> u64 {
    node.bookkeeping(chain, |books| {
        books.count_unchecked(book, &books.view_for(&member.name(), book)?)
    })
    .unwrap()
}

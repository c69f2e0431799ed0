//! Lists what a document states and its mapping does not read.

use std::collections::BTreeMap;

use crate::{
    error::excerpt,
    tree::{Node, ROOT, Tree},
};

/// Limit: most paths that are listed as left out of a document. The others count together.
const MAX_PATHS: usize = 1_000;
const OTHER_PATHS: &str = "other paths";
/// Its attributes say how to validate a file, and nothing of its content.
const SCHEMA_INSTANCE: &str = "http://www.w3.org/2001/XMLSchema-instance";

/// Returns how many values are left out at each path, such as `/Invoice/Note`.
pub fn omissions(tree: &Tree) -> BTreeMap<String, u64> {
    let mut counts: BTreeMap<Vec<&str>, u64> = BTreeMap::new();
    let mut others = 0;
    for node in tree.nodes().iter().filter(|node| is_omitted(tree, node)) {
        let names = names_from_root(tree, node);
        if counts.len() < MAX_PATHS || counts.contains_key(&names) {
            *counts.entry(names).or_default() += 1;
        } else {
            others += 1;
        }
    }

    let mut omissions = BTreeMap::new();
    for (names, count) in counts {
        let path = names.into_iter().map(|name| format!("/{}", excerpt(name))).collect();
        *omissions.entry(path).or_default() += count;
    }
    if others > 0 {
        omissions.insert(OTHER_PATHS.into(), others);
    }
    omissions
}

fn is_omitted(tree: &Tree, node: &Node) -> bool {
    if !is_unread(node) || node.namespace.as_deref() == Some(SCHEMA_INSTANCE) {
        return false;
    }
    // An element stands for its attributes.
    !node.name.starts_with('@') || !is_unread(&tree[node.parent])
}

fn is_unread(node: &Node) -> bool {
    !node.is_read.get() && !node.text.trim().is_empty()
}

fn names_from_root<'a>(tree: &'a Tree, last: &'a Node) -> Vec<&'a str> {
    let mut names = vec![&*last.name];
    let mut parent = last.parent;
    while parent != ROOT {
        names.push(&tree[parent].name);
        parent = tree[parent].parent;
    }
    names.reverse();
    names
}

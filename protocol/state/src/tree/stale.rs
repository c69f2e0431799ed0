//! What a version has replaced, found by comparing its trees with those of the version before.
//!
//! A page keeps its place from version to version, and equal children have equal subtrees. So the
//! comparison reads only the pages that the version wrote, and those that it replaced.

use std::collections::BTreeSet;

use super::{
    encoding::{LEVELS, page_key, read_page, with_branch},
    page::{self, CHILDREN, Child, Page, Tree},
    records::RECORDS_ROOT,
};
use crate::{StateError, StateReader};
use minidlt_core::types::Hash;

/// What the version before has, and neither this one nor any later one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Stale {
    /// The keys in [`crate::Table::Pages`] of pages of both trees.
    pub pages: Vec<Vec<u8>>,
    /// The leaves of the main tree, in order: the hash of each key, and the version that wrote it.
    pub leaves: Vec<(Hash, u64)>,
}

/// Compares a version with the one before. Both must have their pages.
pub fn stale(reader: &(impl StateReader + ?Sized), version: u64) -> Result<Stale, StateError> {
    stale_with(reader, version, None)
}

/// Compares a version with the one before. If `replaced` has the pages that
/// [`crate::update_replacing`] named, the tree of records is not read.
pub fn stale_with(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    replaced: Option<Vec<Vec<u8>>>,
) -> Result<Stale, StateError> {
    let Some(before) = version.checked_sub(1) else { return Ok(Stale::default()) };
    let top = |version| Child { hash: Hash::ZERO, version, key: None };
    let mut comparison = Comparison { reader, pages: Vec::new(), leaves: Default::default() };
    comparison.compare(
        Tree::Main,
        0,
        &Hash::ZERO,
        [before, version].map(|version| Some(top(version))),
    )?;
    // A leaf also changes its place if a neighbour comes or goes.
    let [old, new] = &comparison.leaves;
    let leaves: Vec<_> = old.difference(new).copied().collect();
    let records = page::hash(RECORDS_ROOT.as_bytes());
    if let Some((_, written)) = leaves.iter().find(|(key, _)| *key == records) {
        if let Some(replaced) = replaced {
            comparison.pages.push(page_key(Tree::Records, *written, 0, &Hash::ZERO));
            comparison.pages.extend(replaced);
        } else {
            comparison.compare(
                Tree::Records,
                0,
                &Hash::ZERO,
                [*written, version].map(|version| Some(top(version))),
            )?;
        }
    }
    Ok(Stale { pages: comparison.pages, leaves })
}

struct Comparison<'a, R: ?Sized> {
    reader: &'a R,
    pages: Vec<Vec<u8>>,
    /// The leaves of the main tree, old and new, at the places where the versions differ.
    leaves: [BTreeSet<(Hash, u64)>; 2],
}

impl<R: StateReader + ?Sized> Comparison<'_, R> {
    /// Compares the old and the new child at the place to which the first `depth` branches of `way`
    /// lead.
    fn compare(
        &mut self,
        tree: Tree,
        depth: usize,
        way: &Hash,
        sides: [Option<Child>; 2],
    ) -> Result<(), StateError> {
        // Of the tree of records, only pages become stale.
        let may_be_stale = |child: Option<Child>| {
            tree == Tree::Main || child.is_some_and(|child| child.key.is_none())
        };
        if sides[0] == sides[1] || !may_be_stale(sides[0]) {
            return Ok(());
        }
        let mut pages: [Option<Page>; 2] = [None, None];
        for ((child, page), leaves) in sides.into_iter().zip(&mut pages).zip(&mut self.leaves) {
            match child {
                Some(Child { key: Some(key), version, .. }) if tree == Tree::Main => {
                    leaves.insert((key, version));
                }
                Some(Child { key: None, .. }) if depth == LEVELS => {
                    return Err(StateError(format!("the way to {way} does not end")));
                }
                Some(Child { key: None, version, .. }) => {
                    let page = page.insert(read_page(self.reader, tree, version, depth, way)?);
                    // If nothing below the old page can be stale, the new one need not be read.
                    if !(0..CHILDREN).any(|at| may_be_stale(page.child(at))) {
                        break;
                    }
                }
                _ => {}
            }
        }
        if let Some(Child { key: None, version, .. }) = sides[0] {
            self.pages.push(page_key(tree, version, depth, way));
        }
        if pages.iter().all(Option::is_none) {
            return Ok(());
        }
        (0..CHILDREN).try_for_each(|at| {
            let children = pages.each_ref().map(|page| page.as_ref()?.child(at));
            self.compare(tree, depth + 1, &with_branch(way, depth, at), children)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::{collection, option, prelude::*};

    use super::*;
    use crate::{Empty, Memory, RECORDS, Table, Writes, update};

    /// Few different keys, so that many are replaced and removed. Records are never removed.
    fn writes() -> impl Strategy<Value = Writes> {
        let entries = collection::btree_map(0_u8..80, option::weighted(0.6, 1_u8..=3), 1..40);
        (entries, collection::btree_map(0_u16..300, 1_u8..=3, 0..4)).prop_map(
            |(entries, records)| {
                let entries = entries
                    .into_iter()
                    .map(|(key, value)| (vec![b'k', key], value.map(|value| vec![value])));
                let record = |(key, value)| {
                    (format!("{RECORDS}lot/{key}\0").into_bytes(), Some(vec![value]))
                };
                entries.chain(records.into_iter().map(record)).collect()
            },
        )
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn pages_that_an_update_names_are_those_that_comparing_finds(versions in collection::vec(writes(), 1..12)) {
            let mut rows = Vec::new();
            for (writes, version) in versions.into_iter().zip(0..) {
                let (made, replaced) = crate::update_replacing(&Memory::of(rows.clone()), version, &writes).unwrap();
                rows.extend(made.entries);
                let state = Memory::of(rows.clone());
                prop_assert_eq!(stale_with(&state, version, Some(replaced)), stale(&state, version));
            }
        }

        #[test]
        fn without_stale_pages_exactly_the_latest_trees_are_left(versions in collection::vec(writes(), 1..8)) {
            let (mut rows, mut all, mut written) = (Vec::new(), Writes::new(), BTreeMap::new());
            // The keys of pages without their versions.
            let places = |rows: &[(Table, Vec<u8>, Vec<u8>)]| {
                let pages = rows.iter().filter(|(table, ..)| *table == Table::Pages);
                let mut places: Vec<_> = pages.map(|(_, key, _)| key[8..].to_vec()).collect();
                places.sort();
                places
            };
            for (writes, version) in versions.into_iter().zip(0..) {
                let made = update(&Memory::of(rows.clone()), version, &writes).unwrap();
                rows.extend(made.entries.clone());
                let Stale { pages, leaves } = stale(&Memory::of(rows.clone()), version).unwrap();
                rows.retain(|(table, key, _)| *table != Table::Pages || !pages.contains(key));
                all.extend(writes);
                let anew = update(&Empty, 0, &all).unwrap();
                prop_assert_eq!((made.root, places(&rows)), (anew.root, places(&anew.entries)));

                let mut replaced = BTreeSet::new();
                for (_, key, row) in made.entries.iter().filter(|(table, ..)| *table == Table::Current) {
                    let has_leaf = !key.starts_with(RECORDS.as_bytes()) && crate::row::decode(key, row).unwrap().1.is_some();
                    let before = written.insert(key.clone(), has_leaf.then_some(version)).flatten();
                    replaced.extend(before.map(|before| (page::hash(key), before)));
                }
                prop_assert_eq!(leaves, replaced.into_iter().collect::<Vec<_>>());
            }
        }
    }
}

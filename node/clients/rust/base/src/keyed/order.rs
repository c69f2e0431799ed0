//! The order in which rows can be committed if they name each other.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_wire::ComparedRow;

/// Groups of rows, each after those that it names. Rows that name each other in a cycle are one group; any other row is
/// alone. `named` has the rows that each row names. This is Gabow's algorithm for strongly connected components.
pub fn groups(named: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let (mut groups, mut path, mut starts) = (Vec::new(), Vec::new(), Vec::new());
    let mut places = vec![None; named.len()];
    let mut work: Vec<(usize, bool)> = (0..named.len()).rev().map(|row| (row, false)).collect();
    while let Some((row, is_leaving)) = work.pop() {
        match places[row] {
            None => {
                places[row] = Some(path.len());
                starts.push(path.len());
                path.push(row);
                work.push((row, true));
                work.extend(named[row].iter().map(|other| (*other, false)));
            }
            Some(place) if !is_leaving => starts.truncate(starts.partition_point(|start| *start <= place)),
            Some(place) if starts.last() == Some(&place) => {
                starts.pop();
                path[place..].iter().for_each(|done| places[*done] = Some(usize::MAX));
                groups.push(path.split_off(place));
            }
            Some(_) => {}
        }
    }
    groups
}

/// The groups of each transaction, in order. Rows that need different signatures are apart, so that those that wait for
/// one organisation's node do not hold up the others.
pub fn batches(rows: &[&ComparedRow]) -> Vec<Vec<Vec<usize>>> {
    let by_name: BTreeMap<_, _> = rows.iter().enumerate().map(|(at, row)| (row.name.as_ref(), at)).collect();
    let named = |row: &&ComparedRow| {
        row.awaits.iter().chain(&row.follows).filter_map(|name| by_name.get(&Some(name)).copied()).collect()
    };
    let named: Vec<Vec<usize>> = rows.iter().map(named).collect();
    let (mut batches, mut batch_of, mut latest) = (Vec::new(), vec![0; rows.len()], BTreeMap::new());
    for group in groups(&named) {
        let signers: BTreeSet<_> = group.iter().map(|row| &rows[*row].needs).collect();
        let earliest = group.iter().flat_map(|row| &named[*row]).map(|row| batch_of[*row]).max().unwrap_or(0);
        let at = latest.get(&signers).copied().filter(|at| *at >= earliest).unwrap_or_else(|| {
            batches.push(Vec::new());
            batches.len() - 1
        });
        latest.insert(signers, at);
        group.iter().for_each(|row| batch_of[*row] = at);
        batches[at].push(group);
    }
    batches
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn rows_follow_those_that_they_name_whoever_signs() {
        let rows = [("c", "b", "X"), ("b", "a", "Y"), ("a", "a", "X"), ("d", "e", "X"), ("e", "d", "X")];
        let rows: [ComparedRow; 5] = rows.map(|(name, named, signer)| {
            let needs = json!([{"organisation": signer, "role": "peer"}]);
            let list = if name == "b" { "follows" } else { "awaits" };
            serde_json::from_value(json!({"status": "new", "name": name, list: [named], "needs": needs})).unwrap()
        });
        assert_eq!(json!(batches(&rows.each_ref())), json!([[[2]], [[1]], [[0], [3, 4]]]));
        let chain: Vec<_> = (1..100_000).map(|next| vec![next]).chain([vec![]]).collect();
        assert!(groups(&chain).concat().into_iter().eq((0..100_000).rev()));
    }
}

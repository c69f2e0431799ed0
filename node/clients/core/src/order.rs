//! The order in which rows can be committed if they refer to each other.

/// Groups of rows, each after those that it names. Rows that name each other in a cycle are one
/// group; any other row is alone. `named` has the rows that each row names. This is Gabow's
/// algorithm for strongly connected components.
pub fn groups(named: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let mut groups = Vec::new();
    let mut path = Vec::new();
    let mut starts = Vec::new();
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
            Some(place) if !is_leaving => {
                starts.truncate(starts.partition_point(|start| *start <= place))
            }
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

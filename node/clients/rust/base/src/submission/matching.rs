//! Finds the records of earlier transactions in the file, which may have been corrected since.
//! Equal records are separate ones: each that was sent stands for one in the file.

use std::collections::HashMap;

use minidlt_protocol::types::Hash;

use super::journal::{Backlog, Fate};

/// How often a file has each record, by its digest.
pub type Counts = HashMap<Hash, usize>;

/// Earlier transactions with records that the file does not have.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Mismatches {
    /// The records that are missing in the file although a node has them: the transaction, and the
    /// number in it.
    pub gone: Vec<(u64, usize)>,
    /// Transactions that no node is known to have.
    pub loose: Vec<u64>,
}

pub fn count(digests: impl IntoIterator<Item = Hash>) -> Counts {
    let mut counts = Counts::new();
    digests.into_iter().for_each(|digest| *counts.entry(digest).or_default() += 1);
    counts
}

impl Backlog {
    /// Compares the transactions with the file. Committed ones take their records first.
    pub fn misfits(&self, file: &Counts) -> Mismatches {
        let mut free = file.clone();
        let mut found = Mismatches::default();
        let mut transactions: Vec<_> = self.transactions.iter().collect();
        transactions.sort_by_key(|(_, earlier)| earlier.fate);
        for (at, earlier) in transactions {
            let (taken, missing): (Vec<_>, Vec<_>) =
                earlier.records.iter().enumerate().partition(|(_, digest)| take(&mut free, digest));
            if missing.is_empty() {
                continue;
            }
            if earlier.fate == Fate::Unknown {
                taken.into_iter().for_each(|(_, digest)| *free.entry(*digest).or_default() += 1);
                found.loose.push(*at);
            } else {
                found.gone.extend(missing.into_iter().map(|(number, _)| (*at, number)));
            }
        }
        found
    }

    /// The transactions in which each record stands, by its digest. The last is the first to be
    /// taken.
    pub fn by_record(&self) -> HashMap<Hash, Vec<u64>> {
        let mut found: HashMap<Hash, Vec<u64>> = HashMap::new();
        for (at, earlier) in self.transactions.iter().rev() {
            earlier.records.iter().for_each(|digest| found.entry(*digest).or_default().push(*at));
        }
        found
    }
}

fn take(free: &mut Counts, digest: &Hash) -> bool {
    let left = free.get_mut(digest).filter(|count| **count > 0);
    left.map(|count| *count -= 1).is_some()
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::types::Timestamp;

    use super::*;
    use crate::submission::journal::Entry;

    const fn record(number: u8) -> Hash {
        Hash::from_bytes([number; 32])
    }

    #[test]
    fn each_record_sent_before_stands_for_one_in_the_file() {
        use Fate::{Committed, Pending, Unknown};
        let misfits = |sent: &[(&[u8], Fate)], file: &[u8]| {
            let mut left = Backlog::default();
            for (at, (records, fate)) in (0..).zip(sent) {
                let records = records.iter().copied().map(record).collect();
                let id = Hash::ZERO;
                let network = Hash::ZERO;
                let expires = Timestamp::default();
                left.transactions
                    .insert(at, Entry { id, network, expires, records, fate: *fate, length: 0 });
            }
            let Mismatches { gone, loose } = left.misfits(&count(file.iter().copied().map(record)));
            (gone, loose)
        };
        let none = (vec![], vec![]);
        let rejected: [(&[u8], Fate); 3] = [(&[1], Committed), (&[2], Unknown), (&[3], Committed)];
        assert_eq!(misfits(&rejected, &[1, 2, 3, 4]), none, "a record was added");
        assert_eq!(
            misfits(&rejected, &[3, 9, 1]),
            (vec![], vec![1]),
            "the rejected one was corrected"
        );
        assert_eq!(
            misfits(&rejected, &[1, 2, 8]),
            (vec![(2, 0)], vec![]),
            "a committed one was changed"
        );
        let equal: [(&[u8], Fate); 3] = [(&[1], Unknown), (&[1], Committed), (&[1], Pending)];
        assert_eq!(misfits(&equal, &[1, 1, 1]), none);
        assert_eq!(
            misfits(&equal, &[1, 1]),
            (vec![], vec![0]),
            "the one that no node has gives way"
        );
        assert_eq!(misfits(&equal, &[1]), (vec![(2, 0)], vec![0]));
        let groups: [(&[u8], Fate); 2] = [(&[1, 2, 3], Unknown), (&[1, 4], Unknown)];
        assert_eq!(misfits(&groups, &[1, 2, 4]), (vec![], vec![0]), "what it took is free again");
    }
}

//! Finds the waiting transactions that their authors have [labelled](crate::netting) as groups.
//!
//! An incomplete group waits for a while, and holds up no other transaction.

use std::collections::{BTreeMap, BTreeSet};

use super::view::Bookkeeping;
use crate::{
    netting::GroupLabel,
    private::ContentId,
    state::StateError,
    transaction::Transaction,
    types::{Hash, Timestamp},
};

/// Limit: how long a keeper waits for the next transaction of a group. Then it decides those that
/// it has.
const GROUP_WAIT_MILLIS: u64 = 10_000;

/// What a keeper's node knows of the labels of waiting transactions.
#[derive(Clone, Default)]
pub struct WaitingGroups {
    /// Each label is read only once.
    arrivals: BTreeMap<Hash, Arrival>,
    /// For each member of a group, the member that arrived first.
    leaders: BTreeMap<Hash, Hash>,
    held: BTreeSet<Hash>,
    /// The contents that were not here, and may have a label.
    unread: BTreeSet<ContentId>,
}

#[derive(Clone, Copy)]
struct Arrival {
    label: Option<GroupLabel>,
    time: Timestamp,
}

struct Member {
    id: Hash,
    position: u8,
    arrived: Timestamp,
}

impl WaitingGroups {
    /// Takes all transactions that wait now, in their order of arrival.
    pub fn update<'t>(
        &mut self,
        waiting: impl IntoIterator<Item = &'t Transaction>,
        books: &Bookkeeping<'_>,
        now: Timestamp,
    ) -> Result<(), StateError> {
        let known = std::mem::take(self).arrivals;
        let mut groups = BTreeMap::<_, Vec<Member>>::new();
        for transaction in waiting {
            let arrival = match known.get(&transaction.id) {
                Some(arrival) => Some(*arrival),
                None => self.read(transaction, books, now)?,
            };
            let Some(arrival) = arrival else { continue };
            self.arrivals.insert(transaction.id, arrival);
            if let Some(GroupLabel { group, position, size, .. }) = arrival.label {
                let member = Member { id: transaction.id, position, arrived: arrival.time };
                groups.entry((&transaction.author, group, size)).or_default().push(member);
            }
        }
        for ((.., size), members) in groups {
            self.add_group(&members, size.into(), now);
        }
        Ok(())
    }

    fn read(
        &mut self,
        transaction: &Transaction,
        books: &Bookkeeping<'_>,
        now: Timestamp,
    ) -> Result<Option<Arrival>, StateError> {
        let Some((record, private)) = transaction.private_ids().next() else { return Ok(None) };
        let id = ContentId { record, root: private.root };
        let Some(content) = (books.contents)(&id)? else {
            self.unread.insert(id);
            return Ok(None);
        };
        Ok(Some(Arrival { label: GroupLabel::of(&content), time: now }))
    }

    /// A run that is repeated after a crash uses the same labels. The first transaction with each
    /// label counts.
    fn add_group(&mut self, members: &[Member], size: usize, now: Timestamp) {
        let mut positions = BTreeSet::new();
        for member in members {
            if positions.insert(member.position) {
                self.leaders.insert(member.id, members[0].id);
            }
        }
        let is_recent = |member: &Member| now < member.arrived.plus_millis(GROUP_WAIT_MILLIS);
        if positions.len() < size && members.iter().any(is_recent) {
            self.held.extend(members.iter().map(|member| member.id));
        }
    }

    /// Whether a transaction should be left out of decisions, because the rest of its group may
    /// still come.
    pub fn is_held(&self, transaction: &Hash) -> bool {
        self.held.contains(transaction)
    }

    /// Whether a transaction is known to have no label, and no content is unread. If all are, no
    /// update is needed.
    pub fn is_unlabelled(&self, transaction: &Hash) -> bool {
        self.unread.is_empty()
            && self.arrivals.get(transaction).is_some_and(|arrival| arrival.label.is_none())
    }

    pub(super) fn is_unread(&self, content: &ContentId) -> bool {
        self.unread.contains(content)
    }

    /// Each group takes the place of its first member. Any other transaction is alone.
    pub(super) fn arrange<'t>(
        &self,
        waiting: impl Iterator<Item = &'t Transaction>,
    ) -> Vec<Vec<&'t Transaction>> {
        let mut groups = Vec::<Vec<_>>::new();
        let mut places = BTreeMap::new();
        for transaction in waiting {
            let place = self
                .leaders
                .get(&transaction.id)
                .map(|leader| *places.entry(leader).or_insert(groups.len()));
            match place.and_then(|place| groups.get_mut(place)) {
                Some(group) => group.push(transaction),
                None => groups.push(vec![transaction]),
            }
        }
        groups
    }
}

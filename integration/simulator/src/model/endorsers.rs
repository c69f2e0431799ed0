//! Whose nodes can stop a private revision.

use super::{Model, Org, Record, Revision};

impl Record {
    /// Whether its first `count` revisions leave it as rules 4 made it: with a veto for each holder's node.
    pub fn is_legacy(&self, count: usize) -> bool {
        let upgrades = |before: &Revision, after: &Revision| {
            let former = after.origin.definitions.version(&self.name.record_type, before.version);
            let names_peers = after.private.as_ref().is_some_and(|custody| custody.needs.to_string().contains("peer"));
            after.origin.definitions.rules >= 5
                && (after.version != former.version || (names_peers && after.content == before.content))
        };
        self.revisions[0].origin.definitions.rules < 5
            && !self.revisions[..count].windows(2).any(|pair| upgrades(&pair[0], &pair[1]))
    }
}

impl Model {
    /// Whether the current revision of a private record may lack the endorsement of this holder's node.
    pub fn may_be_absent(&self, holder: Org, record: &Record) -> bool {
        let after = record.current();
        let keeper = self.definitions.keeper_of(&record.name.record_type);
        let (Some(before), Some(custody), Some(keeper)) = (record.previous(), &after.private, keeper) else {
            return false;
        };
        let is_step = after.is_cancelled || before.content.state() != after.content.state();
        holder != keeper
            && custody.joining.is_empty()
            && custody.leaving.is_empty()
            && before.version == after.version
            && before.consent.contains(&holder) == (after.consent.contains(&holder) && !after.is_cancelled)
            && (is_step || self.has_dishonest_keeper(record))
            && (!record.is_legacy(record.revisions.len() - 1)
                || custody.holders.iter().all(|holder| !self.has_honest_node(*holder)))
    }
}

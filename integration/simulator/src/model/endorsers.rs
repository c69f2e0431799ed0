//! Whose nodes can stop a private revision.

use super::{Model, Org, Record};

impl Model {
    /// Whether the current revision of a private record may lack the endorsement of this holder's
    /// node.
    pub fn may_be_absent(&self, holder: Org, record: &Record) -> bool {
        let after = record.current();
        let keeper = self.definitions.keeper_of(&record.name.record_type);
        let Some((custody, keeper)) = after.private.as_ref().zip(keeper) else { return false };
        if holder == keeper || !custody.joining.is_empty() || !custody.leaving.is_empty() {
            return false;
        }
        let is_by_keeper = after.origin.signers[0].organisation == keeper;
        let is_act = is_by_keeper && self.passes_for_act_of_authority(record);
        let had_consented =
            record.previous().is_some_and(|before| before.consent.contains(&holder));
        let consents = after.consent.contains(&holder) && !after.is_cancelled;
        let Some(before) = record.previous().filter(|before| before.version == after.version)
        else {
            return is_act && !had_consented && !consents;
        };

        let has_authority = record
            .type_of(after)
            .keyed
            .moves
            .iter()
            .any(|rule| self.definitions.authority(&rule.book).is_some());
        let may_end_consent = after.is_cancelled && is_by_keeper && has_authority;
        let is_step = after.is_cancelled || before.content.state() != after.content.state();
        (had_consented == consents || may_end_consent)
            && (is_step || is_act || self.has_dishonest_keeper(record))
    }

    /// Validators see only its type. An honest keeper also sees that it has nothing but controls
    /// and forced moves.
    fn passes_for_act_of_authority(&self, record: &Record) -> bool {
        let mut moves =
            record.revisions.iter().rev().take(2).flat_map(|revision| record.moves(revision));
        record.type_of(record.current()).needs_authority()
            && record.books().into_iter().all(|book| self.definitions.authority(book).is_some())
            && (self.has_dishonest_keeper(record)
                || moves.all(|(route, _)| route.needs_authority()))
    }
}

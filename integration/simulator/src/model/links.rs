//! Which referenced records a keeper reads.

use super::{
    Model,
    members::Org,
    record::{Record, Revision},
    terms::Transition,
};

impl Revision {
    /// Whether it is public, or this member holds or reads its record afterwards.
    pub fn is_open_to(&self, member: Org) -> bool {
        self.private.as_ref().is_none_or(|custody| {
            (custody.holders.contains(&member) && !custody.leaving.contains(&member))
                || custody.readers.contains(&member)
        })
    }
}

impl Transition<'_> {
    /// Whether it gives a field a new value.
    pub fn writes(&self, field: &str) -> bool {
        let value = self.after.content.0.get(field);
        value.is_some() && self.before.is_none_or(|before| before.content.0.get(field) != value)
    }

    /// Whether it gives a reference the name of a cancelled record.
    pub fn names_cancelled_record(&self, model: &Model) -> bool {
        let mut targets = self.written_references().flat_map(|field| self.targets(field, model));
        targets.any(|(target, count)| target.revisions[count - 1].is_cancelled)
    }

    /// The reference to which it gives the name of a cancelled record, if the keeper can read that
    /// record.
    pub fn reference_to_cancelled_target(&self, model: &Model) -> Option<&str> {
        let author = self.after.origin.signers[0].organisation;
        self.written_references().find(|field| {
            let is_cancelled =
                |(target, count): &(&Record, usize)| target.revisions[count - 1].is_cancelled;
            self.kept_target(field, author, model).is_some()
                && self.targets(field, model).iter().all(is_cancelled)
        })
    }

    fn written_references(&self) -> impl Iterator<Item = &str> {
        self.terms.keyed.references.keys().map(String::as_str).filter(|field| self.writes(field))
    }

    /// Whether another keeper has decided a revision of a target for the same block.
    pub fn is_concurrent(&self, target: &Record, revision: &Revision) -> bool {
        let origin = &self.after.origin;
        let keepers = [self.record, target]
            .map(|record| origin.definitions.keeper_of(&record.name.record_type));
        matches!(keepers, [Some(own), Some(other)] if own != other)
            && origin.sequence != usize::MAX
            && revision.origin.committed_millis == origin.committed_millis
    }

    /// Whether it sets a link that the parties have left to a step.
    pub fn sets_later_link(&self) -> bool {
        self.before.is_some() && self.terms.links_later() && self.writes("link")
    }

    /// Whether a keeper would read its link, but the target has been purged.
    pub fn has_purged_link(&self, model: &Model) -> bool {
        let is_kept = self.record.tag.is_some();
        is_kept && self.targets("link", model).iter().any(|(target, _)| target.is_purged())
    }

    /// Whether the keeper must read its link, and cannot.
    pub fn has_unreadable_link(&self, author: Org, model: &Model) -> bool {
        let is_pinned = self.terms.pinned_type().is_some();
        let is_needed = self.reads_link() || (self.writes("link") && is_pinned);
        is_needed
            && self.after.content.0.contains_key("link")
            && self.kept_target("link", author, model).is_none()
    }

    /// The target of a field, if the keeper has it, and whoever wrote its name had it in that
    /// block. `author` is the organisation that makes this revision.
    pub fn kept_target<'m>(
        &self,
        field: &str,
        author: Org,
        model: &'m Model,
    ) -> Option<&'m Record> {
        let keeper = model.definitions.keeper_of(&self.record.name.record_type)?;
        let [(target, count)] = self.targets(field, model)[..] else { return None };
        let earlier = self
            .record
            .revisions
            .iter()
            .filter(|revision| revision.origin.sequence < self.after.origin.sequence);
        let name = self.after.content.0.get(field);
        let written =
            earlier.rev().take_while(|revision| revision.content.0.get(field) == name).last();
        let writer = written.map_or(author, |written| written.origin.signers[0].organisation);
        let time = written.map_or(u64::MAX, |written| written.origin.committed_millis);
        let seen = target.revisions[..count]
            .iter()
            .rfind(|revision| revision.origin.committed_millis <= time)?;
        (!target.is_purged()
            && seen.is_open_to(writer)
            && target.revisions[count - 1].is_open_to(keeper))
        .then_some(target)
    }
}

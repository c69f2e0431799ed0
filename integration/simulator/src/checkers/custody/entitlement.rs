//! Promise 7: the lists on the ledger name exactly those whom the type, the content and the
//! acceptances entitle.

use std::collections::BTreeSet;

use super::census::describe;
use crate::{
    model::{Commit, Custody, Fields, Item, ItemKind, Model, Org, Privacy, Record, Role},
    violation::{Promise::Confidentiality, Violation},
};

pub fn check_revision(record: &Record, model: &Model) -> Option<Violation> {
    let revision = record.current();
    let privacy =
        revision.origin.definitions.types[&record.name.record_type].keyed.private.as_ref()?;
    let flaw = match &revision.private {
        None => record.previous().is_none().then_some("a record of a private type is public"),
        Some(custody) => {
            let lists = Lists { record, custody, privacy, model };
            lists.public_flaw().or_else(|| lists.private_flaw())
        }
    };
    Some(Confidentiality.violation(flaw?, format!("{} has {:?}", record.name, revision.private)))
}

/// Those of a record's current revision.
struct Lists<'a> {
    record: &'a Record,
    custody: &'a Custody,
    privacy: &'a Privacy,
    model: &'a Model,
}

impl Lists<'_> {
    /// What validators can see.
    fn public_flaw(&self) -> Option<&'static str> {
        let Custody { holders, readers, joining, .. } = self.custody;
        let agreed = &self.model.inventory.before;
        let signers = &self.record.current().origin.signers;
        let entitled = self.privacy.readers.iter().filter(|reader| {
            agreed.hosts.contains_key(reader)
                && !holders.contains(reader)
                && agreed.applies(&self.record.name.record_type, reader.as_str(), **reader, holders)
        });
        let present = without(holders, joining);
        let previous = self.record.previous().and_then(|previous| previous.private.as_ref());
        let endorsers =
            holders.iter().filter(|holder| !self.model.may_be_absent(**holder, self.record));
        let mut hosts = endorsers.filter_map(|holder| agreed.hosts.get(holder));
        if entitled.into_iter().collect::<BTreeSet<_>>() != readers.iter().collect::<BTreeSet<_>>()
        {
            Some("a record has other readers than its type")
        } else if previous
            .is_some_and(|previous| without(&previous.holders, &previous.leaving) != present)
        {
            Some("holders change without joining or leaving")
        } else if !present.contains(&signers[0].organisation) {
            Some("the author of a record is no holder")
        } else if !joining.iter().all(|holder| holder.member(Role::Submitter).is_among(signers)) {
            Some("a holder joins without signing")
        } else if !hosts.all(|host| host.member(Role::Peer).is_among(signers)) {
            Some("a holder's node has not endorsed its record")
        } else {
            None
        }
    }

    /// What only holders can see. An honest one must have endorsed it.
    fn private_flaw(&self) -> Option<&'static str> {
        let Custody { holders, joining, leaving, .. } = self.custody;
        let record_type = &self.record.name.record_type;
        let present = without(holders, joining);
        let revision = self.record.current();
        let agreed = self.model.inventory.before.under(record_type, self.record.type_of(revision));
        let vouches = |host: &Org| {
            !self.model.dishonest.contains(host)
                && host.member(Role::Peer).is_among(&revision.origin.signers)
        };
        let is_honest = |holder: &Org| agreed.hosts.get(holder).is_some_and(vouches);
        let new = self.named(&revision.content);
        let is_named =
            |names: &[(&str, Org)], holder: Org| names.iter().any(|(_, named)| *named == holder);
        if joining.iter().any(|holder| is_honest(holder) && !is_named(&new, *holder)) {
            return Some("a holder joins a record that does not name it");
        }
        if !present.iter().any(is_honest) {
            return None;
        }
        let old = self
            .record
            .previous()
            .map(|previous| self.named(&previous.content))
            .unwrap_or_default();
        let author = revision.origin.signers[0].organisation;
        let is_entitled = |holder: &Org| {
            new.iter().any(|(entry, named)| {
                named == holder
                    && (*holder == author || agreed.applies(record_type, entry, *holder, holders))
            })
        };
        // An acceptance may have come after the holders endorsed, so an addition obliges nobody.
        let certain = |names: &[(&str, Org)]| {
            let original =
                names.iter().filter(|(entry, _)| !agreed.is_addition(record_type, entry));
            original
                .map(|(_, named)| *named)
                .filter(|named| agreed.hosts.contains_key(named))
                .collect::<Vec<_>>()
        };
        let after = without(holders, leaving);
        let arriving = if self.record.previous().is_some() { joining } else { holders };
        let has_lost_entry =
            |holder: &Org| old.iter().any(|entry| entry.1 == *holder && !new.contains(entry));
        if !arriving.iter().all(is_entitled) {
            Some("a holder is not entitled to its record")
        } else if certain(&new)
            .iter()
            .any(|named| !after.contains(named) && !is_named(&old, *named))
        {
            Some("a party does not get its record")
        } else if certain(&old).iter().any(|named| after.contains(named) && !is_named(&new, *named))
        {
            Some("a party that is no longer named stays a holder")
        } else if leaving
            .iter()
            .any(|holder| !has_lost_entry(holder) || certain(&new).contains(holder))
        {
            Some("a holder is expelled")
        } else {
            None
        }
    }

    /// The type's entries for holders, each with whom it names.
    fn named(&self, content: &Fields) -> Vec<(&str, Org)> {
        // A version from before the type was private has none.
        let privacy = self
            .record
            .type_of(self.record.current())
            .keyed
            .private
            .as_ref()
            .unwrap_or(self.privacy);
        privacy
            .holders
            .iter()
            .filter_map(|entry| Some((entry.as_str(), content.party(entry)?)))
            .collect()
    }
}

fn without(all: &[Org], others: &[Org]) -> Vec<Org> {
    all.iter().copied().filter(|organisation| !others.contains(organisation)).collect()
}

pub fn check_share(commit: &Commit, model: &Model) -> Option<Violation> {
    let share = commit.operation["custody"].get("share")?;
    let item = &model.inventory.items[model.inventory.named_by(share)?];
    let signers = &commit.origin.signers;
    let recipient = item.recipients.last()?;
    let host = model.inventory.before.hosts.get(recipient);
    let flaw = if matches!(item.kind, ItemKind::Secret { .. }) {
        "a secret is shared"
    } else if !item.holders.contains(&signers[0].organisation) || item.holders.contains(recipient) {
        "a share does not go from a holder to another organisation"
    } else if host.is_none_or(|host| !host.member(Role::Peer).is_among(signers)) {
        "a recipient's node has not endorsed its share"
    } else {
        return None;
    };
    Some(Confidentiality.violation(flaw, describe(item, model)))
}

/// An extract goes only to those who get all its records.
pub fn check_extract(item: &Item, model: &Model) -> Option<Violation> {
    let ItemKind::Extract { book, party, transactions } = &item.kind else { return None };
    let readers =
        Some(&item.recipients[item.holders.len()..]).filter(|readers| !readers.is_empty())?;
    let moves_book = |record: &&Record| record.books().contains(book);
    let decided =
        model.records.iter().filter(|record| transactions.contains(&record.current().origin.id));
    let hidden = decided
        .filter(moves_book)
        .filter(|record| !model.has_dishonest_keeper(record))
        .find(|record| {
            let Some(custody) =
                record.current().private.as_ref().filter(|custody| custody.holders.contains(party))
            else {
                return false;
            };
            readers.iter().any(|reader| {
                !custody.holders.contains(reader) && !custody.readers.contains(reader)
            })
        })?;
    Some(
        Confidentiality
            .violation("an extract goes to one who does not get its record", &hidden.name),
    )
}

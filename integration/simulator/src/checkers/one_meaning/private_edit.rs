//! Which edits a private book can express, as the manual describes it.

use std::collections::BTreeSet;

use crate::{
    history::{Request, Row, RowChange, Transaction},
    model::{Fields, Model, Org, Origin, Record, Revision, Route},
};

pub(super) struct PrivateEdit {
    /// As it would be afterwards.
    record: Record,
    author: Org,
    /// With those that join or leave.
    pub holders: BTreeSet<Org>,
}

impl PrivateEdit {
    /// `None` unless a holder makes it, its key means one record to that holder, all its accounts
    /// are those of holders, and those who join or leave agree.
    pub fn of(row: &Row, transaction: &Transaction, model: &Model) -> Option<Self> {
        model.definitions.keeper_of(&row.record.record_type)?;
        let author = transaction.author.organisation;
        if model.is_ambiguous(&row.record) {
            model.record_for(&row.record, author)?;
        }

        let record = edited(row, transaction, model)?;
        let privacy = record.type_in(&model.definitions).keyed.private.as_ref()?;
        let named = |content: &Fields| {
            privacy.holders.iter().filter_map(|entry| content.party(entry)).collect::<BTreeSet<_>>()
        };
        let after = named(&record.current().content);
        let before = named(&record.previous().unwrap_or(record.current()).content);
        let holders = &before | &after;
        // Otherwise the type has changed its holders since.
        let has_named_holders = model
            .record_for(&row.record, author)
            .is_none_or(|stored| stored.holders().iter().eq(&before));
        let accounts = record
            .moves(record.current())
            .into_iter()
            .flat_map(|(route, _)| [route.from, route.to]);
        let all: Vec<_> = holders.iter().copied().collect();
        let mut agreements = model.inventory.agreements.clone();
        agreements.hosts.clone_from(&model.hosts);
        let is_accepted = |entry: &String| {
            let party = record.current().content.party(entry);
            party
                .is_none_or(|party| agreements.applies(&row.record.record_type, entry, party, &all))
        };
        let is_expressible = has_named_holders
            && privacy.holders.iter().all(is_accepted)
            && before.contains(&author)
            && accounts
                .flatten()
                .all(|account| Org::of(&account).is_some_and(|party| after.contains(&party)))
            && (before == after || holders.is_disjoint(&transaction.refusing))
            && holders
                .iter()
                .all(|holder| model.hosts.get(holder).is_some_and(|host| model.is_member(*host)));
        let edit = Self { record, author, holders };
        (is_expressible && edit.can_name_targets(model)).then_some(edit)
    }

    /// An author names only the private records that it has, and the assets of which the payer has
    /// an amount. The keeper reads a link in its place.
    fn can_name_targets(&self, model: &Model) -> bool {
        let transition = self.record.last_transition();
        if transition.has_unreadable_link(self.author, model) {
            return false;
        }
        if ["link", "lot"].iter().any(|field| self.sets(field) && self.has_several(field, model)) {
            return false;
        }

        let lacks_link = self.lacks("link", model) && self.sets("link");
        let lacks_lot = self.lacks("lot", model) && self.sets("lot");
        !lacks_link && (!lacks_lot || self.has_bought_lot(model))
    }

    fn sets(&self, field: &str) -> bool {
        self.record.previous().is_none_or(|before| {
            before.content.differences(&self.record.current().content).contains(field)
        })
    }

    /// A name that means several of the author's records is refused.
    fn has_several(&self, field: &str, model: &Model) -> bool {
        let targets = self.record.last_transition().targets(field, model);
        targets.iter().filter(|(target, _)| target.is_visible_to(self.author)).count() > 1
    }

    fn lacks(&self, field: &str, model: &Model) -> bool {
        let targets = self.record.last_transition().targets(field, model);
        targets.iter().any(|(target, _)| {
            target.is_purged() || (target.tag.is_some() && !target.holders().contains(&self.author))
        })
    }

    fn has_bought_lot(&self, model: &Model) -> bool {
        let content = &self.record.current().content;
        let mut accounts = model.balances.0.keys();
        let is_sale = |route: &Route| {
            route.from.as_deref() == content.text("/from")
                && content.text("/lot") == Some(&route.asset)
        };
        content.party("/from") == Some(self.author)
            && self.record.moves(self.record.current()).iter().any(|(route, _)| is_sale(route))
            && accounts.any(|account| {
                content.text("/from") == Some(&account.name)
                    && content.text("/lot") == Some(&account.asset)
            })
    }
}

/// The record of a row as it would be afterwards. `None` if it is purged.
pub fn edited(row: &Row, transaction: &Transaction, model: &Model) -> Option<Record> {
    let author = transaction.author.organisation;
    let new = || Record {
        name: row.record.clone(),
        owner: author,
        tag: None,
        revisions: vec![],
        purged_by: None,
    };
    let mut record = model.record_for(&row.record, author).map_or_else(new, Record::clone);
    let mut content =
        record.revisions.last().map(|current| current.content.clone()).unwrap_or_default();
    if let RowChange::Create(fields) | RowChange::Set(fields) = &row.change {
        content = content.merged(&fields.0);
    }
    let version = match (&transaction.request, record.revisions.last()) {
        (Request::CreateUnder { version, .. }, _) => *version,
        (Request::Upgrade(_), _) | (_, None) => {
            model.definitions.types[&row.record.record_type].version
        }
        (_, Some(current)) => current.version,
    };
    let definitions = model.definitions.clone();
    let origin = Origin { sequence: usize::MAX, definitions, ..Origin::default() };
    let revision = Revision {
        has_documents: false,
        content,
        is_cancelled: row.change == RowChange::Cancel,
        replaces: record.revisions.len(),
        consent: vec![],
        version,
        private: None,
        origin: origin.into(),
    };
    record.revisions.push(revision.into());
    (!record.is_purged()).then_some(record)
}

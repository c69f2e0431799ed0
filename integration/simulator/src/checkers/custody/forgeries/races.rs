//! Private edits that another transaction has overtaken.

use minidlt_protocol::{endorsement::Reason, private::PrivateRefused, transaction::Refusal};
use minidlt_sandbox::{Error, Result};

use super::{Trial, changes::purge, edits::Edit, unless_refused};
use crate::{
    history::{Request, Row, RowChange},
    model::{Org, RecordName, Role},
};

impl Trial<'_> {
    /// Creates a record twice in one block. The `rival` has the same name, and another party.
    pub(super) fn race_creations(&mut self, edit: &Edit, rival: Option<Row>) -> Result<()> {
        let author = edit.author;
        let rival = unless_refused(rival.map(|row| self.prepare(author, row.into())).transpose())?
            .flatten();
        let mut ids = Vec::new();
        for _ in 0..2 {
            let submission = self.sign(author, edit.draft()?)?;
            self.world.network.submit(&submission)?;
            ids.push(submission.id);
        }
        self.world.network.settle()?;
        ids.retain(|id| self.world.network.result_of(id).is_err());
        match ids[..] {
            [] => self.overlooked.push("a record is created twice".into()),
            [loser] => {
                self.show_validators(
                    "the purge of a failed creation",
                    author,
                    purge(loser, &edit.record.holders)?,
                )?;
                if let Some(rival) =
                    rival.filter(|rival| rival.record.holders != edit.record.holders)
                {
                    self.show_holders(
                        "a name that is taken",
                        author,
                        rival.draft()?,
                        &[author.organisation.name()],
                    )?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// The shop uses a name twice, the second time with its host as the other party. Only the
    /// checks that the host makes for the shop can find that.
    pub(super) fn repeat_name_at_host(&mut self, row: &Row, parties: [&str; 2]) -> Result<()> {
        let Some(&host) = self.model.hosts.get(&Org::Shop) else { return Ok(()) };
        let other = if host == Org::Mill { Org::Farm } else { Org::Mill };
        let author = Org::Shop.member(Role::Admin);

        let mut row = row.clone();
        row.record.owner = row.record.owner.and(Some(Org::Shop));
        let mut deal_with = |party: Org| {
            let mut row = row.clone();
            if let RowChange::Create(fields) = &mut row.change {
                *fields = fields.clone().with(parties[0], "Shop").with(parties[1], party.as_str());
            }
            self.prepare(author, row.into())
        };
        let first = deal_with(other)?;
        let second = deal_with(host)?;
        if first.record.holders == second.record.holders {
            // Both have the same tag, so the ledger refuses the second.
            return Ok(());
        }

        self.commit(author, first.draft()?)?;
        let flaw = "a name that its member has used";
        self.show_holders(flaw, author, second.draft()?, &[Org::Shop.name()])
    }

    /// A holder must not take what it has purged for missing, because the author would then try
    /// again.
    pub(super) fn race_purge(&mut self, edit: &Edit, record: &RecordName) -> Result<()> {
        let purge = self.world.draft(edit.author, &Request::Purge(record.clone()), self.model)?;
        self.commit(edit.author, purge)?;
        let missing = Reason::from(&Refusal::from(PrivateRefused::NotHere));
        for (holder, answer) in
            self.answers(edit.author, edit.draft()?, &edit.record.holders_before())?
        {
            match answer {
                Err(Error::Refusal(objection)) if objection.kind != missing.kind => {}
                other => self
                    .overlooked
                    .push(format!("{holder} answers the edit of a purged record with {other:?}")),
            }
        }
        Ok(())
    }
}

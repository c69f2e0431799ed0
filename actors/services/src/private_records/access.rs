//! Who may see private records at this node, what they see of a transaction, and why they see
//! nothing.

use std::{sync::Arc, time::Duration};

use log::kv::Value;
use minidlt_logic::access::{self, AccessRefusal};
use minidlt_logic::stores::VaultNotes as _;
use minidlt_protocol::{
    private::PrivateRecord,
    types::{Hash, Height, Identity, Name, Timestamp},
    view::TransactionView,
};
use minidlt_storage::vault::{MemberView, VaultError, Visibility};
use thiserror::Error;
use tokio::time::timeout;

use super::PrivateRecords;
use crate::{ServiceError, audit, blocking};

/// How long an answer waits until the last blocks are searched. The search follows a new block
/// within milliseconds.
const SEARCH_WAIT: Duration = Duration::from_millis(200);

/// The right to see the private records that the caller's organisation has at this node.
pub struct Access {
    records: Arc<PrivateRecords>,
    who: Identity,
    now: Timestamp,
}

/// Why this node cannot show a private record that is on the ledger.
#[derive(Debug, Error)]
pub enum Absence {
    #[error("the private record of transaction {0} was destroyed by its holders")]
    Destroyed(Hash),
    #[error(
        "transaction {0} has the secret with which its holders hide keys, and nobody is shown that"
    )]
    Secret(Hash),
    #[error("{own} does not hold the private record of transaction {id}")]
    NotHeld { id: Hash, own: Name },
    /// Those blocks may share it with this organisation.
    #[error("this node is still searching the last blocks for private records")]
    NotSearched,
    #[error(
        "this node has lost the private record of transaction {id}, and only another node of {own} \
         or an archive can have it; restore an archive or, if none has it, accept the loss with \
         minidlt private write-off"
    )]
    Lost { id: Hash, own: Name },
    #[error(
        "this node is still getting the private record of transaction {id}; nodes of {own}, \
         {others} can have it"
    )]
    OnItsWay { id: Hash, own: Name, others: String },
}

impl Absence {
    /// Whether asking again is of no use.
    pub fn is_final(&self) -> bool {
        matches!(self, Self::Destroyed(_) | Self::Secret(_) | Self::NotHeld { .. })
    }
}

impl PrivateRecords {
    /// The right of a member to see private records, if it has it now.
    pub fn access(self: &Arc<Self>, who: &Identity) -> Result<Access, AccessRefusal> {
        let registry = self.members.registry();
        access::check(who, &self.me.organisation, &self.reading.readers, &registry)?;
        Ok(Access { records: self.clone(), who: who.clone(), now: self.members.ledger_clock().now })
    }

    /// Tells the log who read a record, if the operator wants that.
    pub fn log_read(&self, who: &Identity, id: &Hash) {
        if self.reading.log_reads {
            let fields =
                [("caller", Value::from_display(who)), ("transaction", Value::from_display(id))];
            audit::log(
                module_path!(),
                &fields,
                format_args!("{who} reads the private record of transaction {id}"),
            );
        }
    }
}

impl Access {
    /// Tells why the content of a committed record is not shown.
    pub async fn why_absent(
        self,
        id: Hash,
        record: PrivateRecord,
    ) -> Result<Absence, ServiceError> {
        let head = self.records.ledger.head().height;
        let mut searched = self.records.vault.searched();
        let has_reached = |height: &Height| *height >= head;
        // Known before the vault's rows are read, because those are written first.
        let is_searched = record.recipients().any(|name| *name == self.who.organisation)
            || timeout(SEARCH_WAIT, searched.wait_for(has_reached))
                .await
                .is_ok_and(|reached| reached.is_ok());
        Ok(blocking::run(move || self.absence(id, record, is_searched)).await??)
    }

    fn absence(
        &self,
        id: Hash,
        record: PrivateRecord,
        is_searched: bool,
    ) -> Result<Absence, VaultError> {
        let vault = &self.records.vault;
        let own = self.who.organisation.clone();
        if record.is_secret() {
            return Ok(Absence::Secret(id));
        }
        let is_over = record.has_expired(self.records.members.ledger_clock().now);
        if is_over || vault.is_purged_for(&id, &own)? {
            return Ok(Absence::Destroyed(id));
        }
        if !self.view().receives(&id, &record)? {
            return Ok(if is_searched {
                Absence::NotHeld { id, own }
            } else {
                Absence::NotSearched
            });
        }
        let others = [record.holders, vault.by_shares(&id)?].concat();
        let others = others
            .iter()
            .filter(|one| **one != own)
            .map(Name::as_str)
            .collect::<Vec<_>>()
            .join(", ");
        Ok(if others.is_empty() {
            Absence::Lost { id, own }
        } else {
            Absence::OnItsWay { id, own, others }
        })
    }

    pub fn view(&self) -> MemberView<'_> {
        MemberView {
            vault: &self.records.vault,
            organisation: &self.who.organisation,
            now: self.now,
        }
    }

    /// Adds the contents of private records to what is shown of a block, as long as they have no
    /// more than `room` bytes.
    pub fn add_contents(
        &self,
        views: &mut [TransactionView],
        mut room: usize,
    ) -> Result<(), VaultError> {
        for view in views {
            let records: Vec<_> = view
                .body
                .operation
                .private_ids(view.id)
                .map(|(id, one)| (id, one.clone()))
                .collect();
            for (at, (id, private)) in records.iter().enumerate() {
                match self.view().content(id, private)? {
                    Visibility::Nothing => {}
                    Visibility::Content(content) if content.size() <= room => {
                        room -= content.size();
                        self.log(id);
                        view.show(at, Some(*content));
                    }
                    Visibility::Content(_) | Visibility::NotHere => view.show(at, None),
                }
            }
        }
        Ok(())
    }

    pub fn log(&self, id: &Hash) {
        self.records.log_read(&self.who, id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A purge would destroy the record's other revisions, too.
    #[test]
    fn advice_for_a_lost_record_destroys_nothing() {
        let advice = Absence::Lost { id: Hash::ZERO, own: "Org01".parse().unwrap() }.to_string();
        assert!(advice.contains("archive") && advice.contains("write-off"), "{advice}");
        assert!(!advice.contains("purge"), "{advice}");
    }
}

//! Who may see private records at this node, and what they see of a transaction.

use minidlt_config::Readers;
use minidlt_protocol::{
    transaction::Operation,
    types::{Hash, Identity, Timestamp},
    view::TransactionView,
};
use minidlt_storage::vault::{MemberView, VaultError, Visibility};

use super::{State, problem::Problem};

/// The right to see the private records that this node's organisation holds.
pub struct Access {
    who: Identity,
    now: Timestamp,
}

impl State {
    /// The right of a member to see private records, if it has it now.
    pub fn access(&self, who: &Identity) -> Result<Access, Problem> {
        let own = &self.api.me.organisation;
        if who.organisation != *own {
            let detail =
                format!("this node shows private records to members of {own}; ask a node of your organisation");
            return Err(Problem::forbidden(detail));
        }
        let registry = self.api.members.registry();
        let user = registry.active_user(who);
        let may_read = match &self.api.private.readers {
            Readers::Everybody => user.is_some() || registry.active_node(who).is_some(),
            Readers::With(roles) => user.is_some_and(|user| !user.roles.is_disjoint(roles)),
        };
        if may_read {
            return Ok(Access { who: who.clone(), now: self.api.members.ledger_clock().now });
        }
        let detail = format!("{who} has none of the roles that {own} lets read private records at this node");
        Err(Problem::forbidden(detail))
    }
}

impl Access {
    pub fn shown<'a>(&self, state: &'a State) -> MemberView<'a> {
        MemberView { vault: &state.api.vault, now: self.now }
    }

    /// Adds the contents of private records to what is shown of a block, as long as they have no more than `room` bytes.
    pub fn add_contents(&self, state: &State, views: &mut [TransactionView], mut room: usize) -> Result<(), Problem> {
        for view in views {
            let Operation::Private(private) = &view.body.operation else { continue };
            match self.shown(state).content(&view.id, private)? {
                Visibility::Nothing => {}
                Visibility::Content(content) if content.size() <= room => {
                    room -= content.size();
                    self.log(state, &view.id);
                    view.show(*content);
                }
                Visibility::Content(_) | Visibility::NotHere => view.content = Some(None),
            }
        }
        Ok(())
    }

    /// Tells the log who read a record, if the operator wants that.
    pub fn log(&self, state: &State, id: &Hash) {
        if state.api.private.log_reads {
            log::info!("{} reads the private record of transaction {id}", self.who);
        }
    }
}

impl From<VaultError> for Problem {
    fn from(error: VaultError) -> Self {
        log::error!("a private record: {error}");
        Self::internal("private records cannot be read or written; the node's log says why")
    }
}

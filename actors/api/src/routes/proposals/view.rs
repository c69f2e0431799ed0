//! Shows proposals to one caller.

use actix_web::web;
use minidlt_logic::{
    proposals::Viewer,
    reads::{Reading, selection::may_have_private},
};
use minidlt_protocol::{
    private_keyed::HoldingsError,
    proposals::Proposal,
    types::{Hash, Identity},
};
use minidlt_services::private_records::Access;

use crate::{
    State,
    server::{json::encode, problem::Problem},
};

/// A caller with its rights. It can move to a blocking thread.
pub struct Reader {
    state: web::Data<State>,
    who: Identity,
    access: Option<Access>,
}

impl Reader {
    pub fn new(state: &web::Data<State>, who: &Identity) -> Self {
        Self { state: state.clone(), who: who.clone(), access: state.private.access(who).ok() }
    }

    pub fn may_read_private(&self) -> bool {
        self.access.is_some()
    }

    pub fn view<T>(&self, look: impl FnOnce(&Viewer<'_>) -> T) -> T {
        let api = &self.state.api;
        look(&Viewer {
            inbox: api.proposals.inbox.local(),
            who: &self.who,
            may_read_private: self.may_read_private(),
            is_connected: &|node: &Identity| api.members.programs().known_by(node).is_some(),
            log_read: &|id: &Hash| self.access.iter().for_each(|access| access.log(id)),
        })
    }

    pub fn whole(&self, proposal: &Proposal) -> Result<String, Problem> {
        encode(&self.view(|viewer| viewer.whole(proposal))?)
    }

    /// A node keeps no proposal that it cannot check, so a list lacks those that need these
    /// contents.
    pub fn with_gaps<T>(&self, mut list: Reading<T>) -> Result<Reading<T>, Problem> {
        let api = &self.state.api;
        let reader = api.ledger.state();
        let registry = api.members.registry();
        let types = registry
            .record_types
            .iter()
            .filter(|(_, found)| found.keyed.is_some())
            .map(|(name, _)| name);
        if self.access.is_none() {
            list.hidden = may_have_private((&reader, &registry), types, &self.who.organisation)?;
        } else if api.vault.count_lacking(1)? > 0 {
            let contents = api.vault.contents(&self.who.organisation, &reader);
            for name in types {
                match contents.gaps_of_holder(name) {
                    // Public proposals do not wait for the index of private records.
                    Err(HoldingsError::Refused(_)) => list.unnamed = 1,
                    found => list.gaps.extend(found?),
                }
            }
        }
        Ok(list)
    }
}

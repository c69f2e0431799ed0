//! Reports the state of Consensus to the API and in the metrics.

use actix::{Handler, MessageResult};
use minidlt_protocol::types::{Height, Round};
use minidlt_services::messages::consensus::{ConsensusStatus, GetConsensusStatus};

use super::{Consensus, watch::Watch};

impl Handler<GetConsensusStatus> for Consensus {
    type Result = MessageResult<GetConsensusStatus>;

    fn handle(&mut self, _: GetConsensusStatus, _: &mut Self::Context) -> Self::Result {
        let idle = ConsensusStatus {
            active: false,
            height: self.height(),
            began: self.watch.as_ref().map(Watch::began),
            round: Round::default(),
            block: self.bodies.proposed(),
            accepted_by: Vec::new(),
            missing: Vec::new(),
            waits_for: Vec::new(),
        };
        let Some(core) = &self.core else { return MessageResult(idle) };

        // A prevote for no block accepts nothing.
        let status = core.status();
        let validators = self.validators().as_slice().iter();
        let (accepted_by, missing) = validators
            .map(|validator| validator.identity.clone())
            .partition(|validator| status.prevotes.get(validator).is_some_and(Option::is_some));

        MessageResult(ConsensusStatus {
            active: true,
            round: status.round,
            accepted_by,
            missing,
            waits_for: core.missing(core.round()),
            ..idle
        })
    }
}

impl Consensus {
    pub(super) fn update_voting_metric(&self) {
        self.metrics.voting.set(i64::from(self.can_vote()));
    }

    pub(super) fn update_height_metric(&self, height: Height) {
        self.metrics.height.set(i64::try_from(height.get()).unwrap_or(i64::MAX));
    }
}

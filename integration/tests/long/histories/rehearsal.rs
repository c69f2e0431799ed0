//! Tries an action in a copy of the world, to learn who signs it, and whether real nodes must come
//! to the same result.

use minidlt_protocol::{codec, transaction::Body};
use minidlt_sandbox::{Error, Result, Submission};
use minidlt_simulator::{
    history::{Action, Request, RowChange, Timing, Transaction},
    model::{Member, Model, Role},
    world::World,
};

use crate::{ids::stored_after, network::items};

pub struct Rehearsal {
    pub action: Action,
    pub result: Result<()>,
    /// The people who sign its transaction, or the proposal of a load, the author first. Empty if
    /// there is none.
    pub signers: Vec<Member>,
}

impl Rehearsal {
    /// `None` if the action is left out.
    pub fn of(action: Action, world: &World, model: &Model) -> Option<Self> {
        let mut copy = world.clone();
        let rehearsal = match action {
            Action::Submit(transaction) => Self::of_transaction(transaction, &mut copy, model)?,
            Action::Load(_) | Action::Run(_) => Self::of_client(action, &mut copy, model)?,
            _ => Self { result: copy.perform(&action, model), action, signers: vec![] },
        };
        // A command would wait for the keeper until the transaction expires.
        let is_pending = matches!(
            &rehearsal.result,
            Err(Error::Refusal(objection)) if objection.kind == "pending"
        );
        (!is_pending).then_some(rehearsal)
    }

    fn of_transaction(transaction: Transaction, copy: &mut World, model: &Model) -> Option<Self> {
        let height = copy.network.chain.head.height;
        let mut signers = Vec::new();
        let unsent = Transaction { timing: Timing::Proposal(0), ..transaction.clone() };
        let result = copy.submit(&unsent, model).and_then(|()| {
            signers = signers_of(&copy.proposals[&0]);
            copy.perform(&Action::Send(0), model)
        });
        // The sandbox creates a record if it finds none to amend, as a sheet would.
        if let Request::Edit { rows, .. } = &transaction.request
            && result.is_ok()
            && creations(&copy.proposals[&0])
                > rows.iter().filter(|row| matches!(row.change, RowChange::Create(_))).count()
        {
            return None;
        }
        // Clients leave the references of private records and of batches to the holders, and the
        // sandbox does not.
        if let Err(Error::Refusal(objection)) = &result
            && let Request::Edit { rows, .. } = &transaction.request
            && signers.is_empty()
            && (objection.kind == "bad-reference"
                || (rows.len() > 1 && objection.detail.contains("refs")))
        {
            return None;
        }
        // Clients check more than the sandbox before they sign. So they may write no file, and
        // commit no secret.
        let leaves_trace = transaction.timing != Timing::Now
            || !stored_after(&copy.network.chain, height).is_empty();
        (result.is_ok() || !leaves_trace).then_some(Self {
            action: Action::Submit(transaction),
            result,
            signers,
        })
    }

    fn of_client(action: Action, copy: &mut World, model: &Model) -> Option<Self> {
        let result = copy.perform(&action, model);
        let log = &copy.last_client;
        let mut errors = log.report.iter().flat_map(|report| items(&report["errors"]));
        let mut lacks_cover = errors.any(|error| error["kind"] == "shortfall");
        let mut proposals = Vec::new();
        for id in &log.sent {
            // No proposal may stay open: between real nodes, timing decides who has it when a disk
            // is lost.
            let (transaction, result) = copy.network.chain.transaction(id)?;
            lacks_cover |= !result.is_ok();
            let signers = transaction.signed_by().filter_map(Member::of);
            let people: Vec<_> =
                signers.filter(|signer| signer.role != Role::Peer).into_iter().collect();
            proposals.extend((people.len() > 1).then_some(people));
        }
        // Timing decides who gets scarce funds, how far a failing load comes, and the order of
        // proposals.
        let has_effect = log.sent.iter().any(|id| copy.network.result_of(id).is_ok());
        let is_race = (has_effect && (lacks_cover || result.is_err())) || proposals.len() > 1;
        (!is_race).then(|| Self { action, result, signers: proposals.pop().unwrap_or_default() })
    }
}

/// The author first.
pub fn signers_of(submission: &Submission) -> Vec<Member> {
    let signed = &submission.transaction;
    let body = body_of(submission);
    let endorsers = signed.endorsements.iter().map(|endorsement| &endorsement.endorser);
    [&body.author].into_iter().chain(endorsers).filter_map(Member::of).collect()
}

/// Otherwise it is from before a recovery.
pub fn is_for_this_network(submission: &Submission, world: &World) -> bool {
    body_of(submission).network == world.network.chain.network
}

fn creations(submission: &Submission) -> usize {
    let operation = body_of(submission).operation;
    let public = operation.edits().iter().map(|edit| edit.replaces);
    let private = operation
        .private_records()
        .iter()
        .filter_map(|record| record.keyed)
        .map(|keyed| keyed.replaces());
    public.chain(private).filter(Option::is_none).count()
}

fn body_of(submission: &Submission) -> Body {
    let bytes = &submission.transaction.body;
    codec::decode(bytes, bytes.len()).unwrap()
}

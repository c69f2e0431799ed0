//! A client's command with what its user knew, and a revision that it has signed.

use std::collections::BTreeSet;

use minidlt_protocol::types::Hash;

use super::{
    choice::{Choice, Reviews},
    private_keys::PrivateKeys,
};
use crate::{
    history::{Action, Flags},
    model::{Model, Org, Record, RecordType, Revision, Role, Transition},
    violation::{Promise, Violation},
    world::World,
};

pub struct Command {
    pub action: Action,
    /// The organisation of its user.
    pub own: Org,
    pub record_type: String,
    /// A run has only those about consent.
    pub flags: Flags,
    /// The model's count of commits when it began.
    pub began: usize,
    /// Whether other transactions were waiting for a block.
    pub has_rivals: bool,
    /// The waiting proposals that its user could know of when it began.
    pub proposals: BTreeSet<Hash>,
    /// `None` unless it is a run.
    pub choice: Option<Choice>,
    /// Empty for a run, which creates nothing.
    pub private_keys: PrivateKeys,
}

impl Command {
    /// `None` if the action is no command of a client.
    pub fn of(
        action: &Action,
        reviews: &mut Reviews,
        world: &World,
        model: &Model,
    ) -> Option<Self> {
        let (author, record_type, flags) = match action {
            Action::Load(load) => (load.author, load.record_type.as_str(), load.flags.clone()),
            Action::SingleEdit(edit) => {
                (edit.author, edit.change.record_type(), edit.flags.clone())
            }
            Action::Run(run) => {
                let flags =
                    Flags { consent: run.consent, no_consent: run.no_consent, ..Flags::default() };
                (run.author, run.record_type.as_str(), flags)
            }
            Action::UpgradeRun(run) => {
                let flags = Flags { consent: run.consent, ..Flags::default() };
                (run.author, run.record_type.as_str(), flags)
            }
            _ => return None,
        };

        let own = author.organisation;
        let choice = Choice::of(action, reviews, world, model);
        let private_keys = match choice {
            Some(_) => PrivateKeys::default(),
            None => PrivateKeys::of(own, record_type, world, model),
        };

        Some(Self {
            action: action.clone(),
            own,
            record_type: record_type.into(),
            flags,
            began: model.commits,
            has_rivals: !world.network.mempool.is_empty(),
            proposals: world.proposals_known_to(own).into_keys().collect(),
            choice,
            private_keys,
        })
    }

    /// Whether a proposal was waiting while it ran.
    pub fn has_met(&self, proposal: &Hash, world: &World) -> bool {
        self.proposals.contains(proposal) || world.last_client.sent.contains(proposal)
    }

    /// Returns the revisions that it has signed and that are committed, right after it has ended.
    pub fn committed_revisions<'a>(
        &self,
        world: &World,
        model: &'a Model,
    ) -> Vec<SignedRevision<'a>> {
        let log = &world.last_client;
        let ids: Vec<_> = log.sent.iter().chain(&log.signed).map(ToString::to_string).collect();

        let mut revisions = SignedRevision::since(self.began, model);
        revisions.retain(|revision| ids.contains(&revision.after.origin.id));
        revisions
    }
}

pub struct SignedRevision<'a> {
    pub record: &'a Record,
    /// That of the record in the model.
    pub position: usize,
    /// Counts the record's revisions from 0.
    pub index: usize,
    pub before: Option<&'a Revision>,
    pub after: &'a Revision,
}

impl<'a> SignedRevision<'a> {
    /// Returns the revisions that came after the model had counted so many commits.
    pub fn since(commits: usize, model: &'a Model) -> Vec<Self> {
        let mut revisions = Vec::new();
        for (position, record) in model.records.iter().enumerate() {
            let first = record.revisions.partition_point(|old| old.origin.sequence < commits);
            for index in first..record.revisions.len() {
                let before = record.revisions[..index].last().map(AsRef::as_ref);
                let after = &record.revisions[index];
                revisions.push(Self { record, position, index, before, after });
            }
        }
        revisions
    }

    pub fn earlier(&self) -> impl Iterator<Item = &'a Revision> + use<'a> {
        self.record.revisions[..self.index].iter().map(AsRef::as_ref)
    }

    pub fn terms(&self) -> &'a RecordType {
        self.record.type_of(self.after)
    }

    pub fn transition(&self) -> Transition<'a> {
        self.record.transition_in(self.index, &self.after.origin.definitions)
    }

    /// Whether it lists the consent of an organisation, and the revision before did not.
    fn adds_consent_of(&self, party: Org) -> bool {
        self.after.consent.contains(&party)
            && self.before.is_none_or(|before| !before.consent.contains(&party))
    }

    /// Whether it is an organisation's first agreement to a payment that can still happen.
    pub fn binds_payer(&self, payer: Org) -> bool {
        let moves = self.record.moves(self.after);
        let pays = moves
            .iter()
            .any(|(route, amount)| *amount > 0 && route.consenting_payer() == Some(payer));

        pays && self.adds_consent_of(payer)
            && !self.after.is_cancelled
            && self.terms().can_move(self.after.content.state())
    }

    /// Whether it states the same moves as the revision before, under the same version.
    pub fn keeps_moves(&self) -> bool {
        self.before.is_some_and(|before| {
            before.version == self.after.version
                && self.record.moves(before) == self.record.moves(self.after)
        })
    }

    /// Whether it stays in its state, and changes no move.
    pub fn is_remark(&self) -> bool {
        let state = self.after.content.state();
        self.keeps_moves() && self.before.is_some_and(|before| before.content.state() == state)
    }

    pub fn violation(&self, summary: &'static str) -> Option<Violation> {
        Some(Promise::Intent.violation(summary, self.record.address()))
    }
}

/// Whether a member of an organisation has signed a revision. Its node does not count.
pub fn has_signed(organisation: Org, revision: &Revision) -> bool {
    organisation.member(Role::Submitter).is_among(&revision.origin.signers)
}

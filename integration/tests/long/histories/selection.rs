//! Takes from the generator what honest programs can do on a real clock, one action at a time. All
//! that is left out is decided here, or by its [`Rehearsal`].

use std::collections::BTreeSet;

use minidlt_protocol::{private::Purge, types::Name};
use minidlt_simulator::{
    feature::Feature,
    generator::Generator,
    history::{
        Action, CustodyAction, CustodyRequest, ItemName, Load, ProposalAction, Request, RowChange,
        Run, Setup, Timing, Transaction, TypeChange, Withdrawal,
    },
    model::{ItemKind, Member, Model, Org, Role},
    simulation::Simulation,
    world::{World, convert},
};

use crate::rehearsal::{Rehearsal, is_for_this_network, signers_of};

/// Of so many edits, one is taken. The rest would cost the time that rarer actions need.
const EDITS_FOR_ONE: u64 = 2;

/// They need another clock, a dishonest program, or actions that follow each other within a block.
/// Intent needs options and gateways that the commands here do not pass. Only the sandbox can lose
/// messages by a seed.
const LEFT_OUT: [Feature; 7] = [
    Feature::Authority,
    Feature::Deadlines,
    Feature::Dishonesty,
    Feature::Intent,
    Feature::Races,
    Feature::Unreliable,
    Feature::ValueDates,
];

pub struct Selection {
    generator: Generator,
    edits: u64,
}

impl Selection {
    pub fn new(seed: u64) -> Self {
        let mut generator = Generator::new(seed, None);
        generator.features.retain(|feature| !LEFT_OUT.contains(feature));
        // Real disks are what this test adds.
        generator.features.extend([Feature::Losses, Feature::Privacy]);
        Self { generator, edits: 0 }
    }

    pub fn setup(&mut self) -> Setup {
        self.generator.setup()
    }

    pub fn next(&mut self, Simulation { world, model, history, .. }: &Simulation) -> Rehearsal {
        loop {
            let action = prefer_archives(self.generator.action(world, model), &history.actions);
            if matches!(action, Action::Submit(Transaction { request: Request::Edit { .. }, .. })) {
                self.edits += 1;
                if !self.edits.is_multiple_of(EDITS_FOR_ONE) {
                    continue;
                }
            }
            if is_possible(&action, world, model)
                && let Some(rehearsal) = Rehearsal::of(action, world, model)
            {
                return rehearsal;
            }
        }
    }
}

/// In a short history, few losses would hit a node that has an archive.
fn prefer_archives(action: Action, earlier: &[Action]) -> Action {
    let has_archive = |founder: &Org| earlier.contains(&Action::Archive(*founder));
    match action {
        Action::Restore(founder) if !has_archive(&founder) => Org::FOUNDERS
            .into_iter()
            .find(has_archive)
            .map_or(Action::Archive(founder), Action::Restore),
        other => other,
    }
}

fn is_possible(action: &Action, world: &World, model: &Model) -> bool {
    match action {
        Action::Submit(transaction) => {
            can_act(transaction.author.organisation, world, model)
                && has_command(transaction, world, model)
        }
        Action::Send(number) => {
            can_act(signers_of(&world.proposals[number])[0].organisation, world, model)
        }
        Action::Proposal(ProposalAction::Sign { person, .. }) => {
            can_act(person.organisation, world, model)
        }
        Action::Proposal(ProposalAction::Withdraw(Withdrawal {
            proposal,
            author,
            user,
            replaced,
        })) => {
            !replaced
                && can_act(author.organisation, world, model)
                && withdrawn_signer(*proposal, *author, world) == Some(*user)
        }
        // A process cannot be killed at a given transaction.
        Action::Load(Load { author, killed_after, .. })
        | Action::Run(Run { author, killed_after, .. }) => {
            can_act(author.organisation, world, model) && killed_after.is_none()
        }
        Action::Archive(member) | Action::Custody(CustodyAction::WriteOff(member)) => {
            can_act(*member, world, model)
        }
        Action::Recover(recovery) => {
            recovery.without.is_empty()
                && has_all_validators(world, model)
                && world.clone().perform(action, model).is_ok()
        }
        Action::Stop(_) => has_all_validators(world, model),
        Action::Start(founder) | Action::Wipe(founder) | Action::Restore(founder) => {
            model.is_member(*founder)
        }

        // These come only with a feature that is left out.
        Action::UpgradeRun(_) | Action::SingleEdit(_) => false,
        // Proposals wait only as files.
        Action::Proposal(ProposalAction::Publish(_) | ProposalAction::Approve(_)) => false,
        // Disks are lost as a whole.
        Action::Custody(CustodyAction::Lose { .. }) | Action::LoseBooks(_) => false,
        // These need a dishonest program.
        Action::Lie { .. }
        | Action::Garble(_)
        | Action::Proposal(ProposalAction::Block(_))
        | Action::Custody(
            CustodyAction::Withhold { .. }
            | CustodyAction::AskForAll(_)
            | CustodyAction::Flood(_)
            | CustodyAction::ForgeEdit { .. }
            | CustodyAction::ForgeChanges(_),
        ) => false,

        // These need another clock, or a copy of the network.
        Action::Wait { .. } | Action::Probe { .. } | Action::Rebuild => false,
        // The ledger's own JSON, for which no command exists, and work of a checker.
        Action::Commands(_) | Action::Prove(_) => false,
    }
}

fn has_command(
    Transaction { author, request, timing, .. }: &Transaction,
    world: &World,
    model: &Model,
) -> bool {
    let is_now = match timing {
        Timing::Now => true,
        Timing::Proposal(_) => false,
        Timing::NextBlock => return false,
    };
    match request {
        // For `submit`, a key that is taken makes the row one of a sheet. Loads cover that.
        Request::Edit { rows, forgeries } => {
            let mut creations =
                rows.iter().filter(|row| matches!(row.change, RowChange::Create(_)));
            forgeries.is_empty()
                && creations.all(|row| model.records.iter().all(|record| record.name != row.record))
        }
        Request::Withdraw { proposal } => {
            withdrawn_signer(*proposal, *author, world) == Some(*author)
        }
        // No command suspends a type while it replaces it.
        Request::ChangeType { name, changes } => match &changes[..] {
            [TypeChange::Standing(_)] => true,
            _ => {
                !model.definitions.types[name].is_suspended()
                    && !changes.iter().any(|change| matches!(change, TypeChange::Standing(_)))
            }
        },
        Request::Remove(_) => is_now && has_all_validators(world, model),
        // The simulated shop keeps one recovery key, and `join` replaces it. So a waiting request
        // would age differently.
        Request::Host(_) => is_now,
        Request::Purge(name) => model.record(name).is_some(),
        // Repeating it is no error for the command.
        Request::AdoptRules(_) => world.network.chain.registry.agreed_rules().next().is_none(),
        Request::AcceptType { .. } | Request::SetIssuer { .. } => true,
        // For the commands, a name that is taken makes it a change.
        Request::AddBook { name, .. } => !model.definitions.books.contains_key(name),
        Request::AddType { name, .. } => !model.definitions.types.contains_key(name),
        Request::Upgrade(_)
        | Request::CreateUnder { .. }
        | Request::Accepting(_)
        | Request::SetUnit { .. }
        | Request::SetAuthority { .. }
        | Request::Together(_)
        | Request::CloseBook { .. } => false,
        // The sandbox does not replicate files.
        Request::Attach(_) => false,
        Request::Custody(CustodyRequest::Memo { holders, .. }) => {
            is_now && holders.contains(&author.organisation)
        }
        Request::Custody(CustodyRequest::Share { item, .. }) => {
            // Extracts have no common id.
            item.find(model).is_some_and(|item| !matches!(item.kind, ItemKind::Extract { .. }))
        }
        Request::Custody(CustodyRequest::Purge { item, holders }) => {
            purging_holders(item, author.organisation, model).as_ref() == Some(holders)
        }
        Request::Custody(CustodyRequest::SetPurgePolicy(_)) => true,
        Request::Custody(CustodyRequest::AcceptPurgePolicy { organisation, accepts }) => {
            // The command gives the role only to its user, and only if that has an effect.
            let policy = world
                .network
                .chain
                .registry
                .policies
                .get(&convert::<Name>("private.purge").unwrap());
            *accepts
                && *author == organisation.member(Role::Admin)
                && policy.and_then(Purge::accepting_role).is_some()
        }
        // People complete its worksheet. See `book_losses.rs`.
        Request::Restate(_) => false,
    }
}

/// Whose signature `proposals withdraw` names.
fn withdrawn_signer(proposal: u32, author: Member, world: &World) -> Option<Member> {
    let file = world.proposals.get(&proposal).filter(|file| is_for_this_network(file, world))?;
    let signers = signers_of(file).into_iter();
    signers.min_by_key(|signer| (*signer != author, signer.organisation != author.organisation))
}

/// In whose name `private purge` acts. `None` if that depends on what the node has.
fn purging_holders(item: &ItemName, own: Org, model: &Model) -> Option<BTreeSet<Org>> {
    let item = item.find(model)?;
    let holders = match item.kind {
        ItemKind::Revision { record, revision } => {
            let revisions = &model.records[record].revisions;
            let holders = model.records[record].holders();
            let has_left = revisions[revision].private.as_ref()?.leaving.contains(&own)
                && !holders.contains(&own);
            (has_left || revision + 1 == revisions.len()).then_some(holders)?
        }
        ItemKind::Memo { .. } | ItemKind::Secret { .. } => item.holders.clone(),
        ItemKind::Extract { .. } => return None,
    };
    Some(if holders.contains(&own) {
        holders.into_iter().collect::<BTreeSet<_>>()
    } else {
        [own].into()
    })
}

/// Whether it is a member, and has a running node that follows the chain.
pub fn can_act(organisation: Org, world: &World, model: &Model) -> bool {
    model.has_honest_node(organisation) && world.network.node_of(&organisation.name()).is_ok()
}

/// Only then can one be spared. The sandbox has no consensus, and so needs no quorum.
fn has_all_validators(world: &World, model: &Model) -> bool {
    Org::FOUNDERS.into_iter().all(|founder| can_act(founder, world, model))
}

//! What happens to transactions that were signed earlier.

use minidlt_protocol::{
    endorsement::lacks_only_peers, registry::SignerRole, transaction::Transaction,
};

use super::Generator;
use crate::{
    history::{Action, BlockEntry, ProposalAction, Request, Timing, Withdrawal},
    model::{Member, Model, Org, Role},
    world::World,
};

/// A proposal that is passed round.
struct File {
    number: u32,
    /// The author first.
    signers: Vec<Member>,
    /// The organisations whose signatures would help.
    missing: Vec<Org>,
}

impl Generator {
    /// An edit that others often sign only later.
    pub(super) fn propose(&mut self, world: &World, model: &Model) -> Option<Action> {
        let Action::Submit(mut transaction) = self.edit(world, model)? else { return None };
        transaction.timing = Timing::Proposal(self.number());
        transaction.refusing = self.some_of(Org::ALL, 50);
        Some(Action::Submit(transaction))
    }

    /// Signs a file, or sends it.
    pub(super) fn send(&mut self, world: &World, model: &Model) -> Option<Action> {
        let File { number, signers, missing } = self.file(world)?;
        if (signers.len() > 1 || !missing.is_empty()) && self.chance(25) {
            return Some(Action::Proposal(ProposalAction::Publish(number)));
        }
        let organisation = match self.pick(missing) {
            Some(missing) if self.chance(85) => missing,
            _ if self.chance(15) => self.organisation(model),
            _ => return Some(Action::Send(number)),
        };
        let clerk = organisation.member(Role::Submitter);
        let person = if signers.contains(&clerk) {
            organisation.member(Role::Admin)
        } else {
            self.person(organisation)
        };
        Some(Action::Proposal(ProposalAction::Sign { proposal: number, person }))
    }

    pub(super) fn approve(&mut self, world: &World, _: &Model) -> Option<Action> {
        let id = self.pick(world.network.waiting_proposals().into_keys())?;
        let people = Org::ALL
            .into_iter()
            .flat_map(|organisation| Role::ALL.map(|role| organisation.member(role)));
        let person =
            self.pick(people.filter(|person| world.network.asks(&id, &person.identity())))?;
        Some(Action::Proposal(ProposalAction::Approve(person)))
    }

    pub(super) fn withdraw(&mut self, world: &World, model: &Model) -> Option<Action> {
        let file = self.file(world)?;
        let withdrawal = self.withdrawal(&file, model)?;
        if withdrawal.author == withdrawal.user {
            return Some(
                self.submit(withdrawal.author, Request::Withdraw { proposal: file.number }),
            );
        }
        Some(Action::Proposal(ProposalAction::Withdraw(withdrawal)))
    }

    /// By a signer, a colleague or a stranger.
    fn withdrawal(&mut self, file: &File, model: &Model) -> Option<Withdrawal> {
        let signer = *self.pick(&file.signers)?;
        let stranger = self.organisation(model);
        let authors = [
            signer,
            signer,
            signer.organisation.member(self.one_of(Role::ALL)),
            self.person(stranger),
        ];
        let author = self.one_of(authors);
        let user = self.one_of([
            signer,
            signer,
            signer,
            author,
            author,
            author.organisation.member(Role::Peer),
        ]);
        Some(Withdrawal { proposal: file.number, author, user, replaced: self.chance(50) })
    }

    pub(super) fn own_block(&mut self, world: &World, model: &Model) -> Option<Action> {
        let file = self.file(world)?;
        let peers = Org::FOUNDERS.map(|founder| founder.member(Role::Peer));
        let percent = self.one_of([0, 0, 40]);
        let without = self.some_of(file.signers.iter().skip(1).copied().chain(peers), percent);
        let proposal = BlockEntry::Proposal { number: file.number, without };
        let withdrawal = BlockEntry::Withdrawal(self.withdrawal(&file, model)?);
        let entries = match self.random.u32(..10) {
            0..2 => vec![proposal],
            2..6 => vec![withdrawal, proposal],
            6..8 => vec![proposal, withdrawal],
            _ => vec![proposal.clone(), proposal],
        };
        Some(Action::Proposal(ProposalAction::Block(entries)))
    }

    /// Lets a transaction with all signatures expire or be withdrawn, or puts such a one into a
    /// block.
    pub(super) fn void_transaction(&mut self, world: &World, _: &Model) -> Option<Action> {
        let chain = &world.network.chain;
        let (&number, submission) =
            self.pick(world.proposals.iter().filter(|(_, file)| !world.is_committed(&file.id)))?;
        let transaction =
            Transaction::parse((&submission.transaction).into(), &chain.network).ok()?;
        if transaction.needs_decision() || !lacks_only_peers(&transaction, &chain.registry) {
            return None;
        }
        let is_withdrawn = transaction.withdrawn(&*chain.state, &chain.registry).ok()?.is_some();
        if is_withdrawn || transaction.expires < world.network.now {
            let entry = BlockEntry::Proposal { number, without: [].into() };
            return self.chance(25).then(|| Action::Proposal(ProposalAction::Block(vec![entry])));
        }
        if self.chance(30) {
            return Some(Action::Wait {
                hours: (transaction.expires.millis() - world.network.now.millis()) / 3_600_000 + 1,
            });
        }
        let user = self.pick(transaction.signed_by().filter_map(Member::of))?;
        let author = self.one_of([user, user, user.organisation.member(Role::Submitter)]);
        let withdrawal = Withdrawal { proposal: number, author, user, replaced: author != user };
        Some(Action::Proposal(ProposalAction::Withdraw(withdrawal)))
    }

    /// A recent one, rarely one that is committed.
    fn file(&mut self, world: &World) -> Option<File> {
        let chosen = self.pick(world.proposals.iter().rev().take(2));
        let (number, submission) = chosen
            .filter(|(_, submission)| !world.is_committed(&submission.id) || self.chance(10))?;
        let chain = &world.network.chain;
        let transaction =
            Transaction::parse((&submission.transaction).into(), &chain.network).ok()?;
        let missing = transaction.missing_signers(&chain.registry).into_iter();
        let people = missing.filter(|(_, role)| !matches!(role, SignerRole::Node(_)));
        Some(File {
            number: *number,
            signers: transaction.signed_by().filter_map(Member::of).collect(),
            missing: people
                .filter_map(|(organisation, _)| Org::of(organisation.as_str()))
                .collect(),
        })
    }
}

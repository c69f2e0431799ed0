//! Performs each action in memory and on real nodes.

use std::collections::BTreeMap;

use minidlt_sandbox::{Error, Result};
use minidlt_simulator::{
    history::{
        Action, CustodyAction, ProposalAction, Request, Row, Setup, Timing, Transaction,
        Withdrawal, listed,
    },
    model::{Member, Model, Org},
    simulation::Simulation,
};

use crate::{
    answers::Comparison,
    delivery::{Delivery, proposal_file},
    edits,
    ids::PrivateIds,
    libraries,
    network::{RealNetwork, Verdict, items},
    operator::Operator,
    rehearsal::{Rehearsal, is_for_this_network, signers_of},
    requests,
    selection::can_act,
    signals,
};

/// In actions. Answers are also compared after each start of a node, and each move.
const COMPARE_EVERY: usize = 16;

pub struct Lockstep {
    pub simulation: Simulation,
    pub network: RealNetwork,
    operator: Operator,
    ids: PrivateIds,
    /// How often each kind of thing has happened.
    counts: BTreeMap<&'static str, usize>,
}

impl Lockstep {
    pub fn new(setup: &Setup) -> Self {
        let simulation = Simulation::new(setup).unwrap();
        let mut network = RealNetwork::like(&simulation.world.network.chain.genesis);
        let operator = Operator::launch(&mut network);
        Self { simulation, network, operator, ids: PrivateIds::default(), counts: BTreeMap::new() }
    }

    pub fn perform(&mut self, rehearsal: &Rehearsal) {
        let action = &rehearsal.action;
        self.network.journal.get_mut().clear();
        let is_restart = matches!(
            action,
            Action::Recover(_) | Action::Start(_) | Action::Wipe(_) | Action::Restore(_)
        );
        if is_restart || matches!(action, Action::Archive(_) | Action::Stop(_)) {
            self.active(&Org::FOUNDERS)
                .for_each(|founder| signals::wait_for_empty_block(&self.network, founder));
            self.wait_until_idle();
        }
        let before = self.simulation.model.clone();
        let expected = self.perform_in_memory(rehearsal);
        let verdict = self.perform_on_nodes(rehearsal, &before);
        assert!(
            verdict.is_ok() == expected.is_ok(),
            "the real verdict is {verdict:?}, but in memory {expected:?}"
        );
        self.count(if verdict.is_ok() { "accepted" } else { "refused" });

        self.wait_until_idle();
        if is_restart
            || before.hosts != self.simulation.model.hosts
            || self.number().is_multiple_of(COMPARE_EVERY)
        {
            self.comparisons().for_each(|comparison| comparison.check_answers());
        }
    }

    /// Runs the checks that take longer, or need stopped nodes.
    pub fn finish(&mut self) {
        for founder in Org::FOUNDERS {
            if !self.network.is_served(founder) {
                self.perform(&Rehearsal {
                    action: Action::Start(founder),
                    result: Ok(()),
                    signers: vec![],
                });
            }
        }
        self.simulation.check_end();
        assert_eq!(self.simulation.failure(), None);
        for comparison in self.comparisons() {
            comparison.check_answers();
            comparison.check_commands();
        }
        for node in self.network.cluster.running() {
            self.network.cluster.stop_and_verify(node);
        }
    }

    pub fn summary(&self) -> String {
        listed(self.counts.iter().map(|(what, count)| format!("{what} {count}")))
    }

    fn perform_in_memory(&mut self, Rehearsal { action, signers, .. }: &Rehearsal) -> Result<()> {
        let result = self.simulation.perform(action.clone()).result.clone();
        assert_eq!(self.simulation.failure(), None);
        let world = &self.simulation.world;
        match action {
            // Sending a committed transaction again gives its first result.
            Action::Send(number) if is_for_this_network(&world.proposals[number], world) => result
                .or_else(|error| {
                    world.network.result_of(&world.proposals[number].id).or(Err(error))
                }),
            // The last signer's command fails if the proposal does.
            Action::Load(_) if !signers.is_empty() => result.and_then(|()| {
                world.last_client.sent.iter().try_for_each(|id| world.network.result_of(id))
            }),
            // The command fails if it leaves a record behind.
            Action::Run(_) => {
                let left = world
                    .last_client
                    .report
                    .iter()
                    .flat_map(|report| items(&report["errors"]))
                    .next();
                left.map_or(result, |error| Err(Error::refusal("left", error)))
            }
            _ => result,
        }
    }

    fn perform_on_nodes(&mut self, rehearsal: &Rehearsal, before: &Model) -> Verdict {
        match &rehearsal.action {
            Action::Submit(transaction) => self.submit(transaction, rehearsal, before),
            Action::Send(number) => {
                let author = signers_of(&self.simulation.world.proposals[number])[0];
                self.network.run_as(author, &format!("send {}", proposal_file(*number)))
            }
            Action::Proposal(ProposalAction::Sign { proposal, person }) => {
                self.network.run_as(*person, &format!("endorse {}", proposal_file(*proposal)))
            }
            Action::Proposal(ProposalAction::Withdraw(Withdrawal { proposal, author, .. })) => {
                self.network.run_as(
                    *author,
                    &format!("proposals withdraw --file {}", proposal_file(*proposal)),
                )
            }
            Action::Load(load) => {
                self.count("loads");
                edits::load(&self.network, load, &rehearsal.signers)
            }
            Action::Run(run) => {
                self.count("runs");
                edits::run(&self.network, run)
            }
            Action::Custody(CustodyAction::WriteOff(member)) => {
                self.count("write-offs");
                Operator::write_off(&self.network, *member)
            }
            Action::Archive(founder) => self.archive(*founder),
            other => {
                self.operate(other);
                Ok(String::new())
            }
        }
    }

    fn archive(&mut self, founder: Org) -> Verdict {
        self.count("archives");
        let verdict = Operator::archive(&self.network, founder);
        // It saves the rest, and exits with 1.
        let has_gaps =
            !self.simulation.world.network.nodes[&founder.name()].vault.lacking().is_empty();
        verdict.or_else(|printed| {
            if has_gaps && printed.contains("--skip-missing") { Ok(printed) } else { Err(printed) }
        })
    }

    fn operate(&mut self, action: &Action) {
        match *action {
            Action::Start(_) => {}
            Action::Recover(ref recovery) => {
                self.count("recoveries");
                self.operator.recover(&mut self.network, &recovery.signers);
            }
            Action::Stop(founder) => {
                self.count("outages");
                Operator::kill(&mut self.network, founder);
            }
            Action::Restore(founder) => {
                self.count("restores");
                self.operator.wipe(&mut self.network, founder);
                Operator::restore(&self.network, founder).unwrap();
            }
            Action::Wipe(founder) => {
                self.count("wipes");
                self.operator.wipe(&mut self.network, founder);
            }
            _ => unreachable!("the selection leaves out {action:?}"),
        }
        let (running, stopped): (Vec<_>, Vec<_>) =
            self.active(&Org::FOUNDERS).partition(|founder| self.network.is_served(*founder));
        for founder in stopped {
            self.operator.start(&mut self.network, founder, &running);
        }
    }

    fn submit(
        &mut self,
        transaction: &Transaction,
        rehearsal: &Rehearsal,
        before: &Model,
    ) -> Verdict {
        let author = [transaction.author];
        let signers = if rehearsal.signers.is_empty() { &author[..] } else { &rehearsal.signers };
        let mut applicant = None;
        match &transaction.request {
            // Python and TypeScript also sign an amendment that changes nothing, which the sandbox
            // does not.
            Request::Edit { rows, .. }
                if transaction.timing == Timing::Now
                    && !rehearsal.signers.is_empty()
                    && !edits::may_add_consent(signers, rows, before) =>
            {
                if let Some(verdict) = self.edit_with_library(rows, signers) {
                    return verdict;
                }
            }
            Request::Host(host) => {
                applicant = Some(requests::apply_to_host(
                    &self.network,
                    *host,
                    format!("shop-{}", self.number()),
                ));
            }
            _ => {}
        }
        let command = requests::command(&self.network, transaction, before, &self.ids);
        let printed =
            self.delivery(transaction.timing, rehearsal).run(&self.network, command, signers)?;
        if let Some(shop) = applicant {
            self.count(if self.network.shop.is_some() { "moves" } else { "joins" });
            self.network.move_shop(shop);
        }
        Ok(printed)
    }

    /// `None` if it is the command line's turn. Interpreters take long to start, so each gets one
    /// edit.
    fn edit_with_library(&mut self, rows: &[Row], signers: &[Member]) -> Option<Verdict> {
        let edits = edits::requests(rows);
        let is_due = |library, from| self.number() >= from && !self.counts.contains_key(library);
        let (library, verdict) = match signers {
            _ if is_due("in Python", 20) => {
                ("in Python", libraries::python(&self.network, signers, &edits))
            }
            _ if is_due("in TypeScript", 30) => {
                ("in TypeScript", libraries::typescript(&self.network, signers, &edits))
            }
            [author] if self.number().is_multiple_of(4) => {
                ("in Rust", libraries::rust(&self.network, *author, &edits))
            }
            _ => return None,
        };
        self.count(library);
        Some(verdict)
    }

    fn delivery(
        &mut self,
        timing: Timing,
        Rehearsal { signers, result, .. }: &Rehearsal,
    ) -> Delivery {
        let have_nodes =
            signers.iter().all(|signer| self.active(&[signer.organisation]).count() == 1);
        let world = &self.simulation.world;
        let committed = world.last_commit.and_then(|id| world.network.chain.transaction(&id));
        let is_mixed = committed
            .is_some_and(|(transaction, _)| transaction.is_batch() && transaction.edit_count() > 0);
        match timing {
            Timing::Proposal(number) => Delivery::KeptFile(number),
            _ if signers.len() <= 1 => Delivery::Direct,
            // Only the holders of a batch would see its proposal.
            _ if is_mixed => Delivery::File,
            // A proposal that is refused would go on waiting.
            _ if result.is_ok() && have_nodes && self.number().is_multiple_of(2) => {
                self.count("by inbox");
                Delivery::Inbox
            }
            _ => Delivery::File,
        }
    }

    fn wait_until_idle(&mut self) {
        let founders: Vec<_> = self.active(&Org::FOUNDERS).into_iter().collect();
        let chain = &self.simulation.world.network.chain;
        let height = signals::wait_for_blocks(&self.network, &founders, chain.registry.rules);
        self.operator.height = height;
        self.ids.update(chain, &self.network, founders[0]);
        for founder in founders {
            let node = &self.simulation.world.network.nodes[&founder.name()];
            signals::wait_for_contents(&self.network, founder, height, node, &self.ids);
            signals::wait_for_books(&self.network, founder, node, chain);
        }
    }

    fn comparisons(&self) -> impl Iterator<Item = Comparison<'_>> {
        self.active(&Org::ALL)
            .map(|member| Comparison::new(member, &self.simulation, &self.network, &self.ids))
    }

    fn active(&self, organisations: &[Org]) -> impl Iterator<Item = Org> {
        let Simulation { world, model, .. } = &self.simulation;
        organisations
            .iter()
            .copied()
            .filter(move |organisation| can_act(*organisation, world, model))
    }

    /// That of the current action in the story.
    fn number(&self) -> usize {
        self.simulation.outcomes.len()
    }

    fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }
}

//! Promise 4: an audit reports each violation that its contents show, and lists what it could not
//! check. An honest keeper is never accused, and stops no transaction without a cause.

mod auditor;
mod findings;
mod offences;
mod report;
mod restatements;
mod service;
mod usurpation;

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    bookkeeping::Difference, rows::Objection, state::ExecutionResult, transaction,
};
use minidlt_sandbox::Result;

pub use self::service::check_netting;
use self::{
    auditor::Auditor,
    findings::Findings,
    offences::{Offence, Replay},
    report::Report,
};
use crate::{
    history::{Action, BlockFlaw, Lie, Mistake, Request, Restatement, Transaction},
    model::{Commit, Extract, Model, Org, Record},
    violation::{Promise, Violation},
    world::World,
};

#[derive(Clone, Default)]
pub struct Accountability {
    /// The keepers that have committed a decision with a lie. Other dishonest ones must not be
    /// accused either.
    liars: BTreeSet<Org>,
    /// The books in which people have tampered with the readers of a restatement.
    tampered: BTreeSet<String>,
    /// What a node has had to report in a book. It must go on doing so when the evidence is gone.
    findings: BTreeMap<(Org, String), Violation>,
    terms: Findings,
    /// The number of restatements since the last check.
    new_restatements: usize,
    /// The ids of the extracts that their keepers lacked before the latest restatement.
    missing_at_review: BTreeSet<String>,
    /// For each book, those whose balances its honest keeper knew to be false at the last check.
    refuted: BTreeMap<String, Vec<Org>>,
}

impl Accountability {
    pub fn before_attempt(&mut self, action: &Action, world: &World, model: &Model) {
        // A forgery that waits for its keeper may be accepted much later.
        self.terms.note_action(action);
        // In other actions, a keeper may lose what it knew before it decides.
        if !matches!(action, Action::Submit(_)) {
            self.refuted.clear();
        }

        if matches!(
            action,
            Action::Submit(Transaction { request: Request::Restate(_), .. }) | Action::Send(_)
        ) {
            let extracts = model.decisions.extracts.iter();
            let missing =
                extracts.filter(|extract| !world.holds(extract.keeper, &extract.original.content));
            self.missing_at_review =
                missing.map(|extract| extract.original.content.id.clone()).collect();
        }
    }

    /// Notes what the current revision of a record would have violated with an honest keeper.
    pub fn note(
        &mut self,
        record: &Record,
        violations: impl Iterator<Item = Violation>,
        model: &Model,
    ) {
        self.terms.note(record, violations, model);
    }

    pub fn after_commit(&mut self, commit: &Commit, model: &Model) -> Option<Violation> {
        if !model.decisions.restatements.contains_key(&commit.origin.id) {
            return service::check_refuted(commit, &self.refuted);
        }
        self.new_restatements += 1;
        self.refuted.clear();
        restatements::check_commit(commit, model)
    }

    /// For a transaction that has failed in its block.
    pub fn after_failure(
        transaction: &transaction::Transaction,
        result: &ExecutionResult,
        world: &World,
        model: &Model,
    ) -> Result<Option<Violation>> {
        let is_refused = result.details().iter().any(|error| error.code == "refused-by-keeper");
        if is_refused {
            service::check_refused(transaction, world, model)
        } else {
            Ok(restatements::check_failed(transaction, world))
        }
    }

    /// For an action that is refused.
    pub fn after_refusal(
        action: &Action,
        objection: &Objection,
        world: &World,
        model: &Model,
    ) -> Result<Option<Violation>> {
        match action {
            Action::Submit(Transaction {
                author, request: Request::Restate(restatement), ..
            }) => Ok(restatements::check_refusal(*author, restatement, world, model)),
            Action::Lie { liar, lies, .. }
                if lies.contains(&Lie::Block(BlockFlaw::OtherAuthor)) =>
            {
                let keepers = model.definitions.books.values().filter_map(|book| book.keeper);
                Ok(keepers
                    .filter(|keeper| keeper != liar)
                    .find_map(|keeper| usurpation::check(*liar, keeper, world)))
            }
            _ if objection.detail.contains("the keeper lacks an extract") => {
                service::check_turned_away(world, model)
            }
            _ if objection.kind == "pending" => {
                let keepers = model.definitions.books.values().filter_map(|book| book.keeper);
                let mut running =
                    keepers.filter(|keeper| world.network.node_of(&keeper.name()).is_ok());
                running
                    .find_map(|keeper| service::check_waiting(keeper, world, model).transpose())
                    .transpose()
            }
            _ => Ok(None),
        }
    }

    pub fn check(
        &mut self,
        action: &Action,
        world: &World,
        model: &Model,
    ) -> Result<Vec<Violation>> {
        let mut violations: Vec<_> = self.note_action(action, world).into_iter().collect();
        let is_auditing = |node: &Org| {
            model.has_honest_node(*node) && world.network.node_of(&node.name()).is_ok()
        };
        self.refuted.clear();
        for (book, definition) in &model.definitions.books {
            let Some(keeper) = definition.keeper else { continue };
            let is_suspect =
                model.dishonest.contains(&keeper) || !model.decisions.restatements.is_empty();
            let replay = is_suspect.then(|| Replay::of(book, model));
            for node in Org::FOUNDERS.into_iter().filter(is_auditing) {
                let auditor = Auditor::new(node, book, world, model);
                let report = auditor.report()?;
                violations.extend(auditor.check_gaps(&report));
                if has_lost_books(node, action) {
                    violations.extend(auditor.check_listing(&report));
                }
                if is_suspect && !self.liars.contains(&keeper) {
                    violations.extend(auditor.check_misstated(&report));
                    violations.extend(auditor.check_skipped(&report));
                }
                let due =
                    replay.as_ref().and_then(|replay| self.due_finding(&auditor, &report, replay));
                violations.extend(self.terms.check(&auditor, &report)?);
                match &report.difference {
                    None => violations.extend(due),
                    Some(difference) if self.liars.contains(&keeper) => {
                        violations.extend(auditor.check_circle(difference));
                    }
                    // The cause of each finding was checked above.
                    Some(difference)
                        if report
                            .findings
                            .iter()
                            .any(|finding| finding.height == difference.height) => {}
                    Some(difference) => {
                        violations.extend(self.check_accusation(&auditor, difference))
                    }
                }
                if node == keeper {
                    self.refuted.insert(book.clone(), report.misstated);
                    violations.extend(service::check_waiting(keeper, world, model)?);
                    // Restatements in one block are reviewed without each other.
                    if let Some(id) = world.last_commit.filter(|_| self.new_restatements == 1) {
                        // A party may recompute a lost extract after a restatement, too late for
                        // the review.
                        let reviewer = auditor.without(&self.missing_at_review);
                        violations.extend(restatements::check_review(&reviewer, &id.to_string()));
                    }
                }
            }
        }
        self.terms.new_breaches.clear();
        self.new_restatements = 0;
        Ok(violations)
    }

    fn note_action(&mut self, action: &Action, world: &World) -> Option<Violation> {
        match action {
            Action::Lie { liar, lies, .. } => {
                world.last_commit?;
                self.liars.insert(*liar);
                let flaw = lies.iter().find_map(Lie::flaw)?;
                return Some(
                    Promise::Accountability
                        .violation("validators accept an invalid block", format!("it has {flaw}")),
                );
            }
            Action::Submit(Transaction { request, .. }) => {
                if let Request::Restate(Restatement {
                    book,
                    mistake: Some(Mistake::Reader(_)),
                    ..
                }) = request
                {
                    self.tampered.insert(book.clone());
                }
            }
            Action::Send(_) | Action::Wait { .. } | Action::Stop(_) | Action::Start(_) => {}
            Action::Load(_) | Action::Run(_) | Action::UpgradeRun(_) | Action::SingleEdit(_) => {}
            Action::Prove { .. } | Action::Archive(_) => {}
            // Anything else may have cost a node its books.
            _ => self.findings.clear(),
        }
        None
    }

    /// What is violated unless the auditor reports a difference.
    fn due_finding(
        &mut self,
        auditor: &Auditor<'_>,
        report: &Report,
        replay: &Replay,
    ) -> Option<Violation> {
        let key = (auditor.node, auditor.book.to_owned());
        if let Some(finding) = self.findings.get(&key) {
            return Some(Violation { summary: "an audit forgets a difference", ..finding.clone() });
        }
        let mut evidence = auditor.evidence(replay, &report.skipped);
        let is_new = |extract: &&Extract| {
            auditor
                .world
                .last_commit
                .is_some_and(|id| id.to_string() == extract.original.transaction)
        };
        let hidden =
            auditor.first_hidden().filter(|extract| extract.is_release && auditor.is_reader());
        evidence.extend(hidden.filter(is_new).map(|extract| (Offence::HiddenRelease, extract)));
        let (offence, extract) =
            evidence.into_iter().min_by_key(|(offence, _)| !offence.is_final())?;
        let finding = auditor.violation(
            offence.summary(),
            format!("for {} in decision {}", extract.organisation, extract.number),
        );
        if offence.is_final() || auditor.model.decisions.restatements.is_empty() {
            self.findings.insert(key, finding.clone());
        }
        Some(finding)
    }

    /// Without a lie or an evident breach, only a restatement can be at fault: it is false, or it
    /// shows that a wrong balance was spent.
    fn check_accusation(
        &self,
        auditor: &Auditor<'_>,
        difference: &Difference,
    ) -> Option<Violation> {
        let Auditor { book, model, .. } = *auditor;
        let mut of_dishonest =
            model.decisions.of(book).filter(|extract| model.dishonest.contains(&extract.keeper));
        if of_dishonest
            .any(|extract| extract.entries.iter().any(|entry| entry.has_evident_breach()))
        {
            return None;
        }
        if !model.decisions.restatements.contains_key(&difference.decision.to_string()) {
            return Some(auditor.violation("an honest keeper is accused", difference));
        }
        let has_cause = model.decisions.is_misstated(book)
            || Replay::of(book, model).has_deficit
            || (self.tampered.contains(book)
                && auditor.first_hidden().is_some_and(|extract| extract.is_release));
        (!has_cause)
            .then(|| auditor.violation("a true or corrected restatement is reported", difference))
    }
}

fn has_lost_books(node: Org, action: &Action) -> bool {
    match action {
        Action::LoseBooks(loss) => !loss.spared.contains(&node),
        _ => *action == Action::Wipe(node),
    }
}

//! An audit finds or lists each breach of terms that its contents show. Each finding has a cause,
//! and its proof verifies.

use std::collections::BTreeSet;

use minidlt_protocol::bookkeeping::{Finding, FindingProof, SkipReason, Unprovable};
use minidlt_sandbox::{Error, Result};

use super::{auditor::Auditor, report::Report};
use crate::{
    checkers::{consent::UNSIGNED_ISSUE, conservation::MISFIT},
    coverage::give_up,
    history::{Action, Request},
    model::{Entry, Model, Record},
    proofs::Prover,
    violation::{Promise, Violation},
};

const CANCELLED_TARGET: &str = "a new reference names a cancelled record";

#[derive(Clone, Default)]
pub(super) struct Findings {
    /// What dishonest keepers have accepted since the last check, by the private id of the
    /// revision.
    pub new_breaches: Vec<(String, Violation)>,
    /// The transactions that an honest keeper might have refused.
    doubtful: BTreeSet<String>,
    /// The types with forged rows. The model does not judge their tags and lists of holders.
    forged: BTreeSet<String>,
    /// The transactions of the findings whose proofs were verified.
    proven: BTreeSet<String>,
}

impl Findings {
    /// Notes what the current revision of a record would have violated with an honest keeper.
    pub fn note(
        &mut self,
        record: &Record,
        violations: impl Iterator<Item = Violation>,
        model: &Model,
    ) {
        let Some(custody) = &record.current().private else { return };
        let origin = &record.current().origin;
        let has_changed =
            model.definitions_since(origin).any(|earlier| *earlier != *origin.definitions);
        let is_outdated =
            has_changed || record.holders().iter().any(|holder| !model.is_member(*holder));
        let transition = record.last_transition();
        // The simulated author adds a document after it has worked out the step's `needs`.
        let may_have_wrong_needs = transition.adds_document_beyond_step();
        if is_outdated || may_have_wrong_needs || transition.names_cancelled_record(model) {
            self.doubtful.insert(origin.id.clone());
        }
        if transition.reference_to_cancelled_target(model).is_some() {
            self.new_breaches.push((
                custody.id.clone(),
                Promise::Consent.violation(CANCELLED_TARGET, &record.name),
            ));
        }

        if record.current().has_documents && !custody.joining.is_empty() {
            give_up("findings", "an audit cannot tell a new file from one that a join repeats");
            self.doubtful.insert(origin.id.clone());
            return;
        }

        for violation in violations {
            self.doubtful.insert(origin.id.clone());
            if violation.promise == Promise::Consent || violation.summary == MISFIT {
                self.new_breaches.push((custody.id.clone(), violation));
            }
        }
    }

    pub fn note_action(&mut self, action: &Action) {
        let transactions = match action {
            Action::Submit(transaction) => std::slice::from_ref(transaction),
            Action::Lie { transactions, .. } => transactions,
            _ => return,
        };
        for transaction in transactions {
            if let Request::Edit { rows, forgeries } = &transaction.request
                && !forgeries.is_empty()
            {
                self.forged.extend(rows.iter().map(|row| row.record.record_type.clone()));
            }
        }
    }

    pub fn check(&mut self, auditor: &Auditor<'_>, report: &Report) -> Result<Option<Violation>> {
        let entries = || auditor.extracts().flat_map(|extract| &extract.entries);
        for (id, breach) in &self.new_breaches {
            let Some(entry) =
                entries().find(|entry| entry.content.id == *id && auditor.knows(entry))
            else {
                continue;
            };
            // Other breaches may follow from that of an earlier revision.
            let is_found = match breach.summary {
                UNSIGNED_ISSUE | CANCELLED_TARGET => report
                    .findings
                    .iter()
                    .any(|found| found.transaction.to_string() == entry.transaction),
                _ => report.difference.is_some(),
            };
            if !is_found && !is_listed_with_cause(auditor, report, entry) {
                return Ok(Some(auditor.violation("an audit misses a breach of terms", breach)));
            }
        }
        for finding in &report.findings {
            if !self.has_cause(finding, auditor) {
                return Ok(Some(auditor.violation("a finding has no cause", finding)));
            }
            if finding.provable
                && self.proven.insert(finding.transaction.to_string())
                && let Some(flaw) = flaw_of_proof(finding, auditor)?
            {
                return Ok(Some(
                    auditor.violation("a finding has no valid proof", format!("{finding}: {flaw}")),
                ));
            }
        }
        Ok(None)
    }

    fn has_cause(&self, finding: &Finding, &Auditor { book, model, .. }: &Auditor<'_>) -> bool {
        let id = finding.transaction.to_string();
        let mut entries = model.decisions.of(book).flat_map(|extract| &extract.entries);
        let is_forged = entries.any(|entry| {
            entry.transaction == id
                && self.forged.contains(&model.records[entry.record].name.record_type)
        });
        let is_dishonest = model.definitions.books[book]
            .keeper
            .is_some_and(|keeper| model.dishonest.contains(&keeper));
        is_dishonest && (is_forged || self.doubtful.contains(&id))
    }
}

/// Whether the audit lists a revision as checked in part, and its contents really do not show more.
fn is_listed_with_cause(auditor: &Auditor<'_>, report: &Report, entry: &Entry) -> bool {
    let model = auditor.model;
    let mut lists = report.skipped_checks.iter();
    lists.any(|list| {
        let has_cause = match list.reason {
            SkipReason::Joined => entry.previous.iter().any(|previous| !auditor.holds(previous)),
            SkipReason::References => {
                let transition = model.records[entry.record].last_transition();
                let field = transition.reference_to_cancelled_target(model).unwrap_or("link");
                let targets = transition.targets(field, model);
                targets.len() != 1 || targets.iter().any(|(target, _)| target.tag.is_some())
            }
            _ => false,
        };
        has_cause && list.transactions.iter().any(|id| id.to_string() == entry.transaction)
    })
}

fn flaw_of_proof(finding: &Finding, auditor: &Auditor<'_>) -> Result<Option<String>> {
    let mut network = auditor.world.network.clone();
    network.commit_block(vec![], network.chain.registry.rules)?;
    let text = match Prover::new(&network)
        .finding_proof(finding, network.node_of(&auditor.node.name())?)
    {
        Ok(proof) => proof.to_text(),
        // It was purged or lost since.
        Err(Unprovable::NoContent(_)) => return Ok(None),
        Err(error) => return Ok(Some(error.to_string())),
    };
    let proven =
        FindingProof::from_text(&text).and_then(|proof| proof.verify(&network.chain.genesis));
    let breach = proven.map_err(Error::fault)?.breach;
    Ok((breach.code() != finding.code).then(|| format!("it shows that it {breach}")))
}

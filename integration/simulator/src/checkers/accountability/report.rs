//! What `book check` would say at a node, and whether its gaps are the true ones.

use minidlt_protocol::bookkeeping::{
    BlockedAccounts, BookView, Difference, DifferenceKind, Finding, SkippedChecks, SkippedRoots,
    UncheckedDecision,
};
use minidlt_sandbox::Result;

use super::auditor::Auditor;
use crate::{
    model::{Entry, Extract, Org, is_circular},
    violation::{Promise::Accountability, Violation},
    world::convert,
};

pub(super) struct Report {
    pub difference: Option<Difference>,
    pub skipped: Vec<SkippedRoots>,
    pub findings: Vec<Finding>,
    pub skipped_checks: Vec<SkippedChecks>,
    is_whole: bool,
    /// Those whose balances it withholds, because of a false restatement.
    pub misstated: Vec<Org>,
    blocked: Vec<BlockedAccounts>,
    unchecked: Vec<UncheckedDecision>,
}

impl Auditor<'_> {
    /// For the node's own users and those of its hosted members together.
    pub fn report(&self) -> Result<Report> {
        let book = convert(self.book)?;
        let network = &self.world.network;
        network.node_of(&self.node.name())?.bookkeeping(&network.chain, |books| {
            let mut report = Report {
                difference: books.audit(&book)?.difference,
                is_whole: books.view(&book)? == BookView::Whole,
                misstated: books
                    .false_restatements(&book)?
                    .keys()
                    .map(convert)
                    .collect::<Result<_>>()?,
                findings: books.findings_in(&book, &BookView::Whole)?,
                skipped_checks: books.skipped_checks(&book, &BookView::Whole)?,
                skipped: vec![],
                blocked: vec![],
                unchecked: vec![],
            };
            for (member, _) in self.model.hosts.iter().filter(|(_, host)| **host == self.node) {
                let view = books.view_for(&member.name(), &book)?;
                report.skipped.extend(books.skipped_roots(&book, &view)?);
                report.blocked.extend(books.blocked(&book, &view)?);
                report.unchecked.extend(books.unchecked(&book, &view)?);
            }
            Ok(report)
        })
    }

    pub fn violation(&self, summary: &'static str, detail: impl std::fmt::Display) -> Violation {
        Accountability.violation(summary, format!("in {} at {}, {detail}", self.book, self.node))
    }

    /// It gives up only on what it lacks.
    pub fn check_gaps(&self, report: &Report) -> Option<Violation> {
        if report.is_whole != self.is_whole {
            let detail = if self.is_whole { "only its own accounts" } else { "the whole book" };
            return Some(self.violation("an audit has the wrong scope", detail));
        }
        let is_gap = |extract: &Extract| {
            let is_awaited =
                self.awaits_for_former_tenant(extract) && !self.holds(&extract.original.content);
            extract.is_false() || is_awaited || self.sees(extract).is_none()
        };
        // False lines may cancel out, and the model sees only their sum. A node reports only its
        // first difference.
        let has_found_lie = |extract: &Extract| {
            report.difference.is_some() && self.model.dishonest.contains(&extract.keeper)
        };
        let is_gap = |extract: &Extract| is_gap(extract) || has_found_lie(extract);
        for gap in &report.blocked {
            let owner = Org::of(gap.organisation.as_str());
            if !self
                .extracts()
                .any(|extract| Some(extract.organisation) == owner && is_gap(extract))
            {
                return Some(self.violation("accounts are blocked without cause", gap));
            }
        }
        let is_checkable = |listed: &&UncheckedDecision| {
            let id = listed.decision.to_string();
            self.extracts().filter(|extract| extract.original.transaction == id).all(|extract| {
                self.can_recompute(extract) && !self.awaits_for_former_tenant(extract)
            })
        };
        let listed =
            report.unchecked.iter().filter(|_| report.blocked.is_empty()).find(is_checkable)?;
        Some(self.violation(
            "a decision stays unchecked without cause",
            format!("block {}", listed.height),
        ))
    }

    /// For the books of a keeper that has not lied.
    pub fn check_misstated(&self, report: &Report) -> Option<Violation> {
        let mut shown =
            self.extracts().filter(|extract| !report.misstated.contains(&extract.organisation));
        if let Some(refuted) = shown.find(|extract| self.refutes_replacement(extract)) {
            return Some(self.violation(
                "a node shows balances that it knows to be misstated",
                refuted.organisation,
            ));
        }
        let has_cause = |owner: Org| {
            self.model
                .decisions
                .of(self.book)
                .any(|extract| extract.organisation == owner && extract.misstatement().is_some())
        };
        let owner = report.misstated.iter().find(|owner| !has_cause(**owner))?;
        Some(self.violation("a node withholds true balances", owner))
    }

    /// Assets that were just made of each other break the rules. An audit that only misses their
    /// movements in the extracts would pass a keeper that states them.
    pub fn check_circle(&self, difference: &Difference) -> Option<Violation> {
        let last = self
            .world
            .last_commit
            .filter(|_| difference.kind != DifferenceKind::Rules)?
            .to_string();
        let decision = difference.decision.to_string();
        let own = self.extracts().find(|extract| {
            extract.original.transaction == decision && extract.organisation == extract.keeper
        })?;
        let is_shown =
            own.entries.iter().all(|entry| entry.transaction == last && self.knows(entry));
        (is_shown
            && is_circular(own.entries.iter().map(|entry| &entry.flows), &self.model.definitions))
        .then(|| self.violation("an audit misses that assets are made of each other", difference))
    }

    /// The keeper's root from before a replacement cannot be checked any more.
    pub fn check_skipped(&self, report: &Report) -> Option<Violation> {
        let is_listed = |extract: &Extract| {
            report.skipped.iter().any(|roots| roots.organisation == extract.organisation.name())
        };
        let mut replaced =
            self.extracts().filter(|extract| extract.restated().is_some() && !extract.is_release);
        let unlisted =
            replaced.find(|extract| !is_listed(extract) && self.can_post_up_to(extract))?;
        Some(
            self.violation(
                "an unchecked root is not listed",
                format!("decision {}", unlisted.number),
            ),
        )
    }

    /// Books that were just rebuilt list each decision of which a record is missing.
    pub fn check_listing(&self, report: &Report) -> Option<Violation> {
        let is_missing = |entry: &Entry| {
            !self.model.records[entry.record].is_purged() && !self.holds(&entry.content)
        };
        let is_listed = |extract: &Extract| {
            report
                .unchecked
                .iter()
                .any(|listed| listed.decision.to_string() == extract.original.transaction)
        };
        let mut incomplete =
            self.extracts().filter(|extract| extract.entries.iter().any(|entry| is_missing(entry)));
        let unlisted = incomplete.find(|extract| !is_listed(extract))?;
        Some(self.violation(
            "an unchecked decision is not listed",
            format!("decision {}", unlisted.number),
        ))
    }
}

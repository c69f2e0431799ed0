//! The command line's part in a load of keyed rows: keys, progress, output, receipts and signals.
//! The client core's [`delivery`](minidlt_client_core::load::delivery) decides the order.
//!
//! # If the command is killed
//!
//! There is no journal, and nothing to clean up. What is committed or proposed stays so, and a
//! transaction that a node has accepted may still be committed. The next run compares the file with
//! the ledger again, and does only what is left.
//!
//! While rows are proposed, and during the main commits, SIGINT, SIGTERM and SIGHUP are caught. The
//! command stops waiting, reports how far it got, and exits with 128 plus the signal's number. An
//! earlier signal, or SIGKILL, ends it without that report.
//!
//! Only receipts do not resume: a run fetches those of its own transactions, after its last commit.

use std::io::Write as _;

use minidlt_client::{
    NodeClient, Progress, Session,
    api::attachments::AttachmentFile,
    keyed::{Change, Counts, Load, LoadError, Sending, Sheet, Survey, differences},
    proofs::receipts::{ReceiptCounts, fetch_all},
    signer::Signer,
};
use minidlt_client_core::{
    load::{
        RowsToPropose,
        delivery::{FrontEnd, Occasion},
    },
    proposal_round::Proposals,
    proposals::Records,
};
use minidlt_networks::interrupt::{Interrupts, Signal};
use thiserror::Error;

use super::{
    flags::{Purpose, Submit},
    outcome::{MAX_IDS_PRINTED, RECEIPT_PATIENCE},
    proposal_report::{ProposalReport, check_declined, signed_line},
};
use crate::{failure::Failure, progress::Meter, say};

#[derive(Debug, Error)]
enum NotLoaded {
    #[error("{error}; so far {counts}, and {left} left; repeat the command to continue")]
    Stopped { error: LoadError, counts: Counts, left: u64 },
    #[error(
        "interrupted by {signal}; so far {counts}, and up to {left} left; repeat the command to \
         continue"
    )]
    Interrupted { signal: Signal, counts: Counts, left: u64 },
    #[error("{} receipts are missing, {} are bad; {counts}", receipts.missing, receipts.bad)]
    Receipts { receipts: ReceiptCounts, counts: Counts },
}

/// Runs the stages of a load for `minidlt submit`.
pub struct CommandLine<'a> {
    flags: &'a Submit,
    session: &'a Session,
    attached: &'a [AttachmentFile],
    sheet: &'a Sheet<'a>,
    load: Load<'a>,
    /// The node that commits what proposals refer to. It is chosen when their rows are taken out.
    proposal_node: Option<NodeClient>,
    /// Whether all rows that needed a change went into proposals that the user asked for.
    has_only_proposed: bool,
    /// The rows that were skipped because their proposals had been declined.
    declined_rows: usize,
    receipts: ReceiptCounts,
}

/// Proposals that are ready, and all that it takes to send and report them.
pub struct PreparedProposals {
    proposals: Proposals,
    node: NodeClient,
    signer: Signer,
    files: Vec<AttachmentFile>,
    report: ProposalReport,
    interrupts: Interrupts,
}

impl FrontEnd for CommandLine<'_> {
    type Error = Failure;
    type Proposals = PreparedProposals;

    fn left(&self) -> u64 {
        self.load.left()
    }

    async fn agree_on_secrets(&mut self) -> Result<(), Failure> {
        Ok(self.load.agree_on_secrets(self.session).await?)
    }

    async fn sign_waiting(&mut self) -> Result<(), Failure> {
        for group in self.load.sign_waiting(self.session).await? {
            let line = signed_line(&group, &self.sheet.file.describe(group.first));
            writeln!(say::out(), "{line}").map_err(Failure::failed)?;
        }
        Ok(())
    }

    async fn take_waiting(&mut self, rows: RowsToPropose) -> Result<Vec<Change>, Failure> {
        let (node, _) = self.session.first_to_sign_for().await?;

        let mut progress = Meter::new("records");
        let outcome = self.load.take_changes(rows == RowsToPropose::All, &mut progress).await;
        progress.finish();
        let changes = outcome.map_err(Failure::failed)?;

        self.proposal_node = Some(node);
        Ok(changes)
    }

    fn take_breaks(&mut self) -> Vec<Change> {
        self.load.take_breaks()
    }

    async fn prepare_proposals(
        &mut self,
        changes: Vec<Change>,
        _: Occasion,
    ) -> Result<PreparedProposals, Failure> {
        let Self { flags, session, sheet, .. } = *self;
        self.print_breaks(&changes)?;

        let (node, _) = session.first_to_sign_for().await?;
        let signer = flags.signer(session, Purpose::Propose).await?;
        let originals = sheet.file.originals().flatten();
        let files: Vec<_> = self.attached.iter().chain(originals).cloned().collect();
        let holders = flags.holders(&session.user.identity);
        let proposer = flags.proposer(session, &node, &files);
        let batch = flags.batch(proposer, sheet.record_type, Records::Keyed, &holders);

        let mut report = ProposalReport::new(changes.len(), batch.most);
        let mut interrupts = Interrupts::listen()?;
        let work = batch.prepare(changes, &self.load.places, |group| {
            report.add(&group, &sheet.file.describe(group.first));
        });
        let outcome = interrupts.until_interrupted(work).await;
        let proposals = report.check(outcome)?;

        Ok(PreparedProposals { proposals, node, signer, files, report, interrupts })
    }

    async fn propose(&mut self, prepared: PreparedProposals) -> Result<(), Failure> {
        let PreparedProposals { proposals, node, mut signer, files, mut report, mut interrupts } =
            prepared;

        let proposer = self.flags.proposer(self.session, &node, &files);
        let work = proposer.send_prepared(
            &proposals,
            &self.load.places,
            |part| signer.sign_changes(part),
            |group| report.add(&group, &self.sheet.file.describe(group.first)),
        );
        let outcome = interrupts.until_interrupted(work).await;

        report.check(outcome)?;
        self.declined_rows += report.finish();
        Ok(())
    }

    async fn commit(&mut self, sending: Sending) -> Result<(), Failure> {
        if sending.before_proposals {
            self.commit_prerequisites(sending).await
        } else {
            self.commit_rest(sending).await
        }
    }

    fn check_sent(&mut self) -> Result<(), Failure> {
        self.load.check_sent().map_err(|error| self.failure(error))
    }
}

impl<'a> CommandLine<'a> {
    pub fn new(
        flags: &'a Submit,
        session: &'a Session,
        attached: &'a [AttachmentFile],
        sheet: &'a Sheet<'a>,
        survey: Survey,
    ) -> Self {
        Self {
            flags,
            session,
            attached,
            sheet,
            load: Load::new(sheet, survey),
            proposal_node: None,
            has_only_proposed: false,
            declined_rows: 0,
            receipts: ReceiptCounts::default(),
        }
    }

    /// Prints the ids and counts of a complete load. Fails instead if receipts are missing or bad.
    pub fn finish(self) -> Result<(), Failure> {
        if self.has_only_proposed {
            // Scripts take a proposal's id from the end of the output.
            return check_declined(self.declined_rows);
        }

        let counts = self.load.counts;
        if self.receipts.missing + self.receipts.bad > 0 {
            return Err(Failure::failed(NotLoaded::Receipts { receipts: self.receipts, counts }));
        }

        if self.load.ids.len() <= MAX_IDS_PRINTED {
            for id in &self.load.ids {
                writeln!(say::out(), "transaction {id}")?;
            }
        }
        let printed = writeln!(say::out(), "{counts}");
        check_declined(self.declined_rows)?;
        Ok(printed?)
    }

    /// Commits what the proposals refer to, and prints nothing.
    async fn commit_prerequisites(&mut self, sending: Sending) -> Result<(), Failure> {
        let signer = self.flags.signer(self.session, Purpose::Commit).await?;
        let nodes = self.proposal_node.as_slice();
        self.load.send(nodes, signer, sending, &mut ()).await.map_err(Failure::failed)
    }

    /// Commits the open rows and fetches their receipts. A signal ends both.
    async fn commit_rest(&mut self, sending: Sending) -> Result<(), Failure> {
        if self.load.left() == 0 && self.load.ids.is_empty() {
            self.has_only_proposed = self.proposal_node.is_some();
            return Ok(());
        }

        self.flags.make_receipts_directory()?;
        let (live_node, _) = self.session.first_to_sign_for().await?;
        let mut nodes = self.session.nodes.clone();
        nodes.sort_by_key(|node| node.url() != live_node.url());
        let signer = self.flags.signer(self.session, Purpose::Commit).await?;

        let mut interrupts = Interrupts::listen()?;
        let mut progress = CommitProgress(Meter::new("records"));
        let work = self.load.send_possible(&nodes, signer, sending, &mut progress);
        let outcome = interrupts.until_interrupted(work).await;
        progress.0.finish();
        let outcome = outcome.map_err(|signal| self.interruption(signal))?;

        // Receipts are fetched even after an error, because the next run skips these records.
        self.fetch_receipts(&nodes, &mut interrupts).await?;
        outcome.map_err(|error| self.failure(error))
    }

    async fn fetch_receipts(
        &mut self,
        nodes: &[NodeClient],
        interrupts: &mut Interrupts,
    ) -> Result<(), Failure> {
        let Some(directory) = &self.flags.receipts else { return Ok(()) };

        let genesis = &self.session.user.genesis;
        let mut progress = Meter::new("receipts");
        let work =
            fetch_all(nodes, &self.load.ids, genesis, directory, RECEIPT_PATIENCE, &mut progress);
        self.receipts = interrupts.until_interrupted(work).await??;

        say::note(format_args!("{} receipts in {}", self.receipts.good, directory.display()));
        Ok(())
    }

    fn print_breaks(&self, changes: &[Change]) -> Result<(), Failure> {
        for change in changes.iter().filter(|change| change.is_break()) {
            let place = self.sheet.file.describe(self.load.places[change.row]);
            let name = change.name.as_deref().unwrap_or_default();
            let fields = differences(&change.fields);
            writeln!(say::out(), "{place}: break in {} {name}: {fields}", self.sheet.record_type)
                .map_err(Failure::failed)?;
        }
        Ok(())
    }

    fn failure(&self, error: LoadError) -> Failure {
        Failure::failed(NotLoaded::Stopped { error, counts: self.load.counts, left: self.left() })
    }

    fn interruption(&self, signal: Signal) -> Failure {
        let error = NotLoaded::Interrupted { signal, counts: self.load.counts, left: self.left() };
        Failure::interrupted(signal, error)
    }
}

/// Shows progress, and prints the notes of amendments as results.
struct CommitProgress(Meter);

impl Progress for CommitProgress {
    fn update(&mut self, done: u64, known: u64, message: &str) {
        self.0.update(done, known, message);
    }

    fn note(&self, text: &str) {
        self.0.print(text);
    }
}

//! `minidlt submit` for records without a key. A journal lets the command continue where it was
//! interrupted.

use std::{
    collections::BTreeSet,
    io::{self, Write as _},
    mem,
    path::Path,
};

use minidlt_client::{
    ClientError, NodeClient, Session,
    api::attachments::AttachmentFile,
    changes::write_new_draft,
    counted,
    proofs::receipts::ReceiptCounts,
    signer::Signer,
    submission::{
        Carryover, Checkpoint, Options, Outcome, Source, Survey, check_old_networks, input::Input,
        settle, submit_all,
    },
};
use minidlt_import::Records;
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::{
    draft::Draft,
    private::Attachment,
    record_type::RecordType,
    types::{Hash, Height},
};

use super::{
    check::check_holders,
    flags::{Purpose, Submit},
    outcome::{IDS_KEPT, Incomplete, conclude, fetch_receipts, print},
};
use crate::{
    change::{author::next_step, commit::NeedsPeople},
    failure::Failure,
    output::to_device,
    progress::Meter,
    say,
};

pub struct UnkeyedSubmission<'a> {
    pub flags: &'a Submit,
    pub attached: &'a [AttachmentFile],
    pub session: Session,
}

struct UnsignedRecords {
    records: Records,
    signer: Signer,
}

/// Where sending begins.
struct Start {
    /// The first one has answered.
    nodes: Vec<NodeClient>,
    height: Height,
    unsigned: UnsignedRecords,
    /// What earlier runs have committed.
    carryover: Carryover,
}

impl UnkeyedSubmission<'_> {
    pub async fn run(
        mut self,
        input: Input,
        definition: Option<RecordType>,
    ) -> Result<(), Failure> {
        let flags = self.flags;
        if !flags.private_to.is_empty() && flags.records_per_transaction.is_some() {
            let what = "--private-to cannot be used with --records-per-transaction unless the type \
                        has a key";
            return Err(ClientError::Usage(what.into()).into());
        }
        let signs_anew = flags.out.is_some();
        let checked = flags
            .check_input(input, definition.as_ref(), &self.session, self.attached, signs_anew)
            .await?;
        let Some((mut records, mut survey)) = checked else { return Ok(()) };
        if flags.propose {
            flags.check_publication(&self.session.first_alive().await?.0).await?;
            match flags
                .propose_records(
                    records,
                    survey.as_mut(),
                    definition.clone(),
                    self.attached,
                    &mut self.session,
                )
                .await?
            {
                Some(rest) => records = rest,
                None => return Ok(()),
            }
        }

        let signer = flags.signer(&self.session, Purpose::Commit).await?.with_type(definition);
        let unsigned = UnsignedRecords { records, signer };
        match &flags.out {
            Some(out) => self.write_out(unsigned, out).await,
            None => self.send(unsigned, survey).await,
        }
    }

    async fn write_out(&self, unsigned: UnsignedRecords, out: &Path) -> Result<(), Failure> {
        let Session { user, nodes, .. } = &self.session;
        self.flags.check_unsent(&self.session).await?;
        let source = self.flags.source(
            unsigned.records,
            unsigned.signer,
            &user.identity,
            &mut Checkpoint::default(),
            &[],
        )?;
        let (count, draft) = one_transaction(source, &user.network).await?;
        write_new_draft(&draft, out, nodes, to_device).await?;
        writeln!(
            say::out(),
            "{} to be kept; have {} {}",
            counted(count, "record"),
            out.display(),
            next_step(&draft)
        )?;
        Ok(())
    }

    fn source(
        &self,
        unsigned: UnsignedRecords,
        checkpoint: &mut Checkpoint,
    ) -> Result<Source, ClientError> {
        self.flags.source(
            unsigned.records,
            unsigned.signer,
            &self.session.user.identity,
            checkpoint,
            self.attached,
        )
    }

    /// A pipe has no `survey`, and no journal.
    async fn send(
        mut self,
        unsigned: UnsignedRecords,
        mut survey: Option<Survey>,
    ) -> Result<(), Failure> {
        let flags = self.flags;
        flags.make_receipts_directory()?;
        let excused =
            survey.as_mut().map(|survey| mem::take(&mut survey.excused)).unwrap_or_default();
        let mut checkpoint = self.open_checkpoint(survey)?;
        let is_first_run = checkpoint.left.transactions.is_empty();

        let mut interrupts = Interrupts::listen()?;
        let started = interrupts.until_interrupted(self.start(unsigned, &mut checkpoint)).await;
        let Start { nodes, height, unsigned, carryover } = match started {
            Ok(start) => start?,
            Err(signal) => {
                return conclude(
                    Outcome::default(),
                    Some(signal),
                    flags.waits(),
                    ReceiptCounts::default(),
                );
            }
        };
        self.check_excused(&excused, &checkpoint)?;

        let source = self.source(unsigned, &mut checkpoint)?;
        let keep_ids = if flags.receipts.is_some() { usize::MAX } else { IDS_KEPT };
        let options = Options {
            wait: flags.waits(),
            blocks: flags.blocks,
            keep_ids,
            attachments: self.attached,
        };
        let mut progress = Meter::new("records");
        let outcome = submit_all(
            nodes.clone(),
            height,
            source.start(),
            options,
            interrupts.next(),
            &mut progress,
        )
        .await;
        self.finish(carryover.and(outcome, keep_ids), &nodes, checkpoint, is_first_run, interrupts)
            .await
    }

    fn open_checkpoint(&self, survey: Option<Survey>) -> Result<Checkpoint, Failure> {
        let Some(survey) = survey else { return Ok(Checkpoint::default()) };
        let user = &self.session.user;
        check_old_networks(&self.flags.file, &user.genesis)?;
        Ok(Checkpoint::open(self.flags.submitted(&survey, user, self.attached), say::notices())?)
    }

    /// Finds a node, and asks it what became of earlier runs.
    async fn start(
        &mut self,
        unsigned: UnsignedRecords,
        checkpoint: &mut Checkpoint,
    ) -> Result<Start, Failure> {
        let holders = self.flags.holders(&self.session.user.identity);
        if !holders.is_empty() {
            self.session.only_of(&holders).await?;
        }
        let (alive, status) = self.session.first_to_sign_for().await?;
        check_holders(&alive, &holders).await?;
        self.flags.check_publication(&alive).await?;

        let mut nodes = self.session.nodes.clone();
        nodes.sort_by_key(|node| node.url() != alive.url());
        match settle(checkpoint, &nodes, &self.session.user.identity, unsigned.signer.public_key())
            .await
        {
            Ok(carryover) => Ok(Start { nodes, height: status.height, unsigned, carryover }),
            // The network may tell later.
            Err(error @ ClientError::Usage(_)) => Err(Failure::failed(error)),
            Err(error) => Err(error.into()),
        }
    }

    /// What an earlier run signed is sent as it is, or is on the ledger. The rest is signed anew,
    /// and must be right.
    fn check_excused(
        &self,
        excused: &[(Hash, String)],
        checkpoint: &Checkpoint,
    ) -> Result<(), Failure> {
        let stays: BTreeSet<Hash> = checkpoint
            .left
            .transactions
            .values()
            .flat_map(|earlier| earlier.records.iter().copied())
            .collect();
        if let Some((_, what)) = excused.iter().find(|(digest, _)| !stays.contains(digest)) {
            let what = format!("{what}; nothing was sent now");
            return Err(ClientError::Content { path: self.flags.file.clone(), what }.into());
        }
        Ok(())
    }

    /// Fetches receipts, prints the result, and leaves the journal as the next run needs it.
    async fn finish(
        &self,
        mut outcome: Outcome,
        nodes: &[NodeClient],
        checkpoint: Checkpoint,
        is_first_run: bool,
        mut interrupts: Interrupts,
    ) -> Result<(), Failure> {
        let user = &self.session.user;
        let mut fetched = None;
        if let Some(directory) = &self.flags.receipts {
            fetched = Some(
                fetch_receipts(nodes, &mut outcome, &user.genesis, directory, &mut interrupts)
                    .await,
            );
        }
        // A failure is reported even if the result cannot be printed.
        let printed = self.print(&outcome, fetched);
        if outcome.tally.rejected > 0 {
            user.signing_key()?.1.iter().for_each(say::warn);
            name_people(&outcome, &user.network, &nodes[0]).await;
        }

        let begins_anew = is_first_run && outcome.is_all_refused();
        let tally = outcome.tally;
        if let Err(failure) =
            conclude(outcome, interrupts.last(), self.flags.waits(), fetched.unwrap_or_default())
        {
            if begins_anew {
                checkpoint.begin_anew()
            } else {
                checkpoint.tell()
            }
            return Err(failure);
        }
        // Who sees this fail gives the command again, which must not submit all once more.
        if let Err(reason) = printed
            && reason.kind() != io::ErrorKind::BrokenPipe
        {
            checkpoint.tell();
            return Err(Failure::failed(Incomplete::Unprinted { reason, tally }));
        }
        checkpoint.finish();
        Ok(())
    }

    fn print(&self, outcome: &Outcome, fetched: Option<ReceiptCounts>) -> io::Result<()> {
        if !outcome.ids.is_empty() {
            let sent = self.attached.iter().map(|file| &file.attachment);
            sent.for_each(|Attachment { name, bytes, .. }| {
                say::note(format_args!("attachment {name}, {bytes} bytes"))
            });
        }
        if let (Some(fetched), Some(directory)) = (fetched, &self.flags.receipts) {
            writeln!(say::out(), "{} receipts in {}", fetched.good, directory.display())?;
        }
        print(outcome)
    }
}

/// Says who must sign, if a transaction was refused for that.
async fn name_people(outcome: &Outcome, network: &Hash, node: &NodeClient) {
    let Some(Ok(draft)) = outcome.unendorsed.clone().map(|bytes| Draft::of(bytes, network)) else {
        return;
    };
    if let Some(report) =
        node.explain(&draft).await.ok().filter(|report| !report.waits_for.is_empty())
    {
        say::note(NeedsPeople(report.waits_for));
    }
}

/// Signs the records as one transaction. Returns their number, too.
async fn one_transaction(source: Source, network: &Hash) -> Result<(usize, Draft), Failure> {
    let mut signed = source.start();
    let first = signed.recv().await.transpose()?;
    let first = first.ok_or_else(|| ClientError::Usage("there is no record".into()))?;
    if signed.recv().await.transpose()?.is_some() {
        let what = "--out requires all records to fit in one transaction; see \
                    --records-per-transaction";
        return Err(ClientError::Usage(what.into()).into());
    }
    Ok((first.records, Draft::of(first.bytes, network).map_err(Failure::usage)?))
}

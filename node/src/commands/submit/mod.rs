//! `minidlt submit`: signs records and submits them.

mod check;
mod duplicates;
pub mod flags;
mod keyed;
pub mod outcome;
mod propose;
mod untyped;

use std::{
    collections::BTreeSet,
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use minidlt_client::{
    ClientError, NodeClient,
    api::attachments::AttachmentFile,
    block_on,
    changes::write_new_draft,
    counted,
    proofs::receipts::ReceiptCounts,
    proposals::Proposer,
    submission::{Checkpoint, Options, Outcome, Source, check_old_networks, input, settle, submit_all},
};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::{draft::Draft, private::Attachment, types::Hash};

use thiserror::Error;

use self::{
    check::check_holders,
    flags::Submit,
    outcome::{IDS_KEPT, Incomplete, conclude, fetch_receipts, print},
};
use crate::{
    change::{
        author::next_step,
        commit::{NeedsPeople, propose},
    },
    failure::Failure,
    output::to_device,
    progress::Meter,
    say,
};

#[derive(Debug, Error)]
#[error("--receipts {}: this directory cannot be created: {reason}", path.display())]
struct NoDirectory {
    path: PathBuf,
    reason: io::Error,
}

impl Submit {
    pub fn run(self) -> Result<(), Failure> {
        block_on(self.submit())
    }

    async fn submit(self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        // Errors in the input are reported before a node is asked. This also comes before signals are caught, because a
        // pipe may take long, and Ctrl-C must still end it.
        let input = input::open(&self.file, self.reading.format)?;
        let attached = AttachmentFile::read_all(&self.attach)?;
        self.check_former(&session).await?;
        let found = match self.definition(&session).await {
            // Nodes check the records of a pipe, one by one. The type may be private, so only the user's own do.
            Err(error) if matches!(input, input::Input::Stream(_)) && !self.amend && self.type_version.is_none() => {
                session.own_node().await.map_err(|_| error)?;
                None
            }
            found => found?,
        };
        if let (Some(name), Some(found)) = (&self.record_type, &found) {
            if found.keyed.is_some() {
                return self.load(&input.whole().map_err(ClientError::from)?, (name, found), &attached, session).await;
            }
            if found.keyed.is_none() && self.amend {
                let what = format!("--amend: records of type {name} have no key, so none can be amended");
                return Err(ClientError::Usage(what).into());
            }
        }
        if !self.private_to.is_empty() && self.records_per_transaction.is_some() {
            let what = "--private-to cannot be used with --records-per-transaction unless the type has a key";
            return Err(ClientError::Usage(what.into()).into());
        }
        let proposes_whole = self.proposes_whole(&session).await?;
        let is_stream = matches!(input, input::Input::Stream(_));
        let looked =
            self.look(input, found.as_ref(), &session, &attached, proposes_whole || self.out.is_some()).await?;
        let Some((mut records, mut seen)) = looked else { return Ok(()) };
        if self.propose && !proposes_whole {
            let Some(rest) = self.propose_records(records, found.clone(), &attached, &mut session).await? else {
                return Ok(());
            };
            records = rest;
        }
        let excused = seen.as_mut().map(|seen| std::mem::take(&mut seen.excused)).unwrap_or_default();
        let signer = self.signer(&session, proposes_whole).await?.with_type(found);
        let (network, author) = (session.user.network, session.user.identity.clone());
        if let Some(out) = &self.out {
            let records = self.check_untyped(records, is_stream, session.nodes.first()).await?;
            let source = self.source(records, signer, &author, &mut Checkpoint::default(), &[])?;
            return write_out(source, &network, out, &session.nodes).await;
        }
        if proposes_whole {
            let (node, _) = session.first_to_sign_for().await?;
            let source = self.source(records, signer, &author, &mut Checkpoint::default(), &attached)?;
            let (_, draft) = one_transaction(source, &network, "--propose").await?;
            return propose(&Proposer { session: &session, node: &node, attached: &[], replaces: None }, &draft).await;
        }
        self.make_receipts_directory()?;
        if seen.is_some() {
            check_old_networks(&self.file, &session.user.genesis)?;
        }
        let submitted = seen.map(|seen| self.submitted(seen, &session.user, &attached));
        let mut checkpoint =
            submitted.map(|submitted| Checkpoint::open(submitted, say::notices())).transpose()?.unwrap_or_default();
        let is_first = checkpoint.left.transactions.is_empty();
        let mut interrupts = Interrupts::listen()?;
        let nothing = |signal| conclude(Outcome::default(), Some(signal), self.waits(), ReceiptCounts::default());
        let holders = self.holders(&author);
        if !holders.is_empty() {
            tokio::select! {
                found = session.only_of(&holders) => found?,
                signal = interrupts.next() => return nothing(signal),
            }
        }
        let (alive, status) = tokio::select! {
            found = session.first_to_sign_for() => found?,
            signal = interrupts.next() => return nothing(signal),
        };
        tokio::select! {
            checked = check_holders(&alive, &holders) => checked?,
            signal = interrupts.next() => return nothing(signal),
        }
        let records = tokio::select! {
            checked = self.check_untyped(records, is_stream, Some(&alive)) => checked?,
            signal = interrupts.next() => return nothing(signal),
        };
        let mut nodes = session.nodes.clone();
        nodes.sort_by_key(|node| node.url() != alive.url());
        let genesis = session.user.genesis.clone();
        let before = tokio::select! {
            before = settle(&mut checkpoint, &nodes, &author, signer.public_key()) => before.map_err(|error| match error {
                // The network may tell later.
                ClientError::Usage(_) => Failure::failed(error),
                error => error.into(),
            })?,
            signal = interrupts.next() => return nothing(signal),
        };
        // What an earlier run signed is sent as it is, or is on the ledger. The rest is signed anew, and must be right.
        let stays: BTreeSet<Hash> =
            checkpoint.left.transactions.values().flat_map(|earlier| earlier.records.iter().copied()).collect();
        if let Some((_, what)) = excused.iter().find(|(digest, _)| !stays.contains(digest)) {
            let what = format!("{what}; nothing was sent now");
            return Err(ClientError::Content { path: self.file.clone(), what }.into());
        }
        checkpoint.begin()?;
        let source = self.source(records, signer, &author, &mut checkpoint, &attached)?;
        let keep_ids = if self.receipts.is_some() { usize::MAX } else { IDS_KEPT };
        let options = Options { wait: self.waits(), blocks: self.blocks, keep_ids, attachments: &attached };
        let mut progress = Meter::new("records");
        let source = source.start();
        let submitting = submit_all(nodes.clone(), status.height, source, options, interrupts.next(), &mut progress);
        let mut outcome = before.and(submitting.await, keep_ids);

        let mut fetched = None;
        if let Some(directory) = &self.receipts {
            fetched = Some(fetch_receipts(&nodes, &mut outcome, &genesis, directory, &mut interrupts).await);
        }
        // A failure is reported even if the result cannot be printed.
        let printed = self.print(&outcome, fetched, &attached);
        if outcome.tally.rejected > 0 {
            session.user.signing_key()?.1.iter().for_each(say::warn);
            name_people(&outcome, &network, &alive).await;
        }
        let begins_anew = is_first && outcome.is_all_refused();
        let tally = outcome.tally;
        if let Err(failure) = conclude(outcome, interrupts.last(), options.wait, fetched.unwrap_or_default()) {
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

    fn make_receipts_directory(&self) -> Result<(), Failure> {
        let Some(path) = &self.receipts else { return Ok(()) };
        fs::create_dir_all(path).map_err(|reason| Failure::usage(NoDirectory { path: path.clone(), reason }))
    }

    fn print(&self, outcome: &Outcome, fetched: Option<ReceiptCounts>, attached: &[AttachmentFile]) -> io::Result<()> {
        if !outcome.ids.is_empty() {
            let sent = attached.iter().map(|one| &one.attachment);
            sent.for_each(|Attachment { name, bytes, .. }| say::note(format_args!("attachment {name}, {bytes} bytes")));
        }
        if let (Some(fetched), Some(directory)) = (fetched, &self.receipts) {
            writeln!(say::out(), "{} receipts in {}", fetched.good, directory.display())?;
        }
        print(outcome)
    }
}

/// Says who must sign, if a transaction was refused for that.
async fn name_people(outcome: &Outcome, network: &Hash, node: &NodeClient) {
    let Some(Ok(draft)) = outcome.unendorsed.clone().map(|bytes| Draft::of(bytes, network)) else { return };
    if let Some(report) = node.explain(&draft).await.ok().filter(|report| !report.waits_for.is_empty()) {
        say::note(NeedsPeople(report.waits_for));
    }
}

/// Signs the records as one transaction. Returns their number, too.
async fn one_transaction(source: Source, network: &Hash, flag: &str) -> Result<(usize, Draft), Failure> {
    let mut signed = source.start();
    let first = signed.recv().await.transpose()?;
    let first = first.ok_or_else(|| ClientError::Usage("there is no record".into()))?;
    if signed.recv().await.transpose()?.is_some() {
        let what = format!("{flag} requires all records to fit in one transaction; see --records-per-transaction");
        return Err(ClientError::Usage(what).into());
    }
    Ok((first.records, Draft::of(first.bytes, network).map_err(Failure::usage)?))
}

async fn write_out(source: Source, network: &Hash, out: &Path, nodes: &[NodeClient]) -> Result<(), Failure> {
    let (count, draft) = one_transaction(source, network, "--out").await?;
    write_new_draft(&draft, out, nodes, to_device).await?;
    writeln!(say::out(), "{} to be kept; have {} {}", counted(count, "record"), out.display(), next_step(&draft))?;
    Ok(())
}

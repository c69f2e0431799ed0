//! `minidlt submit` for a type with a key: skips what is on the ledger already, and submits the rest.

use std::{
    io::{self, Write as _},
    path::Path,
};

use minidlt_client::{
    ClientError, Progress, Session,
    api::{attachments::AttachmentFile, record_types::fields},
    changes::write_new_draft,
    counted,
    keyed::{
        Change, Counts, Holders, Load, LoadError, Objections, Payment, PrivateMatches, Sending, Sheet, Survey,
        SurveyOptions,
    },
    proofs::receipts::{ReceiptCounts, fetch_all},
    submission::input::InputFile,
};
use minidlt_import::Options;
use minidlt_networks::interrupt::{Interrupts, Signal};
use minidlt_protocol::{draft::Draft, keyed::Edit, record_type::RecordType, registry::Privacy, types::Name};
use minidlt_wire::limits::COMPARED_ROWS;
use thiserror::Error;

use super::{
    check::check_holders,
    flags::Submit,
    outcome::{MAX_IDS_PRINTED, RECEIPT_PATIENCE},
    propose::line_of,
};
use crate::{
    change::{
        author::next_step,
        commit::{NeedsPeople, warn_of_outsider},
    },
    failure::Failure,
    flags::input::{list_faults, look},
    output::to_device,
    progress::Meter,
    say,
};

/// Most sums of payments that are printed without `--check`. A file of lots has one for each row.
const PRINTED_PAYMENTS: usize = 20;

#[derive(Debug, Error)]
enum NotLoaded {
    #[error("{error}; so far {counts}, and {left} left; repeat the command to continue")]
    Stopped { error: LoadError, counts: Counts, left: u64 },
    #[error("interrupted by {signal}; so far {counts}, and up to {left} left; repeat the command to continue")]
    Interrupted { signal: Signal, counts: Counts, left: u64 },
    #[error("{} receipts are missing, {} are bad; {counts}", receipts.missing, receipts.bad)]
    Receipts { receipts: ReceiptCounts, counts: Counts },
}

/// Shows progress, and prints amendments as results.
struct Amendments(Meter);

impl Progress for Amendments {
    fn update(&mut self, done: u64, known: u64, message: &str) {
        self.0.update(done, known, message);
    }

    fn note(&self, text: &str) {
        self.0.print(text);
    }
}

impl Submit {
    fn survey_options(&self, batch: bool) -> SurveyOptions {
        let mut options = SurveyOptions::default();
        options.accept_keys = self.accept_keys;
        options.batch = batch;
        options.version = self.type_version;
        options.may_sign = self.out.is_none() && self.replaces.is_none();
        options.propose = self.propose;
        if self.public_only {
            options.private_matches = PrivateMatches::Ignore;
        } else if self.insist {
            options.private_matches = PrivateMatches::Refuse;
        }
        options
    }

    pub async fn load(
        &self,
        file: &InputFile,
        of: (&Name, &RecordType),
        attached: &[AttachmentFile],
        mut session: Session,
    ) -> Result<(), Failure> {
        let (name, record_type) = of;
        self.check_flags(name)?;
        let has_private_type = record_type.privacy().is_some();
        let batch =
            self.records_per_transaction.is_some() && session.rules_up_to(Privacy::SINCE).await? >= Privacy::SINCE;
        if !batch && self.records_per_transaction.is_some() && !self.private_to.is_empty() {
            let what = "--private-to cannot be used with --records-per-transaction before version 4 of the rules";
            return Err(ClientError::Usage(what.into()).into());
        }
        let options = self.reading.options(None, has_private_type || self.allows_private())?;
        let layout = look(file, &Options { schema: Some(fields(record_type)), ..options })?;
        let holders = Holders { names: self.holders(&session.user.identity), attached };
        let holders = Some(&holders).filter(|holders| !holders.names.is_empty());
        let is_private = has_private_type || holders.is_some();
        let node = if is_private { session.own_node().await? } else { session.clone().into_node().await? };
        check_holders(&node, holders.map_or(&[], |holders| &holders.names)).await?;
        let sheet = Sheet {
            node: &node,
            file,
            layout: &layout,
            record_type: name,
            amend: self.amend,
            insist: self.is_forced(),
            holders,
            documents: if holders.is_none() { attached } else { &[] },
        };
        let mut progress = Meter::new("records");
        let survey = sheet.survey_by(self.survey_options(batch), &mut progress).await;
        progress.finish();
        let survey = survey.map_err(|error| match error {
            ClientError::Record(error) => list_faults(error),
            error => error,
        })?;
        refuse(&survey.objections, &self.file, file.name())?;
        if !is_private && !survey.plan.audiences.0.is_empty() {
            session.own_node().await?;
        }
        if has_private_type || holders.is_none() {
            survey.plan.audiences.lines().iter().for_each(say::note);
        }
        survey.plan.outsiders.iter().for_each(warn_of_outsider);
        let session = &session;
        let (counts, asks_others) = (survey.counts, self.propose || self.out.is_some());
        let rows = counts.total();
        if !attached.is_empty() && rows != 1 {
            let what = format!("--attach: {} holds {rows} records; attachments belong to a single one", file.name());
            return Err(ClientError::Usage(what).into());
        }
        if !attached.is_empty() && counts.new + counts.amended + counts.matched + counts.breaks + counts.signed == 0 {
            let what = "--attach: the record is unchanged, and only a new revision can have new attachments; \
                        minidlt record attach adds them";
            return Err(ClientError::Usage(what.into()).into());
        }
        if self.check || asks_others {
            print_amendments(&survey)?;
        }
        for (place, what) in survey.breaks.iter().filter(|_| self.check || self.out.is_some()) {
            writeln!(say::out(), "{place}: break in {what}")?;
        }
        self.print_payments(&survey.plan.payments);
        let people = survey.waits_for.clone().map(NeedsPeople);
        if self.check {
            survey.first.iter().try_for_each(|record| writeln!(say::out(), "{record}"))?;
            people.iter().filter(|_| !self.propose).for_each(say::note);
            writeln!(say::out(), "{counts}, if it is submitted; nothing was")?;
            return Load::new(&sheet, survey).check_sent().map_err(Failure::failed);
        }
        if counts == Counts::default() && survey.plan.deferred.is_empty() {
            say::warn(format_args!("{}: the file contains no records", file.name()));
        }
        let mut load = Load::new(&sheet, survey);
        if asks_others || people.is_none() {
            load.agree_on_secrets(session).await?;
        }
        if self.propose || people.is_none() {
            for group in load.sign_waiting(session).await? {
                writeln!(say::out(), "{}", line_of(&group, 0)).map_err(Failure::failed)?;
            }
        }
        match (people, &self.out) {
            _ if load.left() == 0 => return Ok(writeln!(say::out(), "{}", load.counts)?),
            (_, Some(out)) => return self.write_edits(&load, (out, counts), session).await,
            (Some(people), ..) if !self.propose => return Err(Failure::failed(people)),
            (None, ..) if self.replaces.is_none() => {}
            _ => {
                self.propose_edits(&mut load, (&sheet, record_type), attached, session).await?;
                if load.left() == 0 && load.ids.is_empty() {
                    return Ok(());
                }
            }
        }
        self.commit(load, &sheet, session).await
    }

    /// What the organisation gives comes first.
    fn print_payments(&self, payments: &[Payment]) {
        let mut payments = Vec::from_iter(payments);
        payments.sort_by_key(|payment| !matches!(payment.kind, "pay" | "reserve"));
        let most = if self.check { usize::MAX } else { PRINTED_PAYMENTS };
        payments.iter().take(most).for_each(|payment| say::note(&payment.text));
        if payments.len() > most {
            say::note(format_args!("… and {} more; --check lists all before a load", payments.len() - most));
        }
    }

    fn check_flags(&self, name: &Name) -> Result<(), ClientError> {
        let why = match self {
            Self { blocks: true, .. } => "--blocks is not supported; follow the blocks with minidlt watch",
            Self { hash, .. } if !hash.is_empty() => "with --hash, a row would never equal its record; leave it out",
            Self { keep_for: Some(_), .. } => "--keep-for is not supported; they are kept until they are purged",
            _ => return Ok(()),
        };
        Err(ClientError::Usage(format!("records of type {name} have a key: {why}")))
    }

    async fn commit(&self, mut load: Load<'_>, sheet: &Sheet<'_>, session: &Session) -> Result<(), Failure> {
        self.make_receipts_directory()?;
        let (first, _) = session.first_to_sign_for().await?;
        let mut nodes = session.nodes.clone();
        nodes.sort_by_key(|node| node.url() != first.url());
        let (signer, most) =
            (self.signer(session, false).await?, self.records_per_transaction.unwrap_or(COMPARED_ROWS));
        let (mut interrupts, mut progress) = (Interrupts::listen()?, Amendments(Meter::new("records")));
        let sending = Sending { most, in_order: false, before_proposals: false };
        let ended = interrupts.unless_told(load.send_possible(&nodes, signer, sending, &mut progress)).await;
        progress.0.finish();
        let (counts, left, mut out) = (load.counts, load.left(), say::out());
        let ended =
            ended.map_err(|signal| Failure::interrupted(signal, NotLoaded::Interrupted { signal, counts, left }));
        let stopped = |error| Failure::failed(NotLoaded::Stopped { error, counts, left });
        let ended = ended?.map_err(stopped);
        // Also after an error: the next run skips these records.
        let mut receipts = ReceiptCounts::default();
        if let Some(directory) = &self.receipts {
            let (genesis, mut progress) = (&session.user.genesis, Meter::new("receipts"));
            let fetching = fetch_all(&nodes, &load.ids, genesis, directory, RECEIPT_PATIENCE, &mut progress);
            receipts = interrupts.unless_told(fetching).await??;
            say::note(format_args!("{} receipts in {}", receipts.good, directory.display()));
        }
        ended?;
        let breaks = load.take_breaks();
        if !breaks.is_empty() {
            self.propose_changes((breaks, &load.places), sheet.record_type, sheet.documents, session).await?;
        }
        load.check_sent().map_err(stopped)?;
        if receipts.missing + receipts.bad > 0 {
            return Err(Failure::failed(NotLoaded::Receipts { receipts, counts }));
        }
        if load.ids.len() <= MAX_IDS_PRINTED {
            load.ids.iter().try_for_each(|id| writeln!(out, "transaction {id}"))?;
        }
        Ok(writeln!(out, "{counts}")?)
    }

    /// Writes the edits to a file, for people to sign.
    async fn write_edits(
        &self,
        load: &Load<'_>,
        (out, counts): (&Path, Counts),
        session: &Session,
    ) -> Result<(), Failure> {
        let too_many = || ClientError::Usage("--out is limited to one transaction; select fewer --rows".into());
        let changes = load.changes().await.map_err(Failure::failed)?.ok_or_else(too_many)?;
        if changes.len() > 1 && changes.iter().any(|change| change.is_private() && !change.is_batched) {
            let what = "--out takes one private record at a time; choose it with --rows";
            return Err(ClientError::Usage(what.into()).into());
        }
        if !changes.iter().any(Change::is_private) {
            let edits: Vec<Edit> = changes.iter().map(|change| change.edit.clone()).collect();
            session.first_to_sign_for().await?.0.check_edits(&edits).await?;
        }
        let signed = self.signer(session, false).await?.sign_changes(&changes)?;
        let draft = Draft::of(signed.bytes, &session.user.network).map_err(Failure::usage)?;
        write_new_draft(&draft, out, &session.nodes, to_device).await?;
        Ok(writeln!(say::out(), "{counts}, once it is sent; have {} {}", out.display(), next_step(&draft))?)
    }
}

/// Lists the rows that prevent the load, and says what to do.
fn refuse(objections: &Objections, path: &Path, file: &str) -> Result<(), ClientError> {
    let &Objections { ref listed, differing, earlier, private, suspicious, count } = objections;
    if count == 0 {
        return Ok(());
    }
    listed.iter().for_each(|(place, what)| say::note(format_args!("{file}: {place}: {what}")));
    if count > listed.len() as u64 {
        say::note(format_args!("… and {} more", count - listed.len() as u64));
    }
    let kinds = [
        (differing, "different from the ledger (to amend: --amend)"),
        (earlier, "as in an earlier revision (to restore it: --amend --force)"),
        (private, "held privately (to keep that: --private-to; to publish permanently: --force --public-only)"),
        (suspicious, "with a suspicious key or name (if intended: --accept-keys)"),
        (count - differing - earlier - private - suspicious, "refused"),
    ];
    let kinds = kinds.iter().filter(|(count, _)| *count > 0);
    let kinds: Vec<String> = kinds.map(|(count, what)| format!("{} {what}", counted(*count, "record"))).collect();
    Err(ClientError::Content { path: path.into(), what: format!("{}; nothing was signed", kinds.join(", ")) })
}

fn print_amendments(survey: &Survey) -> io::Result<()> {
    let mut out = say::out();
    survey.amendments.iter().try_for_each(|(place, what)| writeln!(out, "{place}: amends {what}"))?;
    match survey.counts.amended.saturating_sub(survey.amendments.len() as u64) {
        0 => Ok(()),
        more => writeln!(out, "… and {more} more"),
    }
}

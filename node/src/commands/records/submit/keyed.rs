//! `minidlt submit` for a type with a key: skips what is on the ledger already, and submits the
//! rest.

use std::{io::Write as _, path::Path};

use minidlt_client::{
    ClientError, NodeClient, Progress, Session,
    api::{attachments::AttachmentFile, authorities::AuthorityNotices, record_types::fields},
    changes::write_new_draft,
    keyed::{
        Change, Counts, Holders, Load, LoadError, PrivateMatches, Sending, Sheet, Survey,
        SurveyOptions,
    },
    proofs::receipts::{ReceiptCounts, fetch_all},
    submission::input::InputFile,
};
use minidlt_import::{Layout, Options};
use minidlt_networks::interrupt::{Interrupts, Signal};
use minidlt_protocol::{
    draft::Draft,
    keyed::Edit,
    record_type::RecordType,
    registry::Privacy,
    types::{Hash, Name},
};
use minidlt_wire::limits::COMPARED_ROWS;
use thiserror::Error;

use super::{
    check::check_holders,
    flags::Submit,
    outcome::{MAX_IDS_PRINTED, RECEIPT_PATIENCE},
    preview::refuse,
    propose::{Files, line_of},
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

pub struct KeyedSubmission<'a> {
    pub flags: &'a Submit,
    pub file: &'a InputFile,
    /// The record type.
    pub name: &'a Name,
    pub definition: &'a RecordType,
    pub attached: &'a [AttachmentFile],
    pub session: Session,
}

impl KeyedSubmission<'_> {
    pub async fn run(mut self) -> Result<(), Failure> {
        let Self { flags, file, attached, .. } = self;
        self.check_flags()?;
        let options = self.survey_options().await?;
        let layout = self.layout()?;
        let node = if self.is_private() {
            self.session.own_node().await?
        } else {
            self.session.clone().into_node().await?
        };
        let holders = Holders { names: flags.holders(&self.session.user.identity), attached };
        check_holders(&node, &holders.names).await?;
        let holders = Some(&holders).filter(|holders| !holders.names.is_empty());
        let sheet = Sheet {
            node: &node,
            file,
            layout: &layout,
            record_type: self.name,
            amend: flags.amend,
            insist: flags.is_forced(),
            holders,
            documents: if holders.is_none() { attached } else { &[] },
        };

        let survey = self.survey(&sheet, options).await?;
        if !self.is_private() && !survey.plan.audiences.0.is_empty() {
            // From here on, the session has only nodes that may see these rows.
            self.session.own_node().await?;
        }
        self.print_audience(&survey);
        self.check_attachments(survey.counts)?;
        let books = survey.plan.payments.iter().map(|payment| payment.book.clone());
        node.note_authorities(books, &AuthorityNotices::default()).await?;
        flags.print_preview(&survey, file)?;
        if flags.check {
            return Load::new(&sheet, survey).check_sent().map_err(Failure::failed);
        }
        self.deliver(&sheet, survey).await
    }

    fn all_files(&self) -> Files<'_> {
        let attached =
            self.attached.iter().chain(self.file.originals().flatten()).cloned().collect();
        Files { input: self.file, attached }
    }

    fn has_private_type(&self) -> bool {
        self.definition.privacy().is_some()
    }

    fn is_private(&self) -> bool {
        self.has_private_type() || !self.flags.private_to.is_empty()
    }

    fn check_flags(&self) -> Result<(), ClientError> {
        let why = match self.flags {
            Submit { blocks: true, .. } => {
                "--blocks is not supported; follow the blocks with minidlt watch"
            }
            Submit { hash, .. } if !hash.is_empty() => {
                "with --hash, a row would never equal its record; leave it out"
            }
            Submit { keep_for: Some(_), .. } => {
                "--keep-for is not supported; they are kept until they are purged"
            }
            _ => return Ok(()),
        };
        Err(ClientError::Usage(format!("records of type {} have a key: {why}", self.name)))
    }

    async fn survey_options(&self) -> Result<SurveyOptions, ClientError> {
        let Self { flags, session, .. } = self;
        let batch = flags.records_per_transaction.is_some()
            && session.rules_up_to(Privacy::SINCE).await? >= Privacy::SINCE;
        if !batch && flags.records_per_transaction.is_some() && !flags.private_to.is_empty() {
            let what = "--private-to cannot be used with --records-per-transaction before version \
                        4 of the rules";
            return Err(ClientError::Usage(what.into()));
        }
        let mut options = SurveyOptions::default();
        options.accept_keys = flags.accept_keys;
        options.batch = batch;
        options.version = flags.type_version;
        options.may_sign = flags.out.is_none() && flags.replaces.is_none();
        options.propose = flags.propose;
        if flags.public_only {
            options.private_matches = PrivateMatches::Ignore;
        } else if flags.insist {
            options.private_matches = PrivateMatches::Refuse;
        }
        Ok(options)
    }

    fn layout(&self) -> Result<Layout, Failure> {
        let options = self
            .flags
            .reading
            .options(None, self.has_private_type() || self.flags.allows_private())?;
        Ok(look(self.file, &Options { schema: Some(fields(self.definition)), ..options })?)
    }

    /// Fails unless all rows can be loaded.
    async fn survey(
        &self,
        sheet: &Sheet<'_>,
        options: SurveyOptions,
    ) -> Result<Survey, ClientError> {
        let mut progress = Meter::new("records");
        let survey = sheet.survey_by(options, &mut progress).await;
        progress.finish();
        let survey = survey.map_err(|error| match error {
            ClientError::Record(error) => list_faults(error),
            error => error,
        })?;
        let path =
            if self.flags.is_mapped() { Path::new(self.file.name()) } else { &self.flags.file };
        refuse(&survey.objections, path, self.file)?;
        Ok(survey)
    }

    fn print_audience(&self, survey: &Survey) {
        if self.has_private_type() || self.flags.private_to.is_empty() {
            survey.plan.audiences.lines().iter().for_each(say::note);
        }
        survey.plan.outsiders.iter().for_each(warn_of_outsider);
    }

    fn check_attachments(&self, counts: Counts) -> Result<(), Failure> {
        if self.attached.is_empty() {
            return Ok(());
        }
        let rows = counts.total();
        if rows != 1 {
            let what = format!(
                "--attach: {} holds {rows} records; attachments belong to a single one",
                self.file.name()
            );
            return Err(ClientError::Usage(what).into());
        }
        if counts.new + counts.amended + counts.matched + counts.breaks + counts.signed == 0 {
            let what = "--attach: the record is unchanged, and only a new revision can have new \
                        attachments; minidlt record attach adds them";
            return Err(ClientError::Usage(what.into()).into());
        }
        Ok(())
    }

    /// Signs equal proposals, proposes the rows that need other people, and commits the rest.
    async fn deliver(&self, sheet: &Sheet<'_>, survey: Survey) -> Result<(), Failure> {
        let Self { flags, session, .. } = self;
        let counts = survey.counts;
        let people = survey.waits_for.clone().map(NeedsPeople);
        if counts == Counts::default() && survey.plan.deferred.is_empty() {
            say::warn(format_args!("{}: the file contains no records", self.file.name()));
        }
        let mut load = Load::new(sheet, survey);
        if flags.asks_others() || people.is_none() {
            load.agree_on_secrets(session).await?;
        }
        if flags.propose || people.is_none() {
            for group in load.sign_waiting(session).await? {
                writeln!(say::out(), "{}", line_of(&group, &self.file.describe(group.first), 0))
                    .map_err(Failure::failed)?;
            }
        }

        if load.left() == 0 {
            return Ok(writeln!(say::out(), "{}", load.counts)?);
        }
        if let Some(out) = &flags.out {
            return self.write_edits(&load, out, counts).await;
        }
        let must_propose = people.is_some() || flags.replaces.is_some();
        if let Some(people) = people
            && !flags.propose
        {
            return Err(Failure::failed(people));
        }
        if must_propose {
            flags
                .propose_edits(&mut load, self.name, self.definition, &self.all_files(), session)
                .await?;
            if load.left() == 0 && load.ids.is_empty() {
                return Ok(());
            }
        }
        self.commit(load, sheet).await
    }

    async fn commit(&self, mut load: Load<'_>, sheet: &Sheet<'_>) -> Result<(), Failure> {
        let Self { flags, session, .. } = self;
        flags.make_receipts_directory()?;
        let (first, _) = session.first_to_sign_for().await?;
        let mut nodes = session.nodes.clone();
        nodes.sort_by_key(|node| node.url() != first.url());
        let signer = flags.signer(session, false).await?;
        let most = flags.records_per_transaction.unwrap_or(COMPARED_ROWS);

        let mut interrupts = Interrupts::listen()?;
        let mut progress = Amendments(Meter::new("records"));
        let sending = Sending { most, in_order: false, before_proposals: false };
        let ended = interrupts
            .until_interrupted(load.send_possible(&nodes, signer, sending, &mut progress))
            .await;
        progress.0.finish();
        let counts = load.counts;
        let left = load.left();
        let interrupted =
            |signal| Failure::interrupted(signal, NotLoaded::Interrupted { signal, counts, left });
        let stopped = |error| Failure::failed(NotLoaded::Stopped { error, counts, left });
        let ended = ended.map_err(interrupted)?;
        // Also after an error: the next run skips these records.
        let receipts = self.fetch_receipts(&nodes, &load.ids, &mut interrupts).await?;
        ended.map_err(stopped)?;

        let breaks = load.take_breaks();
        if !breaks.is_empty() {
            flags
                .propose_changes(
                    breaks,
                    &load.places,
                    sheet.record_type,
                    &self.all_files(),
                    session,
                )
                .await?;
        }
        load.check_sent().map_err(stopped)?;
        if receipts.missing + receipts.bad > 0 {
            return Err(Failure::failed(NotLoaded::Receipts { receipts, counts }));
        }
        if load.ids.len() <= MAX_IDS_PRINTED {
            load.ids.iter().try_for_each(|id| writeln!(say::out(), "transaction {id}"))?;
        }
        Ok(writeln!(say::out(), "{counts}")?)
    }

    async fn fetch_receipts(
        &self,
        nodes: &[NodeClient],
        ids: &[Hash],
        interrupts: &mut Interrupts,
    ) -> Result<ReceiptCounts, Failure> {
        let Some(directory) = &self.flags.receipts else { return Ok(ReceiptCounts::default()) };
        let mut progress = Meter::new("receipts");
        let fetching = fetch_all(
            nodes,
            ids,
            &self.session.user.genesis,
            directory,
            RECEIPT_PATIENCE,
            &mut progress,
        );
        let receipts = interrupts.until_interrupted(fetching).await??;
        say::note(format_args!("{} receipts in {}", receipts.good, directory.display()));
        Ok(receipts)
    }

    /// Writes the edits to a file, for people to sign.
    async fn write_edits(
        &self,
        load: &Load<'_>,
        out: &Path,
        counts: Counts,
    ) -> Result<(), Failure> {
        let session = &self.session;
        let too_many = || {
            ClientError::Usage("--out is limited to one transaction; select fewer --rows".into())
        };
        let changes = load.changes().await.map_err(Failure::failed)?.ok_or_else(too_many)?;
        if changes.len() > 1
            && changes.iter().any(|change| change.is_private() && !change.is_batched)
        {
            let what = "--out takes one private record at a time; choose it with --rows";
            return Err(ClientError::Usage(what.into()).into());
        }
        if !changes.iter().any(Change::is_private) {
            let edits: Vec<Edit> = changes.iter().map(|change| change.edit.clone()).collect();
            session.first_to_sign_for().await?.0.check_edits(&edits).await?;
        }
        let signed = self.flags.signer(session, false).await?.sign_changes(&changes)?;
        let draft = Draft::of(signed.bytes, &session.user.network).map_err(Failure::usage)?;
        write_new_draft(&draft, out, &session.nodes, to_device).await?;
        Ok(writeln!(
            say::out(),
            "{counts}, once it is sent; have {} {}",
            out.display(),
            next_step(&draft)
        )?)
    }
}

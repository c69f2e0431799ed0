//! `minidlt submit` for a type with a key: compares all rows with the ledger, and shows what they
//! would do. Nothing is signed unless all are acceptable. Then the client core's [`deliver`] loads
//! them, with [`CommandLine`] as its front end.

use std::{io::Write as _, path::Path};

use minidlt_client::{
    ClientError, NodeClient, Progress as _, Session,
    api::{attachments::AttachmentFile, authorities::AuthorityNotices, record_types::fields},
    changes::write_new_draft,
    keyed::{Change, Counts, Holders, Load, PrivateMatches, Sheet, Survey, SurveyOptions},
    submission::input::InputFile,
};
use minidlt_client_core::load::{
    RowsToPropose,
    delivery::{DeliveryOptions, Prerequisites, deliver},
};
use minidlt_import::{Audience, Layout};
use minidlt_protocol::{draft::Draft, keyed::Edit, record_type::RecordType, types::Name};
use minidlt_wire::limits::COMPARED_ROWS;

use super::{
    check::check_holders,
    flags::{Purpose, Submit},
    front_end::CommandLine,
    preview::refuse,
};
use crate::{
    change::{
        author::next_step,
        commit::{NeedsPeople, note_public, warn_of_outsider},
    },
    failure::Failure,
    flags::input::{list_faults, look},
    output::to_device,
    progress::Meter,
    say,
};

pub struct KeyedSubmission<'a> {
    pub flags: &'a Submit,
    pub file: &'a InputFile,
    /// The name of the record type.
    pub name: &'a Name,
    pub definition: &'a RecordType,
    /// The files of `--attach`.
    pub attached: &'a [AttachmentFile],
    /// What a mapping advises for changed records, instead of `--amend`.
    pub if_changed: Option<&'a str>,
    pub session: Session,
}

impl KeyedSubmission<'_> {
    pub async fn run(mut self) -> Result<(), Failure> {
        let Self { flags, file, attached, .. } = self;
        self.check_flags()?;
        let options = self.survey_options();
        let layout = self.layout()?;

        let node = self.choose_node().await?;
        let holders = Holders { names: flags.holders(&self.session.user.identity), attached };
        check_holders(&node, &holders.names).await?;

        let has_holders = !holders.names.is_empty();
        let sheet = Sheet {
            node: &node,
            file,
            layout: &layout,
            record_type: self.name,
            amend: flags.amend,
            insist: flags.force,
            holders: if has_holders { Some(&holders) } else { None },
            documents: if has_holders { &[] } else { attached },
        };

        let survey = self.survey(&sheet, options).await?;
        if !self.is_private() && !survey.plan.audiences.0.is_empty() {
            // Some rows amend private records. The session keeps only the nodes that may see them.
            self.session.own_node().await?;
        }

        self.preview(&survey, &node).await?;
        if flags.check {
            return Load::new(&sheet, survey).check_sent().map_err(Failure::failed);
        }

        match &flags.out {
            Some(path) => self.write_draft(&sheet, survey, path).await,
            None => self.load(&sheet, survey).await,
        }
    }

    fn has_private_type(&self) -> bool {
        self.definition.privacy().is_some()
    }

    fn is_private(&self) -> bool {
        self.has_private_type() || !self.flags.private_to.is_empty()
    }

    /// Refuses the flags that apply only to records without a key.
    fn check_flags(&self) -> Result<(), ClientError> {
        let reason = if self.flags.blocks {
            "--blocks is not supported; follow the blocks with minidlt watch"
        } else if !self.flags.hash.is_empty() {
            "with --hash, a row would never equal its record; leave it out"
        } else if self.flags.keep_for.is_some() {
            "--keep-for is not supported; they are kept until they are purged"
        } else {
            return Ok(());
        };
        Err(ClientError::Usage(format!("records of type {} have a key: {reason}", self.name)))
    }

    fn survey_options(&self) -> SurveyOptions {
        let flags = self.flags;
        let private_matches =
            if flags.public_only { PrivateMatches::Ignore } else { PrivateMatches::Compare };

        SurveyOptions {
            accept_keys: flags.accept_keys,
            batch: flags.records_per_transaction.is_some(),
            may_sign: flags.out.is_none() && flags.replaces.is_none(),
            propose: flags.propose,
            private_matches,
            version: flags.type_version,
            consent: flags.agreement.choice(),
        }
    }

    /// Finds out how to read the file as records of the type.
    fn layout(&self) -> Result<Layout, Failure> {
        let options = self.flags.reading.options(Some(fields(self.definition)), Audience::Keyed)?;
        Ok(look(self.file, &options)?)
    }

    /// Returns the node that compares the rows. Those that may be private stay in the user's
    /// organisation.
    async fn choose_node(&mut self) -> Result<NodeClient, ClientError> {
        if self.is_private() {
            return self.session.own_node().await;
        }

        let node = self.session.clone().into_node().await?;
        if !self.flags.public_only && node.type_catalog().await?.is_mixed(self.name) {
            return self.session.node_to_judge(self.name).await;
        }
        Ok(node)
    }

    /// Compares the rows with the ledger, and fails unless all can be loaded.
    async fn survey(
        &self,
        sheet: &Sheet<'_>,
        options: SurveyOptions,
    ) -> Result<Survey, ClientError> {
        let mut progress = Meter::new("records");
        let outcome = sheet.survey_by(options, &mut progress).await;
        progress.finish();

        let survey = match outcome {
            Ok(survey) => survey,
            Err(ClientError::Record(error)) => return Err(list_faults(error)),
            Err(error) => return Err(error),
        };

        let path =
            if self.flags.is_mapped() { Path::new(self.file.name()) } else { &self.flags.file };
        refuse(&survey.objections, path, self.file, self.if_changed)?;
        Ok(survey)
    }

    /// Prints who will see the rows and what they pay. Fails if `--attach` does not fit them.
    async fn preview(&self, survey: &Survey, node: &NodeClient) -> Result<(), Failure> {
        if self.has_private_type() || self.flags.private_to.is_empty() {
            survey.plan.audiences.lines().iter().for_each(say::note);
        }
        if self.flags.check {
            let counts = survey.counts;
            let changed = counts.new + counts.amended + counts.matched + counts.breaks;
            note_public(changed, &survey.plan.audiences);
        }
        survey.plan.outsiders.iter().for_each(warn_of_outsider);

        self.check_attachments(survey.counts)?;

        let books = survey.plan.payments.iter().map(|payment| payment.book.clone());
        node.note_authorities(books, &AuthorityNotices::default()).await?;
        self.flags.print_preview(survey, self.file)?;
        Ok(())
    }

    fn check_attachments(&self, counts: Counts) -> Result<(), ClientError> {
        if self.attached.is_empty() {
            return Ok(());
        }

        let rows = counts.total();
        if rows != 1 {
            return Err(ClientError::Usage(format!(
                "--attach: {} holds {rows} records; attachments belong to a single one",
                self.file.name()
            )));
        }

        let revisions =
            counts.new + counts.amended + counts.matched + counts.breaks + counts.signed;
        if revisions == 0 {
            let what = "--attach: the record is unchanged, and only a new revision can have new \
                        attachments; minidlt record attach adds them";
            return Err(ClientError::Usage(what.into()));
        }
        Ok(())
    }

    /// Commits or proposes the rows, and prints the result.
    async fn load(&self, sheet: &Sheet<'_>, survey: Survey) -> Result<(), Failure> {
        let Self { flags, session, attached, .. } = self;
        if let Some(people) = &survey.waits_for
            && !flags.propose
        {
            return Err(Failure::failed(NeedsPeople(people.clone())));
        }

        let propose = if flags.replaces.is_some() {
            Some(RowsToPropose::All)
        } else if survey.waits_for.is_some() {
            Some(RowsToPropose::Waiting)
        } else {
            None
        };
        let options = DeliveryOptions {
            propose,
            prerequisites: Prerequisites::BeforePreparation,
            rows_per_transaction: flags.records_per_transaction.unwrap_or(COMPARED_ROWS),
        };

        let mut front_end = CommandLine::new(flags, session, attached, sheet, survey);
        deliver(&mut front_end, options).await?;
        front_end.finish()
    }

    /// Writes the rows to a file as one transaction, for people to sign.
    async fn write_draft(
        &self,
        sheet: &Sheet<'_>,
        survey: Survey,
        path: &Path,
    ) -> Result<(), Failure> {
        let session = &self.session;
        let counts = survey.counts;
        let load = Load::new(sheet, survey);
        load.agree_on_secrets(session).await?;
        if load.left() == 0 {
            return Ok(writeln!(say::out(), "{}", load.counts)?);
        }

        let Some(changes) = load.changes().await.map_err(Failure::failed)? else {
            let what = "--out is limited to one transaction; select fewer --rows";
            return Err(ClientError::Usage(what.into()).into());
        };
        self.check_draft(&changes).await?;

        let mut signer = self.flags.signer(session, Purpose::Commit).await?;
        let envelope = signer.sign_changes(&changes)?;
        let draft = Draft::of(envelope.bytes, &session.user.network).map_err(Failure::usage)?;
        write_new_draft(&draft, path, &session.nodes, to_device).await?;

        let step = next_step(&draft);
        Ok(writeln!(say::out(), "{counts}, once it is sent; have {} {step}", path.display())?)
    }

    /// Checks that these changes can share a transaction.
    async fn check_draft(&self, changes: &[Change]) -> Result<(), ClientError> {
        let has_unbatched = changes.iter().any(|change| change.is_private() && !change.is_batched);
        if has_unbatched && changes.len() > 1 {
            let what = "--out takes one private record at a time; choose it with --rows";
            return Err(ClientError::Usage(what.into()));
        }
        if changes.iter().any(Change::is_private) {
            return Ok(());
        }

        let edits: Vec<Edit> = changes.iter().map(|change| change.edit.clone()).collect();
        let (node, _) = self.session.first_to_sign_for().await?;
        node.check_edits(&edits).await
    }
}

//! `minidlt submit`: signs records and submits them. This file chooses the way by their type.
//!
//! ```text
//!                 ┌─ with a key ─▶ survey ─▶ preview ─┬─▶ --check, --out     `keyed`
//! input ─▶ type ──┤                                   └─▶ propose ─▶ commit  `front_end`
//!                 └─ without ────▶ check ─────────────┬─▶ --check, --out     `unkeyed`
//!                                                     └─▶ propose ─▶ journal ─▶ send ─▶ outcome
//! ```
//!
//! If the command is killed, repeating it continues the work. Rows with a key are compared with the
//! ledger again, so they need no local state: see [`front_end`]. The ledger cannot recognise
//! records without a key, so [`unkeyed`] keeps a journal of what it has signed from a file.

mod check;
pub mod flags;
mod front_end;
mod keyed;
mod mapped;
pub mod outcome;
mod preview;
mod proposal_report;
mod propose;
mod publication;
mod unkeyed;

use std::{fs, io, path::PathBuf};

use minidlt_client::{
    ClientError, Session,
    api::attachments::AttachmentFile,
    block_on,
    submission::input::{self, Input},
};
use minidlt_protocol::record_type::RecordType;
use thiserror::Error;

use self::{flags::Submit, keyed::KeyedSubmission, unkeyed::UnkeyedSubmission};
use crate::failure::Failure;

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

    async fn submit(&self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        if self.is_mapped() {
            return self.submit_documents(session).await;
        }
        if let Some(second_file) = self.documents.first() {
            let path = second_file.display();
            let what = format!("{path}: several files need --mapping; submit sheets one at a time");
            return Err(ClientError::Usage(what).into());
        }

        // Errors in the input are reported before a node is asked. This also comes before signals
        // are caught, because a pipe may take long, and Ctrl-C must still end it.
        let input = input::open(&self.file, self.reading.format)?;
        let attached = &AttachmentFile::read_all(&self.attach)?;

        self.check_former(&session).await?;
        let definition = self.definition_for(&input, &mut session).await?;

        if let Some(name) = &self.record_type
            && let Some(definition) = &definition
        {
            if definition.keyed.is_some() {
                let file = &input.whole().map_err(ClientError::from)?;
                let submission = KeyedSubmission {
                    flags: self,
                    file,
                    name,
                    definition,
                    attached,
                    if_changed: None,
                    session,
                };
                return submission.run().await;
            }
            if self.amend {
                let what =
                    format!("--amend: records of type {name} have no key, so none can be amended");
                return Err(ClientError::Usage(what).into());
            }
        }

        UnkeyedSubmission { flags: self, attached, session }.run(input, definition).await
    }

    /// Fetches the record type. A pipe can do without it, because nodes check its records one by
    /// one.
    async fn definition_for(
        &self,
        input: &Input,
        session: &mut Session,
    ) -> Result<Option<RecordType>, ClientError> {
        let error = match self.definition(session).await {
            Ok(definition) => return Ok(definition),
            Err(error) => error,
        };

        let is_pipe = matches!(input, Input::Stream(_));
        if !is_pipe || self.amend || self.type_version.is_some() {
            return Err(error);
        }

        // The type may be private, so the session keeps only the nodes of the user's organisation.
        session.own_node().await.map_err(|_| error)?;
        Ok(None)
    }

    fn make_receipts_directory(&self) -> Result<(), Failure> {
        let Some(path) = &self.receipts else { return Ok(()) };
        fs::create_dir_all(path)
            .map_err(|reason| Failure::usage(NoDirectory { path: path.clone(), reason }))
    }
}

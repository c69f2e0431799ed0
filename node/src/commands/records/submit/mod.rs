//! `minidlt submit`: signs records and submits them.
//!
//! ```text
//!                 ┌─ with a key ─▶ survey ─▶ preview ─┬─▶ --check, --out     `keyed`
//! input ─▶ type ──┤                                   └─▶ propose ─▶ load
//!                 └─ without ────▶ check ─────────────┬─▶ --check, --out     `unkeyed`
//!                                                     └─▶ propose ─▶ journal ─▶ send ─▶ outcome
//! ```

mod check;
mod duplicates;
pub mod flags;
mod keyed;
mod mapped;
pub mod outcome;
mod preview;
mod propose;
mod unkeyed;
mod untyped;

use std::{fs, io, path::PathBuf};

use minidlt_client::{ClientError, api::attachments::AttachmentFile, block_on, submission::input};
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

    async fn submit(self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        if self.is_mapped() {
            return self.submit_documents(session).await;
        }
        if let Some(second) = self.documents.first() {
            let what = format!(
                "{}: several files need --mapping; submit sheets one at a time",
                second.display()
            );
            return Err(ClientError::Usage(what).into());
        }
        // Errors in the input are reported before a node is asked. This also comes before signals
        // are caught, because a pipe may take long, and Ctrl-C must still end it.
        let input = input::open(&self.file, self.reading.format)?;
        let attached = AttachmentFile::read_all(&self.attach)?;
        self.check_former(&session).await?;
        let found = match self.definition(&session).await {
            // Nodes check the records of a pipe, one by one. The type may be private, so only the
            // user's own do.
            Err(error)
                if matches!(input, input::Input::Stream(_))
                    && !self.amend
                    && self.type_version.is_none() =>
            {
                session.own_node().await.map_err(|_| error)?;
                None
            }
            found => found?,
        };
        match (&self.record_type, &found) {
            (Some(name), Some(definition)) if definition.keyed.is_some() => {
                let file = input.whole().map_err(ClientError::from)?;
                KeyedSubmission {
                    flags: &self,
                    file: &file,
                    name,
                    definition,
                    attached: &attached,
                    session,
                }
                .run()
                .await
            }
            (Some(name), Some(_)) if self.amend => {
                let what =
                    format!("--amend: records of type {name} have no key, so none can be amended");
                Err(ClientError::Usage(what).into())
            }
            _ => {
                UnkeyedSubmission { flags: &self, attached: &attached, session }
                    .run(input, found)
                    .await
            }
        }
    }

    fn make_receipts_directory(&self) -> Result<(), Failure> {
        let Some(path) = &self.receipts else { return Ok(()) };
        fs::create_dir_all(path)
            .map_err(|reason| Failure::usage(NoDirectory { path: path.clone(), reason }))
    }
}

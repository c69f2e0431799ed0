//! `--printable`: a proof as one readable file.

use std::path::Path;

use minidlt_client::{
    ClientError, Progress, Session,
    files::{check_new, read, write_private},
    proofs::statements::{Question, fetch},
};
use minidlt_client_core::printable::{MAX_PROOF_BYTES, check_format, render};
use minidlt_protocol::{genesis::Genesis, statement::Summary, types::Name};
use tempfile::NamedTempFile;

use crate::output::to_device;

#[derive(Debug, Clone, Copy, clap::Args)]
pub struct Printable {
    /// Write one HTML file that people can read and print, and that contains the proof
    #[arg(long)]
    printable: bool,
    /// Its format; only 2 is written
    #[arg(long, value_name = "NUMBER", requires = "printable", default_value_t = 2)]
    printable_format: u32,
}

impl Printable {
    pub fn record_proof(self, text: String, genesis: &Genesis) -> Result<String, ClientError> {
        if self.printable { self.page(text.as_bytes(), genesis) } else { Ok(text) }
    }

    pub async fn fetch_statement(
        self,
        session: Session,
        of: &Name,
        question: &Question,
        out: &Path,
        progress: &mut dyn Progress,
    ) -> Result<Summary, ClientError> {
        check_new(out)?;
        if !self.printable {
            return fetch(session, of, question, out, progress).await;
        }
        let unwritable =
            |reason| ClientError::File { path: std::env::temp_dir(), action: "be written", reason };
        let plain = NamedTempFile::new().map_err(unwritable)?;
        let summary = fetch(session.clone(), of, question, plain.path(), progress).await?;
        let proof = read(plain.path(), MAX_PROOF_BYTES).map_err(|error| match error {
            ClientError::Content { what, .. } => {
                ClientError::Usage(format!("--printable: {what}; choose a shorter period"))
            }
            other => other,
        })?;
        write_private(out, self.page(&proof, &session.user.genesis)?, to_device)?;
        Ok(summary)
    }

    fn page(self, proof: &[u8], genesis: &Genesis) -> Result<String, ClientError> {
        check_format(self.printable_format)
            .and_then(|()| render(proof, genesis))
            .map_err(|what| ClientError::Usage(format!("--printable: {what}")))
    }
}

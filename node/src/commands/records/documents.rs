//! `minidlt documents`: lists and saves the files of a transaction's public records.

use std::{fs, io::Write as _, path::PathBuf};

use minidlt_client::{ClientError, block_on};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::types::Hash;

use crate::{
    failure::{Failure, Interruption},
    flags::connect::ConnectNode,
    lines, say,
};

/// List or download the documents attached to public records
///
/// Each file is verified against the name, size and digest in the transaction's receipt.
#[derive(Debug, clap::Args)]
pub struct Documents {
    #[command(flatten)]
    connect: ConnectNode,
    /// The id of the transaction that attached them
    #[arg(value_name = "ID")]
    id: Hash,
    /// Download the documents to this directory
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
}

impl Documents {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let session = self.connect.session()?;
            let id = &self.id;
            let documents = session.documents(id).await?;
            if documents.is_empty() {
                let lack = format!(
                    "transaction {id} has no documents; for a private record: minidlt private show"
                );
                if self.save.is_some() {
                    return Err(Failure::failed(ClientError::Usage(lack)));
                }
                say::note(lack);
            }
            for one in &documents {
                writeln!(say::out(), "{}", lines::document(&one.name, one.bytes, &one.sha256))?;
            }
            let Some(directory) = &self.save else { return Ok(()) };
            let failed =
                |reason| ClientError::File { path: directory.clone(), action: "be made", reason };
            fs::create_dir_all(directory).map_err(failed)?;
            let mut interrupts = Interrupts::listen()?;
            for document in &documents {
                // A file that is not complete is removed when this is dropped.
                let saved = interrupts
                    .until_interrupted(session.save_document(id, document, directory))
                    .await;
                let path = saved
                    .map_err(|signal| Failure::interrupted(signal, Interruption(signal)))??;
                say::note(format_args!("saved {}", path.display()));
            }
            Ok(())
        })
    }
}

//! Tells whether files are the very documents that proofs name.

use std::path::PathBuf;

use minidlt_client::{ClientError, api::attachments::AttachmentFile};
use minidlt_protocol::{private::Attachment, types::Hash};

#[derive(Clone, Default)]
pub struct Documents(Vec<(AttachmentFile, Option<Finding>)>);

/// With the name in the proof, and the transaction.
#[derive(Clone)]
enum Finding {
    Same(String, Hash),
    /// Only the name is the same.
    Differs(Hash),
}

impl Documents {
    pub fn read(paths: &[PathBuf]) -> Result<Self, ClientError> {
        paths
            .iter()
            .map(|path| Ok((AttachmentFile::read(path)?, None)))
            .collect::<Result<_, _>>()
            .map(Self)
    }

    /// Notes a document of this transaction.
    pub fn compare(&mut self, named: &Attachment, transaction: Hash) {
        for (AttachmentFile { attachment: file, .. }, finding) in &mut self.0 {
            match finding {
                Some(Finding::Same(..)) => {}
                _ if (file.bytes, file.sha256) == (named.bytes, named.sha256) => {
                    *finding = Some(Finding::Same(named.name.clone(), transaction));
                }
                _ if file.name == named.name => *finding = Some(Finding::Differs(transaction)),
                _ => {}
            }
        }
    }

    /// What each file is, or is not.
    pub fn verdicts(self) -> impl Iterator<Item = Result<String, String>> {
        self.0.into_iter().map(|(file, finding)| {
            let path = file.path.display();
            match finding {
                Some(Finding::Same(name, id)) => {
                    Ok(format!("{path} is the very document {name} of transaction {id}"))
                }
                Some(Finding::Differs(id)) => Err(format!(
                    "{path}: differs from the document of that name in transaction {id}"
                )),
                None => Err(format!("{path}: no good proof here has this document")),
            }
        })
    }
}

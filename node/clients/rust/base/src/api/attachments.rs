//! Reads the files that belong to a record before it is signed, sends them to a node, and fetches
//! them from one.

use std::{
    ffi::OsStr,
    fs::File,
    io::{self, Read, Write},
    ops::Deref,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

use awc::{error::PayloadError, http::header::CONTENT_TYPE};
use futures_util::{Stream, StreamExt as _, stream};
use minidlt_config::MAX_ATTACHMENT_BYTES;
use minidlt_protocol::{private::Attachment, types::Hash};
use openssl::sha::Sha256;

use crate::{
    error::ClientError,
    files::OutputFile,
    transport::{node::NodeClient, url::escaped},
};

/// What is read at once.
pub const CHUNK: usize = 256 << 10;

/// A file that belongs to a record.
#[derive(Debug, Clone)]
pub struct AttachmentFile {
    pub path: PathBuf,
    pub attachment: Attachment,
}

impl AttachmentFile {
    /// Reads the files that `--attach` names. Commas separate the paths, unless one of the parts
    /// does not exist and the whole argument does.
    pub fn read_all(lists: &[PathBuf]) -> Result<Vec<Self>, ClientError> {
        let mut attached = Vec::new();
        for list in lists {
            let parts = list.as_os_str().as_bytes().split(|byte| *byte == b',');
            let parts: Vec<&Path> = parts.map(|part| Path::new(OsStr::from_bytes(part))).collect();
            let paths = match parts.iter().find(|part| parts.len() > 1 && !part.exists()) {
                None => parts,
                Some(_) if list.exists() => vec![list.as_path()],
                Some(missing) => {
                    return Err(ClientError::Usage(format!(
                        "--attach: there is no file {missing:?}, nor {list:?}; commas separate \
                         files, so give a file with a comma in its name an --attach of its own"
                    )));
                }
            };
            for path in paths {
                attached.push(Self::read(path)?);
            }
        }
        Ok(attached)
    }

    /// Returns the signed description of each file: its name, size and digest.
    pub fn named(files: &[Self]) -> Vec<Attachment> {
        files.iter().map(|one| one.attachment.clone()).collect()
    }

    /// Reads a whole file, for its size and digest.
    pub fn read(path: &Path) -> Result<Self, ClientError> {
        let unreadable = |reason| ClientError::Unreadable { path: path.into(), reason };
        let name = path.file_name().and_then(|name| name.to_str());
        let name =
            name.ok_or_else(|| unreadable(io::ErrorKind::InvalidFilename.into()))?.to_owned();

        let mut file = File::open(path).map_err(unreadable)?;
        let stated = file.metadata().map_err(unreadable)?.len();
        let mut hasher = Sha256::new();
        let mut bytes = 0;
        let mut chunk = vec![0; CHUNK];
        loop {
            if stated.max(bytes) > MAX_ATTACHMENT_BYTES {
                let what = format!(
                    "no node takes a file of more than {} MiB; split it, or attach its digest",
                    MAX_ATTACHMENT_BYTES >> 20
                );
                return Err(ClientError::Content { path: path.into(), what });
            }

            let read = file.read(&mut chunk).map_err(unreadable)?;
            if read == 0 {
                let sha256 = Hash::from_bytes(hasher.finish());
                return Ok(Self {
                    path: path.into(),
                    attachment: Attachment { name, bytes, sha256 },
                });
            }
            hasher.update(&chunk[..read]);
            bytes += read as u64;
        }
    }
}

/// What a file belongs to.
#[derive(Debug, Clone, Copy)]
pub enum FileOwner<'a> {
    Transaction(&'a Hash),
    Proposal(&'a Hash),
}

impl<'a> From<&'a Hash> for FileOwner<'a> {
    fn from(transaction: &'a Hash) -> Self {
        Self::Transaction(transaction)
    }
}

fn path_of<'a>(owner: impl Into<FileOwner<'a>>, name: &str) -> String {
    match owner.into() {
        FileOwner::Transaction(id) => {
            format!("/v1/transactions/{id}/attachments/{}", escaped(name))
        }
        FileOwner::Proposal(id) => format!("/v1/proposals/{id}/attachments/{}", escaped(name)),
    }
}

impl NodeClient {
    /// Sends an attachment to a node that already has its record and is waiting for the file.
    pub async fn send_attachment(
        &self,
        record: &Hash,
        attached: &AttachmentFile,
    ) -> Result<(), ClientError> {
        let AttachmentFile { path, attachment } = attached;
        let file = File::open(path)
            .map_err(|reason| ClientError::Unreadable { path: path.clone(), reason })?;
        let chunks = stream::unfold(file, |mut file| async move {
            let mut chunk = vec![0; CHUNK];
            match file.read(&mut chunk) {
                Ok(0) => None,
                Ok(read) => {
                    chunk.truncate(read);
                    Some((Ok(chunk.into()), file))
                }
                Err(error) => Some((Err(error), file)),
            }
        });

        let request = self.http()?.put(self.address(&path_of(record, &attachment.name)));
        let request = request
            .insert_header((CONTENT_TYPE, "application/octet-stream"))
            .timeout(Self::TRANSFER);
        let mut response =
            request.send_stream(Box::pin(chunks)).await.map_err(|error| self.unreachable(error))?;

        let body = response.body().await.map_err(|error| self.unreachable(error))?;
        if response.status().is_success() { Ok(()) } else { Err(self.refusal(&response, &body)) }
    }

    /// Fetches an attachment, checks it, and writes it to a new file in this directory. Returns the
    /// file's path.
    pub async fn fetch_attachment<'a>(
        &self,
        record: impl Into<FileOwner<'a>>,
        attachment: &Attachment,
        directory: &Path,
    ) -> Result<PathBuf, ClientError> {
        let path = directory.join(&attachment.name);
        let failed =
            |reason| ClientError::File { path: path.clone(), action: "be written", reason };
        if path.exists() {
            if AttachmentFile::read(&path)?.attachment == *attachment {
                return Ok(path);
            }
            let what = format!(
                "--save: a different {} already exists; use another directory",
                path.display()
            );
            return Err(ClientError::Usage(what));
        }

        let file = OutputFile::private(&path).map_err(failed)?;
        self.write_attachment(record, attachment, &mut file.as_file()).await?;
        file.finish().map_err(failed)?;
        Ok(path)
    }

    /// Requests a large response, and returns its body as a stream of chunks.
    pub(crate) async fn download(
        &self,
        path: &str,
    ) -> Result<
        impl Stream<Item = Result<impl Deref<Target = [u8]> + use<>, PayloadError>> + Unpin + use<>,
        ClientError,
    > {
        let request = self.http()?.get(self.address(path)).timeout(Self::TRANSFER);
        let mut response = request.send().await.map_err(|error| self.unreachable(error))?;
        if !response.status().is_success() {
            let body = response.body().await.map_err(|error| self.unreachable(error))?;
            return Err(self.refusal(&response, &body));
        }
        Ok(response)
    }

    /// Downloads an attachment into `file`. The digest is checked only at the end, so after an
    /// error `file` may hold false bytes.
    pub async fn write_attachment<'a>(
        &self,
        record: impl Into<FileOwner<'a>>,
        attachment: &Attachment,
        file: &mut impl Write,
    ) -> Result<(), ClientError> {
        let failed = |reason| ClientError::File {
            path: (&attachment.name).into(),
            action: "be written",
            reason,
        };
        let mut response = self.download(&path_of(record, &attachment.name)).await?;

        let mut hasher = Sha256::new();
        let mut bytes = 0;
        while let Some(chunk) = response.next().await {
            let chunk = chunk.map_err(|error| self.unreachable(error))?;
            bytes += chunk.len() as u64;
            if bytes > attachment.bytes {
                break;
            }
            hasher.update(&chunk);
            file.write_all(&chunk).map_err(failed)?;
        }

        if (bytes, Hash::from_bytes(hasher.finish())) != (attachment.bytes, attachment.sha256) {
            return Err(self.unexpected("an attachment that is not the one in the record"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_that_no_node_takes_is_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(3 << 30).unwrap();
        let said = AttachmentFile::read(file.path()).unwrap_err().to_string();
        assert!(said.contains("more than 512 MiB"), "{said}");
    }

    #[test]
    fn commas_separate_attachments_unless_they_are_in_a_name() {
        let directory = tempfile::tempdir().unwrap();
        let [a, b, comma] =
            ["a", "b", "Invoice 17, final.txt"].map(|name| directory.path().join(name));
        [&a, &b, &comma].iter().for_each(|path| std::fs::write(path, "text").unwrap());
        let list = |one: &Path, other: &Path| {
            PathBuf::from(format!("{},{}", one.display(), other.display()))
        };
        let attached = AttachmentFile::read_all(&[list(&a, &b), comma.clone()]).unwrap();
        let names: Vec<&str> = attached.iter().map(|one| one.attachment.name.as_str()).collect();
        assert_eq!(names, ["a", "b", "Invoice 17, final.txt"]);
        let said = AttachmentFile::read_all(&[list(&a, &comma)]).unwrap_err().to_string();
        assert!(said.ends_with("a comma in its name an --attach of its own"), "{said}");
    }
}

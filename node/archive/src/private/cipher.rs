//! Encrypted files of any size: one message for each piece.

use std::{
    fs::File,
    io::{self, ErrorKind, Read as _, Write},
    path::Path,
};

use minidlt_config::{Recipient, RecipientKey};
use minidlt_protocol::codec;

use super::{PIECE_BYTES, VERSION};
use crate::{ArchiveError, file::NewFile};

/// A file that gets its name with [`Self::finish`].
pub struct EncryptedFile<'a> {
    file: NewFile,
    recipient: &'a Recipient,
    piece: Vec<u8>,
}

impl<'a> EncryptedFile<'a> {
    pub fn create(path: &Path, recipient: &'a Recipient) -> io::Result<Self> {
        Ok(Self { file: NewFile::create(path)?, recipient, piece: Vec::new() })
    }

    pub fn finish(mut self) -> io::Result<()> {
        self.flush()?;
        self.file.finish()
    }
}

impl Write for EncryptedFile<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.piece.len() == PIECE_BYTES {
            self.flush()?;
        }
        self.piece.write(&bytes[..bytes.len().min(PIECE_BYTES - self.piece.len())])
    }

    fn flush(&mut self) -> io::Result<()> {
        if !self.piece.is_empty() {
            self.file.append(&self.recipient.encrypt(&self.piece)?)?;
            self.piece.clear();
        }
        Ok(())
    }
}

/// Writes the version as a message of its own, then `plain`, and then the messages that a node has
/// encrypted.
pub fn write_records(
    path: &Path,
    recipient: &Recipient,
    plain: &[u8],
    encrypted: &[u8],
) -> io::Result<()> {
    let mut file = EncryptedFile::create(path, recipient)?;
    file.write_all(&codec::encode(&VERSION))?;
    file.flush()?;
    file.write_all(plain)?;
    file.flush()?;
    file.file.append(encrypted)?;
    file.finish()
}

/// The pieces of a file, decrypted.
pub fn pieces(
    path: &Path,
    key: &RecipientKey,
) -> Result<impl Iterator<Item = Result<Vec<u8>, ArchiveError>>, ArchiveError> {
    let mut file = File::open(path).map_err(ArchiveError::io(path))?;
    let damaged = || ArchiveError::damaged(path, "it is truncated or modified");
    Ok(std::iter::from_fn(move || match message(&mut file) {
        Ok(message) if message.is_empty() => None,
        Ok(message) => Some(key.decrypt(&message).ok_or_else(damaged)),
        Err(error) if error.kind() == ErrorKind::InvalidData => Some(Err(damaged())),
        Err(error) => Some(Err(ArchiveError::io(path)(error))),
    }))
}

/// The messages of a small file, still encrypted.
pub fn messages(path: &Path) -> io::Result<Vec<Vec<u8>>> {
    let mut file = File::open(path)?;
    let mut messages = Vec::new();
    loop {
        let next = message(&mut file)?;
        if next.is_empty() {
            return Ok(messages);
        }
        messages.push(next);
    }
}

/// The next value in DER, as far as it is there. Its second byte says how many bytes its length
/// has.
fn message(file: &mut File) -> io::Result<Vec<u8>> {
    let mut message = Vec::new();
    file.take(2).read_to_end(&mut message)?;
    let &[_, digits @ 0x81..=0x84] = message.as_slice() else { return Ok(message) };
    file.take(u64::from(digits - 0x80)).read_to_end(&mut message)?;
    let length = message[2..].iter().fold(0, |length, digit| length << 8 | u64::from(*digit));
    if length > 2 * PIECE_BYTES as u64 {
        return Err(ErrorKind::InvalidData.into());
    }
    file.take(length).read_to_end(&mut message)?;
    Ok(message)
}

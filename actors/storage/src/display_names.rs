//! The display names that a node knows ([`minidlt_protocol::display_names`]). They are in one file
//! that each change replaces, so an erased name is in no file. A change is on disk before anybody
//! learns of it.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use minidlt_protocol::{codec, display_names::Namings, merkle};
use serde_bytes::ByteBuf;
use tokio::sync::watch;

use crate::atomic_file;

const FILE: &str = "display-names";
const MODE: u32 = 0o600;

pub struct NameStore {
    data_dir: PathBuf,
    namings: watch::Sender<Arc<Namings>>,
    /// Held while a change is written. Readers need not wait for the disk.
    writing: Mutex<()>,
}

impl NameStore {
    /// Begins without names if the file cannot be read: other nodes have them, too.
    pub fn open(data_dir: &Path) -> Self {
        let path = data_dir.join(FILE);
        let read = fs::read(&path)
            .and_then(|bytes| decode(&bytes).ok_or_else(|| io::Error::other("it is damaged")));
        let namings = read.unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                let path = path.display();
                log::warn!(path:%, error:%; "{path}: {error}; display names are fetched from other \
                                             nodes");
            }
            Namings::default()
        });
        Self {
            data_dir: data_dir.to_owned(),
            namings: watch::Sender::new(namings.into()),
            writing: Mutex::new(()),
        }
    }

    pub fn now(&self) -> Arc<Namings> {
        self.namings.borrow().clone()
    }

    pub fn change(&self, change: impl FnOnce(&mut Namings)) -> io::Result<()> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let before = self.now();
        let mut after = Namings::clone(&before);
        change(&mut after);
        if after != *before {
            atomic_file::write(&self.data_dir, FILE, MODE, &encode(&after))?;
            self.namings.send_replace(after.into());
        }
        Ok(())
    }
}

/// A checksum, then the namings. Each is encoded by itself, since the items of one value are
/// limited.
fn encode(namings: &Namings) -> Vec<u8> {
    let all = codec::encode(
        &namings.all().map(|one| ByteBuf::from(codec::encode(one))).collect::<Vec<_>>(),
    );
    [merkle::leaf_hash(&all).as_bytes().as_slice(), &all].concat()
}

fn decode(file: &[u8]) -> Option<Namings> {
    let (_, all) = file
        .split_first_chunk::<32>()
        .filter(|(sum, all)| *sum == merkle::leaf_hash(all).as_bytes())?;
    let mut namings = Namings::default();
    for one in codec::decode::<Vec<ByteBuf>>(all, all.len()).ok()? {
        namings.put(codec::decode(&one, one.len()).ok()?);
    }
    Some(namings)
}

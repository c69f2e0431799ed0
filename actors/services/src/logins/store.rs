//! The logins on disk, in one file that each change replaces. A change is there before anybody
//! learns of it.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use minidlt_storage::atomic_file;
use tokio::sync::{broadcast, watch};

use super::{LoginError, Logins, UserName};
use crate::clock;

const FILE: &str = "logins.json";
const MODE: u32 = 0o600;
/// Most users whose sessions wait to be ended. Beyond it, those of all links are.
const MAX_REMOVALS: usize = 256;

pub struct LoginStore {
    data_dir: PathBuf,
    logins: watch::Sender<Arc<Logins>>,
    removals: broadcast::Sender<UserName>,
    /// Held while a change is written. Readers need not wait for the disk.
    writing: Mutex<()>,
}

impl LoginStore {
    /// Fails if the file cannot be read: there may be no other node that has what is in it.
    pub fn open(data_dir: &Path) -> io::Result<Self> {
        let path = data_dir.join(FILE);
        let logins = match fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Logins::default(),
            Err(error) => {
                let advice = "put a copy of it back, or remove it and, unless you have a second \
                              node, invite everybody again";
                return Err(io::Error::other(format!(
                    "{} cannot be read: {error}; {advice}",
                    path.display()
                )));
            }
            Ok(logins) => logins,
        };
        Ok(Self {
            data_dir: data_dir.into(),
            logins: watch::Sender::new(logins.into()),
            removals: broadcast::Sender::new(MAX_REMOVALS),
            writing: Mutex::new(()),
        })
    }

    pub fn now(&self) -> Arc<Logins> {
        self.logins.borrow().clone()
    }

    pub fn changes(&self) -> watch::Receiver<Arc<Logins>> {
        self.logins.subscribe()
    }

    /// The users who have lost a login at another node.
    pub fn removals(&self) -> broadcast::Receiver<UserName> {
        self.removals.subscribe()
    }

    /// Changes all or nothing. It waits for the disk.
    pub fn change<T, E: From<LoginError>>(
        &self,
        change: impl FnOnce(&mut Logins) -> Result<T, E>,
    ) -> Result<T, E> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let before = self.now();
        let mut logins = Logins::clone(&before);

        let made = change(&mut logins)?;
        logins.date_changes(&before, clock::now());
        self.write(logins)?;
        Ok(made)
    }

    /// Takes what is newer in the buckets of another node.
    pub fn merge(&self, buckets: &[Vec<u8>]) -> Result<(), LoginError> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let before = self.now();
        let Some(merged) = before.merged(buckets) else { return Ok(()) };
        let left: BTreeSet<_> = merged.logins.iter().map(|login| &login.credential).collect();
        let lost: Vec<_> =
            before.logins.iter().filter(|login| !left.contains(&login.credential)).collect();
        self.write(merged)?;
        // Nobody listens at a node without sign-in.
        lost.into_iter().for_each(|login| _ = self.removals.send(login.user.clone()));
        Ok(())
    }

    fn write(&self, logins: Logins) -> Result<(), LoginError> {
        let bytes = serde_json::to_vec(&logins).map_err(io::Error::from);
        bytes.and_then(|bytes| atomic_file::write(&self.data_dir, FILE, MODE, &bytes)).map_err(
            |error| {
                log::error!(error:%; "{FILE} cannot be written: {error}");
                LoginError::Unwritten
            },
        )?;
        self.logins.send_replace(logins.into());
        Ok(())
    }
}

//! The file that says how far each receiver has come.

use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    fs::{File, TryLockError},
    io::ErrorKind,
    path::{Path, PathBuf},
    time::Duration,
};

use minidlt_client_base::{
    ClientError, Notices,
    files::{in_place, read_text, write_atomic},
    follower::Position,
};
use minidlt_config::Lock;
use minidlt_protocol::types::{Hash, Name};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::{sync::watch, time::sleep};

use super::{DeliveryError, closings::Closings};

/// Limit: the time between two writes. A crash repeats the events since the last one.
const SAVE_EVERY: Duration = Duration::from_millis(250);
/// Limit: most bytes of the file.
const MAX_FILE_BYTES: usize = 16 << 20;

/// A place among the events of the ledger.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cursor {
    /// The last block that is done.
    pub after: Option<Position>,
    /// The last event of the next block that is done: the hash of the block, which a recovery may
    /// have replaced, the position of the transaction, and the index in that.
    pub event: Option<(Hash, u64, u64)>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bookmark {
    pub cursor: Cursor,
    /// After the last block that is done.
    #[serde(default, skip_serializing_if = "Closings::is_empty")]
    pub closings: Closings,
    /// Those that were announced, and still wait.
    pub proposals: BTreeSet<Hash>,
    /// The proposals of or for the organisation whose end is still to be told.
    #[serde(default)]
    pub watched: BTreeSet<Hash>,
    /// The steps that were announced, and still wait.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub steps: BTreeSet<Hash>,
}

pub struct Positions {
    pub path: PathBuf,
    /// Also of receivers that are not in the settings now.
    bookmarks: watch::Sender<BTreeMap<Name, Bookmark>>,
    _lock: Lock,
}

impl Positions {
    pub fn open(path: &Path) -> Result<Self, DeliveryError> {
        // The file itself is replaced by each write.
        let beside = path.with_added_extension("lock");
        let locked = File::create(&beside).map_err(TryLockError::Error).and_then(Lock::alone);
        let lock = locked.map_err(|error| match error {
            TryLockError::WouldBlock => DeliveryError::Occupied(path.into()),
            TryLockError::Error(reason) => {
                ClientError::File { path: beside, action: "be locked", reason }.into()
            }
        })?;
        let bookmarks = match read_text(path, MAX_FILE_BYTES) {
            Err(ClientError::Unreadable { reason, .. }) if reason.kind() == ErrorKind::NotFound => {
                BTreeMap::new()
            }
            text => serde_json::from_str(&text?).map_err(|error| ClientError::Content {
                path: path.into(),
                what: format!(
                    "not a valid positions file: {error}; without this file, all events are sent \
                     again"
                ),
            })?,
        };
        Ok(Self { path: path.into(), bookmarks: watch::Sender::new(bookmarks), _lock: lock })
    }

    pub fn of(&self, receiver: &Name) -> Bookmark {
        self.bookmarks.borrow().get(receiver).cloned().unwrap_or_default()
    }

    pub fn change(&self, receiver: &Name, change: impl FnOnce(&mut Bookmark)) {
        self.bookmarks.send_modify(|all| change(all.entry(receiver.clone()).or_default()));
    }

    pub fn save(&self) -> Result<(), ClientError> {
        write_atomic(&self.path, format!("{:#}\n", json!(*self.bookmarks.borrow())), in_place)
    }

    /// Saves after changes. A full disk stops no event.
    pub async fn keep_saved(&self, notices: &Notices) -> Infallible {
        let mut changes = self.bookmarks.subscribe();
        let mut has_failed = false;
        loop {
            let saved = self.save();
            if let (Err(error), false) = (&saved, has_failed) {
                notices.warn(format_args!(
                    "{error}; events are still sent, and a restart now would repeat them"
                ));
            }
            has_failed = saved.is_err();
            sleep(SAVE_EVERY).await;
            if !has_failed {
                let _never_closed = changes.changed().await;
            }
        }
    }
}

//! Locks on files and directories, so that only one process at a time uses or replaces them.

use std::{
    fs::{File, TryLockError},
    ops::Deref,
};

/// A locked file. Closing it is not enough to give the lock back, because a process that is just
/// being started has a copy of each open file for a moment.
#[derive(Debug)]
pub struct Lock(File);

impl Lock {
    /// Locks a file for this process alone. Does not wait.
    pub fn alone(file: File) -> Result<Self, TryLockError> {
        file.try_lock().map(|()| Self(file))
    }

    /// Locks a file beside others that only read. Does not wait.
    pub fn to_read(file: File) -> Result<Self, TryLockError> {
        file.try_lock_shared().map(|()| Self(file))
    }
}

impl Deref for Lock {
    type Target = File;

    fn deref(&self) -> &File {
        &self.0
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        // If this fails, the lock ends with the last copy.
        let _closed_next = self.0.unlock();
    }
}

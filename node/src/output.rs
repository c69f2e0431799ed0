//! Where results go beside `say`: files that the user names, and a reader that may leave.

use std::{fs::File, io, os::fd::AsFd as _, path::Path, time::Duration};

use minidlt_client::{
    ClientError,
    files::{check_new, write_atomic, write_private},
};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use tokio::time::sleep;

use crate::say;

/// How often it is looked whether anybody still reads.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// Ends when nobody reads standard output any more, as after `head -n 1`. Writing tells this only
/// at the next line.
#[expect(clippy::disallowed_methods, reason = "nothing is written")]
pub async fn nobody_reads() {
    let out = io::stdout();
    let gone = PollFlags::POLLERR | PollFlags::POLLHUP;
    loop {
        sleep(LOOK_EVERY).await;
        let mut looked = [PollFd::new(out.as_fd(), PollFlags::empty())];
        if poll(&mut looked, PollTimeout::ZERO).is_ok()
            && looked[0].revents().is_some_and(|now| now.intersects(gone))
        {
            return;
        }
    }
}

/// Writes a file with nothing private in it, atomically.
pub fn write_file(path: &Path, content: impl AsRef<[u8]>) -> Result<(), ClientError> {
    write_atomic(path, content, to_device)
}

/// Writes a proof that may show private content. Only its owner can read it, and it replaces no
/// file.
pub fn write_private_proof(path: &Path, content: impl AsRef<[u8]>) -> Result<(), ClientError> {
    check_new(path)?;
    write_private(path, content, to_device)
}

/// Writes to a device, a pipe or a link. A terminal gets the content escaped.
pub fn to_device(path: &Path, content: &[u8]) -> io::Result<()> {
    // Opened by its name, a file behind it would lose what it has so far.
    if path == Path::new("/dev/stdout") {
        return say::document(content);
    }
    say::document_to(File::create(path)?, content)
}

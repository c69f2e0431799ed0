//! Finds out which process has locked a file, such as the journal of a submission.

use std::{fs, os::unix::fs::MetadataExt as _, path::Path};

/// The process that has locked this file, and what to do about it. Without its number, if the
/// system does not tell it.
pub fn holder(journal: &Path) -> String {
    let Some(process) = process_locking(journal) else {
        return "another run; wait until it ends".into();
    };
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    if is_stopped(&stat) {
        format!("process {process}, which is stopped; continue it with fg")
    } else {
        format!("process {process}; wait until it ends")
    }
}

/// The id of the process that has locked a file.
pub fn process_locking(file: &Path) -> Option<u32> {
    locked_by(&fs::read_to_string("/proc/locks").ok()?, fs::metadata(file).ok()?.ino())
}

/// Parses `/proc/locks`: see proc_locks(5).
fn locked_by(locks: &str, inode: u64) -> Option<u32> {
    let is_it = |file: &str| file.rsplit(':').next() == Some(&*inode.to_string());
    let fields = locks.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    fields.into_iter().find_map(|fields| match fields[..] {
        [_, "FLOCK", _, _, process, file, ..] if is_it(file) => {
            process.parse().ok().filter(|process| *process > 0)
        }
        _ => None,
    })
}

/// Parses `/proc/PID/stat`: see proc_pid_stat(5).
fn is_stopped(stat: &str) -> bool {
    stat.rsplit(')').next().is_some_and(|rest| rest.trim_start().starts_with('T'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_that_locks_a_file_is_found() {
        let locks = "1: POSIX  ADVISORY  WRITE 11 00:2f:123 0 EOF\n\
                     2: FLOCK  ADVISORY  WRITE 12 00:2f:1234 0 EOF\n\
                     3: FLOCK  ADVISORY  WRITE 13 00:2f:123 0 EOF\n\
                     3: -> FLOCK  ADVISORY  WRITE 14 00:2f:123 0 EOF\n\
                     4: FLOCK  ADVISORY  WRITE 0 00:2f:99 0 EOF\n";
        assert_eq!(
            [123, 1234, 99, 7].map(|inode| locked_by(locks, inode)),
            [Some(13), Some(12), None, None]
        );
        assert!(is_stopped("12 (mini) dlt) T 1 12") && !is_stopped("12 (T) S 1 12"));
    }
}

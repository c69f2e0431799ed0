//! Where passphrases and PINs come from: a file, a credential of systemd, or the terminal.

use std::{
    env,
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
};

use zeroize::Zeroizing;

use crate::{error::Problem, files::read};

/// Names a file with the passphrase of key files.
pub const PASSPHRASE_VARIABLE: &str = "MINIDLT_PASSPHRASE_FILE";
/// Limit: the size of a passphrase, or of a file with one or with a PIN. OpenSSL takes no more.
pub(crate) const MAX_SECRET_BYTES: usize = 1_000;

pub type Secret = Zeroizing<String>;

static MAY_PROMPT: AtomicBool = AtomicBool::new(false);

/// Off by default, so that neither a library nor a running node waits for a person.
pub fn allow_prompts(allowed: bool) {
    MAY_PROMPT.store(allowed, Ordering::Relaxed);
}

/// `None` if nobody can be asked, or the answer is empty.
pub fn prompt(question: &str) -> Option<Secret> {
    let answer = MAY_PROMPT
        .load(Ordering::Relaxed)
        .then(|| rpassword::prompt_password(format!("{question}: ")))?;
    answer.ok().map(Secret::new).filter(|answer| !answer.is_empty())
}

/// The first line of a file.
pub fn read_secret(path: &Path) -> Result<Secret, Problem> {
    let bytes = Zeroizing::new(read(path, MAX_SECRET_BYTES)?);
    let line = str::from_utf8(&bytes)
        .ok()
        .and_then(|text| text.trim_start_matches('\u{feff}').lines().next());
    line.filter(|line| !line.is_empty())
        .map(|line| Secret::new(line.into()))
        .ok_or_else(|| Problem::NoSecret(path.into()))
}

/// The file with the passphrase of key files, if there is one.
pub fn passphrase_file() -> Option<PathBuf> {
    env::var_os(PASSPHRASE_VARIABLE).map(PathBuf::from).or_else(|| credential("passphrase"))
}

pub(crate) fn credential(name: &str) -> Option<PathBuf> {
    Some(Path::new(&env::var_os("CREDENTIALS_DIRECTORY")?).join(name)).filter(|path| path.exists())
}

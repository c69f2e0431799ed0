//! `minidlt use`: saves, shows or clears the default user.

use std::{
    fs,
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_client::ClientError;
use minidlt_config::{USER_VARIABLE, user};

use crate::{
    failure::Failure,
    flags::user::{default_file, from_environment, implicit_user},
    output::write_file,
    say,
};

/// Set or show the default user, so that you can omit --as
///
/// Commands act as the user given by --as, or else by the environment variable MINIDLT_AS, or else
/// as the default user. Without --as, they print the user's name on standard error. Scripts should
/// always pass --as.
///
/// The default is stored in $XDG_CONFIG_HOME/minidlt/default-user, normally under ~/.config.
#[derive(Debug, clap::Args)]
pub struct DefaultUser {
    /// The user's directory, such as network/users/trader; omit it to show the current user
    #[arg(value_name = "USER_DIR")]
    directory: Option<PathBuf>,
    /// Remove the default
    #[arg(long, conflicts_with = "directory")]
    clear: bool,
}

impl DefaultUser {
    pub fn run(self) -> Result<(), Failure> {
        if self.directory.is_none() && !self.clear {
            let (directory, user) = implicit_user()?;
            return Ok(writeln!(say::out(), "{} ({})", user.identity, directory.display())?);
        }
        let file = default_file().ok_or_else(|| {
            ClientError::Usage("HOME is not set; set it or XDG_CONFIG_HOME".into())
        })?;
        if let Some(directory) = &self.directory {
            if from_environment().is_some() {
                return Err(Failure::usage(ClientError::Usage(format!(
                    "{USER_VARIABLE} is set, and would override this user; run: unset \
                     {USER_VARIABLE}"
                ))));
            }
            save(directory, &file)?;
        } else if file.exists() {
            fs::remove_file(&file).map_err(|reason| ClientError::File {
                path: file,
                action: "be removed",
                reason,
            })?;
        }
        Ok(())
    }
}

fn save(directory: &Path, file: &Path) -> Result<(), Failure> {
    let user = user::load(directory)?;
    let directory = directory.canonicalize()?;
    let path = directory
        .to_str()
        .ok_or_else(|| ClientError::Usage("the path is not UTF-8; use --as instead".into()))?;
    let parent = file.with_file_name("");
    fs::create_dir_all(&parent).map_err(|reason| ClientError::File {
        path: parent,
        action: "be created",
        reason,
    })?;
    write_file(file, format!("{path}\n"))?;
    Ok(writeln!(say::out(), "{} ({path})", user.identity)?)
}

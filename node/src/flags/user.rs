//! Selects the user of a command: by `--as`, else by the environment, else the default that
//! `minidlt use` saved.

use std::{env, path::PathBuf, sync::Once};

use minidlt_client::{ClientError, files::read_text};
use minidlt_config::{
    ConfigError, USER_VARIABLE,
    user::{self, UserSettings},
};

use crate::{say, xdg};

const MAX_PATH_BYTES: usize = 4096;
const NO_USER: &str =
    "no user selected: pass --as DIR, set MINIDLT_AS, or save a default with `minidlt use DIR`";

#[derive(Debug, Clone, clap::Args)]
pub struct UserFlag {
    /// Act as the user in this directory [default: $MINIDLT_AS, or the user saved by `minidlt use`]
    #[arg(long = "as", value_name = "USER_DIR", help_heading = "Connection")]
    pub user: Option<PathBuf>,
}

impl UserFlag {
    /// The user's directory. A user who is not named on the command line is announced, so that
    /// nobody signs as the wrong one without noticing.
    pub fn directory(&self) -> Result<PathBuf, ClientError> {
        static ANNOUNCEMENT: Once = Once::new();
        if let Some(directory) = &self.user {
            return Ok(directory.clone());
        }
        let (directory, user) = implicit_user()?;
        ANNOUNCEMENT.call_once(|| say::note(format_args!("acting as {}", user.identity)));
        Ok(directory)
    }
}

/// The user of commands without `--as`.
pub fn implicit_user() -> Result<(PathBuf, UserSettings), ClientError> {
    let (directory, source) =
        match (from_environment(), default_file().filter(|file| file.exists())) {
            (Some(directory), _) => (directory, USER_VARIABLE),
            (None, Some(file)) => {
                (read_text(&file, MAX_PATH_BYTES)?.trim_end_matches('\n').into(), "`minidlt use`")
            }
            (None, None) => return Err(ClientError::Usage(NO_USER.into())),
        };
    let unusable = |error: ConfigError| {
        ClientError::Usage(format!("cannot load the user set by {source}: {error}"))
    };
    let user = user::load(&directory).map_err(unusable)?;
    Ok((directory, user))
}

pub fn from_environment() -> Option<PathBuf> {
    env::var_os(USER_VARIABLE).filter(|value| !value.is_empty()).map(PathBuf::from)
}

/// The file with the absolute path of the default user's directory.
pub fn default_file() -> Option<PathBuf> {
    Some(xdg::directory("XDG_CONFIG_HOME", ".config")?.join("default-user"))
}

//! `minidlt app new` and `export`: both write a new folder.

use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use minidlt_application::{Files, NETWORK_FILE, examples, export};
use minidlt_client::{ClientError, block_on, counted};
use minidlt_config::typed;
use minidlt_protocol::registry::MemberStatus;

use crate::{application::Example, failure::Failure, flags::connect::ConnectNode, say};

/// Create the folder of a new application
#[derive(Debug, clap::Args)]
pub struct New {
    /// The folder to create
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Start from a copy of this example [default: three members, and no definitions]
    #[arg(long, value_name = "NAME")]
    example: Option<Example>,
}

/// Write a network's books, record types and policies to a new folder
///
/// Applying that folder changes nothing. Records and contracts are not exported.
#[derive(Debug, clap::Args)]
pub struct Export {
    #[command(flatten)]
    connect: ConnectNode,
    /// The folder to create
    #[arg(value_name = "DIR")]
    folder: PathBuf,
}

impl New {
    pub fn run(self) -> Result<(), Failure> {
        let example = self.example.map_or(examples::EMPTY.into(), Example::name);
        write(&examples::files(&example), &self.folder)?;
        let folder = typed(&self.folder);
        Ok(writeln!(
            say::out(),
            "created {folder}; begin with its {NETWORK_FILE}, then run: minidlt app test {folder}"
        )?)
    }
}

impl Export {
    pub fn run(self) -> Result<(), Failure> {
        let (network, registry) = block_on(async {
            let session = self.connect.session()?;
            let (node, _) = session.first_to_sign_for().await?;
            let genesis = &session.user.genesis;
            Ok::<_, ClientError>((genesis.network.clone(), node.registry(genesis.consensus).await?))
        })?;
        let files = export::files(&network, &registry).map_err(Failure::failed)?;
        write(&files, &self.folder)?;
        for (name, record_type) in &registry.record_types {
            match record_type.standing {
                MemberStatus::Active => {}
                MemberStatus::Suspended => say::note(format_args!(
                    "record type {name} is suspended, which no file says or changes"
                )),
                MemberStatus::Revoked => {
                    say::note(format_args!("record type {name} is revoked, and was left out"))
                }
            }
        }

        Ok(writeln!(
            say::out(),
            "wrote {} to {}",
            counted(files.0.len(), "file"),
            typed(&self.folder)
        )?)
    }
}

fn write(files: &Files, folder: &Path) -> Result<(), Failure> {
    let shown = folder.display();
    let is_visible = |entry: fs::DirEntry| !entry.file_name().to_string_lossy().starts_with('.');
    if fs::read_dir(folder).into_iter().flatten().flatten().any(is_visible) {
        return Err(ClientError::Usage(format!("{shown} is not empty; name a new folder")).into());
    }
    let unwritable = |error| {
        io::Error::other(format!(
            "{shown} cannot be written: {error}; check the path and its permissions"
        ))
    };
    files.write_missing(folder).map_err(unwritable).map_err(Failure::failed)
}

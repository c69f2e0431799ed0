//! Copies the ledger while the node runs. The copy is a RocksDB checkpoint: its files are hard
//! links if the file system allows it.
//!
//! The vote log is not copied. A node that started with an old one would not know its newer votes,
//! and could sign conflicting ones.

use std::{
    fs::{self, DirBuilder, File},
    io,
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::types::{Height, Name};
use minidlt_wire::{Backup, BackupDirectory, ProblemKind};

use crate::{
    Ledger, State, blocking,
    server::{audit, auth::By, body, problem::Problem},
};

pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    caller.administers(&state.api)?;
    let BackupDirectory { directory } =
        body::json(&state, &caller.identity, &request, payload).await?;
    let alone = state.backing_up.clone().try_acquire_owned();
    let alone = alone.map_err(|_| Problem::busy("a backup is being made already"))?;
    audit::note(&caller.identity, format_args!("has the ledger copied to backups/{directory}"));
    let ledger = state.api.ledger.clone();
    let backups = state.api.backups.clone();
    let (path, height) = blocking(move || {
        // Held by the work, not by the request: the work continues if the caller disconnects.
        let _alone = alone;
        copy(&*ledger, &backups, &directory)
    })
    .await?;
    Ok(HttpResponse::Ok().json(Backup { path: path.display().to_string(), height }))
}

/// Makes the copy under a temporary name and renames it, so it is never there in part. It is on
/// disk when this returns.
fn copy(ledger: &dyn Ledger, backups: &Path, name: &Name) -> Result<(PathBuf, Height), Problem> {
    let path = backups.join(name.as_str());
    if path.exists() {
        return Err(Problem::new(
            ProblemKind::BackupExists,
            format!("{} is there already: choose another name, or remove it", path.display()),
        ));
    }
    let failed = |error: io::Error| Problem::internal(format!("{}: {error}", path.display()));
    DirBuilder::new().recursive(true).mode(0o700).create(backups).map_err(failed)?;
    // No backup can have this name: names do not begin with a dot.
    let unfinished = backups.join(format!(".{name}.unfinished"));
    // Also those of other names, and RocksDB's own (`.tmp`): their links would keep old files for
    // ever.
    for entry in fs::read_dir(backups).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.')
            && name.trim_end_matches(".tmp").ends_with(".unfinished")
            && entry.path().is_dir()
        {
            fs::remove_dir_all(entry.path()).map_err(failed)?;
        }
    }
    let height = ledger.head().height;
    ledger.backup(&unfinished)?;
    fs::rename(&unfinished, &path)
        .and_then(|()| File::open(backups)?.sync_all())
        .map_err(failed)?;
    Ok((path, height))
}

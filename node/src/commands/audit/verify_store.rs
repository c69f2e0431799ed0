//! Reads back the private records, attachments and documents of a stopped node.

use std::{
    fmt::Display,
    io::{self, ErrorKind, Write as _},
    os::unix::fs::MetadataExt as _,
    path::Path,
};

use minidlt_actors::{custody::VaultSettings, restore::LEDGER, store::open_copy};
use minidlt_client::{Progress as _, counted};
use minidlt_config::{Flags, secrets::allow_prompts};
use thiserror::Error;

use crate::{failure::Failure, progress::Meter, say};

/// The store's database, in the data directory.
const STORE: &str = "private";
/// Opening the store may write its two write buffers to tables.
const PROBE_BYTES: usize = 8 << 20;

#[derive(Debug, Error)]
#[error(
    "{} of the private store, of {checked}; the node asks other holders for them when it starts, \
     and minidlt restore --private-key takes them from an archive",
    counted(*damaged, "damaged item")
)]
struct Damage {
    damaged: u64,
    checked: u64,
}

/// What is damaged counts as lacking afterwards, so that the node fetches it again.
pub fn verify_store(node: &Path, data_dir: &Path) -> Result<(), Failure> {
    if !data_dir.join(STORE).exists() {
        return Ok(());
    }
    if let Some(advice) = obstacle(data_dir)? {
        say::note(format_args!("the private store was not read; for that, {advice}"));
        return Ok(());
    }

    allow_prompts(false);
    let not_read = |cause: &dyn Display| {
        say::note(format_args!("the private store was not read: {cause}"));
        Ok(())
    };
    let settings = match minidlt_config::load(node, Flags::default()) {
        Ok(settings) => settings,
        Err(error) => return not_read(&error),
    };
    let ledger = match open_copy(&data_dir.join(LEDGER), settings.genesis.clone().into()) {
        Ok(ledger) => ledger,
        Err(error) => return not_read(&error),
    };
    let vault = VaultSettings::of(&settings).open(&ledger).map_err(Failure::failed)?;

    let mut meter = Meter::new("percent of the private store");
    let report = vault.scrub(|percent| meter.update(percent, 100, "read back"));
    meter.finish();
    let report = report.map_err(Failure::failed)?;
    if report.damaged > 0 {
        return Err(Failure::failed(Damage { damaged: report.damaged, checked: report.checked }));
    }
    if report.checked > 0 {
        say::note(format_args!(
            "read back {} of the private store",
            counted(report.checked, "item")
        ));
    }
    Ok(())
}

/// Opening the store writes files, which need room, and which the node must be able to use
/// afterwards. Returns what the user must do first, if anything.
fn obstacle(data_dir: &Path) -> io::Result<Option<&'static str>> {
    const OTHER_USER: &str = "run this as the node's system user";
    const NO_ROOM: &str = "make room on its disk";

    let mut probe = match tempfile::tempfile_in(data_dir) {
        Ok(probe) => probe,
        Err(error) if error.kind() == ErrorKind::StorageFull => return Ok(Some(NO_ROOM)),
        Err(_) => return Ok(Some(OTHER_USER)),
    };
    if probe.metadata()?.uid() != data_dir.metadata()?.uid() {
        return Ok(Some(OTHER_USER));
    }

    let has_room = probe.write_all(&vec![0; PROBE_BYTES]).is_ok();
    Ok((!has_room).then_some(NO_ROOM))
}

//! Reads back the private records, attachments and documents of a stopped node.

use std::{os::unix::fs::MetadataExt as _, path::Path};

use minidlt_actors::{custody::VaultSettings, restore::LEDGER, store::open_copy};
use minidlt_client::{Progress as _, counted};
use minidlt_config::{Flags, secrets::allow_prompts};
use thiserror::Error;

use crate::{failure::Failure, progress::Meter, say};

/// The store's database, in the data directory.
const STORE: &str = "private";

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
    // Opening the store writes files, which the node must be able to use afterwards.
    let probe = tempfile::tempfile_in(data_dir).and_then(|file| file.metadata());
    if probe.ok().map(|probe| probe.uid()) != Some(data_dir.metadata()?.uid()) {
        say::note("the private store was not read; for that, run this as the node's system user");
        return Ok(());
    }

    allow_prompts(false);
    let settings = match minidlt_config::load(node, Flags::default()) {
        Ok(settings) => settings,
        Err(error) => {
            say::note(format_args!("the private store was not read: {error}"));
            return Ok(());
        }
    };
    let ledger = open_copy(&data_dir.join(LEDGER), settings.genesis.clone().into());
    let Ok(ledger) = ledger else { return Ok(()) };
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

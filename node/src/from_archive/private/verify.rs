//! Names what an archive lacks of the inventory.

use std::{collections::BTreeSet, io::Write as _, path::Path, slice};

use minidlt_actors::store::verify::Options;
use minidlt_client::{
    archive::{Archive, Comparison, Inventory, MissingObject, PrivateReader},
    counted,
};
use minidlt_config::RecipientKey;
use minidlt_protocol::{genesis::Genesis, private::ContentId, types::Name};
use thiserror::Error;

use super::{amounts, logins, readers};
use crate::{failure::Failure, from_archive::Source, progress::Meter, say};

#[derive(Debug, Error)]
#[error(
    "the archive's private records are incomplete or damaged; remove any damaged files, and run \
     minidlt archive, with --skip-missing if a loss is permanent"
)]
struct IncompleteArchive;

/// Verifies an archive's chain, and returns what `restore` would give to a node of this
/// organisation. That takes about 100 bytes of memory for each content.
pub fn copies(
    directory: &Path,
    genesis: &Genesis,
    key: &RecipientKey,
    host: &Name,
) -> Result<BTreeSet<ContentId>, Failure> {
    let source = Source::open(directory)?;
    let mut readers = readers(directory, key)?;
    source.verify(genesis, Options::default().scratch, Failure::failed)?;
    let inventory = Inventory::read(&source.0)?;
    let tenants = inventory.tenants(host);
    readers.retain(|reader| inventory.has_served(reader.organisation(), &tenants));
    let mut copies = BTreeSet::new();
    let found = |id| _ = copies.insert(id);
    list_bad_files(&inventory.find_copies(
        &source.0,
        &readers,
        // A restore also puts back the records of members that have moved away.
        &inventory.all_tenants(host),
        &mut Meter::new("blocks"),
        found,
    )?);
    Ok(copies)
}

/// Reads all that an archive has for a key, and prints a line for each organisation and for each
/// gap.
pub fn verify(directory: &Path, archive: &Archive, key: &RecipientKey) -> Result<(), Failure> {
    let readers = readers(directory, key)?;
    let inventory = Inventory::read(archive)?;
    let mut is_sound = true;
    for reader in &readers {
        is_sound &= verify_records(archive, &inventory, reader)?;
        if let Err(error) = logins::verify(reader) {
            Failure::failed(error).tell();
            is_sound = false;
        }
    }
    if is_sound { Ok(()) } else { Err(Failure::failed(IncompleteArchive)) }
}

/// Returns whether all is there, except for what the user has skipped.
fn verify_records(
    archive: &Archive,
    inventory: &Inventory,
    reader: &PrivateReader<'_>,
) -> Result<bool, Failure> {
    let organisation = reader.organisation();
    let tenants = inventory.tenants(organisation);
    let end = reader.last_searched()?;
    let skipped = reader.skipped()?;
    let mut first_unsaved = None;
    let mut gaps = 0_usize;
    let mut are_all_skipped = true;
    let report = |object: MissingObject| {
        if object.height > end {
            first_unsaved.get_or_insert(object.height);
            return;
        }
        say::note(format_args!("missing: the archive lacks {object}"));
        gaps += 1;
        are_all_skipped &= skipped.contains(&object.id.record);
    };
    let found = inventory.compare(
        archive,
        slice::from_ref(reader),
        &tenants,
        &mut Meter::new("blocks"),
        report,
    )?;
    list_bad_files(&found);
    if !are_all_skipped && let Err(cause) = reader.check_whole() {
        Failure::failed(cause).tell();
    }

    let whose = match tenants.len() - 1 {
        0 => organisation.to_string(),
        hosted => format!("{organisation} and {}", counted(hosted, "hosted member")),
    };
    let summary =
        format!("{} of {whose} can be decrypted", amounts(found.records, found.attachments));
    match gaps {
        0 if first_unsaved.is_some() => writeln!(say::out(), "incomplete: {summary}")?,
        0 => writeln!(say::out(), "ok: {summary}")?,
        gaps => writeln!(say::out(), "incomplete: {summary}; {gaps} missing")?,
    }
    if let Some(height) = first_unsaved {
        writeln!(
            say::out(),
            "the private records of {organisation} from block {height} on are not saved; run \
             minidlt archive"
        )?;
        return Ok(false);
    }
    Ok(are_all_skipped && found.damaged.is_empty() && found.forged.is_empty())
}

/// Names the files whose contents do not count. The caller fails if it needs them.
pub fn list_bad_files(comparison: &Comparison) {
    for damage in &comparison.damaged {
        say::note(format_args!("bad: {damage}"));
    }
    for path in &comparison.forged {
        say::note(format_args!(
            "bad: {}: it has content that does not match the ledger",
            path.display()
        ));
    }
}

//! The documents in an archive: checked, and put back into a node's vault.

use std::io::{self, Write as _};

use minidlt_actors::custody::Refill;
use minidlt_client::{
    Progress as _,
    archive::{Archive, ArchiveError},
    counted,
};
use minidlt_protocol::{
    private::{Attachment, ContentId, PrivateContent},
    types::Hash,
};

use crate::{failure::Failure, progress::Meter, say};

/// Checks each document that the blocks name against its signed digest.
pub fn verify(archive: &Archive) -> Result<(), Failure> {
    let mut count = 0;
    for_each(archive, |id, content| {
        for document in &content.attachments {
            if archive.document(document, |_| Ok::<_, ArchiveError>(()))? {
                count += 1;
            } else {
                list_lost(id, document)?;
            }
        }
        Ok(())
    })?;
    if count > 0 {
        writeln!(say::out(), "ok: {}", counted(count, "document"))?;
    }
    Ok(())
}

/// Puts back the documents that the node lacks. A bad file does not hold up the others. It can be
/// repeated.
pub fn restore(archive: &Archive, refill: &Refill) -> Result<(), Failure> {
    let mut count = 0;
    let mut restored = Ok(());
    for_each(archive, |id, content| {
        refill.keep(vec![(*id, content.clone())]).map_err(Failure::failed)?;
        let held = ContentId { record: *id, root: content.root().map_err(Failure::failed)? };
        for (leaf, document) in content.attached().map_err(Failure::failed)? {
            let Some(mut incoming) = refill.receive(&held, &leaf).map_err(Failure::failed)? else {
                continue;
            };
            match archive.document(document, |piece| incoming.write(piece).map_err(Failure::failed))
            {
                Ok(true) => count += incoming.finish().map(|()| 1).map_err(Failure::failed)?,
                Ok(false) => list_lost(id, document)?,
                Err(failure) => restored = Err(failure),
            }
        }
        Ok(())
    })?;
    writeln!(say::out(), "restored {}", counted(count, "document"))?;
    restored
}

fn for_each(
    archive: &Archive,
    mut take: impl FnMut(&Hash, &PrivateContent) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut meter = Meter::new("blocks");
    for (of_block, done) in archive.documents().zip(1..) {
        of_block?.iter().try_for_each(|(id, content)| take(id, content))?;
        meter.update(done, archive.height().get(), "with their documents");
    }
    meter.finish();
    Ok(())
}

/// Names a document whose loss was accepted with `archive --skip-missing`.
fn list_lost(id: &Hash, document: &Attachment) -> io::Result<()> {
    let name = &document.name;
    writeln!(
        say::out(),
        "missing: the archive lacks document {name:?} of transaction {id}: it was lost"
    )
}

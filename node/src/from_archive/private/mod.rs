//! The private records in an archive: checked, and put back into a node's vault.

use std::{
    fmt,
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_actors::{custody::Refill, store::reader::Reader};
use minidlt_client::{
    Progress as _,
    archive::{Archive, ArchiveError, PrivateReader},
    counted,
};
use minidlt_config::{RecipientKey, Settings};
use minidlt_protocol::{
    private::{ContentId, PrivateContent},
    types::{Hash, Name},
};
use thiserror::Error;

use crate::{failure::Failure, progress::Meter, say};

#[derive(Debug, Error)]
#[error("--private-key: only an archive has private records, and this is not an archive")]
pub struct NoArchive;

#[derive(Debug, Error)]
enum NotRestored {
    #[error("{} has no private records{} for this --private-key; they are saved by minidlt archive --private", .0.display(), .1)]
    None(PathBuf, String),
    #[error("{0} in the archive do not match the ledger, and were skipped: somebody has forged them")]
    Forged(String),
}

#[derive(Default)]
struct Counts {
    records: usize,
    attachments: usize,
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} and {}", counted(self.records, "private record"), counted(self.attachments, "attachment"))
    }
}

/// Reads all that an archive has for a key, and prints a line for each organisation.
pub fn verify(archive: &Path, blocks: &Archive, key: &RecipientKey) -> Result<(), Failure> {
    let organisations = PrivateReader::organisations(archive, key)?;
    if organisations.is_empty() {
        return Err(Failure::usage(NotRestored::None(archive.into(), String::new())));
    }
    for organisation in organisations {
        let (reader, counts) = checked(archive, &organisation, key)?;
        reader.check_whole()?;
        writeln!(say::out(), "ok: {counts} of {organisation} can be decrypted")?;
        if let Some(height) = reader.first_unsaved(blocks, &organisation)? {
            say::warn(format_args!(
                "the private records of {organisation} from block {height} on are not saved; run minidlt archive --private"
            ));
        }
    }
    Ok(())
}

/// A reader whose files are all sound.
pub fn open<'a>(archive: &Path, organisation: &Name, key: &'a RecipientKey) -> Result<PrivateReader<'a>, Failure> {
    checked(archive, organisation, key).map(|(reader, _)| reader)
}

fn checked<'a>(
    archive: &Path,
    organisation: &Name,
    key: &'a RecipientKey,
) -> Result<(PrivateReader<'a>, Counts), Failure> {
    let none = || Failure::usage(NotRestored::None(archive.into(), format!(" of {organisation}")));
    let reader = PrivateReader::open(archive, organisation, key).ok_or_else(none)?;
    let mut counts = Counts::default();
    for_each_file(&reader, "decrypted", |contents| {
        counts.records += contents.len();
        for (id, content) in &contents {
            for (index, attachment) in content.attachments.iter().enumerate() {
                match reader.attachment((id, index), attachment, |_| Ok::<_, ArchiveError>(()))? {
                    true => counts.attachments += 1,
                    false => say::warn(format_args!("the archive lacks attachment {index} of private record {id}")),
                }
            }
        }
        Ok(())
    })?;
    Ok((reader, counts))
}

fn for_each_file(
    reader: &PrivateReader<'_>,
    what: &str,
    mut take: impl FnMut(Vec<(Hash, PrivateContent)>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (files, mut meter) = (reader.contents()?, Meter::new("files of private records"));
    let known = files.size_hint().1.unwrap_or_default() as u64;
    for (contents, done) in files.zip(1..) {
        take(contents?)?;
        meter.update(done, known, what);
    }
    meter.finish();
    Ok(())
}

/// Puts back what the node's ledger says that its organisation holds. It can be repeated.
pub fn restore(reader: &PrivateReader<'_>, settings: &Settings, ledger: Reader) -> Result<(), Failure> {
    let (head, mut meter) = (ledger.head().height, Meter::new("blocks"));
    let refill =
        Refill::open(settings, ledger, |at| meter.update(at.get(), head.get(), "searched for private records"));
    let refill = refill.map_err(Failure::failed)?;
    meter.finish();
    let (mut counts, mut forged) = (Counts::default(), 0);
    for_each_file(reader, "restored", |contents| {
        let attached: Vec<_> =
            contents.iter().filter(|(_, content)| !content.attachments.is_empty()).cloned().collect();
        let (kept, false_ones) = refill.keep(contents).map_err(Failure::failed)?;
        (counts.records, forged) = (counts.records + kept, forged + false_ones);
        for (id, content) in &attached {
            counts.attachments += restore_attachments(reader, &refill, id, content)?;
        }
        Ok(())
    })?;
    writeln!(say::out(), "restored {counts}")?;
    match refill.lacking().map_err(Failure::failed)? {
        0 => {}
        lacking => say::warn(format_args!(
            "{lacking} private records or attachments are not in the archive, or the disk is full; the node asks other holders"
        )),
    }
    if forged == 0 { Ok(()) } else { Err(Failure::failed(NotRestored::Forged(counted(forged, "private record")))) }
}

fn restore_attachments(
    reader: &PrivateReader<'_>,
    refill: &Refill,
    id: &Hash,
    content: &PrivateContent,
) -> Result<usize, Failure> {
    let Ok((root, attached)) = content.root().and_then(|root| Ok((root, content.attached()?))) else { return Ok(0) };
    let mut count = 0;
    for (index, (leaf, attachment)) in attached.into_iter().enumerate() {
        let incoming = refill.receive(&ContentId { record: *id, root }, &leaf).map_err(Failure::failed)?;
        if let Some(mut incoming) = incoming
            && reader.attachment((id, index), attachment, |piece| incoming.write(piece).map_err(Failure::failed))?
        {
            incoming.finish().map_err(Failure::failed)?;
            count += 1;
        }
    }
    Ok(count)
}

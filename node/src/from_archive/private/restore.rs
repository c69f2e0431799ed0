//! Puts back what a node's ledger gives to its organisation and its hosted members. Nothing is
//! overwritten.

use std::{
    collections::BTreeSet,
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_actors::{
    custody::{Refill, Tally},
    store::reader::Reader,
};
use minidlt_client::{
    Progress as _,
    archive::{Archive, Inventory, MissingObject, PrivateReader},
    counted,
};
use minidlt_config::RecipientKey;
use minidlt_protocol::{
    private::{ContentId, PrivateContent},
    registry::Registry,
    types::{Hash, Height, Name},
};
use thiserror::Error;

use super::{
    amounts,
    logins::{self, LoginsError},
    readers,
    verify::list_bad_files,
};
use crate::{failure::Failure, from_archive::Destination, progress::Meter, say};

#[derive(Debug, Error)]
enum PrivateRestoreError {
    #[error(
        "{} has no private records of {} or its hosted members for this --private-key; if a member \
         has moved here, let the node fetch that block first",
        .0.display(), .1
    )]
    Foreign(PathBuf, Name),
    #[error(
        "the archive has {0}, so nothing was restored; use intact copies, or restore the rest with \
         --skip-damaged"
    )]
    Damaged(String),
    #[error(
        "skipped {0} that the ledger does not have: the archive is forged, or has lost its last \
         blocks"
    )]
    Forged(String),
    #[error(
        "{0} private records or attachments are not restored; free some disk space, and run this \
         again"
    )]
    NoRoom(usize),
}

/// What an archive has for one node.
#[derive(Default)]
pub struct PrivateBackup<'a> {
    readers: Vec<PrivateReader<'a>>,
    skips_damaged: bool,
}

impl<'a> PrivateBackup<'a> {
    /// Reads all files, and writes nothing. `registry` is that of the node's ledger, if it keeps
    /// that.
    pub fn open(
        directory: &Path,
        archive: &Archive,
        key: &'a RecipientKey,
        own: &Name,
        registry: Option<&Registry>,
        skips_damaged: bool,
    ) -> Result<Self, Failure> {
        let mut readers = readers(directory, key)?;
        let inventory = Inventory::read(archive)?;
        let tenants = match registry {
            Some(registry) => registry
                .tenants(own)
                .hosted()
                .map(|hosted| &hosted.name)
                .chain([own])
                .cloned()
                .collect(),
            None => inventory.tenants(own),
        };
        readers.retain(|reader| inventory.has_served(reader.organisation(), &tenants));
        if readers.is_empty() {
            return Err(Failure::usage(PrivateRestoreError::Foreign(
                directory.into(),
                own.clone(),
            )));
        }
        let found =
            inventory.compare(archive, &readers, &tenants, &mut Meter::new("blocks"), drop)?;
        list_bad_files(&found);
        if !found.damaged.is_empty() && !skips_damaged {
            return Err(Failure::failed(PrivateRestoreError::Damaged(counted(
                found.damaged.len(),
                "damaged file",
            ))));
        }
        Ok(Self { readers, skips_damaged })
    }

    /// Trusts the files until they are restored, which spares reading them twice.
    pub fn unread(directory: &Path, key: &'a RecipientKey) -> Result<Self, Failure> {
        Ok(Self { readers: readers(directory, key)?, skips_damaged: false })
    }

    /// Those that have archived to the key.
    pub fn organisations(&self) -> impl Iterator<Item = &Name> {
        self.readers.iter().map(PrivateReader::organisation)
    }

    /// The part that a node of this organisation would restore.
    pub fn part_of(mut self, own: &Name, inventory: &Inventory) -> Self {
        let tenants = inventory.tenants(own);
        self.readers.retain(|reader| inventory.has_served(reader.organisation(), &tenants));
        self
    }

    /// Looks for what members got before they moved away from `own`. It fails if the archive has
    /// lost some of that. What no node of `own` had to save, their new nodes may have.
    pub fn check_former_members(
        &self,
        archive: &Archive,
        own: &Name,
        inventory: &Inventory,
    ) -> Result<(), Failure> {
        let departures = inventory.former_members(own);
        if departures.is_empty() {
            return Ok(());
        }

        let mut lacking = 0_usize;
        let count = |object: MissingObject| {
            let was_hosted = |member| departures.get(member).is_some_and(|at| object.height <= *at);
            lacking += usize::from(object.organisations.iter().any(was_hosted));
        };
        let members = departures.keys().cloned().collect();
        inventory.compare(archive, &self.readers, &members, &mut Meter::new("blocks"), count)?;

        if lacking > 0 {
            self.readers.iter().try_for_each(PrivateReader::check_whole)?;
            say::warn(format_args!(
                "the archive lacks {} of members that have moved away from {own}; unless minidlt \
                 private missing succeeds at their new nodes, make a new archive at upgraded nodes",
                counted(lacking, "private item")
            ));
        }
        Ok(())
    }

    /// It can be repeated. A bad file does not hold up the others.
    pub fn restore(
        &self,
        to: &Destination,
        ledger: &Reader,
        refill: &Refill,
    ) -> Result<Extent, Failure> {
        let records = self.restore_records(refill);
        match self.restore_logins(to, ledger) {
            Err(error) if self.skips_damaged || records.is_err() => {
                say::note(format_args!("bad: {error}"));
            }
            restored => restored.map_err(Failure::failed)?,
        }
        records
    }

    /// Needs no private store.
    pub fn restore_logins(&self, to: &Destination, ledger: &Reader) -> Result<(), LoginsError> {
        let own = self.readers.iter().find(|reader| *reader.organisation() == to.node.organisation);
        own.map_or(Ok(()), |reader| logins::restore(reader, to, ledger))
    }

    fn restore_records(&self, refill: &Refill) -> Result<Extent, Failure> {
        let mut restorer = Restorer {
            refill,
            readers: &self.readers,
            records: Tally::default(),
            attachments: 0,
            damage: None,
        };
        self.readers.iter().try_for_each(|reader| restorer.take_files(reader))?;
        let Tally { kept, forged, expired } = restorer.records;
        writeln!(say::out(), "restored {}", amounts(kept, restorer.attachments))?;
        if expired > 0 {
            say::note(format_args!(
                "left out {} whose retention has ended by this machine's clock",
                counted(expired, "private record")
            ));
        }

        let extent = Extent { records: kept, first_gap: self.report_lacking(refill)? };
        if forged > 0 {
            let forged = counted(forged, "private record");
            return Err(Failure::failed(PrivateRestoreError::Forged(forged)));
        }
        restorer.damage.filter(|_damage| !self.skips_damaged).map_or(Ok(extent), Err)
    }

    fn report_lacking(&self, refill: &Refill) -> Result<Option<Height>, Failure> {
        let mut accepted = BTreeSet::new();
        for reader in &self.readers {
            accepted.extend(reader.skipped()?);
        }

        let mut lacking = 0_usize;
        let mut first_gap = None;
        let note = |record: &Hash, private: Option<Height>| {
            lacking += 1;
            if !accepted.contains(record) {
                first_gap = first_gap.into_iter().chain(private).min();
            }
        };
        refill.for_each_lacking(note).map_err(Failure::failed)?;

        if lacking > 0 && !refill.has_room().map_err(Failure::failed)? {
            return Err(Failure::failed(PrivateRestoreError::NoRoom(lacking)));
        }
        if lacking > 0 {
            writeln!(
                say::out(),
                "{lacking} private records or attachments are not in the archive; the node asks \
                 other holders, and minidlt private missing lists what it still lacks"
            )?;
        }
        Ok(first_gap)
    }
}

/// What a restore has brought back.
pub struct Extent {
    pub records: usize,
    /// The first block of which something is lacking, unless its loss was accepted.
    pub first_gap: Option<Height>,
}

struct Restorer<'a> {
    refill: &'a Refill,
    readers: &'a [PrivateReader<'a>],
    records: Tally,
    attachments: usize,
    /// The last file that was not restored.
    damage: Option<Failure>,
}

impl Restorer<'_> {
    fn take_files(&mut self, reader: &PrivateReader<'_>) -> Result<(), Failure> {
        let files = reader.contents()?;
        let count = files.size_hint().1.unwrap_or_default() as u64;
        let mut meter = Meter::new("files of private records");
        for (contents, done) in files.zip(1..) {
            match contents {
                Ok(contents) => self.take_contents(contents)?,
                Err(error) => self.damage = Some(error.into()),
            }
            meter.update(done, count, "restored");
        }
        meter.finish();
        Ok(())
    }

    fn take_contents(&mut self, contents: Vec<(Hash, PrivateContent)>) -> Result<(), Failure> {
        let with_files: Vec<_> = contents
            .iter()
            .filter(|(_, content)| !content.attachments.is_empty())
            .cloned()
            .collect();
        let admission = self.refill.keep(contents).map_err(Failure::failed)?;
        self.records.kept += admission.kept;
        self.records.forged += admission.forged;
        self.records.expired += admission.expired;
        with_files.iter().try_for_each(|(id, content)| self.take_attachments(id, content))
    }

    fn take_attachments(&mut self, id: &Hash, content: &PrivateContent) -> Result<(), Failure> {
        let Ok(root) = content.root() else { return Ok(()) };
        for (index, (leaf, attachment)) in
            content.attached().unwrap_or_default().into_iter().enumerate()
        {
            for reader in self.readers {
                let incoming = self
                    .refill
                    .receive(&ContentId { record: *id, root }, &leaf)
                    .map_err(Failure::failed)?;
                let Some(mut incoming) = incoming else { break };
                match reader.attachment((id, index), attachment, |piece| {
                    incoming.write(piece).map_err(Failure::failed)
                }) {
                    Ok(true) => {
                        incoming.finish().map_err(Failure::failed)?;
                        self.attachments += 1;
                    }
                    Ok(false) => {}
                    Err(failure) => self.damage = Some(failure),
                }
            }
        }
        Ok(())
    }
}

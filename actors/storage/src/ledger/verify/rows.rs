//! Reads all that is stored, from one snapshot.

use std::iter::{self, Peekable};

use minidlt_protocol::{
    block::{Block, CertifiedBlock},
    codec,
    transaction::TransactionBytes,
    types::Height,
};
use rocksdb::{
    DB, DBIterator, Direction, IteratorMode, ReadOptions, SnapshotWithThreadMode, properties,
};

use super::{
    super::{
        blocks::{Outline, cut, piece_key},
        database::handle,
        pruned::FIRST_TAG,
        schema::{Family, decode_certificate, decode_height, height_key},
    },
    FirstBad, Options, Progress, Stage, VerifyError, bad,
};

/// Bytes to read ahead when a whole column family is read.
const READ_AHEAD_BYTES: usize = 1 << 20;
/// A scan tells its progress after so many rows.
pub const TELL_EVERY: u64 = 4_096;

pub struct Rows<'a> {
    pub db: &'a DB,
    snapshot: SnapshotWithThreadMode<'a, DB>,
}

impl<'a> Rows<'a> {
    pub fn new(db: &'a DB) -> Self {
        Self { db, snapshot: db.snapshot() }
    }

    /// The value of a key. `height` is for the error if it cannot be read.
    pub fn get(
        &self,
        family: Family,
        key: &[u8],
        height: Height,
    ) -> Result<Option<Vec<u8>>, FirstBad> {
        self.snapshot
            .get_cf(handle(self.db, family), key)
            .map_err(|error| unreadable(height, family, &error))
    }

    pub fn all(&self, family: Family) -> DBIterator<'_> {
        self.after(family, None)
    }

    /// The rows whose keys begin with a higher height or version than this one.
    pub fn after(&self, family: Family, number: Option<u64>) -> DBIterator<'_> {
        let mut options = ReadOptions::default();
        if family == Family::History {
            options.set_iterate_upper_bound([FIRST_TAG]);
        }
        let from = number.map(|number| number.saturating_add(1).to_be_bytes());
        self.read(family, from.as_ref().map_or(&[], |from| from), options)
    }

    /// The rest of the history, which no block wrote.
    pub fn of_pruned_versions(&self) -> DBIterator<'_> {
        self.read(Family::History, &[FIRST_TAG], ReadOptions::default())
    }

    fn read(&self, family: Family, from: &[u8], mut options: ReadOptions) -> DBIterator<'_> {
        // So the cache keeps what the node itself uses.
        options.fill_cache(false);
        options.set_verify_checksums(true);
        options.set_readahead_size(READ_AHEAD_BYTES);
        let mode = IteratorMode::From(from, Direction::Forward);
        self.snapshot.iterator_cf_opt(handle(self.db, family), options, mode)
    }

    /// RocksDB's estimate of the number of rows.
    pub fn about(&self, family: Family) -> u64 {
        let estimate =
            self.db.property_int_value_cf(handle(self.db, family), properties::ESTIMATE_NUM_KEYS);
        estimate.ok().flatten().unwrap_or_default()
    }

    /// Calls `take` with each row, and returns their number. `height` is for the error if they
    /// cannot be read.
    pub fn scan(
        &self,
        family: Family,
        height: Height,
        options: &Options<'_>,
        mut take: impl FnMut(&[u8], &[u8]) -> Result<(), VerifyError>,
    ) -> Result<u64, VerifyError> {
        let mut count = 0;
        let total = self.about(family);
        for row in self.all(family) {
            let (key, value) = row.map_err(|error| unreadable(height, family, &error))?;
            take(&key, &value)?;
            count += 1;
            if count % TELL_EVERY == 0 {
                options.tell(Progress::of(Stage::Table(family.name()), count, total))?;
            }
        }
        Ok(count)
    }

    /// The blocks after one, up to the last. If something follows that, they end with an error.
    pub fn blocks(
        &self,
        after: Height,
        last: Height,
    ) -> impl Iterator<Item = Result<CertifiedBlock, FirstBad>> {
        let number = (after != Height::GENESIS).then_some(after.get());
        let [mut outlines, mut pieces, mut certificates] =
            [Family::Blocks, Family::Bodies, Family::Certificates]
                .map(|family| Column { family, rows: self.after(family, number).peekable() });
        let mut height = after;
        iter::from_fn(move || {
            if height >= last {
                let ends = [&mut outlines, &mut pieces, &mut certificates];
                return ends.into_iter().try_for_each(|column| column.end(last)).err().map(Err);
            }
            height = height.next();
            Some(block(&mut outlines, &mut pieces, height).and_then(|block| {
                let certificate = decode_certificate(&certificates.at(height)?);
                let certificate = certificate
                    .map_err(|error| bad(height, format_args!("certificate: {error}")))?;
                Ok(CertifiedBlock { block, certificate })
            }))
        })
    }
}

pub fn unreadable(height: Height, family: Family, error: &rocksdb::Error) -> FirstBad {
    bad(height, format_args!("{}: cannot be read: {error}", family.name()))
}

/// A column family whose keys begin with heights.
struct Column<'a> {
    family: Family,
    rows: Peekable<DBIterator<'a>>,
}

impl Column<'_> {
    /// The next value. Its key must be `height`.
    fn at(&mut self, height: Height) -> Result<Box<[u8]>, FirstBad> {
        let name = self.family.name();
        let row = self
            .rows
            .next()
            .transpose()
            .map_err(|error| unreadable(height, self.family, &error))?;
        let (key, value) =
            row.ok_or_else(|| bad(height, format_args!("{name}: its entry is missing")))?;
        match decode_height(&key) {
            Some(found) if found == height => Ok(value),
            Some(found) if found > height => {
                Err(bad(height, format_args!("{name}: its entry is missing")))
            }
            _ => Err(bad(
                height,
                format_args!("{name}: an entry too many, under {}", hex::encode(key)),
            )),
        }
    }

    /// Checks that nothing follows the last height.
    fn end(&mut self, last: Height) -> Result<(), FirstBad> {
        match self.rows.next() {
            None => Ok(()),
            Some(Err(error)) => Err(unreadable(last, self.family, &error)),
            Some(Ok((key, _))) => {
                let name = self.family.name();
                let key = hex::encode(key);
                Err(bad(last, format_args!("{name}: an entry beyond the head, under {key}")))
            }
        }
    }
}

/// The next block. Its height must be `height`, and its pieces must be divided as the writer
/// divides them.
fn block(
    outlines: &mut Column<'_>,
    pieces: &mut Column<'_>,
    height: Height,
) -> Result<Block, FirstBad> {
    let outline = Outline::decode(&outlines.at(height)?);
    let Outline { header, transactions: count } =
        outline.map_err(|error| bad(height, format_args!("block: {error}")))?;
    let name = Family::Bodies.name();
    let mut transactions = Vec::<TransactionBytes>::new();
    let mut keys = Vec::new();
    let prefix = height_key(height);
    while let Some(row) =
        pieces.rows.next_if(|row| !matches!(row, Ok((key, _)) if !key.starts_with(&prefix)))
    {
        let (key, value) = row.map_err(|error| unreadable(height, Family::Bodies, &error))?;
        let more: Vec<TransactionBytes> = codec::decode(&value, value.len()).map_err(|error| {
            bad(height, format_args!("{name}: the entry under {}: {error}", hex::encode(&key)))
        })?;
        transactions.extend(more);
        keys.push(key);
    }
    let pieces = cut(&transactions);
    let written = pieces.iter().map(|piece| piece_key(height, piece.last));
    if transactions.len() != count as usize || !written.eq(keys.iter().map(|key| &**key)) {
        return Err(bad(
            height,
            format_args!("{name}: what is there is not the block's {count} transactions"),
        ));
    }
    Ok(Block { header, transactions })
}

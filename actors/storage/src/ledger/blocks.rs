//! Blocks in the database: a row with the header, and the transactions in pieces.
//!
//! A block can have 4 MiB, but most readers need only its header or one transaction. To read one
//! transaction, they read one piece. It has about [`PIECE_BYTES`], or more if the transaction is
//! larger.

use minidlt_protocol::{
    block::{Block, Header},
    codec::{self, CodecError},
    limits::{BLOCK_OVERHEAD_BYTES, MAX_BLOCK_BYTES},
    transaction::TransactionBytes,
    types::Height,
};
use rocksdb::{DB, DBRawIterator, Direction, IteratorMode, ReadOptions};
use serde::{Deserialize, Serialize};

use super::{
    database::{ReadError, handle, unreadable},
    schema::{Family, height_key},
};

/// A piece ends with the transaction with which it reaches this size.
const PIECE_BYTES: usize = 4 << 10;

/// A block without its transactions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Outline {
    pub header: Header,
    /// The number of transactions.
    pub transactions: u32,
}

impl Outline {
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode_canonical(bytes, BLOCK_OVERHEAD_BYTES)
    }
}

/// Consecutive transactions of a block that are stored together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Piece {
    /// The position of its last transaction in the block, from 0.
    pub last: u32,
    /// The encoded list of transactions, as byte strings.
    pub encoded: Vec<u8>,
}

impl Piece {
    pub fn new(last: u32, transactions: &[&TransactionBytes]) -> Self {
        Self { last, encoded: codec::encode(&transactions) }
    }

    /// Decodes the piece. Returns the position of its first transaction, and all transactions. They
    /// are not copied, because the caller often needs only one.
    pub fn open(&self) -> Result<(u32, Vec<&[u8]>), CodecError> {
        let transactions: Vec<&[u8]> =
            codec::decode_in_place(&self.encoded, MAX_BLOCK_BYTES + BLOCK_OVERHEAD_BYTES)?;
        Ok((self.last.saturating_add(1).saturating_sub(transactions.len() as u32), transactions))
    }
}

/// Divides the transactions of a block into pieces.
pub fn cut<'a>(transactions: impl IntoIterator<Item = &'a TransactionBytes>) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let mut piece = Vec::new();
    let mut bytes = 0;
    let mut last = 0;
    for (transaction, place) in transactions.into_iter().zip(0..) {
        piece.push(transaction);
        bytes += transaction.as_slice().len();
        last = place;
        if bytes >= PIECE_BYTES {
            pieces.push(Piece::new(last, &piece));
            piece.clear();
            bytes = 0;
        }
    }
    if !piece.is_empty() {
        pieces.push(Piece::new(last, &piece));
    }
    pieces
}

/// The key of a piece: the height and the position of its last transaction, big-endian. So the
/// first key from the position of a transaction on is that of its piece, and RocksDB reads no
/// other.
pub fn piece_key(height: Height, last: u32) -> [u8; 12] {
    let mut key = [0; 12];
    key[..8].copy_from_slice(&height_key(height));
    key[8..].copy_from_slice(&last.to_be_bytes());
    key
}

fn broken(height: Height, what: impl std::fmt::Display) -> ReadError {
    ReadError(format!("block {height}: {what}"))
}

pub fn outline(db: &DB, height: Height) -> Result<Option<Outline>, ReadError> {
    let found =
        db.get_pinned_cf(handle(db, Family::Blocks), height_key(height)).map_err(unreadable)?;
    found.map(|bytes| Outline::decode(&bytes).map_err(|error| broken(height, error))).transpose()
}

/// The position of the last transaction in a piece, from its key. `None` if the key belongs to
/// another block.
fn last_of(key: &[u8], height: Height) -> Result<Option<u32>, ReadError> {
    let Some(last) = key.strip_prefix(&height_key(height)) else { return Ok(None) };
    let last = last.try_into().map_err(|_| broken(height, "one of its pieces is misplaced"))?;
    Ok(Some(u32::from_be_bytes(last)))
}

/// Reads single pieces. Finds only blocks that existed when this was made.
pub struct Pieces<'a>(DBRawIterator<'a>);

impl<'a> Pieces<'a> {
    pub fn new(db: &'a DB) -> Self {
        Self(db.raw_iterator_cf(handle(db, Family::Bodies)))
    }

    /// The piece that contains a transaction. `None` if the block has fewer transactions.
    pub fn at(&mut self, height: Height, position: u32) -> Result<Option<Piece>, ReadError> {
        self.0.seek(piece_key(height, position));
        self.0.status().map_err(unreadable)?;
        let Some((key, encoded)) = self.0.item() else { return Ok(None) };
        Ok(last_of(key, height)?.map(|last| Piece { last, encoded: encoded.to_vec() }))
    }
}

/// All pieces of a block, in order.
fn pieces(db: &DB, height: Height) -> impl Iterator<Item = Result<Piece, ReadError>> {
    let mut options = ReadOptions::default();
    options.set_iterate_upper_bound(height_key(height.next()));
    let mode = IteratorMode::From(&height_key(height), Direction::Forward);
    db.iterator_cf_opt(handle(db, Family::Bodies), options, mode).map(move |row| {
        let (key, encoded) = row.map_err(unreadable)?;
        let last = last_of(&key, height)?
            .ok_or_else(|| broken(height, "one of its pieces is misplaced"))?;
        Ok(Piece { last, encoded: encoded.into_vec() })
    })
}

/// A transaction by its position. `None` if the block has fewer transactions.
pub fn transaction(
    db: &DB,
    height: Height,
    position: u32,
) -> Result<Option<TransactionBytes>, ReadError> {
    let Some(piece) = Pieces::new(db).at(height, position)? else { return Ok(None) };
    let (first, transactions) = piece.open().map_err(|error| broken(height, error))?;
    let found = position.checked_sub(first).and_then(|at| transactions.get(at as usize));
    Ok(found.map(|bytes| bytes.to_vec().into()))
}

pub fn block(db: &DB, height: Height) -> Result<Option<Block>, ReadError> {
    let Some(Outline { header, transactions: count }) = outline(db, height)? else {
        return Ok(None);
    };
    let mut transactions: Vec<TransactionBytes> = Vec::new();
    for piece in pieces(db, height) {
        let piece = piece?;
        let (first, more) = piece.open().map_err(|error| broken(height, error))?;
        if first as usize != transactions.len() {
            return Err(broken(height, "one of its pieces is missing or misplaced"));
        }
        transactions.extend(more.into_iter().map(|bytes| bytes.to_vec().into()));
    }
    if transactions.len() != count as usize {
        return Err(broken(
            height,
            format_args!("it has {count} transactions, and {} are there", transactions.len()),
        ));
    }
    Ok(Some(Block { header, transactions }))
}

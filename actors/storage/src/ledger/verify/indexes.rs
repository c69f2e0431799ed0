//! Checks the tables that are not in the order of the chain: transactions, hashes and history.
//!
//! To look up each row would take longer than to check its signature. So a keyed hash of each row
//! that the blocks lead to is added to a sum, and one scan of the table must give the same sum
//! (MSet-Add-Hash; Clarke et al., 2003). The key is random, so whoever wrote the ledger cannot
//! choose rows that cancel out. Only if the sums differ are rows looked up.

use minidlt_protocol::{
    block::DecidedBlock,
    codec,
    state::ExecutionResult,
    transaction::Transaction,
    types::{Hash, Height},
};
use openssl::{rand::rand_bytes, sha::Sha256};
use serde::{Deserialize, Serialize};

use super::{
    super::{
        blocks,
        schema::{Family, decode_height, decode_place, height_key},
    },
    FirstBad, Options, VerifyError, bad,
    rows::Rows,
    state::{MISSING, NOT_RIGHT, TOO_MANY, WrittenRow, wrong},
};

const FAMILIES: [Family; 3] = [Family::Hashes, Family::Transactions, Family::History];

/// The rows that a block adds to these tables.
pub fn rows_of(
    block: &DecidedBlock,
    outcomes: &[ExecutionResult],
    mut history: Vec<WrittenRow>,
) -> impl Iterator<Item = WrittenRow> {
    // A transaction may change an entry twice.
    history.sort_unstable();
    history.dedup();
    let height = block.header.height;
    let places = block.transactions.iter().zip(outcomes).zip(0_u32..).map(
        move |((transaction, outcome), position)| {
            (
                Family::Transactions,
                transaction.id.as_bytes().to_vec(),
                codec::encode(&(height, position, outcome)),
            )
        },
    );
    let hash = (Family::Hashes, block.hash.as_bytes().to_vec(), height_key(height).to_vec());
    [hash].into_iter().chain(places).chain(history)
}

/// The block that a row claims to be of.
fn height_of(family: Family, key: &[u8], value: &[u8]) -> Option<Height> {
    match family {
        Family::Hashes => decode_height(value),
        Family::Transactions => decode_place(value).ok().map(|(height, ..)| height),
        _ => decode_height(&key.last_chunk::<16>()?[..8]),
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    rows: u64,
    sums: [u64; 2],
}

impl Digest {
    pub fn short(secret: &Hash, key: &[u8]) -> u64 {
        let mut one = Self::default();
        one.add(secret, key, &[]);
        one.sums[0]
    }

    pub fn add(&mut self, secret: &Hash, key: &[u8], value: &[u8]) {
        let mut hasher = Sha256::new();
        [secret.as_bytes(), &key.len().to_be_bytes()[..], key, value]
            .into_iter()
            .for_each(|part| hasher.update(part));
        for (sum, part) in self.sums.iter_mut().zip(hasher.finish().as_chunks().0) {
            *sum = sum.wrapping_add(u64::from_be_bytes(*part));
        }
        self.rows += 1;
    }
}

/// The digests of the rows that the blocks so far lead to.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Digests {
    pub secret: Hash,
    tables: [Digest; FAMILIES.len()],
}

impl Digests {
    pub fn new() -> Self {
        let mut secret = [0; 32];
        rand_bytes(&mut secret).expect("the system has random numbers");
        Self { secret: Hash::from_bytes(secret), tables: Default::default() }
    }

    pub fn add(&mut self, (family, key, value): &WrittenRow) {
        let table = FAMILIES.iter().zip(&mut self.tables).filter(|(its, _)| *its == family);
        table.for_each(|(_, digest)| digest.add(&self.secret, key, value));
    }

    pub fn rows(&self, family: Family) -> u64 {
        FAMILIES
            .iter()
            .zip(&self.tables)
            .find(|(its, _)| **its == family)
            .map_or(0, |(_, digest)| digest.rows)
    }

    /// Whether the tables have exactly these rows: in `all`, or among those of the blocks up to
    /// `head`.
    pub fn agree(
        &self,
        rows: &Rows<'_>,
        head: Height,
        all: bool,
        options: &Options<'_>,
    ) -> Result<bool, VerifyError> {
        for (family, right) in FAMILIES.into_iter().zip(self.tables) {
            let mut found = Digest::default();
            let scanned = rows.scan(family, head, options, |key, value| {
                if all || height_of(family, key, value).is_some_and(|height| height <= head) {
                    found.add(&self.secret, key, value);
                }
                Ok(())
            });
            match scanned {
                Ok(_) if found == right => {}
                Ok(_) | Err(VerifyError::Bad(_)) => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }
}

pub fn look_up(
    rows: &Rows<'_>,
    height: Height,
    (family, key, right): &WrittenRow,
) -> Result<(), FirstBad> {
    match rows.get(*family, key, height)? {
        Some(found) if found == *right => Ok(()),
        Some(_) => Err(wrong(*family, height, key, NOT_RIGHT)),
        None => Err(wrong(*family, height, key, MISSING)),
    }
}

/// After each row was looked up: if a table has as many as the blocks lead to, it has no others.
pub fn check_nothing_more(
    rows: &Rows<'_>,
    digests: &Digests,
    head: Height,
    network_at: impl Fn(Height) -> Hash,
    options: &Options<'_>,
) -> Result<(), VerifyError> {
    let key_for = |family, value: &[u8]| match family {
        Family::Hashes => {
            let header = blocks::outline(rows.db, decode_height(value)?).ok()??.header;
            Some(header.hash(&network_at(header.height)))
        }
        _ => {
            let (height, position, _) = decode_place(value).ok()?;
            let bytes = blocks::transaction(rows.db, height, position).ok()??;
            Some(Transaction::parse(bytes, &network_at(height)).ok()?.id)
        }
    };
    for family in FAMILIES {
        let found = rows.scan(family, head, options, |_, _| Ok(()))?;
        let right = digests.rows(family);
        if found == right {
            continue;
        }
        if family != Family::History {
            rows.scan(family, head, options, |key, value| match key_for(family, value) {
                Some(right) if right.as_bytes() == key => Ok(()),
                _ => Err(wrong(family, head, key, TOO_MANY).into()),
            })?;
        }
        return Err(bad(
            head,
            format_args!("{}: {found} entries, the blocks lead to {right}", family.name()),
        )
        .into());
    }
    Ok(())
}

//! Compares the stored state with the recomputed one: it must have exactly the rows that the blocks
//! lead to.

use std::{collections::BTreeMap, iter::Peekable};

use minidlt_protocol::{
    block::Head,
    state::{self, Entry, StateUpdate, Table},
    types::Height,
};
use rocksdb::DBIterator;

use super::{
    super::schema::{Family, decode_height, seal},
    FirstBad, Options, VerifyError, bad,
    rows::{Rows, unreadable},
};

/// A row that a block writes.
pub type WrittenRow = (Family, Vec<u8>, Vec<u8>);

pub const NOT_RIGHT: &str = "is not what the blocks lead to";
pub const MISSING: &str = "is missing";
pub const TOO_MANY: &str = "is one too many";

pub fn wrong(family: Family, height: Height, key: &[u8], what: &str) -> FirstBad {
    bad(height, format_args!("{}: the entry under {} {what}", family.name(), hex::encode(key)))
}

/// The tables to which each block adds its rows after all earlier ones. So they are read once, in
/// order.
pub struct StoredState<'a>(BTreeMap<Family, Peekable<DBIterator<'a>>>);

impl<'a> StoredState<'a> {
    /// The rows of the blocks after this one, or all.
    pub fn new(rows: &'a Rows<'a>, after: Option<&Head>) -> Self {
        let tables = [Family::State(Table::Pages), Family::State(Table::Leaves), Family::Versions];
        let rest =
            |family| rows.after(family, after.map(|head| number_of(family, head))).peekable();
        Self(tables.map(|family| (family, rest(family))).into())
    }

    /// Checks that what a block writes is stored next. `may_lack` decides on each page that is not.
    pub fn compare(
        &mut self,
        height: Height,
        update: &StateUpdate,
        more: &[WrittenRow],
        mut may_lack: impl FnMut(&[u8]) -> bool,
    ) -> Result<(), FirstBad> {
        let state =
            update.entries.iter().map(|(table, key, value)| (Family::State(*table), key, value));
        let mut written: Vec<_> =
            state.chain(more.iter().map(|(family, key, value)| (*family, key, value))).collect();
        written.sort_unstable();
        for (family, key, right) in written {
            let Some(rows) = self.0.get_mut(&family) else { continue };
            let is_missing =
                rows.peek().is_none_or(|row| matches!(row, Ok((found, _)) if **found > **key));
            if family == Family::State(Table::Pages) && is_missing && may_lack(key) {
                continue;
            }
            match rows.next().transpose().map_err(|error| unreadable(height, family, &error))? {
                Some((found, value)) if *found == **key && *value == **right => {}
                Some((found, _)) if *found == **key => {
                    return Err(wrong(family, height, key, NOT_RIGHT));
                }
                Some((found, _)) if *found < **key => {
                    return Err(wrong(family, height, &found, TOO_MANY));
                }
                _ => return Err(wrong(family, height, key, MISSING)),
            }
        }
        Ok(())
    }

    /// Checks that no row of the blocks up to this one is left over.
    pub fn end_up_to(&mut self, head: &Head) -> Result<(), FirstBad> {
        self.0.iter_mut().try_for_each(|(family, rows)| match rows.peek() {
            Some(Ok((key, _)))
                if **key < number_of(*family, head).saturating_add(1).to_be_bytes()[..] =>
            {
                Err(wrong(*family, head.height, key, TOO_MANY))
            }
            _ => Ok(()),
        })
    }

    /// Checks that nothing more is stored than the blocks wrote.
    pub fn end(&mut self, head: Height) -> Result<(), FirstBad> {
        self.0.iter_mut().try_for_each(|(family, rows)| match rows.next() {
            None => Ok(()),
            Some(Ok((key, _))) => Err(wrong(*family, head, &key, TOO_MANY)),
            Some(Err(error)) => Err(unreadable(head, *family, &error)),
        })
    }
}

/// What the keys of a block's rows begin with.
fn number_of(family: Family, head: &Head) -> u64 {
    if family == Family::Versions { head.height.get() } else { head.state_version }
}

/// Compares the latest values of all keys. Later blocks replace them, so this is done at the end.
pub fn compare_current(
    rows: &Rows<'_>,
    expected: impl Iterator<Item = Result<Entry, VerifyError>>,
    head: Height,
    options: &Options<'_>,
) -> Result<(), VerifyError> {
    let family = Family::State(Table::Current);
    let mut expected = expected.peekable();
    // Of the wrong rows, that of the lowest version. One that no block wrote comes last.
    let mut first: Option<(u64, Vec<u8>, &str)> = None;
    let mut note = |key: &[u8], right: &[u8], what| {
        let version = state::version_of(key, right).unwrap_or(u64::MAX);
        if first.as_ref().is_none_or(|(lowest, ..)| version < *lowest) {
            first = Some((version, key.to_vec(), what));
        }
    };
    rows.scan(family, head, options, |key, value| {
        while let Some(row) = expected.next_if(|row| !matches!(row, Ok((ours, _)) if **ours > *key))
        {
            let (ours, right) = row?;
            if ours == key {
                if right != value {
                    note(key, &right, NOT_RIGHT);
                }
                return Ok(());
            }
            note(&ours, &right, MISSING);
        }
        note(key, &[], TOO_MANY);
        Ok(())
    })?;
    expected.try_for_each(|row| row.map(|(ours, right)| note(&ours, &right, MISSING)))?;
    first.map_or(Ok(()), |(version, key, what)| {
        Err(wrong(family, height_of(rows, version).unwrap_or(head), &key, what).into())
    })
}

/// The block that made a version of the state.
fn height_of(rows: &Rows<'_>, version: u64) -> Option<Height> {
    if version == 0 {
        return Some(Height::GENESIS);
    }
    let sealed = seal(&version);
    decode_height(
        &rows.all(Family::Versions).map_while(Result::ok).find(|(_, value)| **value == *sealed)?.0,
    )
}

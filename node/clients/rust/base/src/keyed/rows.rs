//! Checks the rows of a file before a node is asked, and keeps them so that the file need not be
//! read again.

use std::{fmt, iter, sync::Arc};

use minidlt_client_core::{load::InputRows, sheet::InputRow};
use minidlt_import::{Faults, Place, RecordError};

use super::sheet::Sheet;
use crate::error::ClientError;

/// Limit: most rows of a file with records that have a key. Each takes some 150 bytes of memory, to
/// find repeated keys.
const MAX_ROWS: usize = 10_000_000;
/// Limit: bytes of a file's rows that stay in memory during a load. A larger file is read again for
/// each stage.
const CACHED_BYTES: usize = 48 << 20;

#[derive(Default)]
pub(super) struct CheckedRows {
    count: usize,
    /// `None` if they are too large.
    cached: Option<Arc<Vec<InputRow>>>,
}

impl CheckedRows {
    /// Also returns the place of each row.
    pub fn read(sheet: &Sheet<'_>) -> Result<(Self, Vec<Place>), RecordError> {
        let mut places = Vec::new();
        let mut faults = Faults::default();
        let mut cached = Some(Vec::new());
        let mut bytes = 0;
        for row in sheet.read()? {
            match row {
                Ok((place, _)) if places.len() == MAX_ROWS => {
                    return Err(sheet.invalid(
                        place,
                        format!("there are more than {MAX_ROWS} records; split the file"),
                    ));
                }
                Ok((place, row)) => {
                    places.push(place);
                    bytes += size_of::<InputRow>() + row.bytes();
                    match &mut cached {
                        // A copy has no spare capacity.
                        Some(rows) if bytes <= CACHED_BYTES => rows.push(row.clone()),
                        _ => cached = None,
                    }
                }
                Err(RecordError::Invalid { place, what, .. }) => faults.add(place, what),
                Err(error) => return Err(error),
            }
        }
        faults.into_result(sheet.file.name())?;
        Ok((Self { count: places.len(), cached: cached.map(Arc::new) }, places))
    }

    /// All rows, from the first.
    pub fn all<'a>(&self, sheet: &'a Sheet<'_>) -> InputRows<'a, ClientError> {
        if let Some(rows) = self.cached.clone() {
            return Box::new((0..rows.len()).map(move |number| Ok(rows[number].clone())));
        }
        match sheet.read() {
            // The file may have grown.
            Ok(rows) => {
                Box::new(rows.take(self.count).map(|row| Ok(row.map_err(ClientError::from)?.1)))
            }
            Err(error) => Box::new(iter::once(Err(ClientError::from(error).into()))),
        }
    }
}

/// The contents may be private.
impl fmt::Debug for CheckedRows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} rows", self.count)
    }
}

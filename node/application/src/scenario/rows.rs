//! Turns sheets and inline values into records, as `submit` and `record set` do.

use std::path::{Path, PathBuf};

use minidlt_client_base::{
    ClientError, Notices,
    submission::input::{self, Input},
};
use minidlt_import::{Audience, Fields, Format, OWNER, Options, RecordError};
use serde_json::{Map, Value, json};

/// Limit: most rows of a sheet in a scenario, which are in memory.
const MAX_ROWS: usize = 100_000;

/// Fields whose values are still as they were written.
pub type Cells = Map<String, Value>;

pub enum RowSource {
    File(PathBuf),
    Inline(Vec<Cells>),
}

pub struct Rows {
    pub records: Vec<Value>,
    /// The options of the core's sheet that say which fields a row replaces.
    pub options: Value,
}

impl RowSource {
    pub fn read(&self, fields: &Fields) -> Result<Rows, String> {
        match self {
            Self::File(path) => import(path, fields)
                .map_err(|errors| errors.iter().take(1).map(ToString::to_string).collect()),
            Self::Inline(rows) => {
                let records = rows
                    .iter()
                    .map(|cells| assign(fields, json!({}), cells))
                    .collect::<Result<_, _>>()?;
                // A row must not remove a field just because another row has it.
                let is_column = |name: &&String| rows.iter().all(|row| row.contains_key(*name));
                if let Some((name, _)) =
                    rows.iter().flatten().find(|(name, cell)| *cell == "" && !is_column(name))
                {
                    return Err(format!(
                        "{name} is empty in one row and missing in another; give it in all, or use \
                         two steps"
                    ));
                }
                let names = rows.iter().take(1).flat_map(Map::keys).filter(is_column);
                let columns =
                    Value::from_iter(names.map(|name| json!({"path": path_of(name, fields)})));
                Ok(Rows { records, options: json!({"columns": columns}) })
            }
        }
    }
}

/// A dot leads into an object, unless it is part of a field's name.
pub fn path_of<'a>(name: &'a str, fields: &Fields) -> Vec<&'a str> {
    if fields.names().iter().any(|known| known == name) {
        vec![name]
    } else {
        name.split('.').collect()
    }
}

/// The record with these values.
pub fn assign(fields: &Fields, mut record: Value, cells: &Cells) -> Result<Value, String> {
    for (name, cell) in cells {
        if name == OWNER {
            record[OWNER] = cell.clone();
        } else {
            fields.assign_cells(&mut record, name, cell)?;
        }
    }
    Ok(record)
}

/// Fails with an error for each row that cannot be read.
pub fn import(path: &Path, fields: &Fields) -> Result<Rows, Vec<RecordError>> {
    let unclear = |what: &str| {
        vec![RecordError::Unclear { file: path.display().to_string(), what: what.into() }]
    };
    let format = path.extension().and_then(|extension| Format::of_extension(extension.to_str()?));
    let format =
        format.ok_or_else(|| unclear("its name must end in .csv, .xlsx, .ods, .json or .jsonl"))?;
    // Opening a pipe would wait without end.
    let file = match path.is_file().then(|| input::open(path, Some(format))) {
        Some(Ok(Input::File(file))) => file,
        Some(Err(ClientError::Record(error))) => return Err(vec![error]),
        _ => {
            return Err(unclear(
                "there is no such file; its path begins at the application's folder",
            ));
        }
    };
    let options = Options {
        schema: Some(fields.clone()),
        audience: Audience::Unchecked,
        ..Options::default()
    };
    let layout = file.look(&options, &Notices::default()).map_err(RecordError::into_each)?;
    let mut records = Vec::new();
    let mut errors = Vec::new();
    for record in file.records(&layout).map_err(|error| vec![error])?.take(MAX_ROWS + 1) {
        match record {
            Ok(record) => records.push(record.value),
            Err(error @ RecordError::Invalid { .. }) => errors.push(error),
            Err(error) => return Err(vec![error]),
        }
    }
    if !errors.is_empty() {
        return Err(errors);
    }
    if !(1..=MAX_ROWS).contains(&records.len()) {
        return Err(unclear(&format!("a scenario loads from 1 to {MAX_ROWS} records of a file")));
    }
    let columns = layout.columns().into_iter();
    let columns =
        columns.map(|column| json!({"path": column.path, "hasEmptyNulls": column.has_empty_nulls}));
    Ok(Rows { records, options: json!({"columns": Value::from_iter(columns)}) })
}

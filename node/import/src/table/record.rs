//! Turns the rows of one record into its value.

use std::slice;

use serde_json::{Map, Value};

use super::{Cell, TableRow, conversion::Column, currency, label, lines::has_item};
use crate::{Field, PartialRecord, Place, Record, RefusedCell, names::typed, note::shortened};

/// There is at least one row, and each has all its cells. `list` is the field for their lines.
pub fn record(columns: &[Column], list: Option<&Field>, rows: &[TableRow]) -> PartialRecord {
    let mut refused = Vec::new();
    let mut items = Vec::new();
    let mut item_lines = Vec::new();
    let mut value = object(columns, rows, None, &mut refused);
    for row in rows.iter().filter(|row| list.is_some() && has_item(columns, row)) {
        items.push(object(
            columns,
            slice::from_ref(row),
            Some((items.len(), &value)),
            &mut refused,
        ));
        item_lines.push(row.line);
    }
    if let Some(list) = list.filter(|list| list.is_required || !items.is_empty()) {
        value[&list.name] = items.into();
    }
    PartialRecord {
        record: Record { place: Place::Line(rows[0].line), value },
        refused,
        item_lines,
    }
}

/// The record without its lines or, if `item` has a position and the record, one of its lines.
fn object(
    columns: &[Column],
    rows: &[TableRow],
    item: Option<(usize, &Value)>,
    refused: &mut Vec<RefusedCell>,
) -> Value {
    let own = columns
        .iter()
        .enumerate()
        .filter(|(_, one)| one.is_read() && one.target.is_line == item.is_some());
    let mut refuse = |at: usize, row: &TableRow, is_conflict: bool, reason: String| {
        let mut path = columns[at].target.path.clone();
        path.splice(1..1, item.map(|(position, _)| position.to_string()));
        let column = path.join(".");
        let text = row.cells[at].text();
        let reason = shortened(reason);
        refused.push(RefusedCell { column, text, line: row.line, is_conflict, reason });
    };
    let mut members = Value::Object(Map::new());
    let mut nulls = Vec::new();
    let mut amounts = Vec::new();
    for (at, column) in own {
        let mut filled = rows.iter().filter(|row| row.cell(at).is_some());
        let first = filled.next().unwrap_or(&rows[0]);
        let path = column.target.own_path();
        if let Some(other) = filled.find(|other| !agree(column, &first.cells[at], &other.cells[at]))
        {
            let text = other.cells[at].text();
            let known = first.cells[at].text();
            let heading = &column.heading;
            let reason = format!(
                "{text:?} in column {heading:?} differs from {known:?} in line {}, which has the \
                 same key; correct one, or skip the column with --map {}",
                first.line,
                typed(&[format!("{heading}=")])
            );
            refuse(at, other, true, reason);
            continue;
        }
        match column.value(&first.cells[at]) {
            Ok(Some(value)) => {
                *path.iter().fold(&mut members, |object, name| &mut object[name]) = value;
                amounts.extend(column.unit().map(|unit| (at, unit)));
            }
            Ok(None) => nulls.extend(path.split_last().filter(|_| column.has_empty_nulls())),
            Err(reason) => refuse(at, first, false, reason),
        }
    }
    for (at, unit) in amounts {
        let found = currency::unit_in(unit, &members, item.map_or(&members, |(_, record)| record));
        let wrong = |row| Some((row, label::contradiction(row, at, found)?));
        let Some((row, sign)) = rows.iter().find_map(wrong) else { continue };
        let why = match found {
            Some(found) => {
                format!("its unit is {found:?}; correct the amount, its format or the currency")
            }
            None => {
                format!("the row has no {unit} to confirm that; add it, or remove the currency")
            }
        };
        refuse(
            at,
            row,
            true,
            format!("column {:?} has an amount in {sign:?}, but {why}", columns[at].heading),
        );
    }
    // An empty cell makes no object.
    for (name, within) in nulls {
        if let Some(object) =
            within.iter().try_fold(&mut members, |object, name| object.get_mut(name))
        {
            object[name] = Value::Null;
        }
    }
    members
}

/// Whether two cells have the same value, however it is written.
fn agree(column: &Column, one: &Cell, other: &Cell) -> bool {
    let value = |cell: &Cell| column.value(cell).map(|value| value.unwrap_or_default().to_string());
    let is_same =
        |one: String, other: String| one.trim_end_matches(".0") == other.trim_end_matches(".0");
    one == other || value(one).is_ok_and(|one| value(other).is_ok_and(|other| is_same(one, other)))
}

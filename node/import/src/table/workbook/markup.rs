//! What the XML of a workbook says about a sheet, and calamine does not tell.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use super::{
    Position, Refusal,
    archive::{Archive, Element},
};
use crate::table::label::Label;

#[derive(Debug, Default)]
pub struct Markup {
    /// From 0. A filter hides rows, too.
    pub hidden_rows: Vec<Range<u32>>,
    pub hidden_columns: Vec<Range<u32>>,
    /// Whether the program that wrote it leaves the formulas to be computed by the one that opens
    /// it.
    pub is_uncomputed: bool,
    pub is_by_libreoffice: bool,
    /// The ids of the number formats whose codes the file has.
    pub defined_formats: BTreeSet<u32>,
    /// Of OpenDocument: where a run of equal amounts begins, the column after it, and its label.
    labels: BTreeMap<Position, (u32, Label)>,
    /// Of OpenDocument: the rows that do not repeat the one above.
    written_rows: BTreeSet<u32>,
}

impl Markup {
    /// The hidden rows must be sorted.
    pub fn hides_row(&self, row: u32) -> bool {
        let after = self.hidden_rows.partition_point(|rows| rows.start <= row);
        self.hidden_rows[..after].last().is_some_and(|rows| rows.contains(&row))
    }

    pub fn hides_column(&self, column: u32) -> bool {
        self.hidden_columns.iter().any(|columns| columns.contains(&column))
    }

    pub fn label(&self, (row, column): Position) -> Option<&Label> {
        let row = *self.written_rows.range(..=row).next_back()?;
        let (_, (end, label)) = self.labels.range((row, 0)..=(row, column)).next_back()?;
        (column < *end).then_some(label)
    }

    /// Office Open XML is ISO/IEC 29500.
    pub fn of_xlsx(archive: &mut Archive<'_>, sheet: &str) -> Result<Self, Refusal> {
        let is_workbook = |relation: &Element<'_>| {
            relation.text("Type").is_some_and(|is| is.ends_with("/officeDocument"))
        };
        let workbook = related(archive, "", is_workbook)?;
        let mut markup = Self::default();
        let mut id = None;
        archive.visit(&workbook, |element| {
            if element.is("sheet") && element.text("name").as_deref() == Some(sheet) {
                id = element.text("id");
            } else if element.is("calcPr") {
                markup.is_uncomputed = element.flag("fullCalcOnLoad") == Some(true)
                    || element.flag("calcOnSave") == Some(false);
            } else if element.is("fileVersion") {
                markup.is_by_libreoffice = element.text("appName").as_deref() == Some("Calc");
            }
        })?;

        // A workbook needs no styles.
        let folder = &workbook[..workbook.rfind('/').map_or(0, |slash| slash + 1)];
        let _ = archive.visit(&format!("{folder}styles.xml"), |element| {
            if element.is("numFmt") {
                markup.defined_formats.extend(element.number::<u32>("numFmtId"));
            }
        });

        let part = related(archive, &workbook, |relation| relation.text("Id") == id)?;
        let mut line: u32 = 0;
        archive.visit(&part, |element| {
            let is_hidden =
                |size| element.flag("hidden") == Some(true) || element.number(size) == Some(0.0);
            if element.is("row") {
                line = element.number("r").unwrap_or(line.saturating_add(1));
                markup.hidden_rows.extend(is_hidden("ht").then(|| line.saturating_sub(1)..line));
            } else if element.is("col") && is_hidden("width") {
                let [first, last] =
                    ["min", "max"].map(|end| element.number::<u32>(end).unwrap_or_default());
                markup.hidden_columns.push(first.saturating_sub(1)..last);
            }
        })?;
        Ok(markup)
    }

    /// OpenDocument is ISO/IEC 26300.
    pub fn of_ods(archive: &mut Archive<'_>, sheet: &str) -> Result<Self, Refusal> {
        let mut markup = Self::default();
        let mut is_within = false;
        let mut rows = 0;
        let mut columns = 0;
        let mut cell: Position = (0, 0);
        archive.visit("content.xml", |element| {
            let pass = |count: &mut u32, repeated, hidden: &mut Vec<Range<u32>>| {
                let first = *count;
                *count = first.saturating_add(element.number(repeated).unwrap_or(1));
                hidden.extend(
                    element.text("visibility").filter(|is| is != "visible").map(|_| first..*count),
                );
            };
            if element.is("table") {
                is_within = element.text("name").as_deref() == Some(sheet);
            } else if is_within && element.is("table-row") {
                cell = (rows, 0);
                markup.written_rows.insert(rows);
                pass(&mut rows, "number-rows-repeated", &mut markup.hidden_rows);
            } else if is_within && element.is("table-column") {
                pass(&mut columns, "number-columns-repeated", &mut markup.hidden_columns);
            } else if is_within && (element.is("table-cell") || element.is("covered-table-cell")) {
                let end =
                    cell.1.saturating_add(element.number("number-columns-repeated").unwrap_or(1));
                markup.labels.extend(label_of(&element).map(|label| (cell, (end, label))));
                cell.1 = end;
            }
        })?;
        Ok(markup)
    }
}

fn label_of(cell: &Element<'_>) -> Option<Label> {
    if cell.text("value-type").as_deref() == Some("percentage") {
        return Some(Label::Percent);
    }
    cell.text("currency").map(Label::Currency)
}

/// The part to which a relation of the part `from` leads. The empty name stands for the whole
/// archive.
fn related(
    archive: &mut Archive<'_>,
    from: &str,
    is_wanted: impl Fn(&Element<'_>) -> bool,
) -> Result<String, Refusal> {
    let (folder, name) = from.split_at(from.rfind('/').map_or(0, |slash| slash + 1));
    let mut target = String::new();
    archive.visit(&format!("{folder}_rels/{name}.rels"), |relation| {
        if relation.is("Relationship") && is_wanted(&relation) {
            target = relation.text("Target").unwrap_or_default();
        }
    })?;
    Ok(if target.starts_with('/') { target } else { format!("{folder}{target}") })
}

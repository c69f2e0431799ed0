//! Counts for one trade, as text.

use std::{array, fmt};

use minidlt_sandbox::meter::Counts;

const COLUMNS: [&str; 7] = [
    "compared rows",
    "contents decoded",
    "bytes decoded",
    "state reads",
    "vault reads",
    "allocations",
    "bytes written",
];
/// Compilers and libraries change the allocations a little, and another genesis changes the shape
/// of the state's tree.
const TOLERANCE: f64 = 1.03;
/// The text has one decimal.
const PRECISION: f64 = 0.1;

#[derive(Default)]
pub struct Table(Vec<Row>);

struct Row {
    label: String,
    cells: [f64; COLUMNS.len()],
}

impl Table {
    pub fn parse(text: &str) -> Self {
        let row = |line: &str| {
            let cells: Vec<_> = line.split('|').map(str::trim).collect();
            Row {
                label: cells[0].into(),
                cells: array::from_fn(|at| cells[at + 1].parse().expect("a number")),
            }
        };
        Self(text.lines().skip(1).map(row).collect())
    }

    /// A stage without work gets no row.
    pub fn add(&mut self, label: String, counts: Counts, trades: usize) {
        let cells = [
            counts.compared_rows,
            counts.decoded_contents,
            counts.decoded_bytes,
            counts.state_reads,
            counts.vault_reads,
            counts.allocations,
            counts.written_bytes,
        ];
        let cells = cells.map(|count| count as f64 / trades as f64);
        if cells.iter().any(|cell| *cell >= PRECISION / 2.0) {
            self.0.push(Row { label, cells });
        }
    }

    pub fn add_total(&mut self, prefix: &str) {
        let rows = || self.0.iter().filter(|row| row.label.starts_with(prefix));
        let cells = array::from_fn(|at| rows().map(|row| row.cells[at]).sum());
        self.0.push(Row { label: format!("{prefix} total"), cells });
    }

    pub fn empty_columns(&self) -> Vec<&str> {
        let is_empty = |at: &usize| self.0.iter().all(|row| row.cells[*at] == 0.0);
        (0..COLUMNS.len()).filter(is_empty).map(|at| COLUMNS[at]).collect()
    }

    /// A row without bounds may do no work.
    pub fn excesses(&self, bounds: &Self) -> Vec<String> {
        let mut excesses = Vec::new();
        for Row { label, cells } in &self.0 {
            let allowed = bounds
                .0
                .iter()
                .find(|row| row.label == *label)
                .map(|row| row.cells)
                .unwrap_or_default();
            for (at, column) in COLUMNS.iter().enumerate() {
                if cells[at] > allowed[at] * TOLERANCE + PRECISION {
                    excesses.push(format!(
                        "{label}: {:.1} {column} instead of {}",
                        cells[at], allowed[at]
                    ));
                }
            }
        }
        excesses
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:<27} | {}", "for one trade", COLUMNS.join(" | "))?;
        for Row { label, cells } in &self.0 {
            write!(f, "{label:<27}")?;
            for (cell, column) in cells.iter().zip(COLUMNS) {
                write!(f, " | {cell:>width$.1}", width = column.len())?;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}

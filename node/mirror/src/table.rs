//! The name and columns of a table.

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Table {
    pub name: &'static str,
    /// With commas between them, in the order of a row's cells.
    pub columns: &'static str,
    /// So many of the first columns tell a row from all others.
    pub key: usize,
}

impl Table {
    pub const fn new(name: &'static str, key: usize, columns: &'static str) -> Self {
        Self { name, columns, key }
    }

    pub fn column_names(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.columns.split(", ")
    }
}

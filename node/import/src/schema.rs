//! What a record type's schema says about the columns of a table.

use std::ops::{Deref, DerefMut};

use minidlt_parse::schema;
pub use minidlt_parse::schema::{Field, Moment, Shape, Type, with_order};
use serde_json::Value;

/// The fields of a record type. Adds [`Self::assign`], which needs the reader of cells, to [`schema::Fields`].
#[derive(Debug, Clone, Default)]
pub struct Fields(schema::Fields);

impl Fields {
    pub fn of(schema: &Value) -> Self {
        Self(schema::Fields::of(schema))
    }
}

impl Deref for Fields {
    type Target = schema::Fields;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Fields {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

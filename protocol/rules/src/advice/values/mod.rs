//! Amounts and times that are written as text. Queries, reloads and SQL views compare them by
//! value, as defined here. The rules of blocks do not: for them, another spelling is another
//! content.

mod amount;
mod formats;

pub use minidlt_cel::{Declared, PYDANTIC_DECIMAL};

pub use self::{
    amount::{Amount, MAX_AMOUNT_BYTES},
    formats::{Format, Formats},
};

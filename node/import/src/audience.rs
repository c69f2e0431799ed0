//! Who gets the records of a file. An exported row that lists its holders reaches nobody else.

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Audience {
    /// All members.
    #[default]
    Public,
    /// These organisations, and the user's own.
    Holders(Vec<String>),
    /// The type has a key, so the client core decides for each row. Rows keep their marks.
    Keyed,
    /// The user has said that any export may be published, or nothing is submitted.
    Unchecked,
}

//! Who gets the records of a file. An exported row that lists its holders reaches nobody else.

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Audience {
    /// All members.
    #[default]
    Public,
    /// These organisations, and the user's own.
    Holders(Vec<String>),
    /// Their type decides, or the user has said that any export may be published.
    Unchecked,
}

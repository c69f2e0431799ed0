//! The API of a node.

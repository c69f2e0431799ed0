//! How a request reaches a node, and which nodes are trusted.

pub mod claims;
pub mod node;
pub mod tls;
pub mod url;
pub mod verdict;
pub mod waiting;

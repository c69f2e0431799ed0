//! A node's HTTP API, described once: each request, answer, kind of problem and limit. The server
//! and the Rust client use these types. `node/generate.sh` makes everything else from them:
//! `openapi.json`, the types and errors of Python and TypeScript, and the reference pages. Doc
//! comments of types and fields become their descriptions.
//!
//! What a transaction, a block or a proof holds is described by the protocol's own types.
//!
//! # Add a route
//!
//! 1. In the file of its resource here, write its types, and add an [`Endpoint`] to that file's
//!    `endpoints`.
//! 2. In `actors/api/src/routes`, write its handler, and name it in `handler` of `mod.rs`.
//! 3. Run `node/generate.sh`, and give each client a function that calls it.
//!
//! # Newer nodes
//!
//! A node refuses unknown members in a request. A client ignores them in an answer, because its node
//! may be newer. A type with a parameter, such as [`Blocks`], can be read with `serde_json::Value`
//! in its place, to pass on what a newer node says.

#![forbid(unsafe_code)]

mod admin;
mod archive;
mod blocks;
mod books;
mod completeness;
pub mod conditions;
mod contracts;
mod display_names;
mod endpoint;
mod events;
mod gaps;
mod history;
mod inbox;
mod inventory;
pub mod limits;
mod node;
mod problem;
mod problem_kind;
mod proposals;
mod query;
mod record_lists;
mod records;
mod registry;
mod sign_in;
mod statements;
pub mod step_verbs;
mod submission;
mod transactions;

pub use minidlt_protocol::view::{BlockView as Block, TransactionView as Transaction};

pub use self::{
    admin::*, archive::*, blocks::*, books::*, completeness::*, contracts::*, display_names::*,
    endpoint::*, events::*, gaps::*, history::*, inbox::*, inventory::*, node::*, problem::*,
    problem_kind::*, proposals::*, query::*, record_lists::*, records::*, registry::*, sign_in::*,
    statements::*, submission::*, transactions::*,
};

/// The description of the API that a node serves, which is generated from this crate.
pub const OPENAPI: &str = include_str!("../openapi.json");

/// All that a node serves under `/v1`.
pub fn endpoints() -> Vec<Endpoint> {
    let resources = [
        node::endpoints,
        inventory::endpoints,
        blocks::endpoints,
        events::endpoints,
        submission::endpoints,
        query::endpoints,
        transactions::endpoints,
        archive::endpoints,
        records::endpoints,
        record_lists::endpoints,
        gaps::endpoints,
        books::endpoints,
        statements::endpoints,
        proposals::endpoints,
        inbox::endpoints,
        registry::endpoints,
        display_names::endpoints,
        sign_in::endpoints,
        contracts::endpoints,
        admin::endpoints,
    ];
    resources.iter().flat_map(|of_resource| of_resource()).collect()
}

/// Defines a type with one value, which is this text. It tells the shapes of an answer apart.
macro_rules! tag {
    ($name:ident = $text:literal) => {
        #[derive(
            Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema,
        )]
        #[schemars(inline)]
        pub enum $name {
            #[default]
            #[serde(rename = $text)]
            Tag,
        }
    };
}
use tag;

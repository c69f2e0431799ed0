//! Private records with a key. The ledger knows each by a *tag*: a keyed hash of its key, under a secret of its holders.
//!
//! ```text
//! by the content  ─▶ tag, fixed fields, states, references, `needs`    each holder's peer, before it endorses
//! by the registry ─▶ a peer of each holder has signed, `needs` is met   a rule of blocks
//! by the state ────▶ the tag is free, or the revision is current        on execution
//! ```
//!
//! The secret is itself a private record, which nobody is shown. So it is registered only when each holder has it, and
//! reaches their other nodes as any content does.
//!
//! | module | holds |
//! |---|---|
//! | `table` | what the state has of them, and their execution |
//! | `needs` | the signatures that a content asks for, as others may see them |
//! | `holdings` | the records as a holder sees them, and its checks |

mod holdings;
mod needs;
mod table;

pub use self::{
    holdings::{Contents, Holdings, HoldingsError, check_held},
    needs::needs,
    table::{MAX_SCOPES, Scope, Standing, TagEntry, TagTable},
};

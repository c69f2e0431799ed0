//! Private records with a key. The ledger knows each by a *tag*: a keyed hash of its key, under a
//! secret of its holders.
//!
//! ```text
//! by the content  ─▶ tag, fixed fields, states, references, `needs`    each holder's peer, before it endorses
//! by the registry ─▶ a peer of each holder has signed, `needs` is met   a rule of blocks
//! by the state ────▶ the tag is free, or the revision is current        on execution
//! ```
//!
//! The secret is itself a private record, which nobody is shown. So it is registered only when each
//! holder has it, and reaches their other nodes as any content does.
//!
//! | module | holds |
//! |---|---|
//! | `secret` | how a tag is computed |
//! | `scope`, `table` | what the state has of them, and their execution |
//! | `endorsers` | the `needs` of a step, or of an act of an authority, that no holder can veto |
//! | `absence` | when execution lets a revision do without some of its holders |
//! | `needs` | the signatures that a content asks for, as others may see them |
//! | `contents`, `holdings` | the records that one organisation has |
//! | `parties` | who holds a revision, and what a new holder gets |
//! | `targets` | which records a private one may name |
//! | `kept_targets`, `bought` | the same for a keeper, and for the buyer of an asset |
//! | `check`, `revision`, `content_checks`, `move_checks` | what a holder checks before it endorses, and a keeper and its auditors again |
//! | `purge` | the same for a purge |

mod absence;
mod bought;
mod check;
mod content_checks;
mod contents;
mod endorsers;
mod holdings;
mod kept_targets;
mod move_checks;
mod needs;
mod parties;
mod purge;
mod revision;
mod scope;
mod secret;
mod table;
mod targets;

pub use self::{
    absence::adoption_row,
    check::CheckReport,
    holdings::{Contents, HeldRecord, Holdings, HoldingsError, Location, MAX_LOOKBACK, Occasion},
    needs::needs,
    purge::check_purge,
    secret::TagSecret,
    table::{MAX_SCOPES, Scope, Standing, TagEntry, TagTable},
};
pub(crate) use self::{
    endorsers::{is_renewal, needs_with_endorsers},
    holdings::{back_from, last_and_first},
    parties::{holders_after, privacy_of},
    targets::Referrer,
};

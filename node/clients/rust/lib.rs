//! A client for a minidlt network. [`Client`] is the usual way:
//!
//! ```no_run
#![doc = include_str!("examples/tour.rs")]
//! ```
//!
//! The modules do the rest of what the commands of `minidlt` do, and their errors name those
//! commands' flags. Nothing is printed: warnings go to [`Notices`], and long work reports to a
//! [`Progress`].
//!
//! Everything runs on one thread, in [`block_on`] or another runtime of `actix-rt`. Only the
//! records of a [`submission`] are read and signed on a thread of their own.
//!
//! # Stability
//!
//! Every released item in this documentation is stable, including those of [`protocol`] and
//! [`wire`]: later releases keep its name, signature and fields. A `#[non_exhaustive]` type may
//! grow. There are two exceptions:
//!
//! - Items marked `#[doc(hidden)]` are public only for minidlt's own crates. Any release may change
//!   or remove them.
//! - The feature `unstable-types` adds fields and variants to released types, and any release may
//!   add more. With it, end struct literals and patterns with `..`, and give matches a `_` arm.
//!
//! # Superseded items
//!
//! These items remain for existing programs. They are not marked `#[deprecated]`, because that
//! would break builds that deny warnings.
//!
//! | superseded | use instead |
//! |---|---|
//! | [`keyed::Sheet::survey`], [`keyed::Sheet::survey_with`] | [`keyed::Sheet::survey_by`] |
//! | [`keyed::Load::run`] | [`keyed::Load::send`] |
//! | [`keyed::Load::edits`] | [`keyed::Load::changes`] |
//! | [`keyed::Load::take_waiting`] | [`keyed::Load::take_changes`] |
//! | [`keyed::Request::edits`] | [`keyed::Request::held_edits`], then [`keyed::changes_with`] |
//! | [`keyed::Holders::judge`], [`keyed::held_privately`] | [`keyed::changes_with`] |
//! | [`keyed::Holders::sign`], [`signer::Signer::sign_edits`] | [`signer::Signer::sign_changes`] |
//! | [`keyed::step_all`] | [`keyed::step_all_with`] |
//! | [`keyed::walk`] | [`keyed::walk_with_gaps`] |
//! | [`keyed::payments`] | [`keyed::TypeCatalog::payments`] |
//! | [`keyed::payments_of`] | [`keyed::TypeCatalog::payments_of`] |
//! | [`proposals::Batch::propose`] | [`proposals::Batch::propose_changes`] |
//! | [`submission::look_through`] | [`submission::look_through_with`] |
//! | [`NodeClient::record_history`] | [`NodeClient::record_history_with_gaps`] |
//! | [`NodeClient::warn_of_lacking`] | [`NodeClient::records_with_gaps`] |
//!
//! The superseded `payments` and `payments_of` are correct only for records at the current version
//! of their types.

#[doc(inline)]
pub use {
    minidlt_archive as archive, minidlt_client_base::*, minidlt_export as export,
    minidlt_webhooks as webhooks,
};

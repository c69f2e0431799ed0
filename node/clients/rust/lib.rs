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
//! [`Client`], and what the README, the example above and the manual show, keep their names and
//! their meaning. Everything else may change in any release, including [`protocol`] and [`wire`].
//! Types may gain fields and variants, so end struct literals and patterns with `..`, and give
//! matches a `_` arm.

#[doc(inline)]
pub use {
    minidlt_archive as archive, minidlt_client_base::*, minidlt_export as export,
    minidlt_webhooks as webhooks,
};

//! The versions of the rules, and each difference between them.
//!
//! A block is judged and executed for ever by the version that it names. So code asks a version what
//! it has, as in `rules.has_books()`, and only this file knows which version brought that.
//! `integration/versions.py` refuses a comparison with a certain version elsewhere.
//!
//! `rules/src/registry/rules.rs` tells how another version comes in force.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A version of the rules by which all nodes judge a block and compute its results.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(transparent)]
#[schemars(inline, description = "")]
pub struct RulesVersion(u32);

impl RulesVersion {
    pub const FIRST: Self = Self(1);
    pub const SECOND: Self = Self(2);
    pub const THIRD: Self = Self(3);
    pub const FOURTH: Self = Self(4);
    pub const FIFTH: Self = Self(5);
    pub const SIXTH: Self = Self(6);
    pub const SEVENTH: Self = Self(7);

    /// The newest version that this program knows.
    pub const LATEST: Self = Self::SEVENTH;
    /// The version of the previous release. It is the oldest one that a network can run, and that a
    /// peer must know.
    pub const PREVIOUS: Self = Self(Self::LATEST.0 - 1);

    pub const fn new(version: u32) -> Self {
        Self(version)
    }

    pub const fn get(self) -> u32 {
        self.0
    }

    /// Whether this program can judge its blocks.
    pub fn is_known(self) -> bool {
        (Self::FIRST..=Self::LATEST).contains(&self)
    }

    /// Whether its blocks are only replayed. A ledger under it takes nothing but changes of the
    /// registry, until the members adopt a newer one.
    pub fn is_retired(self) -> bool {
        self < Self::PREVIOUS
    }

    /// Whether encodings leave it out, because the first release knew no versions.
    pub fn is_unnamed(&self) -> bool {
        *self == Self::FIRST
    }

    /// Returns the version that brought a difference, as in `first_with(Self::has_books)`.
    pub fn first_with(difference: fn(Self) -> bool) -> Self {
        let mut all = (Self::FIRST.0..=Self::LATEST.0).map(Self);
        all.find(|version| difference(*version)).unwrap_or(Self::LATEST)
    }

    /// Returns the version before the one that brought a difference.
    pub fn last_without(difference: fn(Self) -> bool) -> Self {
        Self(Self::first_with(difference).0 - 1)
    }

    /// The first release that knows this version: each new version of the rules comes with a new
    /// minor version.
    pub fn release(self) -> String {
        format!("0.{}.0", self.0)
    }
}

/// The version of a genesis or a block that names none.
impl Default for RulesVersion {
    fn default() -> Self {
        Self::FIRST
    }
}

impl fmt::Display for RulesVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Defines a method for each difference, which is true from this version on.
macro_rules! differences {
    (since $version:ident: $($(#[$doc:meta])+ $name:ident,)+) => {
        impl RulesVersion {
            $($(#[$doc])+ pub fn $name(self) -> bool {
                self >= Self::$version
            })+
        }
    };
}

differences! { since SECOND:
    /// Members may have Ed25519 and P-256 keys.
    has_all_key_kinds,
    /// A user may replace their own key.
    lets_users_replace_keys,
    /// There are private records.
    has_private_records,
    /// A new CA must be a certificate that is marked as a CA.
    checks_cas,
    /// Large bounds in schemas are exact.
    has_exact_bounds,
    /// A transaction may have 256 endorsements instead of 64.
    has_more_endorsements,
    /// A policy is refused if it needs more endorsements than a transaction can have.
    limits_policies_to_endorsements,
    /// A policy that nothing uses blocks no change and no recovery.
    ignores_unused_policies,
    /// A record type's policy blocks no recovery genesis.
    recovers_despite_type_policies,
    /// The limits of an organisation block no change of a member that it has already.
    limits_only_new_members,
    /// Revoked members do not count towards the network's limits.
    frees_network_limits_on_revocation,
    /// Stopped contracts do not count towards the network's limits.
    frees_limits_of_stopped_contracts,
    /// An organisation that often replaces its validators' keys needs the consent of others.
    limits_key_replacements,
    /// Changes of the registry count towards the cost of a block.
    charges_for_changes,
    /// The state names the version.
    is_in_state,
}

differences! { since THIRD:
    /// Records can have a key. Types can have indexes and tallies, and stand in a genesis.
    has_keyed_records,
    /// The policy of a private record's type may look into the record.
    has_private_signers_by_content,
    /// A transaction may live for 90 days instead of one.
    has_long_lifetimes,
    /// Users may have roles of the network's own, and a policy may have `count`.
    has_own_roles,
    /// Public records may have documents.
    has_documents,
    /// A contract may import `keyed_record`.
    lets_contracts_read_keyed_records,
    /// Schemas may have references, formats and look-aheads.
    has_extended_schemas,
    /// A recovery genesis cannot begin a new chain.
    continues_chain_on_recovery,
    /// A node may prune its state. The previous release reports a ledger as damaged if it is
    /// pruned under earlier versions.
    allows_pruning,
}

differences! { since FOURTH:
    /// Consent covers a step's documents and the parties of earlier steps.
    has_consent_to_steps,
    /// A bare key cannot come to name another record after it was signed.
    binds_bare_keys,
    /// A step can require documents.
    has_step_documents,
    /// Compiling a new schema has a limit of looks, and is a rule of blocks.
    meters_schema_compiling,
    /// Long text and nested `fixed` fields count towards the cost of a block.
    charges_for_text,
    /// A failed result holds a code and values instead of English.
    has_coded_failures,
    /// There are private types, with readers and changing holders, and batches.
    has_private_types,
    /// A revision needs no endorsement by a holder that was removed.
    excuses_removed_holders,
    /// Types and steps can have checks.
    has_checks,
    /// A step is checked only in its own fields, so a record that no longer fits its schema can
    /// take it.
    lets_unfit_records_step,
    /// Records can move balances in books.
    has_books,
    /// A contract may import `balance`.
    lets_contracts_read_balances,
    /// Organisations join and move by a signed request, and may have a host. Certificates can be
    /// revoked.
    has_join_requests,
    /// A user may submit at each node that serves their organisation.
    opens_own_nodes_to_users,
    /// A node may have no address.
    has_nodes_without_address,
    /// A CA need not be self-signed.
    has_intermediate_cas,
    /// Suspended members count when deciding whether a policy can be met.
    counts_suspended_members,
    /// A user's suspension may name an old revision.
    suspends_despite_later_revisions,
    /// A removed organisation keeps a list of its last users, who may still read.
    remembers_last_users,
    /// A signature can be withdrawn until its transaction is committed.
    has_withdrawals,
}

differences! { since FIFTH:
    /// A record lives under the version of its type that was signed.
    has_type_versions,
    /// The parties of a record sign its terms, and an issuer consents to what it has issued.
    has_signers_by_terms,
    /// A book's issuer must be a person, and cannot be added later.
    restricts_issuers,
    /// A book may have an authority, value dates and closings, a move may have options, and one
    /// transaction can set several definitions.
    has_book_options,
    /// An amendment that moves more passes all checks.
    checks_raised_amounts,
    /// A content that fits its schema as a whole is not checked field by field. The two ways can
    /// disagree on numbers above 2^53.
    accepts_whole_fit,
    /// A check may have `always`.
    has_always_checks,
    /// A check may call `addMonths`.
    has_add_months,
    /// A new check must not be ambiguous.
    refuses_ambiguous_checks,
    /// The checks of a private record see a cancellation in its own transaction.
    shows_cancellations_to_checks,
    /// A move from an account to itself needs cover.
    self_transfer_needs_cover,
    /// Cover respects limits and freezes, and an overdrawn account can be repaid in parts.
    has_cover_with_controls,
    /// A step in a private book needs only the peers of the keeper and of those who must sign.
    has_absent_holders,
    /// A keeper repeats the holders' check when it decides, and its decision names a recent block.
    keeper_rechecks,
    /// Behind a long history, a private record's references are looked for in its first revision.
    finds_references_in_first_revision,
    /// A decision cannot issue an asset that an earlier transaction of it has used up.
    refuses_circular_assets,
    /// A keeper may mark accounts that it lacks, and restate them.
    has_restatements,
    /// A submitter can withdraw a colleague's offer.
    lets_colleagues_withdraw,
    /// A share needs the signature of a node that serves its author.
    has_countersigned_shares,
    /// A CA can also approve an admin with RSA-PSS, P-521, Ed25519, or RSA of up to 8,192 bits.
    has_more_ca_keys,
    /// A purge binds only those who signed it, and its policy replaces only admins who have
    /// accepted that.
    purge_binds_only_signers,
    /// A new admin, and a move to a host, revoke the admins' earlier certificates.
    revokes_replaced_admins,
    /// A request whose two recovery keys are equal replaces a lost one.
    replaces_recovery_keys,
}

differences! { since SIXTH:
    /// An upgrade must meet the new version's approvals and `fixed` fields. It can add an accepted
    /// holder.
    has_strict_upgrades,
    /// A later link pins the version of its target, even if no check reads that.
    pins_later_links,
    /// A change of a private type cannot make clients fill in a holder, or more of another private
    /// record.
    restricts_filled_fields,
    /// A type with moves keeps the `type` and `format` of its key's fields.
    keeps_key_formats,
    /// In a version from before a type became private, the fields of steps name no holders.
    keeps_holders_out_of_steps,
    /// The state and the fields of steps have room of their own in a record.
    has_room_for_steps,
    /// A line cannot name another account or asset than its record.
    refuses_line_overrides,
    /// A change of types, and a request to join, can accept added holders and readers.
    accepts_holders_with_changes,
    /// In a type without moves, a public edit that names no version keeps its record's.
    keeps_versions_of_unversioned_edits,
    /// The order of a type's fields makes no version.
    ignores_field_order,
    /// Revoked nodes and users do not use up an organisation's limit.
    frees_own_limits_on_revocation,
    /// A book can name its `unit`.
    has_units,
}

differences! { since SEVENTH:
    /// New text with `format: decimal` must be a decimal number.
    checks_decimals,
}

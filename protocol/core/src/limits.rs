//! Limits that all nodes of a network must share. A transaction, block or message beyond one of
//! them is refused.
//!
//! The compiler checks how they relate.

pub mod contracts;

use crate::{codec, types::RulesVersion};

/// Largest frame between nodes, and so largest message. A larger one ends the session before it is
/// read.
pub const MAX_FRAME_BYTES: usize = 16 << 20;
/// Largest transaction with one record, a change or a call, in encoded bytes. A contract's module
/// comes on top.
pub const MAX_TRANSACTION_BYTES: usize = 64 << 10;
/// Largest transaction of any other kind, such as one with several records, in encoded bytes.
pub const MAX_BULK_TRANSACTION_BYTES: usize = 1 << 20;
/// Most records in one transaction.
pub const MAX_RECORDS: usize = 10_000;
/// Most endorsements of one transaction, each endorser once. In version 1 of the rules:
/// [`FIRST_MAX_ENDORSEMENTS`].
pub const MAX_ENDORSEMENTS: usize = 256;
/// The same in the first version of the rules.
const FIRST_MAX_ENDORSEMENTS: usize = 64;
/// Most transactions in one message that requests endorsements or private records, and most
/// verdicts in one that answers. More go with the next message.
pub const MAX_PROPOSED: usize = 256;
/// Most bytes of transactions in one message that requests endorsements.
pub const MAX_PROPOSED_BYTES: usize = 2 << 20;
/// Most organisations that hold a private record. Each of them endorses it.
pub const MAX_HOLDERS: usize = 32;
/// Most private records of one batch.
pub const MAX_BATCH_RECORDS: usize = 1_000;
/// Most attachments of a private record, and most documents of a transaction.
pub const MAX_ATTACHMENTS: usize = 64;
/// Largest document that a transaction may name, in bytes. Nodes take less: see
/// `limits.private.attachment_bytes`.
pub const MAX_DOCUMENT_BYTES: u64 = 1 << 30;
/// Most bytes of the name of an attachment.
pub const MAX_ATTACHMENT_NAME_BYTES: usize = 255;
/// Most bytes of the reason why an endorsement was refused.
pub const MAX_REFUSAL_BYTES: usize = 512;
/// Most bytes of all transactions of a block together.
pub const MAX_BLOCK_BYTES: usize = 4 << 20;
/// Most transactions in a block, and in a message.
pub const MAX_BLOCK_TRANSACTIONS: usize = 10_000;
/// Most bytes that header, certificate and framing add to a block.
pub const BLOCK_OVERHEAD_BYTES: usize = 1 << 20;
/// Most transactions in a node's mempool; `limits.mempool` can lower it. One organisation may take
/// three quarters of what the others leave free, and a user three quarters of what the rest of the
/// organisation leaves of that, but no more than `MEMPOOL_USER_SHARE` allows. Beyond it: 429.
pub const MEMPOOL_TRANSACTIONS: usize = 100_000;
/// Most bytes of transactions in a node's mempool, shared in the same way.
pub const MEMPOOL_BYTES: usize = 256 << 20;
/// One user may fill this fraction of the mempool, by count and by bytes: 4 means a quarter.
pub const MEMPOOL_USER_SHARE: usize = 4;
/// Largest difference between the time of a message or transaction and the receiver's clock, in
/// milliseconds.
pub const CLOCK_WINDOW_MILLIS: u64 = 30_000;
/// Longest time from `created` to `expires` of a transaction in versions 1 and 2 of the rules, in
/// milliseconds: one day.
pub const MAX_LIFETIME_MILLIS: u64 = 24 * 3_600_000;
/// The same from version 3 on: 90 days.
pub const LONGEST_LIFETIME_MILLIS: u64 = 90 * MAX_LIFETIME_MILLIS;
/// From version 3 on, the lifetime of what waits for people, unless its author gives another: 14
/// days.
pub const PROPOSAL_LIFETIME_MILLIS: u64 = 14 * MAX_LIFETIME_MILLIS;
/// Most organisations, most nodes and most users, each. From version 2 of the rules on, revoked
/// ones do not count.
pub const MAX_MEMBERS: usize = 10_000;
/// Most users of one organisation, so that it cannot use up the members that a network may have.
/// Before version 6 of the rules, revoked ones count. A genesis may have more.
pub const MAX_USERS_PER_ORGANISATION: usize = 2_500;
/// The same for nodes.
pub const MAX_NODES_PER_ORGANISATION: usize = 250;
/// Most gateways of a user. Each user's entry lists them, and a recovery genesis holds all users in
/// one file.
pub const MAX_GATEWAYS: usize = 100;
/// Most roles of the network's own that one user has.
pub const MAX_OWN_ROLES: usize = 16;
/// Most bytes of the name of such a role.
pub const MAX_ROLE_BYTES: usize = 32;
/// Most validators of a network.
pub const MAX_VALIDATORS: usize = 100;
/// Most policies of a network.
pub const MAX_POLICIES: usize = 1_000;
/// Most record types of a network.
pub const MAX_RECORD_TYPES: usize = 1_000;
/// Most parts of a policy that take the organisation from a field of the record.
pub const MAX_NAMED_PARTS: usize = 16;
/// Most parts of a policy, also of one in a contract or call. A block may hold thousands of
/// transactions that are checked against the same policy. Each person that `count` asks for is a
/// part.
pub const MAX_POLICY_PARTS: usize = 100;
/// Deepest nesting of a policy. A single leaf has depth 1.
pub const MAX_POLICY_DEPTH: usize = 8;
/// Most pieces of evidence against one validator in the state. The first ones are kept.
pub const MAX_EVIDENCE_PER_VALIDATOR: usize = 16;
/// Most networks before this one, each continued by a recovery genesis.
pub const MAX_PREDECESSORS: usize = 6;
/// Most bytes of a genesis, as a file and encoded.
pub const MAX_GENESIS_BYTES: usize = 16 << 20;

/// Most endorsements of one transaction by these rules.
pub fn max_endorsements(rules: RulesVersion) -> usize {
    if rules.has_more_endorsements() { MAX_ENDORSEMENTS } else { FIRST_MAX_ENDORSEMENTS }
}

/// Longest time from `created` to `expires` of a transaction by these rules, in milliseconds.
pub fn max_lifetime_millis(rules: RulesVersion) -> u64 {
    if rules.has_long_lifetimes() { LONGEST_LIFETIME_MILLIS } else { MAX_LIFETIME_MILLIS }
}

const _: () = {
    assert!(MAX_TRANSACTION_BYTES <= MAX_BULK_TRANSACTION_BYTES);
    assert!(MAX_BULK_TRANSACTION_BYTES <= MAX_BLOCK_BYTES, "any transaction fits a block");
    assert!(
        MAX_BULK_TRANSACTION_BYTES <= MAX_PROPOSED_BYTES,
        "any transaction can be proposed for endorsement"
    );
    assert!(MAX_HOLDERS < MAX_ENDORSEMENTS);
    assert!(MAX_BLOCK_BYTES + BLOCK_OVERHEAD_BYTES < MAX_FRAME_BYTES, "any block fits a frame");
    assert!(
        MAX_BLOCK_TRANSACTIONS * 40 < BLOCK_OVERHEAD_BYTES,
        "a compact proposal is overhead-sized"
    );
    assert!(MEMPOOL_BYTES / MEMPOOL_USER_SHARE >= MAX_BULK_TRANSACTION_BYTES);
    assert!(
        2 * MAX_POLICY_DEPTH < codec::MAX_DEPTH,
        "any policy, a map and a list a level, can be decoded"
    );
    assert!(
        2 * (MAX_PREDECESSORS + MAX_POLICY_DEPTH + 1) < codec::MAX_DEPTH,
        "so can those of any network before one"
    );
    assert!(CLOCK_WINDOW_MILLIS < MAX_LIFETIME_MILLIS);
};

/** What the methods of `Ledger` can be told. */

import type { Member } from "./encoding/transaction.js";
import type { Attachable } from "./platform.js";
import type { Condition } from "./queries/search.js";
import type { SubmitAllOptions } from "./submissions/bulk.js";
import type { KeepOptions } from "./submissions/submission.js";
import type { Names } from "./support/option-names.js";

export interface LedgerOptions {
  /** Only for `Ledger.open`: opens encrypted keys, as for `readUser`. */
  readonly passphrase?: string | undefined;
  /** How long to try if no node answers. Default: a minute. */
  readonly patienceMs?: number;
  /** A transaction that is not committed within this time never will be. Default: an hour. */
  readonly lifetimeMs?: number;
  /** All reads accept an answer that is incomplete or may be out of date. Default: that is an error. */
  readonly partial?: boolean;
}

export const LEDGER_OPTIONS: Names<Omit<LedgerOptions, "passphrase">> = {
  patienceMs: true,
  lifetimeMs: true,
  partial: true,
};

export interface SubmitOptions extends EndorseOptions {
  /** The name of the record's type. */
  readonly recordType?: string;
  /**
   * Only these organisations and the user's own get the record. Everybody sees that there is one.
   *
   * Web pages cannot see the certificates of nodes. They believe a node to which organisation it belongs.
   */
  readonly privateTo?: readonly string[];
  /** Files that belong to the record: in Node.js also their paths. Without `privateTo`, all members get them, for ever. */
  readonly attachments?: readonly Attachable[];
  /** After this time, all holders destroy a private record. */
  readonly keepForMs?: number;
  /** The record is meant for all members. Without this or `privateTo`, it is refused where private records are in use. */
  readonly publicOnly?: boolean;
}

export const SUBMIT_OPTIONS: Names<SubmitOptions> = {
  recordType: true,
  privateTo: true,
  attachments: true,
  keepForMs: true,
  publicOnly: true,
  endorsers: true,
  beforeSending: true,
};

export interface RecordDraftOptions extends Omit<SubmitOptions, "beforeSending"> {
  /** How long it can be endorsed, at most 90 days. Default: `proposalLifetimeMs`. At most half of `keepForMs`. */
  readonly lifetimeMs?: number;
}

export const RECORD_DRAFT_OPTIONS: Names<RecordDraftOptions> = {
  recordType: true,
  privateTo: true,
  attachments: true,
  keepForMs: true,
  publicOnly: true,
  endorsers: true,
  lifetimeMs: true,
};

export const SUBMIT_ALL_OPTIONS: Names<SubmitAllOptions> = {
  recordType: true,
  publicOnly: true,
  onRefused: true,
  beforeSending: true,
  signal: true,
};

export interface EndorseOptions extends KeepOptions {
  /** Other users whose consent a policy asks for. */
  readonly endorsers?: readonly Member[];
}

export const ENDORSE_OPTIONS: Names<EndorseOptions> = { endorsers: true, beforeSending: true };

export interface RecordsOptions {
  /** The private records that exactly these organisations and the user's own hold, in place of the public ones. */
  readonly privateTo?: readonly string[];
}

export interface TableOptions extends RecordsOptions {
  /** Read and change no private record. What is written is meant to be public. */
  readonly publicOnly?: boolean;
}

export interface FollowOptions {
  /** The first block. Without it, only new ones come. */
  readonly start?: number;
  /** Ends the stream with an error. To end it at a block, leave the loop. */
  readonly signal?: AbortSignal;
}

export const FOLLOW_OPTIONS: Names<FollowOptions> = { start: true, signal: true };

export interface BlocksOptions extends FollowOptions {
  /** The hash of the block before `start`, if you have stored it. Throws `ChainReplaced` if the chain has another one. */
  readonly previous?: string;
  /**
   * Go on if the organisation's nodes have lost a private record. Its transaction comes without it, and has `isLost`.
   * Default: end with an error.
   */
  readonly withoutLost?: boolean;
  /** Each block still comes, but only with the transactions that have a record of this type, and shares and purges. */
  readonly recordType?: string;
  /** The same for a record that meets all conditions. Private ones that the node does not show pass by their type. */
  readonly where?: readonly Condition[];
}

export const BLOCKS_OPTIONS: Names<BlocksOptions> = {
  ...FOLLOW_OPTIONS,
  previous: true,
  withoutLost: true,
  recordType: true,
  where: true,
};

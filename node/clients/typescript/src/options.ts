/** What the methods of `Ledger` can be told. */

import type { Member } from "./encoding/transaction.js";
import type { Attachable } from "./platform.js";
import type { Submission } from "./submissions/submission.js";

/** The names of all options of a kind. It does not compile if one is missing. */
type Names<Options> = Readonly<Record<keyof Options, true>>;

/**
 * Returns options if all of them exist. A misspelt one must not be left out: without `privateTo`, everybody gets the
 * record.
 */
export function known<Options extends object>(options: Options, names: Names<Options>): Options {
  const expected = Object.keys(names).join(", ");
  if (typeof options !== "object" || Array.isArray(options)) {
    throw new TypeError(`an object with options is expected, which may have: ${expected}`);
  }
  const unknown = Object.keys(options).filter((name) => !Object.hasOwn(names, name));
  if (unknown.length > 0) throw new TypeError(`unknown option ${unknown.join(", ")}; there are: ${expected}`);
  return options;
}

export interface LedgerOptions {
  /** How long to try if no node answers. Default: a minute. */
  readonly patienceMs?: number;
  /** A transaction that is not committed within this time never will be. Default: an hour. */
  readonly lifetimeMs?: number;
}

export const LEDGER_OPTIONS: Names<LedgerOptions> = { patienceMs: true, lifetimeMs: true };

export interface KeepOptions {
  /**
   * Gets what was signed before it is sent for the first time, and is waited for. If it throws, none of that is sent.
   *
   * Store the `kept` of each submission, and `Ledger.resume` goes on with it after your program has ended. What it did not
   * get was never sent, and is not among the `submissions` of an error.
   */
  readonly beforeSending?: (submissions: readonly Submission[]) => Promise<void> | void;
}

export interface SubmitOptions extends KeepOptions {
  /** The name of the record's type. */
  readonly recordType?: string;
  /**
   * Only these organisations and the user's own get the record. Everybody sees that there is one.
   *
   * Web pages cannot see the certificates of nodes. They believe a node to which organisation it belongs.
   */
  readonly privateTo?: readonly string[];
  /** Files that belong to a private record: in Node.js also their paths. */
  readonly attachments?: readonly Attachable[];
  /** After this time, all holders destroy a private record. */
  readonly keepForMs?: number;
}

export const SUBMIT_OPTIONS: Names<SubmitOptions> = {
  recordType: true,
  privateTo: true,
  attachments: true,
  keepForMs: true,
  beforeSending: true,
};

export interface SubmitAllOptions extends KeepOptions {
  /** The name of the records' type. */
  readonly recordType?: string;
  /**
   * Gets each record that was not committed, and the reason. Only after `Unreachable` it may still be: wait for the
   * `submissions` of the reason. Without it, no more records are taken after the first of these. The error, which has this
   * `record`, is thrown when everything sent before is committed.
   */
  readonly onRefused?: (record: unknown, reason: Error) => void;
  readonly signal?: AbortSignal;
}

export const SUBMIT_ALL_OPTIONS: Names<SubmitAllOptions> = {
  recordType: true,
  onRefused: true,
  beforeSending: true,
  signal: true,
};

export interface EndorseOptions extends KeepOptions {
  /** Other users whose consent a policy asks for. */
  readonly endorsers?: readonly Member[];
}

export const ENDORSE_OPTIONS: Names<EndorseOptions> = { endorsers: true, beforeSending: true };

/** What a record must hold, such as `["price", "ge", 27]`. */
export type Condition = readonly [
  field: string,
  test: "eq" | "ge" | "gt" | "le" | "lt",
  value: string | number | bigint | boolean | null,
];

/** Which transactions to find. All must hold. */
export interface Search {
  /** One record of the transaction must meet all conditions. */
  readonly where?: readonly Condition[];
  /** Such as `trader@Org01`. */
  readonly author?: string;
  readonly organisation?: string;
  /** Such as `record`, `change` or `enrol_user`. */
  readonly operation?: string;
  readonly recordType?: string;
  readonly contract?: string;
  /** The first and the last block. */
  readonly from?: number;
  readonly to?: number;
  /** The earliest and the latest time of the block. */
  readonly since?: Date;
  readonly until?: Date;
  /** Begin with the newest. */
  readonly newest?: boolean;
}

export const SEARCH: Names<Search> = {
  where: true,
  author: true,
  organisation: true,
  operation: true,
  recordType: true,
  contract: true,
  from: true,
  to: true,
  since: true,
  until: true,
  newest: true,
};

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
}

export const BLOCKS_OPTIONS: Names<BlocksOptions> = { ...FOLLOW_OPTIONS, previous: true, withoutLost: true };

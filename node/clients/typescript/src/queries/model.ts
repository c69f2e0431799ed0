/** What the ledger holds, as the API tells it. */

import type * as api from "../api.js";
import type { Identity } from "../encoding/identity.js";
import { writeNonceAsText } from "../encoding/json.js";
import type { Attachment } from "../encoding/private-content.js";
import { editsIn, privateRecordsIn, privateViewsOf } from "../encoding/rows.js";
import { LedgerError } from "../errors.js";
import type { Names } from "../support/option-names.js";

const OPERATIONS: Names<api.SignedOperation> = {
  batch: true,
  change: true,
  contract: true,
  custody: true,
  decide: true,
  evidence: true,
  invoke: true,
  private: true,
  record: true,
  revise: true,
  withdraw: true,
};

/** A transaction on the ledger, or one that waits for a block. */
export interface Transaction {
  readonly id: string;
  readonly author: Identity;
  /** What it does, by the name of the operation, such as `{ record: { contents: […] } }`. */
  readonly operation: api.SignedOperation;
  /**
   * Its records, also a private one that this user may see. If it was destroyed, there is none. Of a type with a key, the new
   * contents, unless it failed: an amendment is among them, and a cancellation is not. Throws for an operation of a later
   * release, which may have records.
   */
  readonly records: readonly unknown[];
  /** The revisions that it made, and whether they are superseded. Blocks do not tell; searches, of those that match. */
  readonly revisions: readonly api.RevisionStatus[];
  /** Whether a private record is missing that this user may see. `Ledger.private` has it if it is found again. */
  readonly isLost: boolean;
  /** The block that it is in, or `undefined` while it waits for one. */
  readonly height: number | undefined;
  /** What came of it. In blocks, this is left out of records without a key, which cannot fail. */
  readonly result: api.Result | undefined;
  /** All that the API says of it. */
  readonly json: api.Transaction;
}

/** What becomes of a transaction. */
export type Outcome = api.Committed | api.Pending | api.Dumped | api.Rejected;

/** A transaction that was found, and its place. */
export interface Found {
  readonly height: number;
  readonly position: number;
  /** The time of the block. */
  readonly created: Date;
  readonly result: api.Result;
  readonly transaction: Transaction;
  /** Which of its records meet the conditions, from 0. */
  readonly matches: readonly number[];
  /** Of `revise` and `batch`: which of its rows meet them, also cancellations. `transaction.revisions` has one for each. */
  readonly edits: readonly number[];
}

/** A block of the chain. */
export interface Block {
  readonly height: number;
  readonly hash: string;
  readonly created: Date;
  readonly transactions: readonly Transaction[];
  /** The recovery of the network after which this block is the first. */
  readonly recovery?: api.Recovery;
  /** All that the API says of it. */
  readonly json: api.Block | api.GenesisBlock;
}

/** An event that a contract emitted. */
export interface ContractEvent {
  readonly height: number;
  readonly transaction: string;
  readonly position: number;
  readonly author: Identity;
  readonly name: string;
  readonly data: string;
}

/** The content of a private record, which only members of its holders see. */
export interface PrivateRecord {
  readonly id: string;
  readonly record: Readonly<Record<string, unknown>>;
  readonly holders: readonly string[];
  readonly attachments: readonly Attachment[];
  /** All that the API says of it. */
  readonly json: api.PrivateContent;
}

/** The entries of the ledger, by the names under which the API lists them. */
export interface Kinds {
  users: { listed: api.User; entry: api.UserAtHeight };
  nodes: { listed: api.Node; entry: api.NodeAtHeight };
  organisations: { listed: api.Organisation; entry: api.OrganisationAtHeight };
  policies: { listed: api.PolicyEntry; entry: api.PolicyAtHeight };
  "record-types": { listed: api.ListedRecordType; entry: api.RecordTypeAtHeight };
  contracts: { listed: api.Contract; entry: api.ContractAtHeight };
  books: { listed: api.Books["books"][number]; entry: api.BookAtHeight };
}

interface Place {
  readonly height: number;
  readonly result?: api.Result;
  readonly revisions?: readonly api.RevisionStatus[];
}

export function transactionOf(json: api.Transaction, place?: Place): Transaction {
  const { id, author, operation } = json;
  writeNonceAsText(json);
  const [height, result, revisions] = [place?.height, place?.result ?? json.result, place?.revisions ?? []];
  const records = result?.status === "failed" ? [] : rowsOf(json).flat();
  const transaction = { id, author, operation, records, revisions, isLost: lacksContent(json), height, result, json };
  const unknown = Object.keys(operation).find((name) => !Object.hasOwn(OPERATIONS, name));
  if (unknown === undefined || result?.status === "failed") return transaction;
  // Programs that read no records can continue.
  return {
    ...transaction,
    get records(): never {
      throw new LedgerError(`transaction ${id} has the unknown operation "${unknown}"; upgrade this library`);
    },
  };
}

export function blockOf(json: api.Block | api.GenesisBlock): Block {
  const { height, hash, created, content } = json;
  const transactions = content.map((one) => transactionOf(one, { height }));
  const recovery = "recovery" in json ? json.recovery : undefined;
  return { height, hash, created: new Date(created), transactions, ...(recovery && { recovery }), json };
}

export function foundOf(json: api.FoundTransaction): Found {
  const { height, position, created, result } = json;
  const transaction = transactionOf(json.transaction, json);
  const { operation } = transaction;
  const hasRows = operation.revise ?? operation.batch;
  // The node counts rows, and not all of them are among the records.
  const places = result.status !== "failed" ? rowsOf(json.transaction).flatMap((row, at) => row.map(() => at)) : [];
  const found = new Set(json.matches);
  const isKeyed = hasRows ?? operation.private?.keyed;
  const matches = isKeyed ? places.flatMap((place, at) => (found.has(place) ? [at] : [])) : json.matches;
  return {
    height,
    position,
    created: new Date(created),
    result,
    transaction,
    matches,
    edits: hasRows ? json.matches : [],
  };
}

/** With `null`, a node of the organisation says that it should have a private record, and does not show it now. */
export function lacksContent(transaction: api.Transaction): boolean {
  return privateViewsOf(transaction).some(({ content }) => content === null);
}

/** Returns for each row its new content, or nothing. */
function rowsOf(transaction: api.Transaction): unknown[][] {
  const { operation } = transaction;
  const views = privateViewsOf(transaction);
  const held = privateRecordsIn(operation).map(({ keyed }, at) =>
    keyed === "secret" || (keyed && "cancel" in keyed) ? [] : contentOf(views[at] ?? {}),
  );
  return operation.record?.contents.map((one) => [one]) ?? [...editsIn(operation).map(contentOf), ...held];
}

function contentOf({ content }: { readonly content?: unknown }): unknown[] {
  return content === undefined || content === null ? [] : [content];
}

/** Statements: proof that no record is left out. They may be larger than memory, so they are read in pieces. */

import type * as api from "../api.js";
import { toBase64 } from "../encoding/bytes.js";
import type { Identity } from "../encoding/identity.js";
import { writeJson } from "../encoding/json.js";
import type { Attachment } from "../encoding/private-content.js";
import { isBytes } from "../encoding/values.js";
import { BadProof } from "../errors.js";
import type { Verifier } from "./verifier.js";

/** Limit: how much of a file is read at once. */
export const PIECE_BYTES = 256 << 10;

interface SummaryFacts {
  readonly kind: "statement";
  /** What it proves, in the words of the command line. */
  readonly says: string;
  /** What is not shown or not proven, in sentences. */
  readonly caveats: readonly string[];
  /** The id of the network. */
  readonly network: string;
  /** The block after which it was so, and the time of the next one. */
  readonly height: number;
  readonly created: Date;
  readonly type: string;
  /** The fields of private records that it shows. */
  readonly disclosed: readonly string[];
  /** Recoveries that may have lost records: the last block that each kept, its time, and that of the recovery, in ms. */
  readonly recoveries?: readonly Readonly<Record<"height" | "since" | "until", number>>[];
  /** `records` are the new ones. Of the `private` ones, `lacking` do not show a field, and `unchecked` have one holder. */
  readonly counts: Readonly<
    Record<
      "transactions" | "records" | "amendments" | "cancellations" | "private" | "destroyed" | "lacking" | "unchecked",
      number
    >
  > & { readonly without_content?: number };
}

/** These are all records of the type that concern an organisation, from `since` to just before `until`. */
export interface PeriodSummary extends SummaryFacts {
  readonly subject: "period";
  readonly organisation: string;
  /** Whether the organisation is a reader of the type. */
  readonly reader?: boolean;
  readonly since: Date;
  readonly until: Date;
  /** Earlier records are in no statement. The beginning of 1970 if the type always had a tally. */
  readonly tally_since: Date;
  /** Where the type's policies look for organisations in a record: JSON pointers. */
  readonly parties: readonly string[];
  /** The roots of the tally at both ends. */
  readonly opening: string;
  readonly closing: string;
}

/** These are all revisions of a record. */
export interface HistorySummary extends SummaryFacts {
  readonly subject: "record";
  readonly name: string;
  /** The organisation that created it. */
  readonly owner: string;
  /** Empty if it is public. */
  readonly holders: readonly string[];
  /** If its holders have changed. */
  readonly first_holders?: readonly string[];
}

/** What a sound statement proves. Its `subject` tells which members it has. */
export type StatementSummary = PeriodSummary | HistorySummary;

/** What a book's authority can put on an account. */
export type Control = "limit" | "freeze";

/** An account had the `closing` balance `at` that time, by that `value_date`, or else after the block `height`. */
export interface BalanceSummary extends Omit<SummaryFacts, "type" | "disclosed" | "counts"> {
  readonly subject: "balance";
  readonly book: string;
  /** Empty for the amount outstanding. */
  readonly account: string;
  readonly asset: string;
  readonly decimals: number;
  /** Of a private book: who vouches for the balance. */
  readonly keeper?: string;
  /** The time of `opening`. `null` if it lists no movements. */
  readonly since: Date | null;
  readonly at: Date | null;
  readonly opening: api.Balance;
  readonly closing: api.Balance;
  readonly movements: number;
  /** Whether the account ever had a movement of the asset. */
  readonly used: boolean;
  readonly value_date?: string;
  /** With `value_date`: whether that day is closed, so that the balance never changes. */
  readonly final?: boolean;
  /** The closing that made it final. Its time is in ms. */
  readonly closed_by?: Readonly<{ through: string; transaction: string; height: number; created: number }>;
  /** If given, the figures are the credit limit, or the number of freezes. */
  readonly control?: Control;
}

export type ProvenMovement = Omit<api.AccountMovement, "created"> & { readonly created: Date };

/** The verified proof of a balance. Its `entries` are the movements. */
export type BalanceProof<File = Blob | Uint8Array | string> = VerifiedFile<File, BalanceSummary, ProvenMovement>;

/** What a statement says of one transaction. Each private record of a batch has its own entry. */
export interface StatementEntry {
  readonly transaction: string;
  readonly height: number;
  /** The time of its block. */
  readonly created: Date;
  readonly author: Identity;
  /** `null` in the history of a record. */
  readonly endorsers: readonly Identity[] | null;
  readonly records: readonly StatementRecord[];
  /** Of a private record, the attachments that are disclosed. */
  readonly documents: readonly Attachment[];
  readonly private: {
    readonly holders: readonly string[];
    readonly readers?: readonly string[];
    readonly joining?: readonly string[];
    readonly leaving?: readonly string[];
    /** It was purged, or its term is over. */
    readonly destroyed: boolean;
    /** The fields that the statement discloses, and does not show of this record. It may not have them. */
    readonly lacks: readonly string[];
  } | null;
}

export interface StatementRecord {
  readonly action: "create" | "amend" | "cancel" | "purge";
  /** The same for all revisions of a record: `KEY@OWNER`, a common key, or a hash if it is private. `null` without a key. */
  readonly name: string | null;
  readonly revision: number | null;
  /** A cancellation has that of the revision before. A private record has the fields that are disclosed. */
  readonly content: unknown;
  /** What a public amendment replaces. `null` in the history of a record. */
  readonly before: unknown;
}

/**
 * One pass over a statement. What `read` returns is proven only once `end` has returned.
 *
 * @internal
 */
export interface Pass {
  read(piece: Uint8Array, wantsEntries: boolean): (StatementEntry | ProvenMovement)[];
  /** With a question, `is_answer` tells whether the statement answers it. */
  end(question?: object): (StatementSummary | BalanceSummary) & { readonly is_answer?: boolean };
}

/** @internal */
export async function beginPass(verifier: Verifier, genesis: string, keyFields?: readonly string[]): Promise<Pass> {
  // Nothing else uses this instance, so all that it holds goes with it, also after an error.
  const ask = await verifier.instance();
  ask(writeJson({ begin_statement: { genesis, key_fields: keyFields } }));
  return {
    read: (piece, entries) => {
      const question = JSON.stringify({ read_statement: { bytes: toBase64(piece), entries } });
      return (ask(question) as object[]).map(withDates) as ReturnType<Pass["read"]>;
    },
    end: (question) => withDates(ask(writeJson({ end_statement: { question } })) as object) as ReturnType<Pass["end"]>,
  };
}

function withDates(said: object): object {
  const members = said as Record<string, number | Date>;
  for (const name of ["created", "since", "until", "at", "tally_since"]) {
    if (typeof members[name] === "number") members[name] = new Date(members[name]);
  }
  return said;
}

/** @internal */
export async function* piecesOf(file: Blob | Uint8Array): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < (isBytes(file) ? file.length : file.size); at += PIECE_BYTES) {
    const piece = file.slice(at, at + PIECE_BYTES);
    yield isBytes(piece) ? piece : new Uint8Array(await piece.arrayBuffer());
  }
}

/** A statement of any kind that was verified. Keep its `file` byte for byte. */
export class VerifiedFile<File, Summary extends object, Entry> {
  readonly #begin: () => Promise<Pass>;
  readonly #pieces: () => AsyncIterable<Uint8Array>;

  /** @internal */
  constructor(
    readonly summary: Summary,
    readonly file: File,
    begin: () => Promise<Pass>,
    pieces: () => AsyncIterable<Uint8Array>,
  ) {
    this.#begin = begin;
    this.#pieces = pieces;
  }

  /**
   * Yields its transactions, each with its `records`, or its movements, the oldest first.
   *
   * They are read from the file again. If that has changed, `BadProof` is thrown at the end at the latest.
   */
  async *entries(): AsyncGenerator<Entry, void> {
    const pass = await this.#begin();
    for await (const piece of this.#pieces()) yield* pass.read(piece, true) as Entry[];
    if (writeJson(pass.end()) !== writeJson(this.summary)) throw new BadProof("it has changed since it was verified");
  }
}

/** A verified statement of records. */
export class Statement<File = Blob | Uint8Array | string> extends VerifiedFile<File, StatementSummary, StatementEntry> {
  /**
   * Whether no record lies between that period and this later one, and none is in both. `undefined` unless both are
   * periods of one type and organisation.
   */
  follows({ summary: earlier }: { readonly summary: StatementSummary }): boolean | undefined {
    const later = this.summary;
    if (later.subject !== "period" || earlier.subject !== "period") return undefined;
    if (later.type !== earlier.type || later.organisation !== earlier.organisation) return undefined;
    return earlier.until <= later.since && earlier.closing === later.opening;
  }
}

/** @internal */
export function verifiedFile<File>(
  summary: StatementSummary | BalanceSummary,
  ...source: [file: File, begin: () => Promise<Pass>, pieces: () => AsyncIterable<Uint8Array>]
): Statement<File> | BalanceProof<File> {
  if (summary.subject !== "balance") return new Statement<File>(summary, ...source);
  return new VerifiedFile<File, BalanceSummary, ProvenMovement>(summary, ...source);
}

/** What can go wrong. */

import type * as api from "./api.js";
import { writeJson } from "./encoding/json.js";

/** Every error of this package. */
export class LedgerError extends Error {
  /** Of `submitAll`: the record that cannot be committed. */
  declare readonly record?: unknown;
  /** The private records for whose lack a node has refused to answer. */
  declare readonly gaps?: api.Gaps;
  /**
   * Of `load`: the rows that their keeper refused, for which a holder did not answer, or that need a private record which
   * the node lacks. The last have no `holders`. Repeat the load to send them.
   */
  declare readonly unsent?: readonly {
    readonly rows: readonly number[];
    readonly holders: readonly string[];
    readonly error: Error;
  }[];
  /** Why a record, a change or a call was refused or failed, as data: code, position, field and values. */
  declare readonly errors: readonly api.ErrorDetail[];

  constructor(message: string, options?: ErrorOptions, errors: readonly api.ErrorDetail[] = []) {
    super(message, options);
    this.name = new.target.name;
    // Not a plain member, so that it is not printed with every error. `submission.ts` declares it.
    Object.defineProperty(this, "submissions", { value: [], writable: true });
    Object.defineProperty(this, "errors", { value: errors });
  }
}

/** No node answered in time. What was submitted may still be committed: see `submissions`. */
export class Unreachable extends LedgerError {}

/** A node may have got the request, and did not answer. */
export class Unanswered extends Unreachable {}

/** The user's certificate has expired, so no node answers. What was submitted before may still be committed. */
export class CertificateExpired extends Unanswered {}

/** The proxy wants another user or password. Trying again would lock the account. */
export class ProxyRefused extends Unreachable {
  // The package does not export this class.
  override name = "Unreachable";
}

/** Returns the error for a connection that broke, or for an answer that makes no sense. */
export function lost(node: string, cause: unknown, Kind: typeof LedgerError = Unanswered): LedgerError {
  if (cause instanceof LedgerError) return cause;
  const { message, code } = cause as { readonly message?: string; readonly code?: string };
  // An error for several addresses of one host has no message.
  return new Kind(`${node}: ${message || code || String(cause)}`, { cause });
}

/** A node showed a certificate that its organisation's CA did not issue. */
export class Untrusted extends LedgerError {}

/** A receipt or another proof does not hold. */
export class BadProof extends LedgerError {}

/** The file of a transaction is not to be endorsed or sent, for example because somebody edited it. */
export class BadDraft extends LedgerError {}

/**
 * The chain is not the one that was read before, for example because its nodes were restored from a backup, or because
 * a recovery left out its last blocks.
 */
export class ChainReplaced extends LedgerError {
  constructor(what: string) {
    const advice = "rebuild the copy from block 1";
    super(`${what}; what was read before may not be on the ledger any more: ${advice}`);
  }
}

/** The transaction was committed, and changed nothing. */
export class Failed extends LedgerError {
  constructor(
    readonly transaction: string,
    readonly height: number,
    readonly reason: string,
    errors?: readonly api.ErrorDetail[],
  ) {
    super(`transaction ${transaction} in block ${height} failed: ${reason}`, {}, errors);
  }
}

/** Why a row cannot be loaded. */
export interface RowFault {
  /** Its place among the rows, from 0. */
  readonly row: number;
  /** The name of its record, or `null` if it has no proper key. */
  readonly name: string | null;
  /** The name of the problem. `record-exists`: it differs from its record, and was not to amend it. */
  readonly kind: string;
  readonly detail: string;
  /** Finer than `kind`, such as `duplicate-key` with the value `other`. The values of `refused` are the node's refusal. */
  readonly code?: string;
  readonly values?: Readonly<Record<string, unknown>>;
  /** How it differs from its record. */
  readonly changes: readonly api.FieldChange[];
}

/** Limit: most faults in the message of `BadRows`, and most changes of each. */
const LISTED = 20;
/** Limit: most characters of a value in that message. */
const VALUE_CHARACTERS = 60;

/** Rows cannot be loaded. None was submitted, unless somebody else changed their records during the load. */
export class BadRows extends LedgerError {
  constructor(
    readonly faults: readonly RowFault[],
    arePrivate = false,
  ) {
    // Messages end up in logs.
    const line = arePrivate ? ({ row, kind }: RowFault) => `rows[${row}]: ${kind}, see faults` : lineOf;
    const more = faults.length > LISTED ? [`and ${faults.length - LISTED} more: see faults`] : [];
    const count = faults.length === 1 ? "1 row" : `${faults.length} rows`;
    super([`${count} cannot be loaded:`, ...faults.slice(0, LISTED).map(line), ...more].join("\n  "));
  }
}

function lineOf({ row, name, detail, changes }: RowFault): string {
  const shown = (value: unknown) => {
    const text = value === undefined ? "nothing" : writeJson(value);
    return text.length > VALUE_CHARACTERS ? `${text.slice(0, VALUE_CHARACTERS)}…` : text;
  };
  const listed = changes
    .slice(0, LISTED)
    .map(({ field, from, to }) => `${shown(field)}: ${shown(from)} → ${shown(to)}`);
  return `rows[${row}]${name === null ? "" : `, ${name}`}: ${detail}${listed.length > 0 ? ` (${listed.join(", ")})` : ""}`;
}

/** The transaction was not committed before it expired, and never will be. */
export class Expired extends LedgerError {}

/** The transaction became invalid while it waited, for example by its author's suspension or by a recovery. */
export class Rejected extends LedgerError {}

/** A problem document (RFC 9457). Some kinds have more members. */
export interface Problem {
  readonly type?: string;
  readonly title?: string;
  readonly status?: number;
  readonly detail?: string;
  readonly errors?: readonly api.ErrorDetail[];
  readonly gaps?: api.Gaps;
  readonly [member: string]: unknown;
}

const TRANSIENT = new Set([408, 429, 502, 503, 504]);
/** What only some nodes may take, or can answer. */
const OF_SOME_NODES = new Set(["gateway-not-permitted", "gateway-no-holder", "not-indexed"]);

/** A node refused a request. Each kind of problem has a class of its own in `refusals`. */
export class Refused extends LedgerError {
  /** The name of the problem, such as `mempool-full`. */
  static readonly kind: string = "";

  /** The name of the problem, such as `mempool-full`. */
  readonly kind: string;
  readonly status: number;

  constructor(
    readonly problem: Problem,
    /** After how many milliseconds the node wants to be asked again. */
    readonly retryAfterMs?: number,
    /** The address of the node. */
    readonly node?: string,
  ) {
    super([problem.title ?? "Refused", problem.detail].filter(Boolean).join(": "), {}, problem.errors);
    this.kind = kindOf(problem);
    this.status = problem.status ?? 0;
    if (problem.gaps) Object.assign(this, { gaps: problem.gaps });
  }

  /** Whether the same request may succeed soon. */
  get isTransient(): boolean {
    // The node has already waited for the records that it lacks.
    if (this.gaps) return false;
    return TRANSIENT.has(this.status) || this.kind === "far-future-transaction";
  }

  /** Whether another node may do what this one refuses. */
  get mayBeThisNodes(): boolean {
    // They come from this node. Another one would need all of them again.
    if (this.kind === "attachments-on-their-way") return false;
    return this.isTransient || this.status >= 500 || OF_SOME_NODES.has(this.kind) || this.gaps !== undefined;
  }
}

/** Returns the last part of `urn:minidlt:problem:mempool-full`. */
export function kindOf(problem: Problem): string {
  return (problem.type ?? "").split(":").at(-1) ?? "";
}

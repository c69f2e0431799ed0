/** What can go wrong. */

/** Every error of this package. */
export class LedgerError extends Error {
  /** Of `submitAll`: the record that cannot be committed. */
  declare readonly record?: unknown;

  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = new.target.name;
    // Not a plain member, so that it is not printed with every error. `submission.ts` declares it.
    Object.defineProperty(this, "submissions", { value: [], writable: true });
  }
}

/** No node answered in time. What was submitted may still be committed: see `submissions`. */
export class Unreachable extends LedgerError {}

/** A node may have got the request, and did not answer. */
export class Unanswered extends Unreachable {}

/** The user's certificate has expired, so no node answers. What was submitted before may still be committed. */
export class CertificateExpired extends Unanswered {}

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
 * another network carries it on.
 */
export class ChainReplaced extends LedgerError {
  constructor(what: string) {
    const advice = "build the copy anew, from block 1";
    super(`${what}; what was read before may not be on the ledger any more: ${advice}`);
  }
}

/** The transaction was committed, and changed nothing. */
export class Failed extends LedgerError {
  constructor(
    readonly transaction: string,
    readonly height: number,
    readonly reason: string,
  ) {
    super(`transaction ${transaction} in block ${height} failed: ${reason}`);
  }
}

/** The transaction was not committed before it expired, and never will be. */
export class Expired extends LedgerError {}

/** The transaction became invalid while it waited, for example because its author was suspended. */
export class Rejected extends LedgerError {}

/** A problem document (RFC 9457). Some kinds have more members. */
export interface Problem {
  readonly type?: string;
  readonly title?: string;
  readonly status?: number;
  readonly detail?: string;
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
    super([problem.title ?? "Refused", problem.detail].filter(Boolean).join(": "));
    this.kind = kindOf(problem);
    this.status = problem.status ?? 0;
  }

  /** Whether the same request may succeed later. */
  get isTransient(): boolean {
    return TRANSIENT.has(this.status) || this.kind === "far-future-transaction";
  }

  /** Whether another node may do what this one refuses. */
  get mayBeThisNodes(): boolean {
    // They come from this node. Another one would need all of them again.
    if (this.kind === "attachments-on-their-way") return false;
    return this.isTransient || this.status >= 500 || OF_SOME_NODES.has(this.kind);
  }
}

/** Returns the last part of `urn:minidlt:problem:mempool-full`. */
export function kindOf(problem: Problem): string {
  return (problem.type ?? "").split(":").at(-1) ?? "";
}

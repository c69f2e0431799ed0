/** The requests about proposals. The methods of `Ledger` say what they do. */

import { sha256 } from "@noble/hashes/sha2.js";
import type * as api from "../api.js";
import { toHex } from "../encoding/bytes.js";
import { parseJson, writeJson } from "../encoding/json.js";
import type { Operation } from "../encoding/operation.js";
import { partsOf } from "../encoding/private-content.js";
import { privateRecordsIn } from "../encoding/rows.js";
import { type Signer, sign } from "../encoding/transaction.js";
import { BadDraft, Failed, LedgerError, Refused, Unreachable } from "../errors.js";
import type { User } from "../platform.js";
import { type GapOptions, GapReport } from "../queries/gaps.js";
import type { Outcome } from "../queries/model.js";
import { NotFound, PolicyNotMet, PrivateNotHeld } from "../refusals.js";
import { Draft } from "../submissions/draft.js";
import { neverCommitted } from "../submissions/submission.js";
import { withUploads } from "../submissions/upload.js";
import { BATCH_OPTIONS, type BatchOptions, eachOf, finishBatch } from "../support/batch.js";
import { type Names, known } from "../support/option-names.js";
import { pause } from "../support/pause.js";
import { type Connection, type Query, type Request, route } from "../transport/connection.js";
import { conflict, textOf } from "../transport/problems.js";
import { type NoteContent, signNote } from "./note.js";

const DAY_MS = 86_400_000;
const LIFETIME_MS = 14 * DAY_MS;
const COMMIT_TIMEOUT_MS = 60_000;
const POLL_MS = 200;

/** Where a proposal is, as the user sees it. Each is in one folder. */
export type Folder = keyof api.FolderCounts;

export interface ProposalsQuery {
  /** Default: all that wait. */
  readonly folder?: Folder | undefined;
  /** Most proposals of the page. */
  readonly limit?: number | undefined;
  /** The `next` of the page before. */
  readonly after?: string | undefined;
  /** The `changes` of an earlier page: wait up to 20 s until there are others. */
  readonly changes?: number | undefined;
}

export interface ProposeOptions {
  /** The id of a proposal of the user, which ends in favour of this one. */
  readonly replaces?: string | undefined;
  /** With `replaces`: what was corrected. */
  readonly reason?: string | undefined;
  /** How long it waits for signatures, at most 90 days. Default: `proposalLifetimeMs`. A `Draft` has its own. */
  readonly lifetimeMs?: number | undefined;
}

const QUERY: Names<ProposalsQuery> = { folder: true, limit: true, after: true, changes: true };
export const PROPOSE_OPTIONS: Names<ProposeOptions> = { replaces: true, reason: true, lifetimeMs: true };

/** What became of one of many proposals that were to be signed or declined. It has one of `proposal` and `error`. */
export interface ProposalResult {
  readonly id: string;
  proposal?: api.WholeProposal;
  error?: Error;
}

export class Proposals {
  #hasLongLifetimes = false;
  /** Whether the last page came from another organisation. One warning is enough while that lasts. */

  constructor(
    readonly connection: Connection,
    readonly user: User,
    readonly signer: () => Promise<Signer>,
    readonly commit: (operation: Operation) => Promise<unknown>,
  ) {}

  async lifetimeMs(): Promise<number> {
    if (!this.#hasLongLifetimes) {
      const { rules } = await this.connection.json<api.Status>("/v1/status");
      // Some retired rules limit a transaction to a day, and their ledgers still take changes of the registry.
      this.#hasLongLifetimes = !rules.retired;
    }
    return this.#hasLongLifetimes ? LIFETIME_MS : DAY_MS;
  }

  /** Returns the given lifetime, or begins to ask for the default. So a record can be read before anything is waited for. */
  lifetimeOr(lifetimeMs: number | undefined): number | Promise<number> {
    if (lifetimeMs !== undefined) return lifetimeMs;
    const asked = this.lifetimeMs();
    // Whoever signs gets the error, unless the record is refused before.
    asked.catch(() => undefined);
    return asked;
  }

  async page(query: ProposalsQuery, signal?: AbortSignal, accepted: Query = {}): Promise<api.WaitingProposals> {
    const request = { query: { ...known(query, QUERY), ...accepted }, signal };
    const get = (more?: Request) =>
      this.connection.json<api.WaitingProposals>("/v1/proposals", { ...request, ...more });
    if (this.connection.nodes.length === 1) return get();

    try {
      return await get({ only: this.#own, patienceMs: 0 });
    } catch (error) {
      if (!(error instanceof LedgerError) || error.gaps) throw error;
      return get();
    }
  }

  async all(folder: Folder | undefined, options: GapOptions = {}): Promise<api.WaitingProposal[]> {
    const all: api.WaitingProposal[] = [];
    const gaps = new GapReport(options);
    let after: string | undefined;
    do {
      const page = await this.page({ folder, after }, undefined, gaps.query);
      all.push(...page.proposals);
      await gaps.add(page);
      after = page.next ?? undefined;
    } while (after !== undefined);
    return all;
  }

  /** Returns a proposal as a node tells it, and as it was signed. */
  async get(id: string, ended = false): Promise<[api.WholeProposal, Draft]> {
    const ask = (only?: readonly string[]) =>
      this.connection.send("GET", route`/v1/proposals/${id}`, { query: { ended: ended ? "true" : undefined }, only });
    const answer = await ask().catch(async (error: unknown) => {
      if (!(error instanceof NotFound)) throw error;
      // Other organisations' nodes show no private ones. But the user may have no others.
      return ask(this.#own).catch((own: unknown) => {
        throw own instanceof Refused || own instanceof Unreachable ? own : error;
      });
    });
    const draft = await Draft.ofProposal(textOf(answer), this.user.genesis);
    if (draft.id !== id) throw new LedgerError("the node answered with another proposal");
    return [parseJson(textOf(answer)) as api.WholeProposal, draft];
  }

  async attachment(draft: Draft, name: string, privateId?: string): Promise<Uint8Array> {
    const files = (draft.holders ? draft.contents : [draft]).flatMap(({ id, attachments }) =>
      attachments.map((one) => ({ ...one, id })),
    );
    const [signed, ...others] = files.filter((one) => one.name === name && one.id === (privateId ?? one.id));
    if (others.some(({ id }) => id !== signed?.id))
      throw new TypeError(`several records of proposal ${draft.id} have this attachment: give a private id`);
    if (!signed) throw new TypeError(`proposal ${draft.id} has no attachment of this name: see its attachments`);
    const path = route`/v1/proposals/${signed.id}/attachments/${name}`;
    const { body } = await this.connection.send("GET", path, { only: this.#nodesFor(draft) });
    if (toHex(sha256(body)) === signed.sha256) return body;
    throw new BadDraft(`the node gave another file than the one in proposal ${draft.id}; sign nothing`);
  }

  /** `correct` ends the proposals that the new one outdates. */
  async propose(
    what: Draft | Operation,
    options: ProposeOptions = {},
    correct?: (draft: Draft) => Promise<void>,
  ): Promise<api.WholeProposal> {
    const { replaces, reason, lifetimeMs } = known(options, PROPOSE_OPTIONS);
    checkReason(options);
    if (what instanceof Draft && lifetimeMs !== undefined)
      throw new TypeError("a draft already has a lifetime: omit lifetimeMs");
    const draft = what instanceof Draft ? what : await this.#draft(what, lifetimeMs);
    if (replaces !== undefined) await this.#replace(replaces, draft, reason ?? "");
    else await correct?.(draft);
    const [terms] = privateRecordsIn(draft.operation);
    // The node that told the tag has the revision before it.
    const only = terms && (terms.keyed || draft.isProposed ? this.#own : terms.holders);
    const { item } = draft.signed;
    const request = { type: "application/cbor", body: draft.isProposed ? partsOf(item).transaction : item, only };
    return withUploads(this.connection, draft, request, () => this.#post("/v1/proposals", request));
  }

  async decline(id: string, reason: string): Promise<api.WholeProposal> {
    const [, draft] = await this.get(id);
    return this.#note(id, { kind: "decline", text: reason }, this.#nodesFor(draft));
  }

  remark(id: string, text: string): Promise<api.WholeProposal> {
    return this.#note(id, { kind: "remark", text }, this.#own);
  }

  async signAll(ids: readonly string[], options: BatchOptions): Promise<ProposalResult[]> {
    const results = await forAll(ids, options, (id) => this.sign(id));

    // They share one deadline, which each commit extends. So an absent author costs the timeout only once.
    let end = performance.now() + COMMIT_TIMEOUT_MS;
    const wait = async ({ id }: ProposalResult) => {
      await this.#committed(id, end);
      end = performance.now() + COMMIT_TIMEOUT_MS;
    };
    const complete = results.filter(({ proposal }) => proposal?.complete);
    await eachOf(complete, wait, { signal: options.signal });

    return finishBatch(results);
  }

  async sign(id: string): Promise<api.WholeProposal> {
    const { name, organisation } = this.user.identity;
    const [proposal, draft] = await this.get(id);
    // So it is safe to repeat.
    if (draft.endorsers.some((one) => one.name === name && one.organisation === organisation)) return proposal;
    return this.propose(await draft.endorse(this.user));
  }

  /** Signs a proposal. If that completes it, waits for the commit. */
  async signAndWait(id: string): Promise<string> {
    if ((await this.sign(id)).complete) await this.#committed(id, performance.now() + COMMIT_TIMEOUT_MS);
    return id;
  }

  /** Waits for the commit of a complete proposal. Only its author's nodes may be allowed to submit it. */
  async #committed(id: string, end: number): Promise<void> {
    for (;;) {
      const outcome = await this.connection.json<Outcome>(route`/v1/transactions/${id}`).catch((error: unknown) => {
        if (error instanceof NotFound) return undefined;
        throw error;
      });
      if (outcome && outcome.status !== "pending") {
        if (outcome.status !== "committed") throw neverCommitted(outcome);
        if (outcome.result.status !== "failed") return;
        throw new Failed(id, outcome.height, outcome.result.reason ?? "", outcome.errors);
      }

      if (performance.now() >= end) break;
      await pause(POLL_MS, this.connection.closing);
    }

    const [{ refusal }] = await this.get(id, true);
    throw new LedgerError(`proposal ${id} is signed, but not committed: ${refusal?.detail ?? "check it later"}`);
  }

  async declineAll(ids: readonly string[], reason: string, options: BatchOptions): Promise<ProposalResult[]> {
    return finishBatch(await forAll(ids, options, (id) => this.decline(id, reason)));
  }

  /** Withdraws the user's own signature, or else a colleague's. Nodes refuse what the user may not withdraw. */
  async withdraw(what: string | Draft): Promise<void> {
    const { id, author, endorsers } = what instanceof Draft ? what : (await this.get(what, true))[1];
    const { name, organisation } = this.user.identity;
    const ours = [author, ...endorsers].filter((one) => one.organisation === organisation);
    await this.commit({ withdraw: { proposal: id, user: ours.find((one) => one.name === name) ?? ours[0] ?? author } });
  }

  get #own(): readonly string[] {
    return [this.user.identity.organisation];
  }

  /** Returns whose nodes may learn more of a proposal than its id, unless all may. */
  #nodesFor(draft: Draft): readonly string[] | undefined {
    return draft.holders && this.#own;
  }

  async #draft(operation: Operation, lifetimeMs: number | undefined): Promise<Draft> {
    return Draft.ofKept(await sign(this.signer(), operation, this.lifetimeOr(lifetimeMs)), this.user.genesis);
  }

  /** Ends a proposal, unless its replacement would be refused. */
  async #replace(id: string, draft: Draft, text: string): Promise<void> {
    const [, before] = await this.get(id, true);
    const { body, endorsements } = JSON.parse(draft.text) as api.SignedTransaction;
    // No node gets the new signature until the old one is void, so both are never committed.
    const asked = { type: "application/json", body: writeJson({ body, signature: "", endorsements }) };
    const only = this.#nodesFor(draft);
    const { met, refusal } = await this.#post<api.Explained>("/v1/transactions/explain", { ...asked, only });
    if (refusal && refusal.kind !== PolicyNotMet.kind && refusal.kind !== PrivateNotHeld.kind) {
      throw conflict(`Proposal ${id} is not replaced`, refusal);
    }
    if (met && draft.endorsers.length === 0) {
      throw new LedgerError(`nobody else must sign the correction: submit it, and withdraw proposal ${id}`);
    }
    await this.#note(id, { kind: "replace", text, replacement: draft.id }, this.#nodesFor(before) ?? only);
    await this.commit({ withdraw: { proposal: id, user: before.author, replaced: true } });
  }

  async #note(id: string, content: NoteContent, only: readonly string[] | undefined): Promise<api.WholeProposal> {
    const body = writeJson(await signNote(await this.signer(), id, content));
    return this.#post(route`/v1/proposals/${id}/notes`, { type: "application/json", body, only });
  }

  #post<Result = api.WholeProposal>(path: string, request: Request): Promise<Result> {
    return this.connection.ask("POST", path, request, (answer) => parseJson(textOf(answer)) as Result);
  }
}

export function checkReason({ replaces, reason }: ProposeOptions): void {
  if (reason && replaces === undefined) throw new TypeError("a reason is for a replacement: give replaces");
}

async function forAll(
  ids: readonly string[],
  options: BatchOptions,
  work: (id: string) => Promise<api.WholeProposal>,
): Promise<ProposalResult[]> {
  // Each character would be an id.
  if (typeof ids === "string") throw new TypeError("a list of ids is expected");
  const results = Array.from(new Set(ids), (id): ProposalResult => ({ id }));
  await eachOf(results, async (one) => (one.proposal = await work(one.id)), known(options, BATCH_OPTIONS));
  return results;
}

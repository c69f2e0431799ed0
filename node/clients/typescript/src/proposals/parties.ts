/** Sorts records by whose signatures they need, and proposes them so that nobody waits for another's rows. */

import type { Table } from "../keyed/table.js";
import type { Prepared, Rows } from "../keyed/task.js";
import type { RecordsOptions, SubmitOptions } from "../options.js";
import { readAttachments } from "../submissions/upload.js";
import { BATCH_OPTIONS, type BatchOptions, circuitBreaker, finishBatch } from "../support/batch.js";
import type { Names } from "../support/option-names.js";
import { PROPOSE_OPTIONS, type ProposeOptions, checkReason } from "./proposals.js";

/** What one proposal holds: the rows that need the same people, or one row. */
export type Per = "parties" | "row";

/** Records that need the same signatures. */
export interface Parties {
  /** Their places among the records, from 0. */
  readonly rows: number[];
  /** The people who must sign besides the user, in words: `a submitter of Retailer`. Empty if nobody must. */
  readonly waitsFor: string;
}

/** One proposal of `proposeAll`; if `waitsFor` is empty, a record that was submitted. */
export interface RowsResult extends Parties {
  /** That of its transaction, if it was signed. */
  id?: string;
  /** Without one, it is proposed or committed. After `Unreachable`, it may be: look for its `id`. */
  error?: Error;
}

export interface ProposeAllOptions
  extends RecordsOptions, ProposeOptions, BatchOptions, Pick<SubmitOptions, "attachments" | "publicOnly"> {
  /** What one proposal holds. Default: `parties`. A private record always has its own. */
  readonly per?: Per;
  /** After this time, all holders destroy a private record. */
  readonly keepForMs?: number;
}

export const PROPOSE_ALL_OPTIONS: Names<ProposeAllOptions> = {
  ...PROPOSE_OPTIONS,
  ...BATCH_OPTIONS,
  privateTo: true,
  publicOnly: true,
  per: true,
  keepForMs: true,
  attachments: true,
};

/** `Parties` as the client core has them. */
export type CoreParties = { readonly rows: number[]; readonly waits_for: string };

export function toParties({ rows, waits_for }: CoreParties): Parties {
  return { rows, waitsFor: waits_for };
}

export async function partiesOf(table: Table, records: Rows<unknown>): Promise<Parties[]> {
  return (await table.run<CoreParties[]>({ parties: {} }, records)).map(toParties);
}

export async function proposeAll(table: Table, rows: Rows<unknown>, options: ProposeAllOptions): Promise<RowsResult[]> {
  checkReason(options);
  const { session, holders } = table;
  const { per, keepForMs, replaces, reason } = options;
  if (keepForMs !== undefined && !holders) {
    throw new TypeError("only private records have a retention period: give privateTo");
  }
  const { attachments, files } = await readAttachments(options.attachments);
  const how = { files, ...(keepForMs !== undefined && { keepForMs }) };
  const attempt = circuitBreaker(options.signal);
  const outcomes: Pick<RowsResult, "id" | "error">[] = [];
  let lifetime: number | Promise<number> | undefined;
  const fail =
    (request: number) =>
    (error: unknown): never => {
      outcomes[request] = { ...outcomes[request], error: error as Error };
      throw error;
    };
  const send = (transaction: Prepared, isProposal: boolean, request: number) =>
    attempt(async () => {
      const lifetimeMs = await (lifetime ??= session.proposals.lifetimeOr(options.lifetimeMs));
      const signed = await (isProposal
        ? table.draft(transaction, { ...how, lifetimeMs })
        : session.sign(transaction, how));
      outcomes[request] = { id: signed.id };
      if ("start" in signed) await (await signed.start()).committed();
      else await session.proposals.propose(signed, { replaces, reason });
      return signed.id;
    }).catch(fail(request));
  const sign = (id: string, request: number) => {
    outcomes[request] = { id };
    return attempt(() => session.proposals.signAndWait(id)).catch(fail(request));
  };
  const task = { propose_all: { per, replaces: replaces !== undefined, keep_for: keepForMs && Math.trunc(keepForMs) } };
  const onProgress = ([done, total]: [number, number]) => options.onProgress?.(done, total);
  const sent: (CoreParties & { request: number })[] = await table.run(
    task,
    rows,
    { attachments },
    { send, sign, onProgress },
  );
  return finishBatch(sent.map((one) => ({ ...toParties(one), ...outcomes[one.request] })));
}

/** Sorts records by whose signatures they need, and proposes them so that nobody waits for another's rows. */

import type * as api from "../api.js";
import type { Operation } from "../encoding/operation.js";
import { BadRows } from "../errors.js";
import { type Comparison, type Per, type Rows, byParties, cutOf, readRecords, waitsFor } from "../keyed/sheet.js";
import { type Table, isOversized } from "../keyed/table.js";
import type { RecordDraftOptions, RecordsOptions, SubmitOptions } from "../options.js";
import { NotFound } from "../refusals.js";
import { Draft } from "../submissions/draft.js";
import type { Submission } from "../submissions/submission.js";
import { BATCH_OPTIONS, type BatchOptions, eachOf } from "../support/batch.js";
import type { Names } from "../support/option-names.js";
import { PROPOSE_OPTIONS, type ProposeOptions, checkReplacement } from "./proposals.js";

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

export interface ProposeAllOptions extends RecordsOptions, ProposeOptions, BatchOptions {
  /** What one proposal holds. Default: `parties`. A private record always has its own. */
  readonly per?: Per;
  /** After this time, all holders destroy a private record. */
  readonly keepForMs?: number;
}

export const PROPOSE_ALL_OPTIONS: Names<ProposeAllOptions> = {
  ...PROPOSE_OPTIONS,
  ...BATCH_OPTIONS,
  privateTo: true,
  per: true,
  keepForMs: true,
};

/** What `proposeAll` needs of a `Ledger`. */
interface Author {
  submit(record: unknown, options: SubmitOptions): Promise<Submission>;
  draft(record: unknown, options: RecordDraftOptions): Promise<Draft>;
}

/** The records of one transaction. */
interface Part {
  rows: Comparison[];
  id?: string;
  error?: Error;
  submission?: Submission;
}

export async function partiesOf(table: Table, records: Rows<unknown>): Promise<Parties[]> {
  return byParties(await compare(table, records)).map(shown);
}

export async function proposeAll(
  ledger: Author,
  table: Table,
  records: Rows<unknown>,
  options: ProposeAllOptions,
): Promise<RowsResult[]> {
  const { per, privateTo, keepForMs, replaces, reason, onProgress, signal } = options;
  if (keepForMs !== undefined && !privateTo)
    throw new TypeError("only private records have a retention period: give privateTo");
  const { proposals, user } = table.session;
  const compared = await compare(table, records);
  if (compared.some(({ verdict }) => verdict.name !== null)) {
    throw new TypeError(`type ${table.type} has a key: use records(type).load(rows, { propose: true })`);
  }
  const cut = (group: Comparison[]) => cutOf(group, privateTo || !waitsFor(group) ? "row" : per, contentOf);
  const parts = byParties(compared).flatMap((group) => cut(group).map((rows): Part => ({ rows })));
  checkReplacement(options, parts.filter(({ rows }) => waitsFor(rows)).length);
  const lifetimeMs = options.lifetimeMs ?? (await proposals.lifetimeMs());
  const how = {
    recordType: table.type,
    ...(privateTo && { privateTo }),
    ...(keepForMs !== undefined && { keepForMs }),
  };

  const send = async (part: Part): Promise<void> => {
    const contents = part.rows.map(contentOf);
    if (!waitsFor(part.rows)) {
      const beforeSending = ([one]: readonly Submission[]) => void (one && (part.id = one.id));
      part.submission = await ledger.submit(contents[0], { ...how, beforeSending });
      return;
    }
    const operation: Operation = { record: { type: table.type, contents } };
    const draft = await (contents.length === 1
      ? ledger.draft(contents[0], { ...how, lifetimeMs })
      : Draft.sign(user, operation, { lifetimeMs }));
    part.id = draft.id;
    try {
      await proposals.propose(draft, { replaces, reason });
    } catch (error) {
      if (!isOversized(error) || contents.length === 1 || replaces !== undefined) throw error;
      parts.push({ rows: part.rows.splice(contents.length >> 1) });
      await send(part);
    }
  };
  await eachOf(parts, send, { onProgress, signal });
  // Only now, so that they share blocks.
  const submitted = parts.filter(({ submission }) => submission);
  await eachOf(submitted, async ({ submission }) => submission?.committed(), {});
  const results = parts.map(({ rows, id, error }) => ({ ...shown(rows), ...(id && { id }), ...(error && { error }) }));
  return results.sort(({ rows: [one = 0] }, { rows: [other = 0] }) => one - other);
}

/** Asks the node. Throws `BadRows` if it refuses a record. */
async function compare(table: Table, records: Rows<unknown>): Promise<Comparison[]> {
  const rows = (await readRecords(records)).map((content, at) => ({ at, asked: { content } }));
  const compared = await table.compare(rows, {}).catch(async (error: unknown) => {
    if (!(error instanceof NotFound)) throw error;
    const { record_types } = await table.session.connection.json<api.RecordTypes>("/v1/record-types");
    if (!record_types.some(({ name }) => name === table.type)) throw error;
    // An earlier node lacks this route. It refuses what needs others, and says why.
    return rows.map((row): Comparison => ({ ...row, verdict: { status: "new", name: null, waits_for: "" } }));
  });
  const faults = compared.flatMap(({ at, verdict: { name, refusal, changes = [] } }) =>
    refusal ? [{ row: at, name, ...refusal, changes }] : [],
  );
  if (faults.length > 0) throw new BadRows(faults, table.holders !== undefined);
  return compared;
}

function contentOf({ asked }: Comparison): unknown {
  return asked.content;
}

function shown(group: readonly Comparison[]): Parties {
  return { rows: group.map(({ at }) => at), waitsFor: waitsFor(group) };
}

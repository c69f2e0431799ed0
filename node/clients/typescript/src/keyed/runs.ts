/** Takes many records to a state, or to the current version of their type. */

import { checkJson } from "../encoding/values.js";
import { LedgerError, type RowFault } from "../errors.js";
import type { TableOptions } from "../options.js";
import { type Condition, conditionsOf } from "../queries/search.js";
import { type Names, known } from "../support/option-names.js";
import { type Effects, type WithCoreEffects, splitEffects } from "./effects.js";
import { CONSENT_OPTIONS, consentOf } from "./intent.js";
import { type LoadOptions, deliveryOf, logOutsiders } from "./load.js";
import type { Fields } from "./record.js";
import type { Table } from "./table.js";
import type { Prepared } from "./task.js";

/** A revision that the user has seen. A record that was read has this form, too. */
export interface ReviewedRecord {
  readonly name: string;
  readonly revision: number;
  /** It tells a private record from its namesakes. */
  readonly private_id?: string | null;
  /** The digest of the edit that a check has shown. Without it, a run may make any edit of the revision. */
  readonly edit?: string;
}

interface RunOptions extends TableOptions {
  /** A record must meet all conditions. */
  readonly where?: readonly Condition[];
  /** Only these records, each as `KEY` or `KEY@OWNER`. */
  readonly keys?: readonly string[];
  /** Only these revisions, such as the `records` of a check. One that has changed is skipped as `stale-revision`. */
  readonly reviewed?: readonly ReviewedRecord[];
  /** Only report what would happen. */
  readonly check?: boolean;
  /** Also take the records that you have not yet agreed to pay or issue. Otherwise they are skipped as `consent-required`. */
  readonly consent?: boolean;
  /** Change the records without agreeing to pay. */
  readonly noConsent?: boolean;
  /** Throw `IncompleteRun` if the report has `errors`. Default: true, unless this is a check. */
  readonly strict?: boolean;
}

export interface StepOptions extends RunOptions, Pick<LoadOptions, "endorsers"> {
  /** Values for the fields of the step. */
  readonly fields?: Fields;
  readonly onProgress?: (progress: { readonly stepped: number }) => void;
}

export interface UpgradeOptions extends RunOptions {
  /** New values for top-level fields. */
  readonly fields?: Fields;
  /** Top-level fields to remove. */
  readonly remove?: readonly string[];
}

export interface StepReport extends Effects {
  readonly stepped: number;
  readonly transactions: readonly string[];
  /** The records that were skipped, such as for a `shortfall`. */
  readonly errors: readonly RowFault[];
  /** Only of a check: the records that the run would take, with their new contents. Pass them as `reviewed`. */
  readonly records?: readonly (ReviewedRecord & { readonly content?: Fields })[];
  /** Organisations that the new fields name, but that do not get the record. Absent if there are none. */
  readonly outsiders?: readonly string[];
}

export interface UpgradeReport extends Omit<StepReport, "stepped"> {
  /** The current version of the type. */
  readonly version: number;
  /** How many records needed nobody else. */
  readonly upgraded: number;
  /** How many wait in the user's proposals. */
  readonly proposed: number;
  /** How many are in proposals of others, which the user has signed. */
  readonly signed: number;
  readonly proposals: readonly string[];
}

/** A step or an upgrade has skipped records. It has taken the others, as its `report` shows. */
export class IncompleteRun extends LedgerError {
  declare readonly report: StepReport | UpgradeReport;

  /** @internal */
  constructor(message: string, report: StepReport | UpgradeReport) {
    super(message);
    // Not a plain member, so that private contents are not printed with the error.
    Object.defineProperty(this, "report", { value: report });
  }
}

const RUN_OPTIONS: Names<RunOptions> = {
  where: true,
  keys: true,
  reviewed: true,
  privateTo: true,
  publicOnly: true,
  check: true,
  ...CONSENT_OPTIONS,
  strict: true,
};

export async function step(given: Table, state: string, options: StepOptions): Promise<StepReport> {
  known(options, { ...RUN_OPTIONS, fields: true, endorsers: true, onProgress: true });
  const { where = [], fields = {}, check, endorsers = [], onProgress } = options;
  checkJson(fields, "fields");

  const table = given.narrowed(options);
  const step = { state, where: conditionsOf(where), set: fields, check, endorsers: endorsers.length > 0 };
  const send = (transaction: Prepared) => table.commit(transaction, { endorsers });
  const answer: WithCoreEffects<StepReport> = await table.run({ step }, [], sheetOf(options), { send, onProgress });

  const report = splitEffects(answer);
  reportProblems(`the step of type ${table.type} to ${state}`, report, options);
  return report;
}

export async function upgrade(given: Table, options: UpgradeOptions): Promise<UpgradeReport> {
  known(options, { ...RUN_OPTIONS, fields: true, remove: true });
  const { where = [], fields = {}, remove, check } = options;
  checkJson(fields, "fields");

  const table = given.narrowed(options);
  const upgrade = { where: conditionsOf(where), set: fields, remove, check };
  const delivery = deliveryOf(table, {});
  const answer = await table.run<WithCoreEffects<UpgradeReport>>({ upgrade }, [], sheetOf(options), delivery);

  const report = splitEffects(answer);
  reportProblems(`the upgrade of type ${table.type}`, report, options);
  return report;
}

function sheetOf(options: RunOptions): object {
  const { keys, reviewed } = options;
  const revisions = reviewed?.map(({ name, revision, private_id, edit }) => ({ name, revision, private_id, edit }));

  // The core reads no keys as all records, but a program whose list is empty means none.
  const selectsNothing = keys?.length === 0 && !reviewed;
  return { ...consentOf(options), keys, reviewed: selectsNothing ? [] : revisions };
}

/** A run that skips records fails, as its command does. */
function reportProblems(run: string, report: StepReport | UpgradeReport, options: RunOptions): void {
  const { check, strict = !check } = options;
  if (!check) logOutsiders(report.outsiders);
  if (report.errors.length === 0 || !strict) return;

  // Messages end up in logs, so they have no keys or contents.
  const kinds = [...new Set(report.errors.map(({ kind }) => kind))].join(", ");
  const count = report.errors.length === 1 ? "1 record" : `${report.errors.length} records`;
  throw new IncompleteRun(`${run} skips ${count} (${kinds}): see the errors of its report`, report);
}

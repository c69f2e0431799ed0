/** Compares rows of a type with a key with the ledger. */

import type { EditOptions, Fields, Ledger, Preview, RowFault } from "minidlt/browser";

import { textOf, valuesAt } from "../../formats/json.js";
import { pointerOf } from "../../formats/pointer.js";
import type { Terms } from "../../journal/store.js";
import type { RecordType } from "../../registry/record-types.js";
import { type FieldError, fieldErrorOf } from "./field-errors.js";
import type { Column, ReadRecord } from "./reader.js";

export type Verdict = Preview["rows"][number] & {
  readonly row: SheetRow;
  readonly errors: readonly FieldError[];
  /** Whether it signs an equal proposal that is waiting. */
  readonly signs: boolean;
};
export type SheetRow = Omit<ReadRecord, "fault"> & { readonly original?: File | undefined };

export interface Sheet {
  readonly type: RecordType;
  readonly terms: Terms;
  /** Without columns or fields, each row is a whole record. */
  readonly options: EditOptions & {
    readonly columns?: readonly Column[];
    readonly fields?: readonly string[];
    readonly acceptKeys?: boolean;
  };
}

/**
 * Returns the sheet for rows that name the revisions that were shown. Those may restore an earlier content. Without
 * holders they mean public records, even if these have private namesakes.
 */
export function sheetOfShown(type: RecordType, terms: Terms): Sheet {
  return { type, terms, options: { force: true, acceptKeys: true, publicOnly: !terms.privateTo } };
}

/** A type that has become private still has its public records. */
export function mayBePublic({ type, terms }: Pick<Sheet, "type" | "terms">): boolean {
  const privacy = type.keyed?.private;
  return !terms.privateTo && (!privacy || privacy.converted === true);
}

export function recordsOf(ledger: Ledger, { type, terms: { privateTo } }: Sheet) {
  return ledger.records(type.name, privateTo && { privateTo });
}

/** The holders that the person chose, with their own organisation. */
export function holdersOf({ privateTo }: Terms, own: string): readonly string[] | undefined {
  return privateTo && [...new Set([own, ...privateTo])].sort();
}

export function originalsOf(rows: readonly SheetRow[]): readonly (File | undefined)[] {
  return rows.some(({ original }) => original) ? rows.map(({ original }) => original) : [];
}

export async function compare(ledger: Ledger, sheet: Sheet, rows: readonly SheetRow[], signal?: AbortSignal) {
  const asked = rows.map(({ value, _revision, _owner, _holders }) => ({
    ...(value as Fields),
    _revision,
    _owner,
    _holders,
  }));
  const {
    rows: compared,
    errors,
    signs,
    payments,
    authorityActs = [],
    ...rest
  } = await recordsOf(ledger, sheet).preview(asked, { ...sheet.options, originals: originalsOf(rows) }, signal);
  const signing = new Set(signs.flatMap((one) => one.rows));
  const verdicts = compared.map((one, at): Verdict => ({ ...one, row: rows[at]!, errors: [], signs: signing.has(at) }));
  for (const error of errors) {
    const verdict = verdicts[error.row]!;
    const details = error.code === "refused" ? verdict.refusal?.errors?.map(fieldErrorOf) : undefined;
    const errors = details ?? [sheetErrorOf(error, sheet.type, rows)];
    verdicts[error.row] = { ...verdict, status: "refused", refusal: error, errors };
  }
  return { ...rest, verdicts, effects: { payments, authorityActs } };
}

/** Tells apart the changes that are no ordinary amendments. */
export function statusOf({ status, matching, signs }: Verdict) {
  if (status === "refused") return status;
  return signs ? "to sign" : matching === "match" || matching === "break" ? matching : status;
}

function sheetErrorOf(
  { row, code, values, detail }: RowFault,
  type: RecordType,
  rows: readonly SheetRow[],
): FieldError {
  const { other, target } = values as { other: number; target: string };
  if (code === "duplicate-key") return ["", `${rows[other]?.place} has the same key`];
  if (code === "similar-key") return ["", `${rows[other]?.place} has nearly the same key`];
  if (code !== "missing-reference") return ["", detail];
  const isTarget = (value: unknown) => [target, target.replace(/@[^@]*$/, "")].includes(textOf(value));
  const field = Object.keys(type.keyed?.references ?? {}).find((one) => valuesAt(rows[row]?.value, one).some(isTarget));
  return [field ? pointerOf(field) : "", `There is no ${type.name} ${target}.`];
}

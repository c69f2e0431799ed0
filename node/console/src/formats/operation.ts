/** The records of an operation, whether it is `revise`, `private` or `batch`. */

import { type Draft, type api, editsIn, privateRecordsIn } from "minidlt/browser";

type RecordOperation = Pick<api.SignedOperation, "revise" | "private" | "batch">;

export function recordTypesIn(operation: RecordOperation & Pick<api.SignedOperation, "record">): readonly string[] {
  return [operation.record, ...editsIn(operation), ...privateRecordsIn(operation)].flatMap((one) => one?.type ?? []);
}

/** What the node shows of a private record to this user. */
interface View extends Pick<api.Transaction, "key" | "owner"> {
  readonly attachments?: Draft["attachments"];
  readonly content?: unknown;
  /** Only in a batch. */
  readonly private_id?: string;
}

export interface PrivateRow extends View {
  readonly terms: api.PrivateRecord;
}

/** A transaction as the node shows it. */
export interface ShownTransaction extends View {
  readonly operation: RecordOperation;
  readonly private?: readonly View[];
}

export function privateRowsOf(shown: ShownTransaction): readonly PrivateRow[] {
  const views: readonly View[] = shown.private ?? [shown];
  return privateRecordsIn(shown.operation).map((terms, at) => ({ ...views[at], terms }));
}

/** Gives a draft or a proposal the same form. `record` is one private content, or a list of them. */
export function withContents<Signed extends object>(signed: Signed, record: unknown) {
  return { ...signed, private: [record].flat().map((content): View => ({ content })) };
}

/** The contents of a draft's rows: the public ones, then the private ones. */
export function contentsOf({ operation, record }: Draft): readonly unknown[] {
  const rows = [...editsIn(operation), ...privateRowsOf(withContents({ operation }, record))];
  return operation.record?.contents ?? rows.map(({ content }) => content);
}

export function holdersBefore({ holders, joining }: api.PrivateRecord): readonly string[] {
  return holders.filter((name) => !joining?.includes(name));
}

export function holdersAfter({ holders, leaving }: api.PrivateRecord): readonly string[] {
  return holders.filter((name) => !leaving?.includes(name));
}

/** Unlike later holders, they identify the record permanently. */
export function firstHolders(terms: Pick<api.PrivateFields, "holders" | "first_holders">) {
  return terms.first_holders ?? terms.holders;
}

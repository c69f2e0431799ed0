/** What a corrected proposal has changed, read from the signed bytes of both. */

import type * as api from "../api.js";
import { toHex } from "../encoding/bytes.js";
import { compareNames, encodeJson } from "../encoding/cbor.js";
import { membersOf } from "../encoding/values.js";
import { BadDraft } from "../errors.js";
import type { Draft } from "../submissions/draft.js";

/** One difference. `from` is left out of what is new, and `to` of what is removed. */
export interface DraftChange extends api.FieldChange {
  /**
   * `record`: a field of a record; of one that is no object, `field` is empty. `attachment`: a file by its name, with its
   * `bytes` and `sha256`. `operation`: anything else, such as `private.holders`, or the `replaces` of an edit.
   */
  readonly part: "record" | "attachment" | "operation";
  /** Which of the records or edits, from 0. Of one that is removed, its place in the earlier draft. */
  readonly row?: number;
}

/** A record's content, with the rest of its edit if it has one. */
type Row = Partial<api.Edit>;
type Fields = readonly (readonly [string, unknown])[];

/** Returns all that differs in what two drafts do. Throws `BadDraft` if the content of a private one is destroyed. */
export function changesOf(before: Draft, after: Draft): DraftChange[] {
  const [was, is] = [partsOf(before), partsOf(after)];
  // Rows that both have are left out first, so that a removed one does not shift the others.
  const [gone, come] = [without(was.rows, is.rows), without(is.rows, was.rows)];
  const rows = Array.from({ length: Math.max(gone.length, come.length) }, (_, nth) => {
    const [place, { content: from, ...one }]: [number, Row] = gone[nth] ?? [0, {}];
    const [row, { content: to, ...other }]: [number, Row] = come[nth] ?? [place, {}];
    const changes = [
      ...differences("record", fieldsOf(from), fieldsOf(to)),
      ...differences("operation", leavesOf(one), leavesOf(other)),
    ];
    return changes.map((change) => ({ ...change, row }));
  });
  return [
    ...rows.flat(),
    ...differences("attachment", was.files, is.files),
    ...differences("operation", leavesOf(was.rest), leavesOf(is.rest)),
  ];
}

function partsOf({ id, operation, record: held, attachments }: Draft): { rows: Row[]; files: Fields; rest: object } {
  const { record, revise = [], private: terms, ...others } = operation;
  if (terms && !held) throw new BadDraft(`the content of proposal ${id} is destroyed, so nothing can be compared`);
  const contents = terms ? [held] : (record?.contents ?? []);
  return {
    rows: [...contents.map((content) => ({ content })), ...revise],
    files: attachments.map(({ name, ...file }) => [name, file]),
    // Each has another root, since it has another seed.
    rest: {
      ...others,
      record: record?.type === undefined ? undefined : { type: record.type },
      private: terms && { ...terms, root: undefined },
    },
  };
}

/** Returns the rows that the others lack, with their places. */
function without(rows: readonly Row[], others: readonly Row[]): [number, Row][] {
  const keyOf = ({ content, before, ...rest }: Row) => [content, before, rest].map(written).join();
  const counts = new Map<string, number>();
  for (const key of others.map(keyOf)) counts.set(key, (counts.get(key) ?? 0) + 1);
  return [...rows.entries()].filter(([, row]) => {
    const key = keyOf(row);
    const count = counts.get(key) ?? 0;
    counts.set(key, count - 1);
    return count <= 0;
  });
}

function differences(part: DraftChange["part"], before: Fields, after: Fields): DraftChange[] {
  const [was, is] = [new Map(before), new Map(after)];
  return [...new Set([...was.keys(), ...is.keys()])]
    .sort(compareNames)
    .map((field) => ({ field, from: was.get(field), to: is.get(field) }))
    .filter(({ from, to }) => written(from) !== written(to))
    .map(({ field, from, to }) => ({
      part,
      field,
      ...(from !== undefined && { from }),
      ...(to !== undefined && { to }),
    }));
}

function fieldsOf(content: unknown): Fields {
  return membersOf(content) ?? [["", content]];
}

/** Returns what nested objects hold, by paths such as `private.holders`. */
function leavesOf(value: unknown, path = ""): Fields {
  const members = membersOf(value);
  if (!members || (members.length === 0 && path)) return [[path, value]];
  return members.flatMap(([name, member]) => leavesOf(member, path ? `${path}.${name}` : name));
}

/** Equal values are written alike, whatever the order of their fields. */
function written(value: unknown): string {
  return value === undefined ? "" : toHex(encodeJson(value));
}

/** Exports records as a workbook, with the writer of the command line. Submit reads the same records back from it. */

import { fromBase64 } from "minidlt/browser";

import { isObject } from "../../formats/json.js";
import { type PrivateRows, admitsPrivate } from "../../formats/private-rows.js";
import { type RecordField, isLines } from "../../formats/record-fields.js";
import { nameOf } from "../../formats/words.js";
import { mergeGaps } from "../../ledger/gaps.js";
import type { RecordType } from "../../registry/record-types.js";
import { Reader } from "../submit/reader.js";
import { otherFields } from "./columns.js";
import { type Page, type Source, countSuperseded, pagesOf } from "./source.js";
import { localTime } from "./sums.js";

/** Limit: most fields outside the schema that get a column, and that are named as having none. */
const MAX_OTHERS = 200;

/** The lists that can have one row for each item. Loading joins those rows again by their key. */
export function lineFields({ keyed, fields }: RecordType): readonly RecordField[] {
  return keyed ? fields.filter(isLines) : [];
}

async function begin({ schema, fields }: RecordType, others: readonly string[], lines?: string) {
  const names = new Set([...fields.map(({ name }) => name), ...others]);
  const columns = [...names].map((field) => {
    const { title = field } = fields.find(({ name }) => name === field) ?? {};
    return { field, heading: names.has(title) ? field : title, time: field === "_committed" };
  });
  const writer = await Reader.load();
  writer.ask({ begin_workbook: { schema, columns, ...(lines !== undefined && { lines }) } });
  return { names, writer, end: () => new Blob([fromBase64(writer.ask({ end_workbook: {} }) as string)]) };
}

export async function template(type: RecordType): Promise<Blob> {
  return (await begin(type, [], lineFields(type)[0]?.name)).end();
}

interface Content {
  /** The list whose items get a row each. */
  readonly lines: string | undefined;
  readonly privateRows: PrivateRows;
}

/** `omitted` are the fields without a column: neither the schema nor the first records have them. */
export async function exportOf(
  source: Source,
  { lines, privateRows }: Content,
  signal: AbortSignal,
  progress: (count: number) => void,
) {
  const { type } = source;
  // By `_revision`, Submit recognises an export, and does not undo what others have changed since.
  // By `_holders`, it knows the private rows, and does not publish them.
  const own = [...(type.keyed ? ["_revision", "_owner"] : ["_committed", "_author"]), "_holders"];
  const omitted = new Set<string>();
  let count = 0;
  let superseded = 0;
  let gaps: Page["gaps"];
  let workbook: Awaited<ReturnType<typeof begin>> | undefined;
  for await (const page of pagesOf(source, signal)) {
    const records = page.rows.filter(({ keyed, holders = keyed?.holders }) => !holders || admitsPrivate(privateRows));
    progress((count += records.length));
    // Only private records can be missing, so a file without them is complete.
    if (privateRows !== "left-out") gaps = mergeGaps(gaps, page.gaps);
    superseded += countSuperseded(records);
    if (records.length === 0) continue;

    const contents = records.map(({ content }) => (isObject(content) ? content : {}));
    const others = otherFields(type.fields, contents).map(({ name }) => name);
    workbook ??= await begin(type, [...others.slice(0, MAX_OTHERS), ...own], lines);
    for (const name of others) if (!workbook.names.has(name) && omitted.size < MAX_OTHERS) omitted.add(name);
    const rows = records.map(({ keyed, created, author, holders = keyed?.holders }, at) => ({
      ...contents[at],
      ...(keyed
        ? { _revision: keyed.revision, _owner: keyed.owner }
        : { _committed: localTime(created).getTime(), _author: nameOf(author) }),
      _holders: holders?.join(", "),
    }));
    workbook.writer.ask({ add_rows: { rows } });
  }
  return { file: (workbook ?? (await begin(type, own, lines))).end(), count, omitted: [...omitted], gaps, superseded };
}

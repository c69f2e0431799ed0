/** Records as the rows of a workbook, written so that Submit reads the very same records from it. */

import { writeJson } from "minidlt/browser";

import { isJson, isObject } from "../../formats/json.js";
import type { RecordField } from "../../formats/record-fields.js";
import { nameOf } from "../../formats/words.js";
import { type Cell, type Column, workbook } from "../../formats/workbook.js";
import { otherFields } from "./columns.js";
import { type RecordRow, type Source, pagesOf } from "./source.js";
import { localTime } from "./sums.js";

/** Spreadsheets round integers with more digits, so these become text. */
const MAX_DIGITS = 15;
/** Limit: most fields outside the schema that get a column, and that are named as having none. */
const MAX_OTHERS = 200;

/** By these, Submit knows an export, and does not undo what others have changed since. */
const OF_KEYED: readonly Column[] = [
  { heading: "_revision", style: "general" },
  { heading: "_owner", style: "text" },
];
const OF_OTHERS: readonly Column[] = [
  { heading: "_committed", style: "time" },
  { heading: "_author", style: "text" },
];

export function template(fields: readonly RecordField[]): Promise<Blob> {
  return workbook(columnsOf(fields), []);
}

export interface Export {
  readonly file: Blob;
  readonly count: number;
  /** Fields that neither the schema nor the first records have, and so no column. */
  readonly omitted: readonly string[];
  readonly lost: number;
}

export async function exportOf(
  source: Source,
  signal: AbortSignal,
  progress: (count: number) => void,
): Promise<Export> {
  const pages = pagesOf(source, signal);
  let [count, lost] = [0, 0];
  const next = async () => {
    const { value: page } = await pages.next();
    progress((count += page?.rows.length ?? 0));
    lost += page?.lost ?? 0;
    return page?.rows;
  };
  let rows = await next();
  while (rows?.length === 0) rows = await next();
  const others = otherFields(source.type.fields, rows?.map(({ content }) => content) ?? []).slice(0, MAX_OTHERS);
  // Submit knows of them only what the cells tell.
  const fields = [...source.type.fields, ...others.map((field) => ({ ...field, kind: "any" as const }))];
  const names = new Set(fields.map(({ name }) => name));
  const omitted = new Set<string>();
  const cellsOf = ({ content, keyed, created, author }: RecordRow): readonly Cell[] => {
    const values = new Map(isObject(content) ? Object.entries(content) : []);
    for (const name of values.keys()) if (!names.has(name) && omitted.size < MAX_OTHERS) omitted.add(name);
    const own = keyed ? [keyed.revision, keyed.owner] : [localTime(created), nameOf(author)];
    return [...fields.map((field) => cellOf(field, values.get(field.name))), ...own];
  };
  async function* all() {
    for (; rows; rows = await next()) yield rows.map(cellsOf);
  }
  const file = await workbook([...columnsOf(fields), ...(source.type.keyed ? OF_KEYED : OF_OTHERS)], all());
  return { file, count, omitted: [...omitted], lost };
}

function columnsOf(fields: readonly RecordField[]): readonly Column[] {
  return fields.map((field) => {
    const { name, title, kind, isList, choices } = field;
    const isGeneral = !isList && !isText(field) && kind !== "group";
    return {
      heading: fields.some((other) => other.name === title) ? name : title,
      style: kind === "date" && !isList ? "date" : isGeneral ? "general" : "text",
      choices: isText(field) && !isList ? (choices as readonly string[]) : [],
    };
  });
}

/** What plain text would not give back is written as JSON. */
function cellOf(field: RecordField, value: unknown): Cell {
  if (value === undefined || value === "") return undefined;
  if (typeof value === "boolean") return value;
  if (typeof value === "number" || typeof value === "bigint") {
    const digits = /^-?(\d+?)0*$/.exec(String(value))?.[1] ?? "";
    return digits.length > MAX_DIGITS ? String(value) : Number(value);
  }
  if (Array.isArray(value)) {
    const isItem = (item: unknown) => typeof item === "string" && isPlain(item) && !/^\[|[,;\n]/.test(item);
    return field.isList && isText(field) && value.length > 0 && value.every(isItem)
      ? value.join(", ")
      : writeJson(value);
  }
  if (typeof value !== "string") return writeJson(value);
  // Spreadsheets do not agree on the first days of 1900.
  if (
    field.kind === "date" &&
    /^\d{4}-\d\d-\d\d$/.test(value) &&
    value > "1901" &&
    new Date(value).toJSON()?.startsWith(value)
  ) {
    return new Date(value);
  }
  return isPlain(value) && (isText(field) || !isJson(value)) ? value : writeJson(value);
}

function isText({ kind, choices }: RecordField): boolean {
  if (kind === "choice") return choices.every((choice) => typeof choice === "string");
  return kind === "text" || kind === "date" || kind === "time";
}

function isPlain(text: string): boolean {
  return text !== "" && text !== "null" && text === text.trim() && !/^=?"|[^\P{Cc}\n]/u.test(text);
}

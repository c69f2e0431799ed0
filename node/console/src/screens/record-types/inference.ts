/**
 * Proposes the fields of a type from a sample sheet. In doubt a column is text, which takes everything. Whether cells are
 * dates or numbers is for the reader to say, so that the sheet loads as it is.
 */

import { isObject, textOf } from "../../formats/json.js";
import type { Schema } from "../../formats/schema.js";
import { type Column, Reader, type Reading, RefusedFile } from "../submit/reader.js";
import { type Field, KINDS, type Kind, kindOf, withKeyword, withKind } from "./fields.js";

/** Limit: the sheet is read several times, while the page waits. */
const MAX_BYTES = 2 << 20;
/** A choice has at most so many values, and the sheet so many rows, and so many for each value. */
const CHOICE = { values: 8, rows: 20, rowsEach: 5 };
/** So many values of a column must be keys of a type, if it has them. */
const PROBES = 5;
/** Limit: so many times are a column and a type held together. */
const MAX_PAIRS = 200;

/** Headings of numbers that name something, and of those that may have fractions later. */
const NAMING = /(^|_)(id|no|nr|number|code|key|ref|reference|zip|postcode|phone|ean|gtin|sku|account)$/;
const MEASURE = /(^|_)(kg|g|t|l|m|km|weight|price|amount|cost|total|value|rate|volume|net|gross|eur|usd|gbp)(_|$)/;

/** What cells look like before the reader is asked. */
const LOOKS: readonly (readonly [Kind, RegExp])[] = [
  ["date", /^\w{1,9}[ ./-]+\w{1,9}[ ./,-]+\d{2,4}$/],
  ["date-time", /\d[T ]\d\d?:\d\d/],
  ["time", /^\d\d?:\d\d/],
  ["boolean", /^\p{L}{4,10}$/u],
];

/** What the ledger has. */
export interface SampleContext {
  readonly organisations: readonly string[];
  /** The types with a key. */
  readonly targets: readonly string[];
  readonly hasRecord: (type: string, name: string) => Promise<boolean>;
}

interface Sheet {
  readonly columns: readonly Column[];
  readonly records: readonly { readonly value: unknown; readonly fault: string | null }[];
}

export async function inferFields(file: File, reading: Reading, around: SampleContext): Promise<readonly Field[]> {
  if (file.size > MAX_BYTES)
    throw new Error(`${file.name} is larger than 2 MiB. The first thousand rows are enough for a sample.`);
  const [reader, bytes] = [await Reader.load(), new Uint8Array(await file.arrayBuffer())];
  const read = (schema: Schema | null, reading: Reading): Sheet => {
    // Nothing is published, so the rows of a private export may be read, too.
    reader.want({ schema, private: [] });
    return { ...reader.open(bytes, file.name, reading), records: reader.next(MAX_BYTES) };
  };
  // An export has these for itself.
  const columns = read(null, reading).columns.filter(
    ({ name }) => !["", "_revision", "_owner", "_holders"].includes(name),
  );
  if (columns.length === 0) throw new Error(`${file.name} has no columns. Choose a CSV file or a workbook.`);
  const texts = read(
    { properties: Object.fromEntries(columns.map(({ name }) => [name, { type: "string" }])) },
    { ...reading, number: [] },
  );
  const cellsOf = ({ name }: Column) =>
    texts.records.map(({ value }) => (isObject(value) ? textOf(value[name]).trim() : ""));
  const loadsAs = ({ name }: Column, kind: Kind) => {
    try {
      const schema = { properties: { [name]: KINDS[kind].schema }, additionalProperties: true };
      return read(schema, reading).records.every(({ fault }) => fault === null);
    } catch (error) {
      if (error instanceof RefusedFile) return false;
      throw error;
    }
  };
  const [names, cells] = [namesOf(columns.map(({ name }) => name)), columns.map(cellsOf)];
  let pairs = MAX_PAIRS;
  const targetOf = async (values: readonly string[]) => {
    const probes = [...new Set(values)].slice(0, PROBES);
    types: for (const type of probes.length > 0 ? around.targets : []) {
      if (pairs-- <= 0) break;
      for (const probe of probes) if (!(await around.hasRecord(type, probe))) continue types;
      return type;
    }
    return undefined;
  };
  const fields: Field[] = [];
  for (const [at, column] of columns.entries()) {
    const [name = "", all = []] = [names[at], cells[at]];
    const filled = all.filter(Boolean);
    const kind = kindFor(name, column, filled, around, (kind) => loadsAs(column, kind));
    const distinct = [...new Set(filled)];
    const isRequired = filled.length > 0 && filled.length === all.length;
    const plain = { name, isRequired, schema: { title: column.name }, examples: distinct.slice(0, 3) };
    const items = kind === "list" ? filled.flatMap(itemsOf) : kind === "text" || kind === "choice" ? filled : [];
    const reference = await targetOf(items);
    const field = withKind(
      { ...plain, ...(reference && { reference }) },
      !reference ? kind : kind === "list" ? "references" : "reference",
    );
    const isChoice = kindOf(field) === "choice";
    fields.push(isChoice ? { ...field, schema: withKeyword(field.schema, "enum", choicesOf(distinct)) } : field);
  }
  return withKey(fields, cells);
}

/** Names that programs can write. Headings find their fields by the title. */
function namesOf(headings: readonly string[]): readonly string[] {
  const names = headings.map((heading) => {
    const words = heading.toLowerCase().match(/[\p{L}\p{M}\p{N}]+/gu) ?? [];
    return words.join("_").replace(/^(?=\d)/, "field_");
  });
  // Only an exact name tells two columns apart that differ in case or signs.
  return headings.map((heading, at) =>
    names[at] && names.filter((name) => name === names[at]).length === 1 ? names[at] : heading,
  );
}

function kindFor(
  name: string,
  column: Column,
  cells: readonly string[],
  around: SampleContext,
  loadsAs: (kind: Kind) => boolean,
): Kind {
  const all = (test: RegExp) => cells.every((cell) => test.test(cell));
  const some = (test: RegExp) => cells.some((cell) => test.test(cell));
  if (cells.length === 0) return "text";
  if (column.kind === "boolean") return "boolean";
  if (column.kind === "number") {
    if (!all(/^-?\d+$/)) return "number";
    // Nobody adds up numbers of accounts or articles, and the next one may begin with a zero.
    if (NAMING.test(name) || all(/^\d{10,}$/)) return "text";
    return MEASURE.test(name) ? "number" : "integer";
  }
  const isAmount = all(/^-?(0|[1-9][\d.,]*|0[.,]\d+)$/) && some(/\d(,\d{3}\.|\.\d{3},)\d/);
  if (isAmount && loadsAs("number")) return "number";
  const distinct = new Set(cells);
  const found = LOOKS.find(([kind, look]) => all(look) && (kind !== "boolean" || distinct.size <= 2) && loadsAs(kind));
  if (found) return found[0];
  if (cells.every((cell) => around.organisations.includes(cell))) return "organisation";
  // Sentences, addresses and amounts have these signs, too.
  const areItems = (test: RegExp) => cells.flatMap(itemsOf).every((item) => test.test(item));
  if (some(/;/) ? areItems(/^\S+( \S+)?$/) : some(/,/) && areItems(/^(?=.*\d)(?=.*\p{L})\S+$/u)) return "list";
  const isFew = distinct.size > 1 && distinct.size <= Math.min(CHOICE.values, cells.length / CHOICE.rowsEach);
  const isChoice = isFew && cells.length >= CHOICE.rows && all(/^[^,\d\n]{1,40}$/);
  return isChoice || all(/^(yes|no)$/) || all(/^(Yes|No)$/) ? "choice" : "text";
}

/** As the reader divides a list. */
function itemsOf(cell: string): readonly string[] {
  const separator = ["\n", ";"].find((sign) => cell.includes(sign)) ?? ",";
  return cell.split(separator).flatMap((item) => item.trim() || []);
}

/** A sheet that says only yes allows no, too. */
function choicesOf(values: readonly string[]): readonly string[] {
  const pair = [
    ["yes", "no"],
    ["Yes", "No"],
  ].find((pair) => values.every((value) => pair.includes(value)));
  return pair ?? values.toSorted();
}

/** Marks a column that is always filled and has nothing twice, or else two that are so together. */
function withKey(fields: readonly Field[], cells: readonly (readonly string[])[]): readonly Field[] {
  const places = (kinds: readonly Kind[]) =>
    fields.flatMap((field, at) => {
      // Whole numbers further right are rather counts that happen to differ.
      const kind = kindOf(field);
      return field.isRequired && kinds.includes(kind) && (kind !== "integer" || at < 2) ? [at] : [];
    });
  const naming = places(["text"]).filter((at) => NAMING.test(fields[at]?.name ?? ""));
  const firsts = places(["text", "integer", "date", "choice", "organisation", "reference"]).slice(0, 4);
  const candidates = [
    // A sheet of records that another type has already begins with their key, too.
    ...[...naming, ...places(["text", "integer", "reference"]).filter((at) => at === 0)].map((at) => [at]),
    // Times without a zone are text, and only happen to differ.
    ...places(["text"])
      .filter((at) => cells[at]?.every((cell) => /^\S*\d\S*$/.test(cell) && !/(^|T)\d\d?:\d\d/.test(cell)))
      .map((at) => [at]),
    ...firsts.flatMap((one, nth) => firsts.slice(nth + 1).map((other) => [one, other])),
  ];
  const isUnique = (key: readonly number[]) => {
    const keys = cells[0]?.map((_, row) => JSON.stringify(key.map((at) => cells[at]?.[row]))) ?? [];
    return new Set(keys).size === keys.length;
  };
  const key = candidates.find(isUnique) ?? [];
  return fields.map((field, at) => {
    const isKey = key.includes(at);
    // Only a type with a key has references.
    const isPlain = field.reference !== undefined && (key.length === 0 || (isKey && key.length === 1));
    return { ...(isPlain ? withKind(field, kindOf(field) === "references" ? "list" : "text") : field), isKey };
  });
}

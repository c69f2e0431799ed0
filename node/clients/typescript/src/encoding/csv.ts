/** Tables for spreadsheets. */

import { writeJson } from "./json.js";

/** How formulas begin. Spreadsheets run some of them without asking, with whatever the record's author wrote. */
const FORMULA = /^[=+\-@\t\r＝＋－＠]/;
const NUMBER = /^[+-]?\d[\d.,]*$/;

/** A value as the command line writes it in tables: texts as they are, nothing for null, everything else as JSON. */
export function cellOf(value: unknown): string {
  if (value === undefined || value === null) return "";
  return typeof value === "string" ? value : writeJson(value);
}

/** The first line of a table. Without a byte order mark, some spreadsheets misread all letters beyond ASCII. */
export function headingOf(names: readonly string[]): string {
  return `\u{feff}${lineOf(names)}`;
}

/** A line of CSV that no spreadsheet takes for a formula. */
export function lineOf(values: readonly unknown[]): string {
  return `${values.map((value) => quoted(harmless(value))).join(",")}\n`;
}

/** A spreadsheet takes a text after an apostrophe as it is. */
function harmless(value: unknown): string {
  const text = cellOf(value);
  // Where a semicolon separates cells, a formula could also begin behind one, and behind a line break, which ends the row
  // there. Quotation marks may come first.
  const inner = text.replace(/([;\t\r\n]"*)(?=[=+\-@＝＋－＠])/g, "$1'");
  return typeof value === "string" && FORMULA.test(text) && !NUMBER.test(text) ? `'${inner}` : inner;
}

function quoted(cell: string): string {
  return /[",\r\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell;
}

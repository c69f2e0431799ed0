/** A workbook (.xlsx, ISO/IEC 29500) with one sheet. Text stays text, whatever it looks like, so no spreadsheet runs it. */

import { zip } from "./zip.js";

/** Limits of a sheet: rows below the heading, and characters of a cell and of a drop-down list. */
export const MAX_ROWS = 2 ** 20 - 1;
export const MAX_TEXT = 32_767;
const MAX_CHOICES_TEXT = 255;

/** Midnight of 1970-01-01, in days of a spreadsheet. */
const EPOCH_DAYS = 25_569;
const DAY_MS = 86_400_000;

const HEAD = '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>';
const SCHEMAS = "http://schemas.openxmlformats.org";
const MAIN = `${SCHEMAS}/spreadsheetml/2006/main`;
const OFFICE = `${SCHEMAS}/officeDocument/2006/relationships`;
const TYPES = "application/vnd.openxmlformats-";

/** The number formats, and their ids. That of the heading follows them. */
const STYLES = { general: 0, text: 49, date: 164, time: 165 };
const HEADING = Object.keys(STYLES).length;

export interface Column {
  readonly heading: string;
  /** Also of what people type there. */
  readonly style: keyof typeof STYLES;
  /** What a drop-down list offers. */
  readonly choices?: readonly string[];
}

/** A date is shown as it is in UTC. */
export type Cell = string | number | boolean | Date | undefined;
type Row = readonly Cell[];

/** The rows come some at a time. Throws a `RangeError` at a limit of the sheet. */
export function workbook(columns: readonly Column[], rows: AsyncIterable<readonly Row[]> | readonly []): Promise<Blob> {
  const part = (name: string, kind: string) =>
    `<Override PartName="/xl/${name}.xml" ContentType="${TYPES}officedocument.spreadsheetml.${kind}+xml"/>`;
  const files = {
    "[Content_Types].xml":
      `<Types xmlns="${SCHEMAS}/package/2006/content-types">` +
      `<Default Extension="rels" ContentType="${TYPES}package.relationships+xml"/>` +
      `${part("workbook", "sheet.main")}${part("worksheets/sheet1", "worksheet")}${part("styles", "styles")}</Types>`,
    "_rels/.rels": relations({ officeDocument: "xl/workbook.xml" }),
    "xl/workbook.xml":
      `<workbook xmlns="${MAIN}" xmlns:r="${OFFICE}">` +
      '<sheets><sheet name="Records" sheetId="1" r:id="worksheet"/></sheets></workbook>',
    "xl/_rels/workbook.xml.rels": relations({ worksheet: "worksheets/sheet1.xml", styles: "styles.xml" }),
    "xl/styles.xml": styles(),
  };
  const small = Object.entries(files).map(([name, text]) => [name, [HEAD + text]] as const);
  return zip([...small, ["xl/worksheets/sheet1.xml", sheet(columns, rows)]]);
}

async function* sheet(columns: readonly Column[], rows: AsyncIterable<readonly Row[]> | readonly []) {
  const styles = columns.map(({ style }) => Object.keys(STYLES).indexOf(style));
  const widths = styles.map((style, at) => `<col min="${at + 1}" max="${at + 1}" width="19" style="${style}"/>`);
  yield (
    `${HEAD}<worksheet xmlns="${MAIN}"><sheetViews><sheetView workbookViewId="0">` +
    '<pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/></sheetView></sheetViews>' +
    `<cols>${widths.join("")}</cols><sheetData><row>${columns.map(({ heading }) => cellOf(heading, HEADING)).join("")}</row>`
  );
  let count = 0;
  for await (const some of rows) {
    if ((count += some.length) > MAX_ROWS) {
      throw new RangeError(`A sheet holds at most ${MAX_ROWS.toLocaleString()} records. Choose fewer by a filter.`);
    }
    yield some.map((row) => `<row>${row.map((cell, at) => cellOf(cell, styles[at])).join("")}</row>`).join("");
  }
  const lists = columns.map(dropDown).join("");
  yield `</sheetData>${lists && `<dataValidations>${lists}</dataValidations>`}</worksheet>`;
}

function cellOf(cell: Cell, style = 0): string {
  if (cell === undefined) return `<c s="${style}"/>`;
  if (typeof cell === "boolean") return `<c t="b"><v>${Number(cell)}</v></c>`;
  if (typeof cell === "number") return `<c><v>${cell}</v></c>`;
  if (cell instanceof Date) return `<c s="${style}"><v>${EPOCH_DAYS + cell.getTime() / DAY_MS}</v></c>`;
  if (cell.length > MAX_TEXT) {
    throw new RangeError(
      `A cell holds at most ${MAX_TEXT.toLocaleString()} characters, and a record has a longer text. ` +
        "Leave it out by a filter, or export CSV in Ledger.",
    );
  }
  return `<c s="${style}" t="inlineStr"><is><t xml:space="preserve">${escaped(cell)}</t></is></c>`;
}

function dropDown({ choices = [] }: Column, at: number): string {
  const [list, name] = [choices.join(), columnName(at)];
  // A choice is entered as if it were typed, so one that begins with a sign could run.
  const isPlain = choices.every((choice) => /^[\p{L}\p{N}][^,"]*$/u.test(choice));
  if (list === "" || list.length > MAX_CHOICES_TEXT || !isPlain) return "";
  return (
    `<dataValidation type="list" allowBlank="1" showErrorMessage="1" sqref="${name}2:${name}${MAX_ROWS + 1}">` +
    `<formula1>"${escaped(list)}"</formula1></dataValidation>`
  );
}

/** `A` for 0, `AA` for 26. */
function columnName(at: number): string {
  return (at < 26 ? "" : columnName(Math.floor(at / 26) - 1)) + String.fromCharCode(65 + (at % 26));
}

/** What XML cannot hold is written as `_x0007_`, and so is the first sign of a text that looks like that. */
function escaped(text: string): string {
  return text
    .replace(/[^\t\n\r -\ufffd]|_(?=x[\da-f]{4}_)/gi, (sign) => {
      return `_x${sign.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}_`;
    })
    .replace(/[&<>\r]/g, (sign) => ({ "&": "&amp;", "<": "&lt;", ">": "&gt;" })[sign] ?? "&#13;");
}

function relations(targets: Readonly<Record<string, string>>): string {
  const all = Object.entries(targets).map(
    ([kind, target]) => `<Relationship Id="${kind}" Type="${OFFICE}/${kind}" Target="${target}"/>`,
  );
  return `<Relationships xmlns="${SCHEMAS}/package/2006/relationships">${all.join("")}</Relationships>`;
}

function styles(): string {
  const font = '<sz val="11"/><name val="Calibri"/>';
  const formats = Object.values(STYLES).map((id) => `<xf numFmtId="${id}" applyNumberFormat="1" xfId="0"/>`);
  return (
    `<styleSheet xmlns="${MAIN}"><numFmts count="2"><numFmt numFmtId="${STYLES.date}" formatCode="yyyy\\-mm\\-dd"/>` +
    `<numFmt numFmtId="${STYLES.time}" formatCode="yyyy\\-mm\\-dd\\ hh:mm:ss"/></numFmts>` +
    `<fonts count="2"><font>${font}</font><font><b/>${font}</font></fonts>` +
    '<fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>' +
    '<borders count="1"><border/></borders><cellStyleXfs count="1"><xf/></cellStyleXfs>' +
    `<cellXfs count="${HEADING + 1}">${formats.join("")}<xf fontId="1" applyFont="1" xfId="0"/></cellXfs>` +
    '<cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>'
  );
}

/** Checks a statement, and shows what it proves: in words, as totals, and as a table. */

import { cellOf, headingOf, lineOf } from "../src/encoding/csv.js";
import { visible } from "../src/proofs/explanation.js";
import { type PeriodSummary, type Statement, beginPass, piecesOf, verifiedFile } from "../src/proofs/statement.js";
import type { Verifier } from "../src/proofs/verifier.js";
import { create, element } from "./dom.js";
import { MAX_FIELDS, Sheet } from "./sheet.js";

/** How statements of all versions begin. */
const BEGINNING = "minidlt statement ";
/** Limit: most characters that the table shows of a value. */
const CELL_CHARACTERS = 200;
const LINES_AT_ONCE = 1000;

type Verified = ReturnType<typeof verifiedFile<File>>;

const number = (count: number) => count.toLocaleString("en");

export async function isStatement(file: File): Promise<boolean> {
  return (await file.slice(0, BEGINNING.length).text()) === BEGINNING;
}

/** Reads it once. What is gathered on the way is returned only if all of it holds. */
export async function checkStatement(file: File, verifier: Verifier, genesis: string): Promise<[Verified, Sheet]> {
  const begin = () => beginPass(verifier, genesis);
  const [pass, sheet] = [await begin(), new Sheet()];
  for await (const piece of withProgress(file)) for (const entry of pass.read(piece, true)) sheet.add(entry);
  const summary = pass.end();
  if (summary.subject === "balance") sheet.balance = summary;
  return [verifiedFile(summary, file, begin, () => withProgress(file)), sheet];
}

/** The browser draws the page while it reads the next piece. */
async function* withProgress(file: File): AsyncGenerator<Uint8Array, void> {
  const progress = element("progress") as HTMLProgressElement;
  let bytes = 0;
  try {
    for await (const piece of piecesOf(file)) {
      progress.hidden = false;
      progress.value = bytes / file.size;
      yield piece;
      bytes += piece.length;
    }
  } finally {
    progress.hidden = true;
  }
}

export function showStatement(statement: Verified, sheet: Sheet, network: string): HTMLElement[] {
  const { says, caveats, network: id } = statement.summary;
  const limits = [...caveats, "It is not proven that what the records say is true."];
  const facts = create("dl", [
    ...showFinality(statement),
    create("dt", "Proven by"),
    create("dd", `The signatures of the validators of ${network}, verified from its genesis: ${id}`),
    create("dt", "Not shown or not proven"),
    create(
      "dd",
      limits.map((sentence) => create("p", visible(sentence))),
    ),
  ]);
  // The name of an account keeps its case.
  const proven = create("p", visible(`${says.replace(/^all /, "All ").replace(/^there /, "There ")}.`));
  return [proven, facts, ...(sheet.count > 0 ? [...showTotals(sheet), ...showRecords(statement, sheet)] : [])];
}

function showFinality({ summary }: Verified): HTMLElement[] {
  if (summary.subject !== "balance" || summary.value_date === undefined) return [];
  const status = summary.final
    ? `Final: ${summary.value_date} is closed, so this balance can never change.`
    : `Not final: ask for a new proof once ${summary.value_date} is closed.`;
  return [create("dt", "Status"), create("dd", status, "verdict")];
}

function showTotals({ totals, hasMoreFields }: Sheet): HTMLElement[] {
  const heading = create("h4", "Totals");
  if (!totals.areWhole) return [heading, create("p", "There are too many records to total here. Export them instead.")];
  if (totals.byField.size === 0) return [];
  const rows = [...totals.byField].map(([field, total]) => {
    return [field, total.toString(), number(total.count), number(totals.count - total.count)];
  });
  const how =
    "Each record counts once. A record with a key counts with its last revision in this statement, unless that " +
    "cancels or purges it. Missing, undisclosed and text values are not added.";
  const more = hasMoreFields ? ` Only the first ${MAX_FIELDS} fields are added up.` : "";
  const columns = ["field", "total", "records with a number", "records without"];
  return [heading, table("Totals", columns, rows), create("p", how + more, "hint")];
}

function showRecords(statement: Verified, sheet: Sheet): HTMLElement[] {
  const clipped = (text: string) => (text.length > CELL_CHARACTERS ? `${text.slice(0, CELL_CHARACTERS)} …` : text);
  const rows = sheet.first.flatMap((entry) => sheet.rows(entry)).map((row) => row.map(cellOf).map(clipped));
  const isUsed = (_: unknown, at: number) => rows.some((row) => row[at] !== "");
  const shown = rows.map((row) => row.filter(isUsed));
  const part = `Showing the first ${rows.length} of ${number(sheet.count)}. The export contains all of them.`;
  const said = create("p", rows.length < sheet.count ? part : "", "hint");
  const [button, outcome] = [create("button", "Export as CSV"), create("span", "")];
  outcome.role = "status";
  button.addEventListener("click", () => {
    if (button.ariaDisabled === "true") return;
    [button.ariaDisabled, outcome.textContent] = ["true", "Exporting …"];
    void save(statement, sheet)
      .catch((error: unknown) => `An error occurred: ${String(error)}`)
      .then((text) => ([button.ariaDisabled, outcome.textContent] = ["false", text]));
  });
  const records = table(sheet.title, sheet.columns.filter(isUsed), shown);
  return [create("h4", sheet.title), records, said, create("p", [button, outcome])];
}

function table(label: string, columns: readonly string[], rows: readonly (readonly string[])[]): HTMLElement {
  const line = (name: string, texts: readonly string[]) => {
    const cells = texts.map((text) => create(name, visible(text)));
    return create("tr", cells);
  };
  const lines = rows.map((row) => line("td", row));
  const whole = create("table", [create("thead", [line("th", columns)]), create("tbody", lines)]);
  // So that keyboards can scroll it.
  return Object.assign(create("div", [whole], "table"), { role: "group", ariaLabel: label, tabIndex: 0 });
}

/** The file is given only after the statement has held once more. Returns what to say of it. */
async function save(statement: Verified, sheet: Sheet): Promise<string> {
  // A browser may move these to its disk.
  const parts: Blob[] = [];
  const lines = [headingOf(sheet.columns)];
  for await (const entry of statement.entries()) {
    for (const row of sheet.rows(entry)) lines.push(lineOf(row));
    if (lines.length >= LINES_AT_ONCE) parts.push(new Blob([lines.splice(0).join("")]));
  }
  const [download, href] = [`${statement.file.name}.csv`, URL.createObjectURL(new Blob([...parts, ...lines]))];
  Object.assign(document.createElement("a"), { download, href }).click();
  // The browser has begun to read it by then.
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
  return `${download} contains all ${sheet.title.toLowerCase()}. Text that a spreadsheet would run as a formula is prefixed with an apostrophe.`;
}

/** Tells of each two periods of one tally that stand next to each other whether they fit. */
export function showPeriods(statements: readonly Statement<File>[]): HTMLElement[] {
  const placeOf = ({ summary }: Statement<File>) => {
    const { type, organisation, since, until } = summary as PeriodSummary;
    return `${type} ${organisation} ${since.toISOString()} ${until.toISOString()}`;
  };
  const periods = statements.filter(({ summary }) => summary.subject === "period");
  periods.sort((one, other) => (placeOf(one) < placeOf(other) ? -1 : 1));
  return periods.flatMap((later, at) => {
    const earlier = periods[at - 1];
    const fits = earlier && later.follows(earlier);
    if (earlier === undefined || fits === undefined) return [];
    const [one, other] = [earlier.file.name, later.file.name];
    const said = fits
      ? `✓ ${other} follows ${one}: no records are missing between them.`
      : (later.summary as PeriodSummary).since < (earlier.summary as PeriodSummary).until
        ? `✗ The periods of ${one} and ${other} overlap.`
        : `✗ Records are missing between ${one} and ${other}. Ask for a statement for that period.`;
    return create("li", [create("p", visible(said), "verdict")], fits ? "good" : "bad");
  });
}

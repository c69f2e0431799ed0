/** Where the records come from: a file that is chosen or dropped, and how it is read. */

import { useState } from "preact/hooks";

import { Drop } from "../../ui/drop.js";
import { Notice } from "../../ui/notice.js";
import { Question } from "../../ui/question.js";
import type { Batch } from "./batch.js";
import { type Reading, RefusedFile } from "./reader.js";

const KINDS = ".csv,.tsv,.xlsx,.xls,.ods,.json,.jsonl,.ndjson,.xml,.yaml,.yml";

interface DropZoneProps {
  readonly batch: Batch;
  /** What stands beside its button. */
  readonly hint: string;
  /** Gets the files first, and returns whether it takes them as documents. */
  readonly takeDocuments?: (files: readonly File[]) => boolean;
}

export function DropZone({ batch, hint, takeDocuments }: DropZoneProps) {
  /** A file that would take the place of what the person has changed. */
  const [asked, setAsked] = useState<File>();
  const take = (files: readonly File[]) => {
    if (takeDocuments?.(files)) return;
    const [file] = files;
    if (batch.isChanged) setAsked(file);
    else if (file) void batch.take(file);
  };
  const isEmpty = batch.file === undefined && batch.rows.length === 0;
  return (
    <div class="sheet-drop">
      <Drop accept={KINDS} take={take} isWide multiple={takeDocuments !== undefined}>
        {batch.file && <strong>{batch.file.name}</strong>}
        <span class="button">{batch.file ? "Choose another" : "Choose a sheet"}</span>
        {isEmpty && <span>{hint}</span>}
      </Drop>
      {!isEmpty && (
        <button type="button" class="plain" onClick={() => batch.clear()}>
          Discard
        </button>
      )}
      {asked && (
        <Question
          title={`Read ${asked.name}?`}
          text="It replaces the records below, and your corrections will be lost."
          button="Read the file"
          answer={(isYes) => {
            setAsked(undefined);
            if (isYes) void batch.take(asked);
          }}
        />
      )}
    </div>
  );
}

/** Says how the file was read, or why it was not, and lets the person decide what it does not show clearly. */
export function ReadingNotes({ batch }: { readonly batch: Batch }) {
  const { file, refusal } = batch;
  // That a heading is the title of its field, or that rows are lines, needs no warning.
  const isExpected = (code?: string) => code === "lines" || code === "matched";
  const expected = batch.notes.flatMap(({ code, text }) => (isExpected(code) ? text : []));
  const notes = batch.notes.flatMap(({ code, text }) => (isExpected(code) ? [] : text));
  const isInDoubt = refusal instanceof RefusedFile || batch.notes.some(({ code }) => code === "text");
  if (file === undefined) return null;
  const isTable = !/\.(json|jsonl|ndjson)$/i.test(file.name);
  return (
    <>
      {refusal && <Refusal of={refusal} />}
      {batch.isWithoutRecords && (
        <Notice tone="warn">
          {file.name} contains no records.{" "}
          {batch.columns.length > 0
            ? "It has only a header row. Add rows to the file, or choose another one."
            : "Check that it is the right file and was saved, or choose another one."}
        </Notice>
      )}
      {notes.length > 0 && (
        <div class="notice warn stack" role="status">
          {notes.map((note) => (
            <span key={note}>{inWordsOfThePage(note)}</span>
          ))}
        </div>
      )}
      {(isTable || isInDoubt || batch.reading.encoding !== undefined) && (
        <details open={isInDoubt}>
          <summary>How the file is read</summary>
          <div class="stack">
            {expected.map((note) => (
              <p key={note} class="quiet small">
                {inWordsOfThePage(note)}
              </p>
            ))}
            <Choices key={file.name} isTable={isTable} read={(reading) => void batch.take(file, reading)} />
          </div>
        </details>
      )}
    </>
  );
}

function Refusal({ of: refusal }: { readonly of: Error }) {
  const { faults, more } = refusal instanceof RefusedFile ? refusal : { faults: [], more: 0 };
  return (
    <>
      <Notice tone="bad">{inWordsOfThePage(refusal.message)}</Notice>
      {faults.length > 0 && (
        <ul class="faults">
          {faults.map(([place, reason]) => (
            <li key={place}>
              {place}: {inWordsOfThePage(reason)}
            </li>
          ))}
          {more > 0 && <li>and {more.toLocaleString()} more</li>}
        </ul>
      )}
    </>
  );
}

/** The choices, by the flags of the command line, which the reader names. */
const CHOICES = {
  map: { label: "Column mapping", hint: "Weight=kg, Remark=" },
  dates: { label: "Date order", hint: "dmy, mdy or ymd" },
  "utc-offset": { label: "Time zone", hint: "Europe/Berlin, or +01:00" },
  decimal: { label: "Decimal separator", hint: "point or comma" },
  number: { label: "Number columns", hint: "price, volume" },
  text: { label: "Text columns", hint: "lot, account" },
  rows: { label: "Rows", hint: "3-562, or 3- for row 3 onwards" },
  skip: { label: "Leave out", hint: "4, 9, or hidden" },
  accept: { label: "Accept", hint: "totals, hidden" },
  names: { label: "Column names", hint: "date, lot, price" },
  sheet: { label: "Sheet", hint: "Trades" },
  separator: { label: "Separator", hint: "; or tab" },
  encoding: { label: "Encoding", hint: "windows-1252" },
} as const;

type Choice = keyof typeof CHOICES;

/** What the browser checks of them. */
const FORMS: Partial<Record<Choice, { readonly pattern: string; readonly title: string }>> = {
  rows: { pattern: "[1-9][0-9]*-([1-9][0-9]*)?", title: "two lines such as 3-562, or 3-" },
  map: { pattern: ".+=[^,]*", title: "headings with their fields, such as Weight=kg; Remark= leaves a column out" },
};

/** Names the choices by their labels, and gives their values without the quotation marks that a shell needs. */
function inWordsOfThePage(text: string): string {
  return text
    .replace(/(?<=--rows \S+) (?=--names)/, " and ")
    .replace(/(?<=--[a-z]+ | (?='[^']*\\,))'((?:[^']|'\\'')*)'/g, (_, value: string) => value.replaceAll("'\\''", "'"))
    .replace(/--([a-z]+(?:-[a-z]+)?)/g, (flag, name: string) =>
      name in CHOICES ? `“${CHOICES[name as Choice].label}”` : flag,
    );
}

function Choices({ isTable, read }: { readonly isTable: boolean; readonly read: (reading: Reading) => void }) {
  const [texts, setTexts] = useState<Partial<Record<Choice, string>>>({});
  const offered = isTable ? CHOICES : { encoding: CHOICES.encoding };
  return (
    <form
      class="stack"
      onSubmit={(event) => {
        event.preventDefault();
        read(readingOf(texts));
      }}
    >
      <div class="columns">
        {Object.entries(offered).map(([name, { label, hint }]) => (
          <label key={name}>
            {label}
            <input
              placeholder={hint}
              value={texts[name as Choice] ?? ""}
              {...FORMS[name as Choice]}
              onInput={({ currentTarget }) => setTexts({ ...texts, [name]: currentTarget.value })}
            />
          </label>
        ))}
      </div>
      <div class="row">
        <button>Read it again</button>
        <span class="quiet small">Empty settings are detected automatically.</span>
      </div>
    </form>
  );
}

function readingOf(texts: Partial<Record<Choice, string>>): Reading {
  const { rows, skip, accept, names, number, text, separator, map, "utc-offset": offset, ...others } = texts;
  const [first, last] = rows?.split("-") ?? [];
  const split = (list: string) => list.split(/(?<!\\),/).map((name) => name.replaceAll("\\,", ",").trim());
  const given = Object.entries(others).flatMap(([name, value]) => (value.trim() ? [[name, value.trim()]] : []));
  return {
    ...(Object.fromEntries(given) as Reading),
    ...(map?.trim() && { map: split(map).filter(Boolean).map(pairOf) }),
    ...(offset?.trim() && { offset: offset.trim() }),
    ...(separator && { separator: separator === "tab" ? "\t" : separator }),
    ...(first && { rows: [Number(first), last ? Number(last) : null] }),
    ...(skip && { skip: split(skip).filter(Boolean) }),
    ...(accept && { accept: split(accept).filter(Boolean) }),
    ...(names?.trim() && { names: split(names) }),
    ...(number && { number: split(number).filter(Boolean) }),
    ...(text && { text: split(text).filter(Boolean) }),
  };
}

/** Reads `HEADING=FIELD`. A heading may have `=` in it. */
function pairOf(text: string): readonly [heading: string, field: string] {
  const at = text.lastIndexOf("=");
  return at === -1 ? [text, text] : [text.slice(0, at).trim(), text.slice(at + 1).trim()];
}

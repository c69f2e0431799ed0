/** The records that a person is about to submit: from a file, checked, and corrected in the page. */

import { writeJson } from "minidlt/browser";

import { computedFieldsOf } from "../../formats/computed.js";
import { pointerTo } from "../../formats/pointer.js";
import { recordFields } from "../../formats/record-fields.js";
import type { Schema } from "../../formats/schema.js";
import { asError } from "../../ui/load.js";
import { Observable } from "../../ui/observable.js";
import type { FieldError } from "./field-errors.js";
import { type Column, ReaderUnavailable, type ReadRecord, Reader, type Reading, type Rules } from "./reader.js";
import {
  type Cell,
  type InputRow,
  cellsOf,
  changedAgain,
  fieldAt,
  givenValue,
  isChanged,
  refusalOf,
  rewritten,
  withCells,
  withConflicts,
} from "./row.js";
import { UnloadGuard } from "./unload-guard.js";
import { type Explainer, explainerOf } from "./violations.js";

// Reading goes on in steps of this time, so that the page answers in between.
const STEP_MS = 40;
const STEP = 100;
/** A file and its records must fit into the page's memory. */
const MAX_FILE_BYTES = 128 << 20;

export class Batch extends Observable {
  rows: InputRow[] = [];
  columns: readonly Column[] = [];
  notes: readonly { readonly code: string | undefined; readonly text: string }[] = [];
  isReading = false;
  /** Why the file is refused as a whole. */
  refusal: Error | undefined;
  file: File | undefined;
  /** Records that can be submitted, and how many have an error. */
  ready: readonly InputRow[] = [];
  bad = 0;
  reading: Reading = {};
  #rules: Rules = { schema: null, private: null };
  /** Whether the type has a key. Then the ledger may have what a row lacks. */
  #isKeyed = false;
  /** The other organisations that the person has named as holders. */
  #holders: readonly string[] | undefined;
  /** The columns, with the kinds that a person may type into them. */
  #inputs: readonly Cell[] = [];
  #reader: Reader | undefined;
  #explain: Explainer = () => [];
  readonly #errors = new WeakMap<InputRow, readonly FieldError[]>();
  readonly #unloadGuard = new UnloadGuard();
  /** What was there before the reading that is under way. */
  #before: readonly InputRow[] = [];
  /** Which reading is the last one. Earlier ones end. */
  #round = 0;

  /** Reads a file in place of what was there, or the same file in another way. */
  async take(file: File, reading: Reading = {}): Promise<void> {
    // The same lines, read in another way.
    const isSame = file === this.file && reading.sheet === this.reading.sheet;
    const known = isSame ? this.#known() : [];
    this.file = file;
    this.reading = reading;
    await this.#read(known);
  }

  /** Whether the person has made something of the records that would be lost without them. */
  get isChanged(): boolean {
    return this.rows.some(isChanged) || (this.file === undefined && this.rows.length > 0);
  }

  /** Whether a file was read that holds no record. */
  get isWithoutRecords(): boolean {
    return this.file !== undefined && !this.isReading && this.refusal === undefined && this.rows.length === 0;
  }

  /** Has all records satisfy other rules. Corrections stay. */
  async want(rules: Rules, isKeyed = false, holders?: readonly string[]): Promise<void> {
    // The file may have changed on the disk since, and could not be read again.
    const hasSameHolders = holders?.join() === this.#holders?.join();
    const isSame = writeJson(rules) === writeJson(this.#rules) && isKeyed === this.#isKeyed && hasSameHolders;
    if (isSame && !(this.refusal instanceof ReaderUnavailable)) return;
    [this.#rules, this.#isKeyed, this.#holders] = [rules, isKeyed, holders];
    await this.#read(this.#known());
  }

  /** Waits for the reading that is under way. */
  async whenRead(): Promise<void> {
    if (!this.isReading) return;
    await new Promise<void>((resolve) => {
      const end = this.follow(() => {
        if (this.isReading) return;
        end();
        resolve();
      });
    });
  }

  clear(): void {
    this.#round++;
    this.#before = [];
    this.#reader = undefined;
    this.file = undefined;
    this.isReading = false;
    this.#reset();
  }

  /** Puts other records in the place of these, such as those that were not committed. */
  async put(records: readonly unknown[]): Promise<void> {
    this.clear();
    await this.#read(records.map((value, at) => ({ place: `record ${at + 1}`, value, fault: null })));
  }

  /** Changes a cell of a table. */
  correctCell(at: number, column: string, text: string): void {
    this.#change(at, (row, reader) => withCells(reader, this.#inputs, row, new Map(row.retyped).set(column, text)));
  }

  /** Changes a whole record, written as JSON. */
  correct(at: number, text: string): void {
    this.#change(at, (row, reader) => rewritten(reader, row, text));
  }

  leaveOut(at: number, isLeftOut: boolean): void {
    this.#change(at, (row) => ({ ...row, isLeftOut }));
  }

  /** Everything that is wrong with a record, as far as it can be told. */
  errorsOf(row: InputRow): readonly FieldError[] {
    if (this.#errors.has(row)) return this.#errors.get(row)!;
    const all = cellsOf(this.#inputs, row);
    const pointerOf = (name: string) => all.find((one) => one.name === name)?.path.reduce(pointerTo, "");
    const cells = new Map(row.cells?.map((cell) => [pointerOf(cell[0]) ?? "", refusalOf(all, cell)]));
    // The record lacks a cell that was refused, which is no second error.
    const errors = [...cells, ...this.#explain(row).filter(([pointer]) => !cells.has(pointer))];
    this.#errors.set(row, errors);
    return errors;
  }

  /** All records, also those that a reading under way has not come to. */
  #known(): readonly InputRow[] {
    const places = new Set(this.rows.map(({ place }) => place));
    return [...this.rows, ...this.#before.filter(({ place }) => !places.has(place))];
  }

  #change(at: number, change: (row: InputRow, reader: Reader) => InputRow): void {
    const row = this.rows[at];
    if (row === undefined || this.#reader === undefined) return;
    this.rows[at] = this.#settled(change(row, this.#reader));
    this.#tell();
  }

  /** A table may lack fields that its keyed records have, and an exported record may predate the schema. The node decides. */
  #settled(row: InputRow): InputRow {
    const code = this.#isKeyed && !row.cells?.[0] && row.errors?.[0]?.code;
    const isDeferred = code && (row._revision !== undefined || (this.columns.length > 0 && code === "required"));
    const isComputed =
      code && computedFieldsOf(this.#rules).some((name) => pointerTo("", name) === row.errors?.[0]?.field);
    return isDeferred || isComputed ? { ...row, fault: null } : row;
  }

  /** Reads the file, if there is one, and checks the other records anew. */
  async #read(before: readonly InputRow[]): Promise<void> {
    const round = ++this.#round;
    const isLast = () => this.#round === round;
    this.isReading = this.file !== undefined || before.length > 0;
    this.#before = before;
    this.#reset();
    try {
      // A new one for each file, because the memory of the old one would never shrink.
      this.#reader = undefined;
      const [reader, explain] = await Promise.all([Reader.load(), explainerOf(this.#rules.schema)]);
      if (!isLast()) return;
      // Which checks apply to a keyed row depends on the record that it amends.
      reader.want(this.#isKeyed ? { ...this.#rules, checks: undefined, keyed: undefined } : this.#rules);
      [this.#reader, this.#explain] = [reader, explain];
      const changes = new Map(before.map((row) => [row.place, row]));
      for await (const rows of this.file ? this.#fromFile(reader, this.file, isLast) : []) {
        if (!isLast()) return;
        for (const row of rows) {
          const changed = changes.get(row.place);
          this.rows.push(this.#settled(changed ? changedAgain(reader, this.#inputs, row, changed) : row));
        }
        this.#tell();
      }
      this.#before = this.file ? [] : before;
      while (this.#before.length > 0) {
        this.rows.push(...this.#before.slice(0, STEP).map((row) => checkedAgain(reader, row)));
        this.#before = this.#before.slice(STEP);
        this.#tell();
        await turn();
        if (!isLast()) return;
      }
    } catch (error) {
      if (isLast()) this.refusal = asError(error);
    }
    if (!isLast()) return;
    this.isReading = false;
    this.#before = [];
    this.#tell();
  }

  async *#fromFile(reader: Reader, file: File, isLast: () => boolean): AsyncGenerator<readonly ReadRecord[], void> {
    if (file.size > MAX_FILE_BYTES) {
      throw new Error(`${file.name} is larger than 128 MiB. Submit it with the command minidlt submit.`);
    }
    const bytes = new Uint8Array(await file.arrayBuffer());
    await turn();
    if (!isLast()) return;
    const { schema, keyed, policy, checks, indexes } = this.#rules;
    const { columns, notes, noteCodes } = reader.open(bytes, file.name, {
      ...this.reading,
      definition: { keyed, policy, checks: checks ?? [], indexes: indexes ?? [] },
      ...(this.#holders && { holders: this.#holders }),
    });
    const fields = recordFields({ schema: (schema ?? true) as Schema });
    const isDecimal = ({ kind, path }: Column) => kind === "text" && fieldAt(fields, path).field?.isDecimal;
    this.#inputs = columns.map((column) => (isDecimal(column) ? { ...column, kind: "decimal" } : column));
    [this.columns, this.notes] = [columns, notes.map((text, at) => ({ code: noteCodes[at], text }))];
    for (let count = STEP; count === STEP;) {
      const end = performance.now() + STEP_MS;
      const rows: ReadRecord[] = [];
      while (count === STEP && performance.now() < end) {
        const next = reader.next(STEP);
        rows.push(...next.map(withConflicts));
        count = next.length;
      }
      yield rows;
      await turn();
    }
  }

  #reset(): void {
    [this.rows, this.columns, this.notes, this.refusal] = [[], [], [], undefined];
    this.#tell();
  }

  #tell(): void {
    const counted = this.rows.filter((row) => !row.isLeftOut);
    this.ready = counted.filter(({ fault }) => fault === null);
    this.bad = counted.length - this.ready.length;
    this.#unloadGuard.ask(this.isChanged);
    this.tell();
  }
}

/** Lets the page draw and answer. */
function turn(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve));
}

/** Checks a record again that was there before. */
function checkedAgain(reader: Reader, row: InputRow): InputRow {
  return { ...row, ...reader.check(row.corrected ?? writeJson(givenValue(row))) };
}

/** The records that a person is about to submit: from a file, checked, and corrected in the page. */

import { writeJson } from "minidlt/browser";

import { isObject } from "../../formats/json.js";
import { type Schema, inlined } from "../../formats/schema-references.js";
import { asError } from "../../ui/load.js";
import { Observable } from "../../ui/observable.js";
import { Faults } from "./faults.js";
import { type Column, ReaderUnavailable, type ReadRecord, Reader, type Reading, type Rules } from "./reader.js";
import { type Row, changedAgain, isChanged, refusalOf, rewritten, withCells } from "./row.js";
import { UnloadGuard } from "./unload-guard.js";

// Reading goes on in steps of this time, so that the page answers in between.
const STEP_MS = 40;
const STEP = 100;
/** A file and its records must fit into the page's memory. */
const MAX_FILE_BYTES = 128 << 20;

export class Batch extends Observable {
  rows: Row[] = [];
  columns: readonly Column[] = [];
  notes: readonly string[] = [];
  isReading = false;
  /** Why the file is refused as a whole. */
  refusal: Error | undefined;
  file: File | undefined;
  /** Records that can be submitted, and those with a fault. */
  good = 0;
  bad = 0;
  reading: Reading = {};
  #rules: Rules = { schema: null, private: null };
  /** Whether the type has a key. Then the ledger may have what a row lacks. */
  #isKeyed = false;
  #reader: Reader | undefined;
  /** Tells all faults of a record, by these rules. */
  #faults: Faults | undefined;
  #faultsBy: Rules | undefined;
  readonly #told = new WeakMap<Row, readonly string[]>();
  readonly #unloadGuard = new UnloadGuard();
  /** What was there before the reading that is under way. */
  #before: readonly Row[] = [];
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
  async want(rules: Rules, isKeyed = false): Promise<void> {
    // The file may have changed on the disk since, and could not be read again.
    const isSame = writeJson(rules) === writeJson(this.#rules) && isKeyed === this.#isKeyed;
    if (isSame && !(this.refusal instanceof ReaderUnavailable)) return;
    [this.#rules, this.#isKeyed] = [rules, isKeyed];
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
    this.#change(at, (row, reader) => withCells(reader, this.columns, row, new Map(row.retyped).set(column, text)));
  }

  /** Changes a whole record, written as JSON. */
  correct(at: number, text: string): void {
    this.#change(at, (row, reader) => rewritten(reader, row, text));
  }

  leaveOut(at: number, isLeftOut: boolean): void {
    this.#change(at, (row) => ({ ...row, isLeftOut }));
  }

  /** Everything that is wrong with a record, as far as it can be told. */
  faultsOf(row: Row): readonly string[] {
    const { fault, cells = [], value } = row;
    if (fault === null) return [];
    const known = this.#told.get(row);
    if (known) return known;
    const refused = cells.map((cell) => refusalOf(this.columns, cell));
    // What is no fault by the schema, such as a record that is too large, stands alone.
    const isMisfit = refused.length > 0 || fault.startsWith("at /");
    const misfits = isMisfit ? this.#faults?.of(value, new Set(cells.map(([column]) => column))) : undefined;
    const faults = [...refused, ...(misfits ?? [])];
    const told = faults.length > 0 ? faults : [fault];
    this.#told.set(row, told);
    return told;
  }

  /** All records, also those that a reading under way has not come to. */
  #known(): readonly Row[] {
    const places = new Set(this.rows.map(({ place }) => place));
    return [...this.rows, ...this.#before.filter(({ place }) => !places.has(place))];
  }

  #change(at: number, change: (row: Row, reader: Reader) => Row): void {
    const row = this.rows[at];
    if (row === undefined || this.#reader === undefined) return;
    this.rows[at] = this.#settled(this.#reader, change(row, this.#reader));
    this.#tell();
  }

  /** Prepares a row of a type with a key for the node, which judges it together with its record. */
  #settled(reader: Reader, row: Row): Row {
    if (!this.#isKeyed || !isObject(row.value)) return row;
    // In an export as JSON, these stand among the fields.
    const { _revision, _owner, ...value } = row.value;
    if (typeof _revision === "number" && typeof _owner === "string") {
      return { ...row, ...reader.check(writeJson(value)), _revision, _owner };
    }
    const isPart = this.columns.length > 0 && /^at \/[^:]*: missing propert/.test(row.fault ?? "");
    return isPart ? { ...row, fault: null } : row;
  }

  async #checker(): Promise<Reader> {
    if (this.#reader === undefined) {
      this.#reader = await Reader.load();
      this.#reader.want(this.#rules);
    }
    return this.#reader;
  }

  async #explain(): Promise<void> {
    const rules = this.#rules;
    if (this.#faultsBy === rules) return;
    const faults = await Faults.load(rules.schema);
    if (this.#rules === rules) [this.#faults, this.#faultsBy] = [faults, rules];
  }

  /** Reads the file, if there is one, and checks the other records anew. */
  async #read(before: readonly Row[]): Promise<void> {
    const round = ++this.#round;
    const isLast = () => this.#round === round;
    this.isReading = this.file !== undefined || before.length > 0;
    this.#before = before;
    this.#reset();
    try {
      // A new one for each file, because the memory of the old one would never shrink.
      this.#reader = undefined;
      const reader = await this.#checker();
      await this.#explain();
      const changes = new Map(before.map((row) => [row.place, row]));
      for await (const rows of this.file ? this.#fromFile(reader, this.file, isLast) : []) {
        if (!isLast()) return;
        for (const row of rows) {
          const changed = changes.get(row.place);
          this.rows.push(this.#settled(reader, changed ? changedAgain(reader, this.columns, row, changed) : row));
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
    const { columns, notes } = reader.open(bytes, file.name, this.reading);
    [this.columns, this.notes] = [withPaths(columns, this.#rules.schema), notes];
    for (let count = STEP; count === STEP;) {
      const end = performance.now() + STEP_MS;
      const rows: ReadRecord[] = [];
      while (count === STEP && performance.now() < end) {
        const next = reader.next(STEP);
        rows.push(...next);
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
    this.bad = counted.filter(({ fault }) => fault !== null).length;
    this.good = counted.length - this.bad;
    this.#unloadGuard.ask(this.isChanged);
    this.tell();
  }
}

/** A dot in a column's name leads into a field of the schema, unless a field has this very name. */
function withPaths(columns: readonly Column[], schema: unknown): readonly Column[] {
  const whole = inlined((schema ?? true) as Schema);
  const fields = typeof whole === "object" && isObject(whole.properties) ? whole.properties : {};
  return columns.map((column) => {
    const path = column.name.split(".");
    return Object.hasOwn(fields, column.name) || !Object.hasOwn(fields, path[0] ?? "") ? column : { ...column, path };
  });
}

/** Lets the page draw and answer. */
function turn(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve));
}

/** Checks a record again that was there before. */
function checkedAgain(reader: Reader, row: Row): Row {
  return { ...row, ...reader.check(row.corrected ?? writeJson(row.value)) };
}

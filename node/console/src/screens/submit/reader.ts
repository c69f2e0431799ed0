/**
 * Reads files of records exactly as `minidlt submit` does: by the same code, which `node/clients/wasm/reader` makes into
 * WebAssembly. Questions and answers are JSON in its memory.
 */

import { type api, parseJson, writeJson } from "minidlt/browser";

/** How a table is to be read, if the file does not show this clearly. */
export interface Reading {
  readonly encoding?: string;
  readonly separator?: string;
  readonly decimal?: string;
  /** The lines of the first and the last row. The first is the heading, unless there are `names`. */
  readonly rows?: readonly [number, number | null];
  /** The numbers of lines, or `hidden`. */
  readonly skip?: readonly string[];
  /** Doubts that do not refuse the file, such as `totals`. */
  readonly accept?: readonly string[];
  /** The names of the columns, in place of a heading. */
  readonly names?: readonly string[];
  readonly sheet?: string;
  readonly text?: readonly string[];
  readonly number?: readonly string[];
  /** Headings, each with its field. A column whose field is empty is left out. */
  readonly map?: readonly (readonly [heading: string, field: string])[];
  /** `dmy`, `mdy` or `ymd`. */
  readonly dates?: string;
  /** That of times without one, such as `Europe/Berlin` or `+01:00`. */
  readonly offset?: string;
  /** What names the type's fields, besides its schema. */
  readonly definition?: Pick<Rules, "keyed" | "policy" | "checks" | "indexes">;
  /** The other holders that the person has named. An exported row must list them. */
  readonly holders?: readonly string[];
}

export interface Column {
  /** Its field, with dots if that stands in another. */
  readonly name: string;
  readonly heading: string;
  readonly path: readonly string[];
  readonly kind: "text" | "number" | "boolean" | "json";
  /** Whether an empty cell is read as `null`. */
  readonly hasEmptyNulls?: boolean;
  /** Whether it belongs to the items of the list `path[0]`. */
  readonly isLine?: boolean;
}

/** A record, as it would be signed. */
export interface CheckResult {
  readonly value: unknown;
  /** The cells that do not fit their columns, each with its text. The record lacks them. */
  readonly cells?: readonly (readonly [column: string, text: string, reason?: string])[];
  /** The fields that were filled in. */
  readonly computed?: readonly string[];
  /** Why it cannot be submitted. */
  readonly fault: string | null;
  /** The same as data. */
  readonly errors?: readonly api.ErrorDetail[];
}

export interface ReadRecord extends CheckResult {
  /** Such as `line 3`. */
  readonly place: string;
  /** The file's line of each item, if rows are lines. */
  readonly lines?: readonly number[];
  /** Of a row that was exported from keyed records. */
  readonly _revision?: number;
  readonly _owner?: string;
  /** Of such a row, if its record is private. */
  readonly _holders?: readonly string[];
}

/** What records must satisfy. */
export interface Rules {
  /** That of the record type. */
  readonly schema: unknown;
  readonly checks?: readonly api.Check[] | undefined;
  readonly keyed?: api.RecordType["keyed"] | undefined;
  readonly policy?: api.RecordType["policy"] | undefined;
  readonly indexes?: readonly string[] | undefined;
  /** Of private records, the attachments. */
  readonly private: readonly object[] | null;
}

/** Why a file is refused. */
export class RefusedFile extends Error {
  constructor(
    reason: string,
    /** The refused records, each with its place and the reason. */
    readonly faults: readonly (readonly [place: string, reason: string])[],
    /** How many more there are. */
    readonly more: number,
  ) {
    super(reason);
  }
}

interface Exports {
  readonly memory: WebAssembly.Memory;
  readonly room: (size: number) => number;
  readonly keep: () => void;
  readonly answer: () => number;
}

type Answer = { ok: unknown } | { error: { reason: string; faults: [string, string][]; more: number } };

let module: Promise<WebAssembly.Module> | undefined;

/** The node did not send what reads files. It may do so later. */
export class ReaderUnavailable extends Error {}

async function fetched(): Promise<WebAssembly.Module> {
  // It stands beside this file.
  const response = await fetch(new URL("./reader.wasm", import.meta.url)).catch((cause: unknown) => {
    throw new ReaderUnavailable("The node is not responding. The file will be read when it responds.", {
      cause,
    });
  });
  if (!response.ok) throw new ReaderUnavailable(`the file reader cannot be loaded: HTTP status ${response.status}`);
  return WebAssembly.compile(await response.arrayBuffer());
}

/** Reads one file and checks records, or writes one workbook. */
export class Reader {
  readonly #exports: Exports;

  private constructor(exports: Exports) {
    this.#exports = exports;
  }

  static async load(): Promise<Reader> {
    module ??= fetched().catch((error: unknown) => {
      // The next one tries again.
      module = undefined;
      throw error;
    });
    const code = await module;
    const imports: WebAssembly.Imports = {};
    for (const { module: from, name } of WebAssembly.Module.imports(code)) {
      (imports[from] ??= {})[name] = name === "random" ? random : needless(name);
    }
    const exports = (await WebAssembly.instantiate(code, imports)).exports as unknown as Exports;
    return new Reader(exports);

    /** Hash maps begin with random numbers. */
    function random(place: number, size: number): void {
      crypto.getRandomValues(new Uint8Array(exports.memory.buffer, place >>> 0, size));
    }
  }

  /** Says what all records must satisfy from now on. */
  want({ schema, checks, keyed, private: files }: Rules): void {
    this.ask({ want: { schema, checks, keyed, private: files, now: Date.now() } });
  }

  /** Looks through a whole file. Throws `RefusedFile` if it cannot be read. */
  open(file: Uint8Array, name: string, reading: Reading) {
    this.#write(file);
    this.#exports.keep();
    return this.ask({ open: { name, reading } }) as { columns: Column[]; notes: string[]; noteCodes: string[] };
  }

  /** Returns the next records of the file. Fewer than asked for are the last ones. */
  next(count: number): readonly ReadRecord[] {
    return this.ask({ next: { count } }) as ReadRecord[];
  }

  /** Reads a record that somebody wrote, as JSON. `before` is the content that it amends. */
  check(text: string, before?: unknown): CheckResult {
    try {
      return this.ask({ check: { text, before } }) as CheckResult;
    } catch (error) {
      if (error instanceof RefusedFile) return { value: undefined, fault: error.message, errors: [] };
      throw error;
    }
  }

  #write(bytes: Uint8Array): void {
    // Places are unsigned, but WebAssembly gives them as signed numbers.
    const place = this.#exports.room(bytes.length) >>> 0;
    new Uint8Array(this.#exports.memory.buffer, place, bytes.length).set(bytes);
  }

  ask(question: object): unknown {
    this.#write(new TextEncoder().encode(writeJson(question)));
    const at = this.#exports.answer() >>> 0;
    const { buffer } = this.#exports.memory;
    const size = new DataView(buffer).getUint32(at, true);
    const answer = parseJson(new TextDecoder().decode(new Uint8Array(buffer, at + 4, size))) as Answer;
    if ("ok" in answer) return answer.ok;
    const { reason, faults, more } = answer.error;
    throw new RefusedFile(reason, faults, more);
  }
}

/** What dependencies have for other uses. Nothing calls it. */
function needless(name: string): () => never {
  return () => {
    throw new Error(`the file reader asked for ${name}, which it does not need`);
  };
}

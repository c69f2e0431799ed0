/**
 * All faults of a record. The check of a schema ends at the first one, so each part of the schema is asked by itself. The
 * parts only explain: whether a record is good is for the whole schema to say.
 */

import { writeJson } from "minidlt/browser";

import { type Schema, hasReferences, inlined } from "../../formats/schema-references.js";
import { Reader } from "./reader.js";

/** Larger records would keep the page busy. */
const MAX_TEXT = 100_000;

export class Faults {
  private constructor(
    readonly reader: Reader,
    readonly parts: readonly Schema[],
  ) {}

  /** There are none if the parts depend on each other, or are together too large for a schema. */
  static async load(schema: unknown): Promise<Faults | undefined> {
    const whole = inlined((schema ?? true) as Schema);
    if (hasReferences(whole) || writeJson(whole).includes('"unevaluated')) return undefined;
    const parts = partsOf(whole);
    if (parts.length < 2) return undefined;
    const reader = await Reader.load();
    try {
      // Each part only looks into the field with its number, so one schema holds them all.
      reader.want({ schema: { properties: Object.fromEntries(parts.entries()) }, private: null });
    } catch {
      return undefined;
    }
    return new Faults(reader, parts);
  }

  /** @param refused fields that have a fault already. That the record lacks them is none */
  of(record: unknown, refused: ReadonlySet<string>): readonly string[] {
    const text = writeJson(record);
    if (text.length > MAX_TEXT) return [];
    return this.parts.flatMap((part, at) => {
      if (typeof part === "object" && refused.has((part.required as string[] | undefined)?.[0] ?? "")) return [];
      const { fault } = this.reader.check(`{"${at}":${text}}`);
      // A part can have several faults, each with its place.
      const [before, ...faults] = `; ${fault ?? ""}`.split(`; at /${at}`);
      return before === "" ? faults.map((rest) => `at ${rest.startsWith("/") ? rest : `/${rest}`}`) : [];
    });
  }
}

/** Schemas that ask for the same together. Without references, each keyword can stand alone, but for a few neighbours. */
export function partsOf(schema: Schema): readonly Schema[] {
  if (typeof schema === "boolean") return [schema];
  const { properties = {}, required = [], ...rest } = schema;
  const fields = Object.entries(properties as Readonly<Record<string, Schema>>);
  const missing = (required as readonly string[]).map((name) => ({ required: [name] }));
  // Which fields are additional depends on the names of the others.
  const names = "additionalProperties" in rest && {
    properties: Object.fromEntries(fields.map(([name]) => [name, true])),
  };
  return [
    ...fields.flatMap(([name, field]) => partsOf(field).map((part) => ({ properties: { [name]: part } }))),
    ...missing,
    ...(Object.keys(rest).length > 0 ? [{ ...rest, ...names }] : []),
  ];
}

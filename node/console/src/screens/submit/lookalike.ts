/** Finds records without a type that were probably meant for a private one. */

import { type Fields, privateLookalike } from "minidlt/browser";

import { isObject } from "../../formats/json.js";
import type { RecordType } from "../../registry/record-types.js";

/** Returns a private type that one of the records looks like. Headings count as the fields that they would fill. */
export async function lookalikeOf(
  records: readonly unknown[],
  types: readonly RecordType[],
): Promise<RecordType | undefined> {
  for (const type of types.filter(({ keyed }) => keyed?.private)) {
    const names = new Map(type.fields.flatMap(({ name, title }) => [name, title].map((one) => [plain(one), name])));
    const renamed = records.filter(isObject).map((record) => withNames(record, names));
    if (await privateLookalike(renamed, [type])) return type;
  }
  return undefined;
}

function withNames(record: Fields, names: ReadonlyMap<string, string>): Fields {
  const fields = Object.entries(record).map(
    ([heading, value]) => [names.get(plain(heading)) ?? heading, value] as const,
  );
  return Object.fromEntries(fields);
}

function plain(heading: string): string {
  return heading.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");
}

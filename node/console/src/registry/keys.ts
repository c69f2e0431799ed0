import { useMemo } from "preact/hooks";

import { type RecordType, useKnownTypes } from "./record-types.js";

/** The key and the fields of each record type. */
export type Keys = ReadonlyMap<string, Pick<RecordType, "keyed" | "fields">>;

export const NO_KEYS: Keys = new Map();

/** Until the types are loaded, records are described without their keys. */
export function useKeys(): Keys {
  const types = useKnownTypes();
  return useMemo(() => new Map(types.map((type) => [type.name, type])), [types]);
}

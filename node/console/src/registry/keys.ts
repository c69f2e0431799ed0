import { useMemo } from "preact/hooks";

import { useKnownTypes } from "./record-types.js";

/** The key fields of each record type. */
export type Keys = ReadonlyMap<string, readonly string[]>;

export const NO_KEYS: Keys = new Map();

/** Until the types are loaded, records are described without their keys. */
export function useKeys(): Keys {
  const types = useKnownTypes();
  return useMemo(() => new Map(types.map(({ name, keyed }) => [name, keyed?.key ?? []])), [types]);
}

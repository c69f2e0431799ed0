import { useMemo } from "preact/hooks";

import type { Described } from "./main-fields.js";
import { useKnownTypes } from "./record-types.js";

/** The key and the fields of each record type. */
export type Keys = ReadonlyMap<string, Described>;

export const NO_KEYS: Keys = new Map();

/** Until the types are loaded, records are described without their keys. */
export function useKeys(): Keys {
  const types = useKnownTypes();
  return useMemo(() => new Map(types.map((type) => [type.name, type])), [types]);
}

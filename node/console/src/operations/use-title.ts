import { useKeys } from "../registry/keys.js";
import { useKnownTypes } from "../registry/record-types.js";
import { type Operation, titleOf } from "./titles.js";

/** Tells what an operation does that is not on the ledger yet, and of a record type also what is new. */
export function useTitle(operation: Operation | undefined): string | undefined {
  const { name, revision } = operation?.change?.set_record_type ?? {};
  // Somebody else may have changed it since.
  const before = useKnownTypes().find((type) => type.name === name && type.revision === revision);
  const keys = useKeys();
  return operation && titleOf(operation, { before, keys });
}

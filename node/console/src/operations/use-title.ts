import { useSession } from "../ledger/session.js";
import { useKeys } from "../registry/keys.js";
import { useResource } from "../ui/load.js";
import { typesOf } from "./edit-titles.js";
import { type Operation, titleOf } from "./titles.js";

/** Tells what an operation does that is not on the ledger yet, and of a record type also what is new. */
export function useTitle(operation: Operation | undefined): string | undefined {
  const { ledger } = useSession();
  const { name, revision } = operation?.change?.set_record_type ?? {};
  const isChange = name !== undefined && revision !== undefined;
  const load = async () => (isChange ? (await ledger.entry("record-types", name)).value : undefined);
  const [entry] = useResource(load, [name, revision]);
  // Somebody else may have changed it since.
  const before = entry.state === "ready" && entry.value?.revision === revision ? entry.value : undefined;
  const keys = useKeys(typesOf(operation?.revise));
  return operation && titleOf(operation, { before, keys });
}

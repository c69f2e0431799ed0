import { type Ledger, type api, editsIn, privateRecordsIn } from "minidlt/browser";

import { keyOf, privateEditOf } from "../formats/keys.js";
import { useSession } from "../ledger/session.js";
import { type Keys, useKeys } from "../registry/keys.js";
import { useKnownTypes } from "../registry/record-types.js";
import { useResource } from "../ui/load.js";
import { editsTitle, stepOf } from "./edit-titles.js";
import { amendmentOf } from "./private-amendment.js";
import { type Operation, titleOf } from "./titles.js";

/** Tells what an operation does that is not on the ledger yet, and of a record type also what is new. */
export function useTitle(operation: Operation | undefined): string | undefined {
  const { name, revision } = operation?.change?.set_record_type ?? {};
  // Somebody else may have changed it since.
  const before = useKnownTypes().find((type) => type.name === name && type.revision === revision);
  const keys = useKeys();
  return operation && titleOf(operation, { before, keys });
}

/** The same, but names the step of one private record. That title shows private content, so it must not be stored. */
export function usePrivateTitle(operation: Operation | undefined, record: unknown): string | undefined {
  const { ledger } = useSession();
  const keys = useKeys();
  const usual = useTitle(operation);

  const rows = operation && editsIn(operation).length === 0 ? privateRecordsIn(operation) : [];
  const terms = rows.length === 1 ? rows[0] : undefined;
  const [content] = [record].flat();
  const [loaded] = useResource(
    async () => ({ root: terms?.root, title: terms && (await stepTitleOf(ledger, terms, content, keys)) }),
    [terms?.root, keys],
  );
  const isCurrent = loaded.state === "ready" && loaded.value.root === terms?.root;
  return (isCurrent && loaded.value.title) || usual;
}

async function stepTitleOf(ledger: Ledger, terms: api.PrivateRecord, content: unknown, keys: Keys) {
  const { type = "" } = terms;
  const keyed = keys.get(type)?.keyed;
  if (!content || !keyed?.states || privateEditOf(terms)?.is !== "amend") return undefined;
  // The usual title lists the holders, which must not be overlooked.
  if (terms.joining?.length || terms.leaving?.length) return undefined;

  const edit = await amendmentOf(ledger, terms, content, keyOf(keyed.key, content) ?? "");
  return edit && stepOf(edit, keys) && editsTitle([edit], keys);
}

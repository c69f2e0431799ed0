/** What private amendments change. */

import { visible } from "minidlt/browser";

import { differencesOf } from "../formats/differences.js";
import { changesOf, keyOf, privateEditOf } from "../formats/keys.js";
import type { PrivateRow } from "../formats/operation.js";
import { useSession } from "../ledger/session.js";
import { type RecordType, useKnownTypes } from "../registry/record-types.js";
import { useResource } from "../ui/load.js";
import { ResourceView } from "../ui/notice.js";
import { usePage } from "../ui/pager.js";
import { upgradeOf } from "./edit-titles.js";
import { Changes } from "./edits.js";
import { amendmentOf } from "./private-amendment.js";

const PAGE = 5;

/** The rows must have one type and one kind of edit. */
export function PrivateChanges({ of: rows }: { readonly of: readonly PrivateRow[] }) {
  const [shown, pager] = usePage(rows, PAGE);
  const type = useKnownTypes().find(({ name }) => name === rows[0]?.terms.type);
  if (!type || privateEditOf(rows[0]?.terms)?.is !== "amend") return null;
  return (
    <>
      {shown.map(({ terms, content }) => (
        <Amendment key={terms.root} terms={terms} content={content} type={type} />
      ))}
      {pager}
      <p class="quiet">Full content afterwards:</p>
    </>
  );
}

function Amendment({ terms, content, type }: PrivateRow & { readonly type: RecordType }) {
  const { ledger } = useSession();
  const key = keyOf(type.keyed?.key ?? [], content) ?? "";
  const [loaded] = useResource(() => amendmentOf(ledger, terms, content, key), []);
  if (loaded.state === "loading") return <ResourceView of={loaded} />;
  const edit = loaded.state === "ready" ? loaded.value : undefined;
  if (!edit) {
    return <p class="quiet">Could not compare {visible(key)} with its previous revision. Read its full content.</p>;
  }
  const changes = changesOf(edit.before, content);
  const upgrade = upgradeOf(edit);
  return (
    <>
      <strong>{visible(`Changes to ${key} since revision ${edit.replaces}`)}</strong>
      {upgrade && <p class="notice warn">This upgrades the record {upgrade}.</p>}
      {!upgrade && changes.length === 0 && type.versions && type.keyed?.moves && (
        <p class="notice">
          No field changes. If the record is from version 4 of the rules, this can upgrade it: its agreed steps then no
          longer need each holder’s node.
        </p>
      )}
      <Changes of={differencesOf(changes, type.fields, content)} />
    </>
  );
}

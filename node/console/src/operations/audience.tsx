/** Who can read records. */

import { type api, visible } from "minidlt/browser";

import { listsOf } from "../formats/lists.js";
import { counted, enumerate } from "../formats/words.js";

/** Limit: how many records of one audience are named. */
const NAMED = 5;

type Recipients = { readonly [List in "holders" | "readers" | "joining" | "leaving"]?: readonly string[] | undefined };

/** A record without holders is public. */
export function audienceOf({ holders, readers = [], joining = [], leaving = [] }: Recipients = {}): string {
  if (!holders) return "All members can read it.";
  return [
    `Only ${enumerate([...holders, ...readers.map((name) => `${name} (reader)`)])} can read it.`,
    ...joining.map((name) => `${name} joins, and also gets the existing documents.`),
    ...leaving.map((name) => `${name} leaves, and still sees this revision.`),
  ].join(" ");
}

/** Returns a warning if an amendment names organisations that do not hold its record. */
export function outsidersWarning(outsiders: readonly string[] = []): string | undefined {
  if (outsiders.length === 0) return undefined;
  return `Naming ${enumerate(outsiders)} in a field does not give them the record.`;
}

/** Who will see compared rows. `holders` are those that the person chose, if any. */
export function Audiences({
  of,
  holders,
}: {
  readonly of: readonly api.ComparedRow[];
  readonly holders?: Recipients["holders"];
}) {
  const groups = listsOf(of.map((row) => [audienceOf({ holders, ...row.private }), row.name] as const));
  return (
    <ul class="bare" aria-label="Visibility">
      {[...groups].map(([audience, names]) => (
        <li key={audience}>
          {groups.size > 1 && (
            <>
              {counted(names.length, "record")} (<bdi>{visible(names.slice(0, NAMED).join(", "))}</bdi>
              {names.length > NAMED && ", …"}):{" "}
            </>
          )}
          {audience}
        </li>
      ))}
    </ul>
  );
}

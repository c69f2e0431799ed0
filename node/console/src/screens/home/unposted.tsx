/** Records whose payments the organisation has agreed to, and that its balances do not show yet. */

import { type api, visible, writeJson } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { withQuery } from "../../ledger/queries.js";
import { useRecordUpdates } from "../../ledger/record-updates.js";
import { WITH_GAPS } from "../../ledger/gaps.js";
import { getIfThere } from "../../ledger/requests.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { useLiveResource } from "../../ui/load.js";
import { RecordItem } from "../../ui/record-item.js";

/** Limit: how many states are searched, how many records of each are read, and how many are shown. */
const STATES = 6;
const READ = 20;
const SHOWN = 5;
const REFRESH_MS = 5000;

interface Search {
  readonly type: RecordType;
  readonly field: string;
  readonly state: string;
}

export function Unposted({ types }: { readonly types: readonly RecordType[] }) {
  const own = useSession().me.identity.organisation;
  const searches = types.flatMap(searchesFor).slice(0, STATES);
  const [loaded] = useLiveResource(
    (signal) => Promise.all(searches.map((search) => find(search, own, signal))),
    [types],
    useRecordUpdates(REFRESH_MS),
  );
  const found = loaded.state === "ready" ? loaded.value.filter(({ records }) => records.length > 0) : [];
  if (found.length === 0) return null;

  const items = found.flatMap(({ type, records }) => records.map((record) => ({ type, record })));
  const hasMore = items.length > SHOWN || found.some(({ isComplete }) => !isComplete);
  return (
    <section class="card" aria-label="Agreed, but not in your balance yet">
      <h2>Agreed, but not in your balance yet</h2>
      <ul class="items">
        {items.slice(0, SHOWN).map(({ type, record }) => (
          <RecordItem key={record.private_id ?? href(type.name, record.name)} of={record} type={type} />
        ))}
      </ul>
      {hasMore && (
        <p class="row small">
          There may be more:
          {found.map(({ type, field, state }) => (
            <a key={href(type.name, state)} href={href("records", type.name, "where", field, "eq", state)}>
              <bdi>{visible(`${type.title}, ${state}`)}</bdi>
            </a>
          ))}
        </p>
      )}
    </section>
  );
}

/** The states that are one step before the posting. */
function searchesFor(type: RecordType): readonly Search[] {
  const { moves = [], states } = type.keyed ?? {};
  if (moves.length === 0 || !states) return [];

  const { field, steps, posted = [] } = states;
  const last = steps.filter(({ from, to }) => posted.includes(to) && !posted.includes(from));
  return [...new Set(last.map(({ from }) => from))].map((state) => ({ type, field, state }));
}

async function find(search: Search, own: string, signal: AbortSignal) {
  const query = { ...WITH_GAPS, where: `${search.field}:eq:${writeJson(search.state)}`, private: true, limit: READ };
  const page = await getIfThere<api.RecordPage>(withQuery(`/v1/records/${search.type.name}`, query), signal, [403]);
  const records = page?.records.filter(({ consent }) => consent?.parties.includes(own)) ?? [];
  return { ...search, records, isComplete: !page?.next && !page?.gaps?.missing };
}

/** What a record is made of and where it went: as a picture, and in words. */

import type { api } from "minidlt/browser";
import { useMemo } from "preact/hooks";

import { counted } from "../../formats/words.js";
import { WITH_GAPS, gapsOf, mergeGaps } from "../../ledger/gaps.js";
import { useRecordUpdates } from "../../ledger/record-updates.js";
import { NodeProblem, getWhenReady } from "../../ledger/requests.js";
import { useKnownTypes } from "../../registry/record-types.js";
import { useRegistry } from "../../registry/registry.js";
import { GapNotice } from "../../ui/gap-notice.js";
import { useLiveResource } from "../../ui/load.js";
import { Notice, ResourceView } from "../../ui/notice.js";
import { type LinkedRecord, Parties, withParties } from "./parties.js";
import { Picture } from "./picture.js";
import { type AddressedRecord, routeOf } from "./reading.js";

/** Limit: most records in each direction: the nearest. */
const MAX_LINKED = 2000;
/** The depths that are tried in turn while the node finds a walk too large. */
const DEPTHS = [undefined, 3, 1] as const;
const REFRESH_MS = 10_000;

interface Walk {
  readonly records: readonly api.KeyedRecord[];
  readonly isCut: boolean;
  readonly gaps: api.Gaps | undefined;
}

export function Links({ record }: { readonly record: AddressedRecord }) {
  const { organisations } = useRegistry();
  const types = useKnownTypes();
  const [walks, again] = useLiveResource(
    (signal) => Promise.all([walk(record, "out", signal), walk(record, "in", signal)]),
    [record.revision],
    useRecordUpdates(REFRESH_MS),
  );
  const neighbours = useMemo(() => {
    const names = new Set(organisations.map(({ name }) => name));
    // A type that is not known yet hides no record.
    const typeOf = (name: string) =>
      types.find((type) => type.name === name) ?? { name, title: name, fields: [], schema: true, revision: 0 };
    const linked = (records: readonly api.KeyedRecord[] = []) =>
      records.map((one) => withParties(one, typeOf(one.type), names));
    const [out, within] = walks.state === "ready" ? walks.value : [];
    return {
      record: linked([record as Omit<typeof record, "holders">])[0]!,
      origins: linked(out?.records),
      destinations: linked(within?.records),
    };
  }, [walks, types, organisations]);
  const { record: own, origins, destinations } = neighbours;
  const hasLinks = origins.length + destinations.length > 0;
  const canLink = types.some(({ name, keyed }) =>
    Object.values(keyed?.references ?? {}).some((named) => named === record.type || name === record.type),
  );
  if (!canLink && !hasLinks) return null;
  return (
    <section class="card" aria-label="Links">
      <h2>Links</h2>
      {walks.state === "ready" && (
        <GapNotice of={walks.value.map(({ gaps }) => gaps).reduce(mergeGaps, undefined)} subject="The links" />
      )}
      <ResourceView of={walks} again={again}>
        {(walks) =>
          hasLinks ? (
            <>
              {walks.map(({ records, isCut }, at) => isCut && <Cut key={at} count={records.length} isOut={at === 0} />)}
              <div class="links">
                <div class="stack parties">
                  <Parties title="Where it went" of={receivers(own, destinations)} />
                  <Parties title="Where it came from" of={origins.flatMap((one) => [owner(one), ...named(one)])} />
                </div>
                <Picture of={neighbours} />
              </div>
              <p class="quiet small">
                Private records are not followed unless you can read them: ask these organisations whether they have
                any.
              </p>
            </>
          ) : (
            <p class="quiet">This record is not linked to any record that you can read.</p>
          )
        }
      </ResourceView>
    </section>
  );
}

const named = (record: LinkedRecord) => record.parties.map((party) => [party, record] as const);
const owner = (record: LinkedRecord) => [{ organisation: record.owner }, record] as const;

/** A shipment goes to those whom it names. A lot is where it was made, also if it names its supplier. */
function receivers(own: LinkedRecord, destinations: readonly LinkedRecord[]) {
  const all = [...named(own), ...destinations.flatMap((one) => (one.parties.length > 0 ? named(one) : [owner(one)]))];
  const told = new Set([own.owner, ...all.map(([{ organisation }]) => organisation)]);
  return [...all, ...destinations.filter((one) => !told.has(one.owner)).map(owner)];
}

function Cut({ count, isOut }: { readonly count: number; readonly isOut: boolean }) {
  return (
    <Notice tone="warn">
      Showing only the nearest {counted(count, "record")} {isOut ? "that it came from" : "that it went to"}. Open one to
      continue from there, or list them all with <code>minidlt record links</code>.
    </Notice>
  );
}

async function walk(from: AddressedRecord, direction: "out" | "in", signal: AbortSignal, attempt = 0): Promise<Walk> {
  const depth = DEPTHS[attempt];
  const records: api.KeyedRecord[] = [];
  try {
    for (let gaps: api.Gaps | undefined, after: string | undefined; ;) {
      const page: api.RecordLinks = await getWhenReady(
        routeOf(from.address, "links", { ...WITH_GAPS, direction, depth, after }),
        signal,
      );
      records.push(...page.links.map(({ record }) => record));
      gaps = mergeGaps(gaps, gapsOf(page));
      if (records.length > MAX_LINKED) return { records: records.slice(0, MAX_LINKED), isCut: true, gaps };
      if (page.next === null) return { records, isCut: depth !== undefined, gaps };
      after = page.next;
    }
  } catch (error) {
    const isTooLarge = error instanceof NodeProblem && error.problem.type?.endsWith("too-many-links");
    if (!isTooLarge || attempt + 1 === DEPTHS.length) throw error;
    return walk(from, direction, signal, attempt + 1);
  }
}

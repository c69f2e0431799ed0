/** What has a key, a value, a name or an id: `#/search/TEXT`. */

import { visible } from "minidlt/browser";
import { useEffect, useMemo } from "preact/hooks";

import type { ScreenProps } from "../../browser/router.js";
import { useDisplayNames } from "../../ledger/display-names.js";
import { useLookups } from "../../ledger/lookups.js";
import { useSession } from "../../ledger/session.js";
import { useNodeStatus } from "../../ledger/status.js";
import { type RecordType, useRecordTypes } from "../../registry/record-types.js";
import { WithRegistry, useRegistry } from "../../registry/registry.js";
import { LookupProgress } from "../../ui/lookup-progress.js";
import { Mark, Notice, ResourceView } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { LONGEST_TEXT, type Question } from "./hits.js";
import { byId } from "./ids.js";
import { namesWith } from "./names.js";
import { byIndex, byKey, byNodeIndex, byReading, byReadingTransactions } from "./records.js";
import { type Result, SECTIONS, distinct, resultOf } from "./results.js";

/** Limit: how many of a section are shown at once. */
const PAGE = 10;

export function Search({ path }: ScreenProps) {
  const text = path.join("/").trim();
  const [types, again] = useRecordTypes();
  if (text === "" || text.length > LONGEST_TEXT) {
    return (
      <>
        <h1>Search</h1>
        <Notice>Type a key, a value, a name or an id of up to {LONGEST_TEXT} characters into the field above.</Notice>
      </>
    );
  }
  return (
    <>
      <h1 class="lines">
        Search for “<bdi>{visible(text)}</bdi>”
      </h1>
      <WithRegistry>
        <ResourceView of={types} again={again}>
          {(types) => <Results key={text} text={text} types={types} />}
        </ResourceView>
      </WithRegistry>
    </>
  );
}

function Results({ text, types }: { readonly text: string; readonly types: readonly RecordType[] }) {
  const registry = useRegistry();
  const { status } = useNodeStatus();
  const { names } = useDisplayNames();
  const { isAtHome } = useSession().keys;
  // Those that can be exact come first, then the quick ones.
  const questions = useMemo((): readonly Question[] => {
    const organisations = registry.organisations.map(({ name }) => name);
    const readable = types.filter(({ keyed }) => isAtHome || !keyed?.private);
    const all = [
      ...byId(text),
      ...readable.flatMap((type) => byKey(text, type, organisations)),
      ...readable.flatMap((type) => byIndex(text, type)),
      ...status.indexes.fields.map(({ field }) => byNodeIndex(text, field)),
      ...byReadingTransactions(text),
      ...readable.flatMap((type) => byReading(text, type)),
    ];
    return all.toSorted((one, other) => Number(other.isDecisive ?? false) - Number(one.isDecisive ?? false));
  }, []);
  const found = useLookups(questions);
  const hits = [...namesWith(text, registry, types, names), ...found.hits];
  const results = distinct(hits.map(resultOf));
  const exact = results.filter(({ isExact }) => isExact);
  const isDecided = !questions.some((question) => question.isDecisive && found.unanswered.has(question));
  useOpening(isDecided && exact.length === 1 ? exact[0]?.href : undefined);
  return (
    <>
      {SECTIONS.map((title) => (
        <Section key={title} title={title} of={results.filter(({ section }) => section === title)} />
      ))}
      {results.length === 0 && !found.isRunning && (
        <Notice>
          Nothing was found{found.open.size > 0 && " so far"}. Try a shorter search term, or choose a record type in the
          menu and filter it.
        </Notice>
      )}
      <LookupProgress of={found} />
    </>
  );
}

/** Opens the only exact hit, once: who comes back wants to see the others. */
function useOpening(address: string | undefined): void {
  useEffect(() => {
    if (address === undefined || history.state === "opened") return;
    history.replaceState("opened", "");
    location.hash = address;
  }, [address]);
}

function Section({ title, of }: { readonly title: string; readonly of: readonly Result[] }) {
  const [shown, pager] = usePage(of, PAGE);
  if (of.length === 0) return null;
  return (
    <section class="card" aria-label={title}>
      <div class="row">
        <h2>{title}</h2>
        <Mark>{of.length.toLocaleString()}</Mark>
      </div>
      <ul class="items">{shown.map(({ item }) => item)}</ul>
      {pager}
    </section>
  );
}

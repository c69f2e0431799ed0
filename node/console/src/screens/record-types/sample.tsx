/** The sample sheet of a new type: it proposes the fields, and must load under what the person makes of them. */

import { Refused, type api, writeJson } from "minidlt/browser";
import type { VNode } from "preact";
import { useMemo, useRef } from "preact/hooks";

import { counted } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { activeOrganisations, isActive, useRegistry } from "../../registry/registry.js";
import { useKeyring } from "../../signing/key-choice.js";
import { type Resource, useResource } from "../../ui/load.js";
import { Notice, ResourceView } from "../../ui/notice.js";
import { useObservable } from "../../ui/observable.js";
import { Batch } from "../submit/batch.js";
import { RefusedFile } from "../submit/reader.js";
import { DropZone, ReadingNotes } from "../submit/source.js";
import type { Field } from "./fields.js";
import { type SampleContext, inferFields } from "./inference.js";
import { LOOKUPS, type SampleCheck, checkSample } from "./sample-check.js";

/** The sheet is read again when nothing was typed for so long. */
const PAUSE_MS = 200;
/** Limit: how many faults are listed. */
const LISTED = 5;

export interface Sample {
  readonly batch: Batch;
  /** Why it proposes nothing. */
  readonly error: Error | undefined;
  /** Of the type as it is now. There is none without a sheet. */
  readonly check: Resource<SampleCheck> | undefined;
  readonly again: () => void;
}

/** @param propose is called for each sheet, and each way to read it */
export function useSample(type: api.SetRecordType, propose: (fields: readonly Field[], file: File) => void): Sample {
  const batch = useMemo(() => new Batch(), []);
  useObservable(batch);
  const around = useSampleContext();
  const { file, reading } = batch;
  const latest = useRef(propose);
  latest.current = propose;
  const [inferred] = useResource(
    async (signal) => {
      const fields = file && (await inferFields(file, reading, around));
      if (fields && !signal.aborted) latest.current(fields, file);
      return reading;
    },
    [file, reading],
  );
  const isInferred = inferred.state === "ready" && inferred.value === reading;
  const question = useMemo(() => ({}), [writeJson(type), file, reading, isInferred]);
  const [answer, again] = useResource(
    async (signal) => {
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
      return !signal.aborted && isInferred && file && { question, ...(await checkSample(batch, type, around, signal)) };
    },
    [question],
  );
  const value = answer.state === "ready" && answer.value && answer.value.question === question && answer.value;
  const check =
    answer.state === "failed" ? answer : value ? { state: "ready" as const, value } : { state: "loading" as const };
  const error = file && inferred.state === "failed" ? inferred.error : undefined;
  return { batch, error, check: file && !error ? check : undefined, again };
}

function useSampleContext(): SampleContext {
  const { ledger } = useSession();
  const registry = useRegistry();
  // The node of another organisation is not to see the sheet's values.
  const { isAtHome } = useKeyring();
  const there = useMemo(() => new Set<string>(), []);
  return {
    organisations: activeOrganisations(registry),
    targets: registry.recordTypes.filter((type) => type.keyed && isActive(type)).map(({ name }) => name),
    hasRecord: async (type, name) => {
      if (!isAtHome || /^\.*$/.test(name)) return false;
      if (there.has(`${type} ${name}`)) return true;
      try {
        if (!(await ledger.records(type).get(name)).cancelled) there.add(`${type} ${name}`);
      } catch (error) {
        // It is no key, or that of several organisations.
        if (!(error instanceof Refused && error.status < 500)) throw error;
      }
      return there.has(`${type} ${name}`);
    },
  };
}

export function SampleDrop({ of: { batch, error } }: { readonly of: Sample }) {
  // They stay while the sheet is read again, so that nothing moves under the person's hands.
  const notes = useRef<VNode>(null);
  if (!batch.isReading) notes.current = <ReadingNotes batch={batch} />;
  return (
    <section class="card" aria-label="Sample sheet">
      <h2>Start from a sample sheet</h2>
      <DropZone batch={batch} hint="or drop it here. Its columns become the fields. No rows are submitted." />
      {error && !(error instanceof RefusedFile) && <Notice tone="bad">{error.message}</Notice>}
      {notes.current}
    </section>
  );
}

export function SampleVerdict({ of: { batch, check, again } }: { readonly of: Sample }) {
  const name = batch.file?.name;
  if (check === undefined) return null;
  if (check.state === "loading") return <Notice>Checking {name} …</Notice>;
  return (
    <ResourceView of={check} again={again}>
      {({ faults, isPartial }) =>
        faults.length === 0 ? (
          <Notice tone="good">
            {name} matches this type: {counted(batch.ready.length, "row")}.
            {Object.keys(batch.reading).length > 0 && " Use the same import settings when you load it."}
            {isPartial && ` Only its first ${LOOKUPS} references were looked up.`}
          </Notice>
        ) : (
          <div class="notice bad stack" role="status">
            {name} does not match this type. Correct the type or the sheet, or discard the sheet.
            <ul class="faults">
              {faults.slice(0, LISTED).map((fault) => (
                <li key={fault}>{fault}</li>
              ))}
              {faults.length > LISTED && <li>and {(faults.length - LISTED).toLocaleString()} more</li>}
            </ul>
          </div>
        )
      }
    </ResourceView>
  );
}

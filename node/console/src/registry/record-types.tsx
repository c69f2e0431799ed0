/** All record types with their titles and fields, fetched once for all screens. */

import { type Ledger, type api, refusals } from "minidlt/browser";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useMemo, useRef } from "preact/hooks";

import { type RecordField, recordFields, titleOf } from "../formats/record-fields.js";
import { useBlockFeed } from "../ledger/feed.js";
import { inParallel } from "../ledger/parallel.js";
import { useSession } from "../ledger/session.js";
import { type Resource, useResource } from "../ui/load.js";

export interface RecordType extends api.RecordType {
  readonly name: string;
  /** The name, if the schema has no title. */
  readonly title: string;
  readonly fields: readonly RecordField[];
}

type RecordTypes = readonly [types: Resource<readonly RecordType[]>, again: () => void];

const RecordTypesContext = createContext<RecordTypes>([{ state: "loading" }, () => undefined]);

/** In the order of their titles. A type stays the same object until it is set again. */
export function useRecordTypes(): RecordTypes {
  return useContext(RecordTypesContext);
}

const NONE: readonly RecordType[] = [];

/** The same, and none until they have come. */
export function useKnownTypes(): readonly RecordType[] {
  const [types] = useRecordTypes();
  return types.state === "ready" ? types.value : NONE;
}

export function RecordTypesProvider({ children }: { readonly children: ComponentChildren }) {
  const { ledger } = useSession();
  const { changed, blocks } = useBlockFeed();
  const known = useMemo(() => new Map<string, RecordType>(), [ledger]);
  // Nodes tell a schema one block after the list. That block is also the time to try again after a failure.
  const awaitsBlock = useRef(false);
  // After a failure, what was whole once may stay. A part would deny the other types.
  const wasWhole = useRef(false);
  const lastHeight = useRef<number | undefined>(undefined);
  if (awaitsBlock.current) lastHeight.current = blocks[0]?.height;
  const [loaded, again] = useResource(
    async (signal) => {
      awaitsBlock.current = false;
      try {
        const listed = await ledger.entries("record-types");
        const isLate = ({ name, revision }: api.ListedRecordType) => (known.get(name)?.revision ?? -1) < revision;
        await inParallel(listed.filter(isLate), ({ name }) => fetchInto(known, ledger, name, signal));
        // A load that was given up leaves the flag to its successor.
        awaitsBlock.current ||= !signal.aborted && listed.some(isLate);
        wasWhole.current = true;
      } catch (error) {
        awaitsBlock.current ||= !signal.aborted;
        if (!wasWhole.current) throw error;
      }
      return [...known.values()].sort((one, other) =>
        one.title.localeCompare(other.title, undefined, { numeric: true }),
      );
    },
    [changed, lastHeight.current],
  );
  const value = useMemo(() => [loaded, again] as const, [loaded]);
  return <RecordTypesContext.Provider value={value}>{children}</RecordTypesContext.Provider>;
}

async function fetchInto(known: Map<string, RecordType>, ledger: Ledger, name: string, signal: AbortSignal) {
  signal.throwIfAborted();
  try {
    const { value } = await ledger.entry("record-types", name);
    if (known.get(name)?.revision === value.revision) return;
    known.set(name, { ...value, name, title: titleOf(value.schema) ?? name, fields: recordFields(value) });
  } catch (error) {
    if (!(error instanceof refusals.NotFound)) throw error;
  }
}

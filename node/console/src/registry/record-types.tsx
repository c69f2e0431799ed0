/** All record types with their titles and fields, fetched once for all screens. */

import { type Ledger, type api, refusals } from "minidlt/browser";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useLayoutEffect, useMemo } from "preact/hooks";

import { type RecordField, recordFields, titleOf } from "../formats/record-fields.js";
import { useBlockFeed } from "../ledger/feed.js";
import { inParallel } from "../ledger/parallel.js";
import { useSession } from "../ledger/session.js";
import { type Resource, useLastReady, useResource } from "../ui/load.js";
import { entriesAt } from "./entries.js";

export interface RecordType extends api.RecordType {
  readonly name: string;
  /** The name, if the schema has no title. */
  readonly title: string;
  readonly fields: readonly RecordField[];
  /** Only if its records keep the version that was signed. */
  readonly versions?: api.TypeVersions | undefined;
}

export function described({ name, versions }: Pick<RecordType, "name" | "versions">, type: api.RecordType): RecordType {
  return { ...type, name, versions, title: titleOf(type.schema) ?? name, fields: recordFields(type) };
}

type RecordTypes = readonly [
  types: Resource<readonly RecordType[]>,
  again: () => void,
  reloadError?: Error | undefined,
];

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

/** Returns a function that gives the fields of a type, and none if it is unknown. */
export function useTypeFields(): (type: string | undefined) => readonly RecordField[] {
  const types = useKnownTypes();
  return (type) => types.find(({ name }) => name === type)?.fields ?? [];
}

/** One type. With a `revision`, it is known to exist, and is loading until that revision or a later one is here. */
export function useRecordType(name: string, revision?: number): readonly [Resource<RecordType>, () => void] {
  const [types, again, error] = useRecordTypes();
  const value = useKnownTypes().find((type) => type.name === name && type.revision >= (revision ?? 0));
  if (value) return [{ state: "ready", value }, again];
  if (!error && (types.state === "loading" || revision !== undefined)) return [{ state: "loading" }, again];
  return [{ state: "failed", error: error ?? new Error(`There is no record type “${name}”.`) }, again];
}

export function RecordTypesProvider({ children }: { readonly children: ComponentChildren }) {
  const { ledger } = useSession();
  const { changed, height } = useBlockFeed();
  const known = useMemo(() => new Map<string, RecordType>(), [ledger]);
  const load = async (signal: AbortSignal) => {
    const listed = await entriesAt(ledger, "record-types", changed);
    const outdated = listed.filter((type) =>
      isNewer({ ...type, terms: type.versions?.current ?? 0 }, known.get(type.name)),
    );
    await inParallel(outdated, (type) => fetchInto(known, ledger, type, signal));
    return [...known.values()].sort((one, other) => one.title.localeCompare(other.title, undefined, { numeric: true }));
  };
  // A node serves a schema only once the next block proves it, so load at a change and again after it.
  const [loaded, again] = useResource(load, [changed, changed !== undefined && height > changed]);
  const error = loaded.state === "failed" ? loaded.error : undefined;
  // A new block shows that the node is reachable again.
  useLayoutEffect(() => error && again(), [height]);
  const types = useLastReady(loaded);
  const value = useMemo(() => [types, again, error] as const, [loaded]);
  return <RecordTypesContext.Provider value={value}>{children}</RecordTypesContext.Provider>;
}

/** A type can get a version without a new revision. */
function isNewer(
  { revision, terms = 0, versions }: Pick<RecordType, "revision" | "terms" | "versions">,
  known?: RecordType,
) {
  return !known || revision > known.revision || terms > (known.terms ?? 0) || Boolean(versions && !known.versions);
}

async function fetchInto(
  known: Map<string, RecordType>,
  ledger: Ledger,
  listed: api.ListedRecordType,
  signal: AbortSignal,
) {
  const { name } = listed;
  signal.throwIfAborted();
  try {
    const { value } = await ledger.entry("record-types", name);
    const type = described(listed, value);
    if (isNewer(type, known.get(name))) known.set(name, type);
  } catch (error) {
    if (!(error instanceof refusals.NotFound)) throw error;
  }
}

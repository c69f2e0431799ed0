/** A record lives under the version of its type that was signed. */

import type { api } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { get } from "../ledger/requests.js";
import { useResource } from "../ui/load.js";
import { Mark, ResourceView } from "../ui/notice.js";
import { type RecordType, described } from "./record-types.js";

export type Versioned = Pick<api.KeyedRecord, "consent">;

/** A record's version, unless that is the current one. */
export function earlierVersionOf({ consent }: Versioned, { versions }: RecordType): number | undefined {
  const version = Math.max(consent?.terms ?? 0, versions?.first ?? 0);
  return versions && version < versions.current ? version : undefined;
}

export function keyRulesOf({ consent }: Versioned, { versions, keyed }: RecordType): api.KeyRules | undefined {
  return versions?.earlier.find(({ until }) => (consent?.terms ?? 0) <= until)?.keyed ?? keyed;
}

/** Whether any version of a type moves balances. */
export function hasMoves({ versions, keyed }: RecordType): boolean {
  const earlier = versions?.earlier.map((version) => version.keyed) ?? [];
  return [keyed, ...earlier].some((rules) => rules?.moves?.length);
}

export function VersionMark({ of, type }: { readonly of: Versioned; readonly type: RecordType }) {
  const version = earlierVersionOf(of, type);
  return version === undefined ? null : <Mark>earlier version {version}</Mark>;
}

interface WithVersionProps {
  readonly of: Versioned;
  readonly type: RecordType;
  readonly children: (type: RecordType) => ComponentChildren;
}

/** Gives its children the definition that applies to a record. */
export function WithVersion({ of, type, children }: WithVersionProps) {
  const version = earlierVersionOf(of, type);
  return version === undefined ? <>{children(type)}</> : <Earlier key={version} {...{ version, type, children }} />;
}

function Earlier({ version, type, children }: Omit<WithVersionProps, "of"> & { readonly version: number }) {
  const path = `/v1/record-types/${type.name}/versions/${version}`;
  const [loaded, again] = useResource(async (signal) => described(type, await get(path, signal)), [type]);
  return <ResourceView of={loaded} again={again} children={children} />;
}

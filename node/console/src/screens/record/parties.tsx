/** The organisations that linked records came from and went to, in words. */

import { type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { isObject } from "../../formats/json.js";
import { listsOf } from "../../formats/lists.js";
import type { RecordType } from "../../registry/record-types.js";
import { StateMark } from "../../ui/record-item.js";
import { RecordLink } from "../../ui/record-link.js";

/** Limit: how many records a line names until the person asks for all. */
const NAMED = 6;

/** A record with its type, and the organisations that its fields name besides its owner. */
export interface LinkedRecord extends api.KeyedRecord {
  readonly of: RecordType;
  readonly parties: readonly Party[];
}

interface Party {
  readonly organisation: string;
  /** The title of the field that names it. Left out for the record's owner. */
  readonly field?: string;
}

export function withParties(record: api.KeyedRecord, of: RecordType, organisations: ReadonlySet<string>): LinkedRecord {
  const parties = Object.entries(isObject(record.content) ? record.content : {}).flatMap(([name, value]) => {
    const { title = name, reference } = of.fields.find((field) => field.name === name) ?? {};
    const named = reference ? [] : textsIn(value).filter((text) => text !== record.owner && organisations.has(text));
    return [...new Set(named)].map((organisation) => ({ organisation, field: title }));
  });
  return { ...record, of, parties };
}

function textsIn(value: unknown): readonly string[] {
  if (typeof value === "object" && value !== null) return Object.values(value).flatMap(textsIn);
  return typeof value === "string" ? [value] : [];
}

interface PartiesProps {
  readonly title: string;
  /** The nearest first. */
  readonly of: readonly (readonly [Party, LinkedRecord])[];
}

export function Parties({ title, of }: PartiesProps) {
  if (of.length === 0) return null;
  const byOrganisation = listsOf(of.map((pair) => [pair[0].organisation, pair] as const));
  const roleOf = ([{ field = "Owner" }, record]: (typeof of)[number]) => [record.of.title, field] as const;
  const roles = listsOf(of.map(roleOf));
  // The field is named only where it tells records of one type apart.
  const wordsOf = ([title, role]: readonly [string, string]) =>
    roles.get(title)?.some((other) => other !== role) ? `${title} (${role})` : title;
  return (
    <section class="stack" aria-label={title}>
      <h3>{title}</h3>
      <dl>
        {[...byOrganisation].map(([organisation, pairs]) => {
          const lines = listsOf(pairs.map((pair) => [wordsOf(roleOf(pair)), pair[1]] as const));
          return [
            <dt key={organisation}>{organisation}</dt>,
            <dd key={`${organisation}.`}>
              {[...lines].map(([words, records]) => (
                <Line key={words} words={words} records={records} />
              ))}
            </dd>,
          ];
        })}
      </dl>
    </section>
  );
}

function Line({ words, records }: { readonly words: string; readonly records: readonly LinkedRecord[] }) {
  const [isWhole, setWhole] = useState(false);
  return (
    <p>
      <bdi class="quiet">{visible(words)}</bdi>{" "}
      {records.slice(0, isWhole ? undefined : NAMED).map((record) => [
        <span class="named">
          <RecordLink to={record} /> <StateMark of={record} type={record.of} />
        </span>,
        " ",
      ])}
      {records.length > NAMED && (
        <button class="plain" onClick={() => setWhole(!isWhole)}>
          {isWhole ? "fewer" : `and ${(records.length - NAMED).toLocaleString()} more`}
        </button>
      )}
    </p>
  );
}

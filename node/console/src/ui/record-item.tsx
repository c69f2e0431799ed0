/** A record as an item of a list, and how it stands. */

import { type api, visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { isObject, textOf } from "../formats/json.js";
import { membersIn } from "../formats/record-fields.js";
import { mainAmountText, mainFieldsOf, recordTitle } from "../registry/main-fields.js";
import type { RecordType } from "../registry/record-types.js";
import { keyRulesOf } from "../registry/type-versions.js";
import { FieldValue } from "./field-value.js";
import "./items.css";
import { Mark } from "./notice.js";
import { type RecordAddress, RecordLink } from "./record-link.js";

/** Limit: how many fields an item shows, besides its amount. */
const FIELDS = 4;

type Summary = Pick<api.KeyedRecord, "content"> &
  Partial<Pick<api.KeyedRecord, "cancelled" | "consent" | "links" | "owner" | "superseded_by">>;

export function stateOf(record: Summary, type: RecordType): string | undefined {
  const { content } = record;
  const keyed = keyRulesOf(record, type);
  const state = keyed?.states && isObject(content) ? content[keyed.states.field] : undefined;
  return state === undefined ? undefined : textOf(state);
}

export function StateMark({ of, type }: { readonly of: Summary; readonly type: RecordType }) {
  if (of.cancelled) return <Mark tone="bad">cancelled</Mark>;
  if (of.superseded_by) return <Mark tone="warn">superseded</Mark>;
  const state = stateOf(of, type);
  return state === undefined ? null : <Mark>{visible(state)}</Mark>;
}

export type ListedRecord = Summary & RecordAddress & { readonly key: string };

interface RecordItemProps {
  readonly of: ListedRecord;
  readonly type: RecordType;
  /** The field at the top level that was searched in. It is never left out. */
  readonly found?: string | undefined;
  /** What stands at its side. */
  readonly children?: ComponentChildren;
}

export function RecordItem({ of, type, found, children }: RecordItemProps) {
  const { number, kinds, parties, amount, dates, state } = mainFieldsOf(type);
  const figure = mainAmountText(type, of.content);
  const elsewhere = [...number, ...kinds, state, figure && amount];
  const members = membersIn(isObject(of.content) ? of.content : {}, type.fields).filter(
    ({ field }) => !field || !elsewhere.includes(field),
  );
  const first = [...parties, ...dates].flatMap((main) => members.filter(({ field }) => field === main));
  const shown = [...new Set([...first, ...members])].filter(({ name }, at) => at < FIELDS || name === found);
  return (
    <li>
      <div>
        <RecordLink to={of}>
          <bdi>{recordTitle(type, of.key, of.content)}</bdi>
        </RecordLink>{" "}
        {of.owner && <span class="quiet">of {of.owner} </span>}
        <StateMark of={of} type={type} /> {of.holders && <Mark>private</Mark>}
        <p class="facts small">
          {shown.map(({ name, title, ...member }) => (
            <span key={name}>
              <bdi class="quiet">{visible(title)}</bdi>{" "}
              <FieldValue {...member} within={[of.content]} links={of.links} holders={of.holders} isBrief />
            </span>
          ))}
        </p>
      </div>
      {figure && <bdi class="figure">{visible(figure)}</bdi>}
      {children}
    </li>
  );
}

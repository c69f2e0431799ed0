/** What a field of a record holds, for reading. What is about to be signed is shown by `ExactValue`. */

import { type api, visible } from "minidlt/browser";
import { type ComponentChildren, Fragment } from "preact";

import { quantityOf, unitOf, writeAmount } from "../formats/amounts.js";
import { isNumber } from "../formats/decimal.js";
import { clipped, isObject, textOf } from "../formats/json.js";
import { type FieldContent, type RecordField, membersIn, scopeOf } from "../formats/record-fields.js";
import { counted } from "../formats/words.js";
import { useKnownTypes, useTypeFields } from "../registry/record-types.js";
import { LineTable, fitsLineTable } from "./line-table.js";
import { Mark } from "./notice.js";
import { recordHref } from "./record-link.js";

/** Limits of a brief value: items of a list, and characters. */
const BRIEF = { items: 4, characters: 80 };

const DAY = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeZone: "UTC" });
const TIME = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });

interface FieldValueProps extends FieldContent {
  /** Those of the record. They tell whose records its references name. */
  readonly links?: readonly api.RecordId[] | undefined;
  /** Of a private record. What it names may be private to them, too. */
  readonly holders?: readonly string[] | undefined;
  /** For a cell of a table: one line, which may leave out the end. */
  readonly isBrief?: boolean;
}

export function FieldValue(given: FieldValueProps): ComponentChildren {
  const { field, value, isBrief = false, within, places } = given;
  if (value === undefined || value === null || value === "" || (Array.isArray(value) && value.length === 0)) {
    return <span class="quiet">–</span>;
  }
  if (Array.isArray(value) && fitsLineTable({ after: given })) {
    return isBrief ? <>{counted(value.length, "line")}</> : <LineTable after={given} Value={FieldValue} />;
  }
  if (Array.isArray(value)) return <Items {...given} value={value} />;
  if (isObject(value)) return <Members {...given} of={field?.fields ?? []} value={value} />;
  if (field?.reference !== undefined) return <Reference {...given} type={field.reference} text={textOf(value)} />;
  const text = wordsOf(field, value, places, within);
  if (quantityOf(field, value)) return <bdi class="amount">{visible(text)}</bdi>;
  if (field?.kind === "choice") return <Mark>{visible(clipped(text, BRIEF.characters))}</Mark>;
  if (isBrief) return <bdi>{visible(clipped(text, BRIEF.characters))}</bdi>;
  return <bdi class="lines">{visible(text.replaceAll("\r\n", "\n"))}</bdi>;
}

/** One value as the reader writes it. A number that names something has no separators. */
export function wordsOf(
  field: RecordField | undefined,
  value: unknown,
  places?: number,
  within?: readonly unknown[],
): string {
  if (typeof value === "boolean") return value ? "Yes" : "No";
  const quantity = quantityOf(field, value);
  if (quantity) return writeAmount(field, quantity, unitOf(field, within), places);
  const format = field?.kind === "date" ? DAY : field?.kind === "time" && TIME;
  const ms = format ? instantOf(value) : NaN;
  return format && !Number.isNaN(ms) ? format.format(ms) : textOf(value);
}

/** Milliseconds since 1970, or `NaN`: records from before a change of the schema may hold anything. */
export function instantOf(value: unknown): number {
  return typeof value === "string" && /^\d{4}-\d\d-\d\d/.test(value) ? Date.parse(value) : NaN;
}

function Items({ value, ...rest }: FieldValueProps & { readonly value: readonly unknown[] }) {
  if (!rest.isBrief && value.some((item) => typeof item === "object")) {
    return (
      <ol class="stack">
        {value.map((item, at) => (
          <li key={at}>
            <FieldValue {...rest} value={item} />
          </li>
        ))}
      </ol>
    );
  }
  const shown = rest.isBrief ? value.slice(0, BRIEF.items) : value;
  return (
    <>
      {shown.map((item, at) => (
        <Fragment key={at}>
          {at > 0 && (isObject(item) || isNumber(item) || rest.field?.isDecimal ? "; " : ", ")}
          <FieldValue {...rest} value={item} />
        </Fragment>
      ))}
      {shown.length < value.length && (
        <span class="quiet"> and {(value.length - shown.length).toLocaleString()} more</span>
      )}
    </>
  );
}

interface MembersProps extends FieldValueProps {
  readonly of: readonly RecordField[];
  readonly value: Readonly<Record<string, unknown>>;
}

/** The fields of a record, or of a group in it. */
export function Members({ of, value, ...rest }: MembersProps) {
  const members = membersIn(value, of);
  const within = scopeOf({ ...rest, value });
  const shown = members.map(({ field, value }) => <FieldValue {...rest} {...{ field, value, within }} />);
  if (rest.isBrief) {
    return (
      <>
        {shown.slice(0, BRIEF.items).map((one, at) => [at > 0 && " · ", one])}
        {shown.length > BRIEF.items && " …"}
      </>
    );
  }
  return (
    <dl>
      {members.map(({ title }, at) => [
        <dt>
          <bdi>{visible(title)}</bdi>
        </dt>,
        <dd>{shown[at]}</dd>,
      ])}
    </dl>
  );
}

/** The first fields of a record, on one line. */
export function BriefRecord({ type, value }: { readonly type: string | undefined; readonly value: unknown }) {
  const fields = useTypeFields()(type);
  return isObject(value) ? <Members of={fields} value={value} isBrief /> : <FieldValue value={value} isBrief />;
}

function Reference(given: FieldValueProps & { readonly type: string; readonly text: string }) {
  const { type, text, links = [], holders } = given;
  const isCommon = useKnownTypes().find(({ name }) => name === type)?.keyed?.common === true;
  const link = links.find((link) => link.type === type && link.key === text);
  return (
    <a href={recordHref({ type, name: link?.owner && !isCommon ? `${text}@${link.owner}` : text, holders })}>
      <bdi>{visible(text)}</bdi>
    </a>
  );
}

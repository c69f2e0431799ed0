/** The edits of a transaction: some at a time, and in the end all of them. */

import { type api, visible } from "minidlt/browser";
import { useMemo } from "preact/hooks";

import { type FieldDifference, differencesOf } from "../formats/differences.js";
import { isObject } from "../formats/json.js";
import { changesOf } from "../formats/keys.js";
import type { FieldContent } from "../formats/record-fields.js";
import { counted } from "../formats/words.js";
import { useKeys } from "../registry/keys.js";
import { mainAmountText } from "../registry/main-fields.js";
import { useTypeFields } from "../registry/record-types.js";
import { LineTable, fitsLineTable } from "../ui/line-table.js";
import { More } from "../ui/more.js";
import { usePage } from "../ui/pager.js";
import { Table } from "../ui/table.js";
import { editName, stepOf, typesOf, upgradeOf, verbOf } from "./edit-titles.js";
import { ExactValue } from "./exact-value.js";
import { Records } from "./records.js";
import "./records.css";

/** Limit: how many are drawn at once. */
const PAGE = 20;

export function Edits({ of: edits }: { readonly of: readonly api.Edit[] }) {
  const [shown, pager, first] = usePage(edits, PAGE);
  const types = useMemo(() => typesOf(edits), [edits]);
  const keys = useKeys();
  const fieldsOf = useTypeFields();
  const created = useMemo(() => {
    const isTable = edits.length > 1 && types.length === 1 && edits.every((edit) => verbOf(edit) === "Create");
    return isTable ? edits.map(({ content }) => content) : undefined;
  }, [edits]);
  const key = keys.get(types[0] ?? "")?.keyed?.key ?? [];
  if (created)
    return (
      <Records key={key.join()} of={created} type={types[0]} columns={key.filter((field) => !field.includes("."))} />
    );
  return (
    <div class="stack">
      {/* Each page begins at its top. */}
      <div key={first} class="records" tabIndex={0} role="group" aria-label="Edits">
        <ol class="bare edits">
          {shown.map((edit, at) => (
            <li key={at} class="stack">
              <p>
                <strong>
                  <bdi>{editName(edit, keys)}</bdi>
                </strong>
                {stepOf(edit, keys) && <MainAmount of={edit} />}
                <span class="quiet">
                  {edit.owner && ` of ${edit.owner}`}
                  {verbOf(edit) !== "Create" && `, at revision ${edit.replaces}`}
                  {upgradeOf(edit) && `, ${upgradeOf(edit)}`}
                  {verbOf(edit) === "Cancel" && ". This is permanent, and the key cannot be reused."}
                </span>
              </p>
              {verbOf(edit) === "Amend" ? (
                <Amendment of={edit} />
              ) : (
                <ExactValue value={edit.content ?? edit.before} fields={fieldsOf(edit.type)} />
              )}
            </li>
          ))}
        </ol>
      </div>
      {pager}
    </div>
  );
}

/** A step leaves the amount among the unchanged fields, which are folded away. */
function MainAmount({ of: { type, content } }: { readonly of: api.Edit }) {
  const described = useKeys().get(type);
  const amount = described && mainAmountText(described, content);
  return amount ? (
    <strong>
      : <bdi>{visible(amount)}</bdi>
    </strong>
  ) : null;
}

function Amendment({ of: { type, before, content } }: { readonly of: api.Edit }) {
  const fields = useTypeFields()(type);
  const changes = changesOf(before, content);
  const changed = new Set(changes.map(({ field }) => field));
  const same = Object.entries(isObject(content) ? content : {}).filter(([field]) => !changed.has(field));
  return (
    <>
      <Changes of={differencesOf(changes, fields, content)} />
      {same.length > 0 && (
        <More title={`${counted(same.length, "field")} without a change`}>
          {() => <ExactValue value={Object.fromEntries(same)} fields={fields} within={[content]} />}
        </More>
      )}
    </>
  );
}

/** Fields, each with its old and its new value. */
export function Changes({ of: changes }: { readonly of: readonly FieldDifference[] }) {
  const shown = (side: FieldContent) =>
    side.value === undefined ? <em class="quiet">no such field</em> : <ExactValue {...side} />;
  const rows = changes
    .filter((change) => !fitsLineTable(change))
    .map(({ title, before, after }) => ({
      key: title,
      cells: [<bdi>{visible(title)}</bdi>, shown(before), shown(after)],
    }));
  return (
    <>
      {rows.length > 0 && <Table columns={["Field", "Before", "Afterwards"]} rows={rows} />}
      {changes
        .filter(fitsLineTable)
        .map(({ title, ...sides }) => [<bdi>{visible(title)}</bdi>, <LineTable {...sides} Value={ExactValue} />])}
    </>
  );
}

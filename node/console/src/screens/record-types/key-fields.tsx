/** Chooses the key of a type, its fixed fields, and who signs. */

import type { api } from "minidlt/browser";

import { pointerTo } from "../../formats/pointer.js";
import { enumerate } from "../../formats/words.js";
import { PolicyBuilder } from "../../registry/policy-builder.js";
import { Choices } from "../../signing/form.js";
import { Checkbox } from "../../ui/inputs.js";
import { type Field, type Kind, kindOf, titleOfField } from "./fields.js";

/** A key holds texts or whole numbers. */
const FOR_KEYS: readonly Kind[] = [
  "text",
  "integer",
  "date",
  "date-time",
  "choice",
  "organisation",
  "reference",
  "any",
];
const FOR_PARTIES: readonly Kind[] = ["organisation", "text", "choice", "any", "json"];

interface KeyFieldsProps {
  readonly fields: readonly Field[];
  readonly set: (fields: readonly Field[]) => void;
  /** That of a type that is there. */
  readonly settled: readonly string[] | undefined;
  /** The field with the state, which cannot be fixed. */
  readonly state: string | undefined;
}

export function KeyFields({ fields, set, settled, state }: KeyFieldsProps) {
  const choices = (label: string, mark: "isKey" | "isFixed", isOffered: (field: Field) => boolean) => (
    <Choices
      label={label}
      options={fields.flatMap((field, at) =>
        field[mark] || (field.name && isOffered(field)) ? [{ value: String(at), text: titleOfField(field) }] : [],
      )}
      value={fields.flatMap((field, at) => (field[mark] ? [String(at)] : []))}
      set={(chosen) => {
        const marked = fields.map((field, at) => ({ ...field, [mark]: chosen.includes(String(at)) }));
        set(marked.map((field) => (field.isKey && !settled ? { ...field, isRequired: true } : field)));
      }}
    />
  );
  return (
    <>
      {settled ? (
        <p>
          The key is <bdi>{enumerate(settled)}</bdi>. It cannot be changed.
        </p>
      ) : (
        choices(
          "The key: the fields that uniquely identify a record. Records without a key cannot be amended.",
          "isKey",
          (field) => FOR_KEYS.includes(kindOf(field)),
        )
      )}
      {(settled !== undefined || fields.some(({ isKey }) => isKey)) &&
        choices(
          "Fixed fields: amendments cannot change them",
          "isFixed",
          ({ isKey, name }) => !isKey && name !== state,
        )}
    </>
  );
}

/** The fields that can name an organisation. */
export function partyFields(fields: readonly Field[]): readonly Field[] {
  return FOR_PARTIES.flatMap((kind) => fields.filter((field) => field.name && kindOf(field) === kind));
}

interface SignersProps {
  /** What stands beside the box that asks for them. */
  readonly question: string;
  readonly label: string;
  readonly fields: readonly Field[];
  readonly policy: api.Policy | undefined;
  readonly set: (policy: api.Policy | undefined) => void;
}

export function Signers({ question, label, fields, policy, set }: SignersProps) {
  const offered = partyFields(fields);
  const parties = offered
    .filter((field) => kindOf(field) === "organisation")
    .map(({ name }): api.Policy => ({ organisation_in: pointerTo("", name), role: "submitter" }));
  const usual = parties.length > 1 ? { all: parties } : (parties[0] ?? { majority: "admin" });
  return (
    <>
      <Checkbox label={question} checked={policy !== undefined} set={() => set(policy ? undefined : usual)} />
      {policy && (
        <PolicyBuilder
          label={label}
          use="record-type"
          value={policy}
          set={set}
          fields={new Map(offered.map((field) => [pointerTo("", field.name), titleOfField(field)]))}
        />
      )}
    </>
  );
}

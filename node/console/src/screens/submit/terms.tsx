/** What belongs to all records: who gets them, for how long, and with which files. */

import { type api, visible } from "minidlt/browser";
import { useLayoutEffect, useState } from "preact/hooks";

import { sizeInWords } from "../../formats/words.js";
import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import { entriesInWords } from "../../registry/key-rules.js";
import { WithRegistry, activeOrganisations, useRegistry } from "../../registry/registry.js";
import { Checkbox } from "../../ui/inputs.js";
import type { Rules } from "./reader.js";

const DAY_MS = 86_400_000;

/** What a person chose: with `undefined`, they chose that there is no such term. */
export type Choice = { readonly [Name in keyof Terms]: Terms[Name] | undefined };

interface TermsProps {
  readonly terms: Terms;
  readonly choose: (choice: Choice) => void;
}

/** Few records need any of it, so it is folded away. It never hides that records are private, or have files. */
export function TermsChoice({ terms, choose }: TermsProps) {
  const [isOpen, setOpen] = useState(false);
  const isUnusual = terms.privateTo !== undefined || terms.attachments !== undefined;
  useLayoutEffect(() => {
    if (isUnusual) setOpen(true);
  }, [isUnusual]);
  return (
    <details open={isOpen} onToggle={({ currentTarget: { open } }) => setOpen(open)}>
      <summary>
        Readers and documents
        <span class="quiet">: {terms.privateTo ? "only some organisations" : "all members"} can read</span>
      </summary>
      <div class="stack">
        <div class="columns">
          <label>
            Who gets the records
            <select
              value={terms.privateTo ? "some" : "all"}
              onChange={({ currentTarget: { value } }) => {
                const some = value === "some" ? [] : undefined;
                choose({ privateTo: some, attachments: undefined, keepForMs: undefined });
              }}
            >
              <option value="all">All members</option>
              <option value="some">Only some organisations</option>
            </select>
          </label>
          {!terms.privateTo && <AttachmentChoice terms={terms} choose={choose} />}
        </div>
        {terms.privateTo && (
          <WithRegistry>
            <PrivateTerms terms={terms} choose={choose} />
          </WithRegistry>
        )}
      </div>
    </details>
  );
}

/** A private type leaves only the files to choose. */
export function TypeTerms({
  privacy: { holders, readers = [] },
  ...given
}: TermsProps & { readonly privacy: api.Privacy }) {
  return (
    <div class="columns">
      <p>New records are private to {entriesInWords([...holders, ...readers])}.</p>
      <AttachmentChoice {...given} label="Attachments, for a single record" />
    </div>
  );
}

function PrivateTerms({ terms, choose }: TermsProps) {
  const organisations = activeOrganisations(useRegistry());
  const own = useSession().me.identity.organisation;
  const { privateTo = [], keepForMs } = terms;
  return (
    <>
      <fieldset>
        <legend>These organisations get them, and nobody else</legend>
        <div class="row">
          {organisations.map((name) => (
            <Checkbox
              key={name}
              label={name}
              disabled={name === own}
              checked={name === own || privateTo.includes(name)}
              set={(checked) => {
                const others = privateTo.filter((other) => other !== name);
                choose({ privateTo: checked ? [...others, name] : others });
              }}
            />
          ))}
        </div>
      </fieldset>
      <div class="columns">
        <label>
          Days until destroyed (empty: never)
          <input
            type="number"
            min="1"
            step="1"
            value={keepForMs === undefined ? "" : keepForMs / DAY_MS}
            onInput={({ currentTarget: { valueAsNumber: days } }) =>
              choose({ keepForMs: days > 0 ? days * DAY_MS : undefined })
            }
          />
        </label>
        <AttachmentChoice terms={terms} choose={choose} />
      </div>
    </>
  );
}

export function AttachmentChoice({
  terms: { privateTo, attachments = [] },
  choose,
  label,
}: TermsProps & { readonly label?: string }) {
  const title = label ?? `${privateTo ? "Attachments" : "Documents for all members"}, for a single record`;
  return attachments.length > 0 ? (
    <fieldset>
      <legend>{title}</legend>
      <div class="row">
        {attachments.map(({ name }) => name).join(", ")}
        <button type="button" onClick={() => choose({ attachments: undefined })}>
          Choose other files
        </button>
      </div>
    </fieldset>
  ) : (
    <label>
      {title}
      <input
        type="file"
        multiple
        onChange={({ currentTarget: { files } }) => choose({ attachments: [...(files ?? [])] })}
      />
    </label>
  );
}

/** Says which files are signed with a record. Empty if there are none. */
export function attachedInWords({ privateTo, attachments = [] }: Terms, isPrivate = privateTo !== undefined): string {
  const files = attachments.map(({ name, size }) => `${visible(name)} (${sizeInWords(size)})`).join(", ");
  return files && ` Attached${isPrivate ? "" : " permanently, for all members"}: ${files}.`;
}

/** What records of a type must satisfy on these terms. */
export function rulesOf(type: api.RecordType | undefined, { privateTo, attachments = [] }: Terms): Rules {
  const files = attachments.map(({ name, size }) => ({ name, bytes: size, sha256: "0".repeat(64) }));
  const { schema = null, checks, keyed, policy, indexes } = type ?? {};
  return { schema, checks, keyed, policy, indexes, private: (privateTo ?? keyed?.private) ? files : null };
}

/** The terms with what a person chose instead. */
export function chosen(terms: Terms, choice: Choice): Terms {
  const entries = Object.entries({ ...terms, ...choice });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

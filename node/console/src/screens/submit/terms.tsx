/** What belongs to all records: their type, who gets them, and for how long. */

import { type api, visible } from "minidlt/browser";

import { sizeInWords } from "../../formats/words.js";
import type { Terms } from "../../journal/store.js";
import { get } from "../../ledger/requests.js";
import { useSession } from "../../ledger/session.js";
import { isActive } from "../../registry/registry.js";
import { useResource } from "../../ui/load.js";
import { ResourceView } from "../../ui/notice.js";

const DAY_MS = 86_400_000;
/** The version of the rules that allows private records. */
const PRIVATE_RULES = 2;
const DOCUMENT_RULES = 3;

/** What a person chose: with `undefined`, they chose that there is no such term. */
export type Choice = { readonly [Name in keyof Terms]: Terms[Name] | undefined };

interface TermsProps {
  readonly terms: Terms;
  readonly choose: (choice: Choice) => void;
}

export function TermsChoice({ terms, choose }: TermsProps) {
  const { ledger } = useSession();
  const [known, again] = useResource(async (signal) => {
    const [types, organisations, { rules }] = await Promise.all([
      ledger.entries("record-types"),
      ledger.entries("organisations"),
      get<api.Status>("/v1/status", signal),
    ]);
    return {
      types,
      organisations,
      canBePrivate: rules.version >= PRIVATE_RULES,
      hasDocuments: rules.version >= DOCUMENT_RULES,
    };
  }, []);
  return (
    <ResourceView of={known} again={again}>
      {({ types, organisations, canBePrivate, hasDocuments }) => (
        <>
          <div class="columns">
            <label>
              Record type
              <select
                value={terms.recordType ?? ""}
                onChange={({ currentTarget: { value } }) => choose({ recordType: value || undefined })}
              >
                <option value="">None: any record</option>
                {types.filter(isActive).map(({ name }) => (
                  <option key={name}>{name}</option>
                ))}
              </select>
            </label>
            <label>
              Who gets the records
              <select
                value={terms.privateTo ? "some" : "all"}
                disabled={!canBePrivate}
                onChange={({ currentTarget: { value } }) => {
                  const some = value === "some" ? [] : undefined;
                  choose({ privateTo: some, attachments: undefined, keepForMs: undefined });
                }}
              >
                <option value="all">All members</option>
                <option value="some">Only some organisations</option>
              </select>
              {!canBePrivate && "Private records need version 2 of the rules."}
            </label>
          </div>
          {!terms.privateTo && hasDocuments && <AttachmentChoice terms={terms} choose={choose} />}
          {terms.privateTo && (
            <PrivateTerms terms={terms} choose={choose} organisations={organisations.filter(isActive)} />
          )}
        </>
      )}
    </ResourceView>
  );
}

function PrivateTerms({
  terms,
  choose,
  organisations,
}: TermsProps & { readonly organisations: readonly api.Organisation[] }) {
  const own = useSession().me.identity.organisation;
  const { privateTo = [], keepForMs } = terms;
  return (
    <>
      <fieldset>
        <legend>These organisations get them, and nobody else</legend>
        <div class="row">
          {organisations.map(({ name }) => (
            <label key={name} class="check">
              <input
                type="checkbox"
                disabled={name === own}
                checked={name === own || privateTo.includes(name)}
                onChange={({ currentTarget: { checked } }) => {
                  const others = privateTo.filter((other) => other !== name);
                  choose({ privateTo: checked ? [...others, name] : others });
                }}
              />
              {name}
            </label>
          ))}
        </div>
      </fieldset>
      <div class="columns">
        <label>
          Destroyed after so many days (empty: never)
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

function AttachmentChoice({ terms: { privateTo, attachments = [] }, choose }: TermsProps) {
  const title = privateTo ? "Attachments, for a single record" : "Documents for all members, for a single record";
  return attachments.length > 0 ? (
    <fieldset>
      <legend>{title}</legend>
      <div class="row">
        {attachments.map(({ name }) => name).join(", ")}
        <button onClick={() => choose({ attachments: undefined })}>Choose others</button>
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
export function attachedInWords({ privateTo, attachments = [] }: Terms): string {
  const files = attachments.map(({ name, size }) => `${visible(name)} (${sizeInWords(size)})`).join(", ");
  return files && ` Attached${privateTo ? "" : ", for all members and for ever"}: ${files}.`;
}

/** The terms with what a person chose instead. */
export function chosen(terms: Terms, choice: Choice): Terms {
  const entries = Object.entries({ ...terms, ...choice });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

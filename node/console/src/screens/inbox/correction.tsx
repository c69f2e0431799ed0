/** The author corrects the records and files of a proposal, and so replaces it. */

import {
  type ConsentOptions,
  type Draft,
  type Fields,
  type Ledger,
  type api,
  privateRecordsIn,
  visible,
} from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { go } from "../../browser/router.js";
import { withComputed } from "../../formats/computed.js";
import { privateEditOf } from "../../formats/keys.js";
import { contentsOf, holdersBefore, recordTypesIn } from "../../formats/operation.js";
import { counted } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { Audiences, outsidersWarning } from "../../operations/audience.js";
import { Holders } from "../../operations/draft-view.js";
import { Payments } from "../../operations/payments.js";
import { Records } from "../../operations/records.js";
import { checksOf } from "../../registry/record-type.js";
import { type RecordType, useRecordType } from "../../registry/record-types.js";
import { WithRegistry, activeOrganisations, useRegistry } from "../../registry/registry.js";
import { WithVersion, hasMoves } from "../../registry/type-versions.js";
import { useKeyring } from "../../signing/key-choice.js";
import { offerOf, withoutDefault } from "../../signing/offer.js";
import { useOfferConsent } from "../../signing/provider.js";
import { Checkbox } from "../../ui/inputs.js";
import { useResource } from "../../ui/load.js";
import { Notice, ResourceView } from "../../ui/notice.js";
import { Pager } from "../../ui/pager.js";
import { RemoveButton } from "../../ui/remove-button.js";
import { badFieldsOf, recordIn } from "../submit/form/check.js";
import { RecordForm } from "../submit/form/form.js";
import { shapeOf, withFieldsOf } from "../submit/form/shape.js";
import { type FormValue, writtenOf } from "../submit/form/value.js";
import { rulesOf } from "../submit/terms.js";
import { NoteField } from "./conversation.js";

/** Returns the type and the records of a proposal, if it does nothing but write some of one type. */
function recordsOf(draft: Draft) {
  const { operation, attachments } = draft;
  const [type, ...others] = new Set(recordTypesIn(operation));
  const records = contentsOf(draft);
  const cancels = privateRecordsIn(operation).some((terms) => privateEditOf(terms)?.is === "cancel");
  const isWritten = records.every((one) => one !== undefined && one !== null) && !cancels;
  const isPlain = others.length === 0 && !operation.batch?.edits && (records.length === 1 || attachments.length === 0);
  return type !== undefined && isWritten && isPlain ? { type, records } : undefined;
}

/** The version of their type that all its records get, if there is one. A correction keeps it. */
function versionOf({ operation }: Draft, { versions }: RecordType): number | undefined {
  const ofEdits = (operation.revise ?? []).map(({ consent }) => consent?.after.terms);
  const all = new Set([...ofEdits, ...privateRecordsIn(operation).map(({ consent }) => consent?.terms ?? 0)]);
  return versions?.current && all.size === 1 ? [...all][0] : undefined;
}

export function isCorrectable(draft: Draft): boolean {
  return recordsOf(draft) !== undefined;
}

interface CorrectionProps {
  readonly of: Draft;
  readonly close: () => void;
}

export function Correction({ of: draft, close }: CorrectionProps) {
  const { ledger } = useSession();
  const { type = "", records = [] } = recordsOf(draft) ?? {};
  const [definition, typeAgain] = useRecordType(type);
  const [loaded, again] = useResource(async () => {
    const fetch = async ({ name }: api.Attachment) =>
      new File([(await ledger.proposalAttachment(draft, name)) as BlobPart], name);
    return { type, records, files: await Promise.all(draft.attachments.map(fetch)) };
  }, [draft]);
  return (
    <section class="card form" aria-label="Correct the proposal">
      <h2>Correct the proposal</h2>
      <ResourceView of={loaded} again={again}>
        {(before) => (
          <WithRegistry>
            <ResourceView of={definition} again={typeAgain}>
              {(current) => (
                <WithVersion
                  of={{ consent: { terms: versionOf(draft, current) ?? Infinity, parties: [] } }}
                  type={current}
                >
                  {(definition) => <Editor of={draft} before={{ ...before, definition }} close={close} />}
                </WithVersion>
              )}
            </ResourceView>
          </WithRegistry>
        )}
      </ResourceView>
    </section>
  );
}

interface Contents {
  readonly type: string;
  /** `undefined` for one that is left out. */
  readonly records: readonly unknown[];
  readonly files: readonly File[];
}

interface EditorProps extends CorrectionProps {
  readonly before: Contents & { readonly definition: RecordType };
}

function Editor({ of: draft, before, close }: EditorProps) {
  const { ledger } = useSession();
  const consent = useOfferConsent();
  const { isAtHome } = useKeyring();
  const organisations = activeOrganisations(useRegistry());
  const [at, show] = useState(0);
  const [edited, setEdited] = useState<Readonly<Record<number, FormValue>>>({});
  const [leftOut, setLeftOut] = useState<Readonly<Record<number, boolean>>>({});
  const [files, setFiles] = useState(before.files);
  const [reason, setReason] = useState("");
  const { revise } = draft.operation;
  const secrets = privateRecordsIn(draft.operation);
  const [terms] = secrets;
  const shapeAt = (at: number) => {
    const { owner = draft.author.organisation, before: current } = revise?.[at] ?? {};
    const amended = (privateEditOf(secrets[at])?.is === "amend" ? before.records[at] : current) as Fields | undefined;
    return withFieldsOf(shapeOf(before.definition, { organisations, owner, amended }), before.records[at]);
  };
  const replace = async () => {
    const rules = rulesOf(before.definition, { ...(terms && { privateTo: terms.holders }), attachments: files });
    const records: unknown[] = [];
    for (const [at, record] of before.records.entries()) {
      const written = edited[at];
      // A private amendment does not carry the content that it replaces, so the node runs its checks.
      const local = privateEditOf(secrets[at])?.is === "amend" ? { ...rules, checks: [] } : rules;
      const read = (form: FormValue) => recordIn(shapeAt(at), form, local, revise?.[at]?.before);
      try {
        records.push(leftOut[at] ? undefined : written === undefined ? record : await read(written));
      } catch (error) {
        show(at);
        throw error;
      }
    }
    const contents = { type: before.type, records, files };
    let sheet = sheetOf(ledger, draft, contents, before.definition);
    // In a private type, corrected fields can name other holders.
    const isByType = Boolean(before.definition.keyed?.private && terms);
    const hasChecks = before.definition.keyed && checksOf(before.definition).length > 0;
    const compared = isByType || (hasChecks && isAtHome) ? await sheet.table.compare(sheet.rows, sheet.options) : [];
    for (const [nth, { refusal }] of compared.entries()) {
      if (!refusal || !(isByType || refusal.kind === "record-does-not-fit")) continue;
      show([...records.keys()].filter((at) => !leftOut[at])[nth] ?? at);
      throw badFieldsOf(refusal);
    }
    for (const [nth, at] of [...records.keys()].filter((at) => !leftOut[at]).entries()) {
      if (compared[nth]?.computed) records[at] = withComputed(records[at], compared[nth]);
    }
    sheet = sheetOf(ledger, draft, contents, before.definition);
    const signed = isByType && compared.filter(({ status }) => status === "new" || status === "changed");
    const isMoving = hasMoves(before.definition);
    const review = async (choice: ConsentOptions) => {
      if (!isMoving) return { choice, moved: { payments: [], outsiders: [] } };

      const moved = await sheet.table.preview(sheet.rows, { ...sheet.options, ...choice });
      if (moved.errors[0]) throw new Error(moved.errors[0].detail);
      return { choice, moved };
    };
    const shown = await consent({
      title: "Replace the proposal",
      action: "Sign",
      offer: withoutDefault(await offerOf(isMoving, review, ({ moved }) => moved)),
      show: ({ moved }) => (
        <Preview contents={contents}>
          {signed ? <Audiences of={signed} /> : <Holders of={terms} />}
          {moved.outsiders.length > 0 && <Notice tone="warn">{outsidersWarning(moved.outsiders)}</Notice>}
          <Payments of={moved} />
        </Preview>
      ),
    });
    if (shown) go("inbox", await propose(ledger, draft, contents, sheet, { reason, ...shown.choice }));
  };
  const shape = shapeAt(at);
  return (
    <RecordForm
      label="The corrected record"
      nth={at}
      shape={shape}
      written={edited[at] ?? writtenOf(shape, before.records[at])}
      set={(value) => setEdited({ ...edited, [at]: value })}
      action="Replace the proposal"
      submit={replace}
      isReady={before.records.some((_, at) => !leftOut[at])}
      beside={
        <button type="button" onClick={close}>
          Cancel
        </button>
      }
    >
      {before.records.length > 1 ? (
        <div class="row">
          <Pager count={before.records.length} size={1} first={at} show={show} />
          <Checkbox
            label="Skip this record"
            checked={leftOut[at] === true}
            set={() => setLeftOut({ ...leftOut, [at]: !leftOut[at] })}
          />
        </div>
      ) : (
        <Files of={files} set={setFiles} />
      )}
      <NoteField
        label="What you corrected. Everybody who sees the proposal can read it."
        text={reason}
        set={setReason}
      />
    </RecordForm>
  );
}

function Files({ of: files, set }: { readonly of: readonly File[]; readonly set: (files: readonly File[]) => void }) {
  const without = (names: readonly string[]) => files.filter(({ name }) => !names.includes(name));
  return (
    <ul class="bare" aria-label="Attachments">
      {files.map(({ name }) => (
        <li key={name} class="row">
          <bdi>{visible(name)}</bdi>
          <RemoveButton label={`Remove ${name}`} remove={() => set(without([name]))} />
        </li>
      ))}
      <li>
        <label>
          Attach files. A file with the same name is replaced.
          <input
            type="file"
            multiple
            onChange={({ currentTarget: input }) => {
              const added = [...(input.files ?? [])];
              set([...without(added.map(({ name }) => name)), ...added]);
              input.value = "";
            }}
          />
        </label>
      </li>
    </ul>
  );
}

function Preview({ contents, children }: { readonly contents: Contents; readonly children: ComponentChildren }) {
  const { type, files } = contents;
  const records = contents.records.filter((record) => record !== undefined);
  return (
    <>
      <p>
        This ends the proposal and discards its signatures. Instead, you propose {counted(records.length, "record")} of
        type {type}
        {files.length > 0 && `, with ${visible(files.map(({ name }) => name).join(", "))}`}:
      </p>
      {children}
      <Records of={records} type={type} />
    </>
  );
}

/** The corrected keyed records as rows to load. An amendment replaces the same revision as before. */
function sheetOf(ledger: Ledger, draft: Draft, { type, records }: Contents, definition: RecordType) {
  const { operation } = draft;
  const typeVersion = versionOf(draft, definition);
  const secrets = privateRecordsIn(operation);
  // The correction of a public proposal is meant to be public, too.
  const options = { publicOnly: secrets.length === 0, ...(typeVersion !== undefined && { typeVersion }) };
  const rows = records.flatMap((record, at) => {
    const { replaces = (privateEditOf(secrets[at])?.revision ?? 1) - 1, owner } = operation.revise?.[at] ?? {};
    return record === undefined ? [] : { ...(record as object), _revision: replaces, _owner: owner };
  });
  const isByType = definition.keyed?.private && privateEditOf(operation.private)?.is !== "amend";
  return {
    rows,
    options,
    table: ledger.records(type, secrets[0] && !isByType ? { privateTo: holdersBefore(secrets[0]) } : {}),
  };
}

/** Proposes the same with other contents, and returns the new id. */
async function propose(
  ledger: Ledger,
  draft: Draft,
  { type, records, files }: Contents,
  { table, rows, options }: ReturnType<typeof sheetOf>,
  stated: ConsentOptions & { readonly reason: string },
) {
  const { revise, batch, private: terms } = draft.operation;
  const replacing = { replaces: draft.id, ...stated };
  const [only] = records;
  const privately = terms && { privateTo: terms.holders };
  const attached = files.length > 0 && { attachments: files };
  if (records.length > 1 && !batch && options.typeVersion === undefined) {
    const edits = revise?.flatMap((edit, at) => (records[at] === undefined ? [] : { ...edit, content: records[at] }));
    // The corrected records may have other parties, so the client works out their consent again.
    for (const edit of edits ?? []) delete edit.consent;
    const contents = records.filter((record) => record !== undefined);
    if (edits) return (await ledger.propose({ revise: edits }, { ...replacing, publicOnly: true })).id;
    return (await ledger.propose({ record: { type, contents } }, replacing)).id;
  }
  if (revise ?? batch ?? terms?.keyed) {
    const amend = rows.some(({ _revision }) => _revision > 0);
    const { proposals } = await table.load(rows, { ...options, ...replacing, ...attached, amend, propose: true });
    return proposals[0] ?? draft.id;
  }
  const kept = terms?.until !== undefined && { keepForMs: terms.until - Date.now() };
  const corrected = await ledger.draft(only, {
    recordType: type,
    publicOnly: !privately,
    ...privately,
    ...attached,
    ...kept,
  });
  return (await ledger.propose(corrected, replacing)).id;
}

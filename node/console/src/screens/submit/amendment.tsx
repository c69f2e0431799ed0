/** Amends one record in the form of its type. */

import {
  type ConsentOptions,
  type Fields,
  type KeyedRecord,
  type Ledger,
  edits,
  refusals,
  visible,
} from "minidlt/browser";
import { useEffect, useState } from "preact/hooks";

import { go, href } from "../../browser/router.js";
import { readJson } from "../../formats/json.js";
import { changesOf } from "../../formats/keys.js";
import { nameOf } from "../../formats/words.js";
import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import { audienceOf } from "../../operations/audience.js";
import { Payments } from "../../operations/payments.js";
import { type RecordType, useRecordTypes } from "../../registry/record-types.js";
import { WithRegistry, activeOrganisations, useRegistry } from "../../registry/registry.js";
import { WithVersion, hasMoves } from "../../registry/type-versions.js";
import { prepare } from "../../signing/draft.js";
import { KeyChoice, useKeyring } from "../../signing/key-choice.js";
import { offerOf, withoutDefault } from "../../signing/offer.js";
import { useOfferConsent } from "../../signing/provider.js";
import { useResource } from "../../ui/load.js";
import { More } from "../../ui/more.js";
import { Notice, ResourceView } from "../../ui/notice.js";
import { ChangeList } from "./changes.js";
import { BadFields, recordIn } from "./form/check.js";
import { RecordForm } from "./form/form.js";
import { shapeOf, withFieldsOf } from "./form/shape.js";
import { type Members, isSame, jsonOf, membersOf, writtenOf } from "./form/value.js";
import { useKeyedConsent } from "./keyed-submission.js";
import { Load } from "./load.js";
import { DaysChoice, USUAL_PROPOSAL_TERMS, planOf, proposalOptions } from "./plan.js";
import { compare, sheetOfShown } from "./sheet.js";
import { AttachmentChoice, attachedInWords, chosen, rulesOf } from "./terms.js";

interface AmendmentProps {
  readonly type: string;
  readonly name: string;
  /** Of a private record, with commas between them. */
  readonly holders: string | undefined;
}

export function Amendment({ type: typeName, name, holders }: AmendmentProps) {
  const { ledger } = useSession();
  const [types, typesAgain] = useRecordTypes();
  const { isAtHome } = useKeyring();
  const type = types.state === "ready" ? types.value.find(({ name }) => name === typeName) : undefined;
  const privateTo = holders ? holders.split(",") : undefined;
  const read = () => ledger.records(typeName, privateTo && { privateTo }).get(name);
  const [loaded, again] = useResource(async () => isAtHome && read(), [isAtHome]);
  const record = loaded.state === "ready" && loaded.value;
  const page = ["record", typeName, record ? record.name : name, ...(holders ? [holders] : [])];
  const form = (record: KeyedRecord) =>
    record.cancelled ? (
      <Notice>This record is cancelled, so it cannot be amended.</Notice>
    ) : (
      <ResourceView of={types} again={typesAgain}>
        {() => (
          <WithRegistry>
            {type && (
              <WithVersion of={record} type={type}>
                {(type) => <Editor {...{ type, first: record, read, page }} />}
              </WithVersion>
            )}
          </WithRegistry>
        )}
      </ResourceView>
    );
  return (
    <>
      <div class="head">
        <h1>
          Amend {visible(type?.title ?? typeName)} <bdi>{visible(record ? record.key : name)}</bdi>
        </h1>
        <a href={href(...page)}>Back to the record</a>
      </div>
      <ResourceView of={loaded} again={again}>
        {(record) => (record ? form(record) : <KeyChoice />)}
      </ResourceView>
    </>
  );
}

interface EditorProps {
  readonly type: RecordType;
  /** The revision with which the person began. */
  readonly first: KeyedRecord;
  /** Fetches the current one. */
  readonly read: () => Promise<KeyedRecord>;
  /** The address of the record. */
  readonly page: readonly string[];
}

function Editor({ type, first, read, page }: EditorProps) {
  const session = useSession();
  const { ledger } = session;
  const consent = useOfferConsent();
  const ask = useKeyedConsent();
  const organisations = activeOrganisations(useRegistry());
  const [record, setRecord] = useState(first);
  /** Only what the person has changed, so that it can lie on top of a later revision. */
  const [edited, setEdited] = useState<Members>({});
  const [terms, setTerms] = useState<Terms>(first.holders ? { privateTo: first.holders } : {});
  const [days, setDays] = useState(USUAL_PROPOSAL_TERMS);
  const [end, setEnd] = useState<{ readonly proposal?: string | undefined }>();
  // Only while this screen is shown.
  useEffect(() => void (end && end.proposal === undefined && go(...page)), [end]);

  const { content, owner, revision } = record;
  const shape = withFieldsOf(shapeOf(type, { organisations, owner, amended: content }), content);
  const filled = membersOf(writtenOf(shape, content));
  const written = { ...filled, ...edited };
  const { json, faults } = jsonOf(shape, written);
  const changes = faults.size > 0 ? [] : changesOf(content, readJson(json));
  const hasFiles = Boolean(terms.attachments?.[0]) && !terms.privateTo;

  /** Takes up a revision that was made meanwhile. Returns whether there is one. */
  const isOvertaken = async () => {
    const now = await read();
    if (now.cancelled) throw new Error("This record has been cancelled since you opened it.");
    setRecord(now);
    return now.revision !== revision;
  };
  /** Nodes compare no rows that change nothing, so they say only afterwards whether others must sign. */
  const attach = async () => {
    const text = `This adds a revision without changing any field.${attachedInWords(terms)} If others must sign, they are asked.`;
    const title = `Add documents to ${type.name} ${visible(record.key)}`;
    const [revise, { attachments = [] }] = [[edits.set(record, {})], terms];
    const review = async (choice: ConsentOptions) => {
      const options = { ...choice, attachments, publicOnly: !record.holders };
      if (!hasMoves(type)) return { options, effects: { payments: [] } };

      const draft = (unsigned: Ledger) => unsigned.draftEdits(revise, options);
      return { options, effects: await ledger.effects((await prepare(session, { draft })).draft) };
    };
    const shown = await consent({
      title,
      action: "Sign and submit",
      offer: await offerOf(hasMoves(type), review, ({ effects }) => effects),
      show: ({ effects }) => [<p>{audienceOf(record)}</p>, <p>{text}</p>, <Payments of={effects} />],
    });
    if (!shown) return;

    try {
      await ledger.revise(revise, shown.options);
      setEnd({});
    } catch (error) {
      if (!(error instanceof refusals.PolicyNotMet)) throw error;
      const { lifetimeMs } = proposalOptions(terms, days);
      setEnd({ proposal: (await ledger.propose({ revise }, { ...shown.options, lifetimeMs })).id });
    }
  };
  const amend = async (value: Fields) => {
    const usual = sheetOfShown(type, terms);
    const row = { place: "", value, _revision: revision, _owner: owner };
    const review = async (choice: ConsentOptions) => {
      const sheet = { ...usual, options: { ...usual.options, ...choice } };
      const { verdicts, parties, outsiders, effects } = await compare(ledger, sheet, [row]);
      if (verdicts[0]?.refusal) throw new BadFields(new Map(verdicts[0].errors));
      if (verdicts[0]?.status !== "changed") throw new Error("This changes nothing.");
      return { sheet, agreed: verdicts, plan: planOf(parties, terms, days), outsiders, effects };
    };
    const shown = await ask(withoutDefault(await offerOf(hasMoves(type), review, ({ effects }) => effects)));
    if (!shown) return;

    const load = new Load(ledger, shown.sheet, shown.agreed, 0, shown.plan.options);
    await load.done;
    if (load.error) throw load.error;
    // The client skips a row that a later revision has overtaken.
    const { changed, proposed, matched, signed, proposals } = load.report;
    if (!changed && !proposed && !matched && !signed) throw new Error("Nothing was changed.");
    setEnd({ proposal: proposed ? proposals?.[0] : undefined });
  };
  const submit = async () => {
    const value = (await recordIn(shape, written, rulesOf(type, terms), content)) as Fields;
    try {
      await (changes.length > 0 ? amend(value) : attach());
    } catch (error) {
      if (!(await isOvertaken())) throw error;
      throw new Error("The record has changed since you opened it. Review it before you sign again.", {
        cause: error,
      });
    }
  };
  if (end?.proposal !== undefined) {
    return (
      <Notice tone="warn">
        The amendment is proposed. The record stays as it is until the others have signed.{" "}
        <a href={href("inbox", end.proposal)}>See who is missing</a>
      </Notice>
    );
  }
  const isReady = changes.length > 0 || faults.size > 0 || hasFiles;
  return (
    <section class="card">
      {revision !== first.revision && (
        <div class="notice warn stack" role="status">
          {nameOf(record.author)} amended this record after you opened it. The form now shows that revision with your
          changes applied.
          <ChangeList of={changesOf(first.content, content)} fields={type.fields} content={content} />
        </div>
      )}
      <RecordForm
        label="Amendment"
        type={type}
        shape={shape}
        written={written}
        set={(all) => {
          const members = Object.entries(membersOf(all));
          setEdited(Object.fromEntries(members.filter(([name, member]) => !isSame(member, filled[name]))));
        }}
        action="Check and sign"
        submit={submit}
        isReady={isReady}
        beside={!isReady && <span class="quiet small">Change a field{!terms.privateTo && ", or add a document"}.</span>}
      >
        <More title="Documents and signing deadline">
          {() => (
            <div class="fields">
              <AttachmentChoice
                label={terms.privateTo ? "Attachments" : "Documents for all members"}
                terms={terms}
                choose={(choice) => setTerms(chosen(terms, choice))}
              />
              <DaysChoice chosen={days} choose={setDays} />
            </div>
          )}
        </More>
        {changes.length > 0 && (
          <section class="notice stack" aria-label="What changes">
            <h2>What changes</h2>
            <ChangeList of={changes} fields={type.fields} content={readJson(json)} />
          </section>
        )}
      </RecordForm>
    </section>
  );
}

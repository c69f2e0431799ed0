/**
 * Signs or declines many proposals in one step. What is shown is read from the signed bytes of each, and an id is the hash
 * of those: so whatever a list said, nothing else can be signed.
 */

import { type Draft, visible } from "minidlt/browser";
import { useMemo, useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { privateRowsOf, withContents } from "../../formats/operation.js";
import { counted, nameOf } from "../../formats/words.js";
import { resultsOf } from "../../ledger/batch.js";
import { inParallel } from "../../ledger/parallel.js";
import { type Session, useSession } from "../../ledger/session.js";
import { audienceOf } from "../../operations/audience.js";
import { DraftView, Holders } from "../../operations/draft-view.js";
import { typesOf } from "../../operations/edit-titles.js";
import { Edits } from "../../operations/edits.js";
import { DraftPayments } from "../../operations/payments.js";
import { PrivateChanges } from "../../operations/private-changes.js";
import { Records } from "../../operations/records.js";
import { titleOf } from "../../operations/titles.js";
import { useTitle } from "../../operations/use-title.js";
import { explain } from "../../signing/draft.js";
import { Frame } from "../../signing/frame.js";
import { asError, useResource } from "../../ui/load.js";
import { Notice, ResourceView } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { PlaceholderProvider, usePlaceholders } from "../../ui/placeholders.js";
import { Member } from "../../ui/values.js";
import { NoteField, REASON } from "./conversation.js";

/** Limit: how many groups are drawn at once. */
const PAGE = 10;

const WORDS = {
  sign: { action: "Sign", working: "Signing", done: "signed" },
  decline: { action: "Decline", working: "Declining", done: "declined" },
};

export interface Report {
  readonly verb: keyof typeof WORDS;
  readonly done: number;
  readonly failures: readonly Failure[];
}

interface Failure {
  readonly id: string;
  readonly title: string | undefined;
  readonly error: Error;
  /** Whether it has all signatures, and only its commit has failed. */
  readonly isSigned?: boolean;
}

interface ReviewProps {
  readonly ids: readonly string[];
  readonly verb: Report["verb"];
  /** Without a report, the person has cancelled. */
  readonly end: (report?: Report) => void;
}

export function Review({ ids, verb, end }: ReviewProps) {
  const session = useSession();
  const [read, setRead] = useState(0);
  const [loaded, again] = useResource((signal) => readAll(session, ids, setRead, signal), [ids]);
  const [placeholders, addPlaceholder] = usePlaceholders();
  const [reason, setReason] = useState("");
  const [done, setDone] = useState<number>();
  const { drafts = [], unread = [] } = loaded.state === "ready" ? loaded.value : {};
  const { action, working } = WORDS[verb];
  const run = async () => {
    setDone(0);
    const { ledger } = session;
    const [shown, options] = [drafts.map(({ id }) => id), { onProgress: (done: number) => setDone(done) }];
    const results = await resultsOf(
      verb === "sign" ? ledger.signAll(shown, options) : ledger.declineAll(shown, reason, options),
    );
    const titles = new Map(drafts.map(({ id, operation }) => [id, titleOf(operation)]));
    const failures = results.flatMap(({ id, proposal, error }) =>
      error ? { id, title: titles.get(id), error, isSigned: proposal !== undefined } : [],
    );
    end({ verb, done: results.length - failures.length, failures: [...unread, ...failures] });
  };
  return (
    <Frame
      title={`${action} ${counted(ids.length - unread.length, "proposal")}`}
      action={action}
      isReady={drafts.length > 0 && (verb === "sign" ? placeholders.length === 0 : reason.trim() !== "")}
      working={
        done === undefined ? undefined : `${working}: ${done.toLocaleString()} of ${drafts.length.toLocaleString()} …`
      }
      sign={() => void run()}
      decline={() => end()}
    >
      {verb === "decline" && <NoteField label={REASON} text={reason} set={setReason} />}
      {loaded.state === "loading" && <progress aria-label="Loading proposals" max={ids.length} value={read} />}
      <Failures title="These could not be loaded and will be skipped:" of={unread} />
      <PlaceholderProvider value={addPlaceholder}>
        <ResourceView of={loaded} again={again}>
          {({ drafts }) => <Groups drafts={drafts} />}
        </ResourceView>
      </PlaceholderProvider>
    </Frame>
  );
}

async function readAll(session: Session, ids: readonly string[], tell: (count: number) => void, signal: AbortSignal) {
  await session.complete();
  const drafts = new Map<string, Draft>();
  const unread: Failure[] = [];
  await inParallel(ids, async (id) => {
    signal.throwIfAborted();
    await session.ledger.proposal(id).then(
      (draft) => drafts.set(id, draft),
      (error: unknown) => unread.push({ id, title: undefined, error: asError(error) }),
    );
    tell(drafts.size + unread.length);
  });
  return { drafts: ids.flatMap((id) => drafts.get(id) ?? []), unread };
}

type Group = [Draft, ...Draft[]];

function Groups({ drafts }: { readonly drafts: readonly Draft[] }) {
  const groups = useMemo(() => {
    const groups = new Map<string, Group>();
    for (const draft of drafts) {
      const kind = `${nameOf(draft.author)} ${kindOf(draft)}`;
      groups.set(kind, [...(groups.get(kind) ?? []), draft] as Group);
    }
    return [...groups.values()];
  }, [drafts]);
  const [shown, pager] = usePage(groups, PAGE);
  return (
    <>
      {shown.map((group) => (
        <GroupView key={group[0].id} of={group} />
      ))}
      {pager}
    </>
  );
}

/** Proposals of one kind differ in nothing but their records, so that one table can show them. */
function kindOf({ id, operation, record, attachments }: Draft): string {
  if (attachments.length > 0) return id;
  if (operation.record) return `records ${operation.record.type}`;
  if (operation.revise) return `edits ${typesOf(operation.revise).join()}`;
  return operation.private && record && operation.private.until === undefined
    ? `${titleOf(operation)} ${audienceOf(operation.private)}`
    : id;
}

function GroupView({ of: group }: { readonly of: Group }) {
  const [one] = group;
  const { record, revise, private: terms } = one.operation;
  const [contents, edits] = useMemo(
    () => [
      group.flatMap((draft) => draft.operation.record?.contents ?? [draft.record]),
      group.flatMap(({ operation }) => operation.revise ?? []),
    ],
    [group],
  );
  const title = useTitle(record ? { record: { ...record, contents } } : revise ? { revise: edits } : one.operation);
  return (
    <section class="stack" aria-label={title}>
      <h3>{title}</h3>
      <p class="quiet">
        {counted(group.length, "proposal")} of <Member of={one.author} />
      </p>
      {group.length > 1 && <Holders of={terms} />}
      {group.length > 1 && <DraftPayments of={group} />}
      {group.length > 1 && <PrivateChanges of={group.flatMap((one) => privateRowsOf(withContents(one, one.record)))} />}
      {group.length === 1 ? (
        <DraftView draft={one} />
      ) : revise ? (
        <Edits of={edits} />
      ) : (
        <Records of={contents} type={(record ?? terms)?.type} />
      )}
    </section>
  );
}

export function ReportNotice({ of: { verb, done, failures } }: { readonly of: Report }) {
  return (
    <>
      {done > 0 && (
        <Notice tone="good">
          You have {WORDS[verb].done} {counted(done, "proposal")}.
        </Notice>
      )}
      <Failures title={`These were not ${WORDS[verb].done}:`} of={failures.filter(({ isSigned }) => !isSigned)} />
      <Failures title="These were signed, but not committed:" of={failures.filter(({ isSigned }) => isSigned)} />
    </>
  );
}

function Failures({ title, of: failures }: { readonly title: string; readonly of: readonly Failure[] }) {
  if (failures.length === 0) return null;
  return (
    <div class="notice bad stack" role="alert">
      <p>{title}</p>
      <ul class="bare records" tabIndex={0}>
        {failures.map(({ id, title = "Proposal", error }) => (
          <li key={id}>
            <a href={href("inbox", id)}>
              {title} ({id.slice(0, 12)})
            </a>
            : {visible(explain(error))}
          </li>
        ))}
      </ul>
    </div>
  );
}

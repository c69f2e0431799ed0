/** Documents such as e-invoices, beside what the ledger has. They are signed as they are, so nothing can be corrected. */

import { BadDocument, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { counted } from "../../../formats/words.js";
import type { Terms } from "../../../journal/store.js";
import { useSession } from "../../../ledger/session.js";
import type { RecordType } from "../../../registry/record-types.js";
import { activeOrganisations, useRegistry } from "../../../registry/registry.js";
import { KeyChoice, useKeyring } from "../../../signing/key-choice.js";
import { Action } from "../../../ui/action.js";
import { Checkbox } from "../../../ui/inputs.js";
import { useResource } from "../../../ui/load.js";
import { More } from "../../../ui/more.js";
import { Mark, Notice, ResourceView } from "../../../ui/notice.js";
import { usePage } from "../../../ui/pager.js";
import { NO_SET_TIME, useKeyedSubmission } from "../keyed-submission.js";
import type { Load } from "../load.js";
import { USUAL_PROPOSAL_TERMS, planOf } from "../plan.js";
import { PublicationChoice, usePublication } from "../publication.js";
import { type Sheet, compare, statusOf } from "../sheet.js";
import { type Parties, useParties } from "./parties.js";
import { type Reading, readAll } from "./reading.js";

/** Limit: how many records are shown at once. */
const PAGE = 50;
/** Limit: how many paths are listed that the mapping leaves out. */
const MAX_PATHS = 500;

interface DocumentsProps<Type = RecordType> {
  readonly files: readonly File[];
  readonly setFiles: (files: readonly File[]) => void;
  readonly type: Type;
  readonly terms: Terms;
  readonly begin: (load: Load) => void;
}

export function Documents({ type, ...rest }: DocumentsProps<RecordType | undefined>) {
  const { isAtHome } = useKeyring();
  return (
    <section class="card" aria-label="Documents">
      <div class="head">
        <h2>{counted(rest.files.length, "file")}</h2>
        <button class="plain" onClick={() => rest.setFiles([])}>
          Discard
        </button>
      </div>
      {!type?.keyed ? (
        <Notice>Choose their record type above. It must have a key.</Notice>
      ) : isAtHome ? (
        <Comparison type={type} {...rest} />
      ) : (
        <KeyChoice />
      )}
    </section>
  );
}

function Comparison(props: DocumentsProps) {
  const { files, type, terms } = props;
  const { ledger } = useSession();
  const [known, setKnown] = useParties();
  const [acceptKeys, setAcceptKeys] = useState(false);
  const [acceptedFiles, setAcceptedFiles] = useState<readonly File[]>();
  const acceptStatements = acceptedFiles === files;
  const [done, onProgress] = useState(0);
  const { publication, state, options } = usePublication({ type, terms }, files);
  const inputs = [files, type, known, acceptKeys, acceptStatements, publication, terms.privateTo?.join()];
  const [compared, again] = useResource(async (signal) => {
    const reading = await readAll(files, { schema: type.schema, known, acceptStatements, onProgress, signal });
    const sheet = { type, terms, options: { ...options, fields: [...reading.fields], acceptKeys } };
    return { inputs, reading, sheet, answer: await compare(ledger, sheet, reading.records, signal) };
  }, inputs);
  const result = compared.state === "ready" ? compared.value : undefined;
  const unknown = new Set(result?.reading.refusals.flatMap(({ error }) => error.unknownParty ?? []));
  const doubts = compared.state === "failed" && compared.error instanceof BadDocument && compared.error.doubts;
  const hasSuspects = result?.answer.verdicts.some(({ refusal }) => refusal?.kind === "suspicious-key");
  return (
    <>
      <PartyChoices identifiers={[...unknown].slice(0, PAGE)} known={known} setKnown={setKnown} />
      {doubts ? (
        <Notice tone="bad">{visible(doubts)}</Notice>
      ) : compared.state === "failed" ? (
        <ResourceView of={compared} again={again} />
      ) : result?.inputs.every((input, at) => input === inputs[at]) ? (
        <Outcome {...props} {...result} />
      ) : (
        <p class="quiet loading" role="status">
          Reading file {done + 1} of {files.length} …
        </p>
      )}
      {result && (
        <PublicationChoice sheet={result.sheet} verdicts={result.answer.verdicts} {...{ publication, state }} />
      )}
      {(acceptKeys || hasSuspects) && (
        <Checkbox label="Accept keys that resemble others" checked={acceptKeys} set={setAcceptKeys} />
      )}
      {(acceptStatements || doubts) && (
        <Checkbox
          label="Accept statements that do not add up"
          checked={acceptStatements}
          set={(isAccepted) => setAcceptedFiles(isAccepted ? files : undefined)}
        />
      )}
      {Object.keys(known).length > 0 && (
        <More title="Parties that this browser remembers">
          {() => <PartyChoices identifiers={Object.keys(known)} known={known} setKnown={setKnown} />}
        </More>
      )}
    </>
  );
}

interface PartyProps {
  readonly identifiers: readonly string[];
  readonly known: Parties;
  readonly setKnown: (parties: Parties) => void;
}

function PartyChoices({ identifiers, known, setKnown }: PartyProps) {
  const members = activeOrganisations(useRegistry());
  const choose = (identifier: string, member: string) =>
    setKnown(Object.fromEntries(Object.entries({ ...known, [identifier]: member }).filter(([, chosen]) => chosen)));
  return (
    <>
      {identifiers.map((identifier) => (
        <label key={identifier}>
          <span>
            Which member is <bdi>{visible(identifier)}</bdi>?
          </span>
          <select
            value={known[identifier] ?? ""}
            onChange={({ currentTarget }) => choose(identifier, currentTarget.value)}
          >
            <option value="">Not chosen</option>
            {members.map((member) => (
              <option key={member}>{member}</option>
            ))}
          </select>
        </label>
      ))}
    </>
  );
}

interface OutcomeProps extends DocumentsProps {
  readonly reading: Reading;
  readonly sheet: Sheet;
  readonly answer: Awaited<ReturnType<typeof compare>>;
}

function Outcome({ files, setFiles, terms, begin, reading, sheet, answer }: OutcomeProps) {
  const send = useKeyedSubmission();
  const plan = planOf(answer.parties, terms, USUAL_PROPOSAL_TERMS);
  const [amend, setAmend] = useState(false);
  const items = [
    ...reading.refusals.map(({ file, error }) => ({ file, status: "refused", text: error.message })),
    ...answer.verdicts.map((verdict, at) => ({
      file: reading.records[at]!.file,
      status: statusOf(verdict),
      text: [verdict.row.place, verdict.name, verdict.refusal?.detail].filter(Boolean).join(": "),
    })),
  ];
  const refused = items.filter(({ status }) => status === "refused");
  const changed = items.filter(({ status }) => status === "changed");
  const agreed = answer.verdicts.filter(({ status }) => status === "new" || status === "changed");
  const [shown, pager] = usePage([...new Set([...refused, ...changed, ...items])], PAGE);
  const problem = [
    terms.keepForMs !== undefined && NO_SET_TIME,
    terms.attachments?.[0] && "Remove the attachments: each record gets its own file.",
    plan.problem,
    refused.length > 0 && "Name the unknown parties, or skip the refused files.",
    changed.length > 0 && !amend && "Tick Amend, or skip the changed files.",
    agreed.length === 0 && "There is nothing new to sign.",
  ].find((text) => typeof text === "string");
  const submit = async () => {
    const load = await send({ ...answer, sheet: { ...sheet, terms }, agreed, plan }, items.length - agreed.length);
    if (load) begin(load);
  };
  return (
    <>
      {reading.notes.length > 0 && <Notice tone="warn">{visible(reading.notes.slice(0, PAGE).join("; "))}</Notice>}
      <ul class="items">
        {shown.map(({ file, status, text }, at) => (
          <li key={at}>
            <bdi>{visible(text)}</bdi>
            <Mark tone={status === "refused" ? "bad" : undefined}>{status}</Mark>
            <button
              class="plain"
              aria-label={`Skip ${file.name}`}
              onClick={() => setFiles(files.filter((other) => other !== file))}
            >
              Skip
            </button>
          </li>
        ))}
      </ul>
      {pager}
      <LeftOut counts={reading.leftOut ?? {}} />
      <div class="row">
        {changed.length > 0 && (
          <Checkbox label={`Amend ${counted(changed.length, "record")}`} checked={amend} set={setAmend} />
        )}
        <Action class="main" disabled={problem !== undefined} run={submit}>
          Check and sign
        </Action>
        <span class="quiet small" role="status">
          {problem}
        </span>
      </div>
    </>
  );
}

function LeftOut({ counts }: { readonly counts: Readonly<Record<string, number>> }) {
  const paths = Object.entries(counts);
  if (paths.length === 0) return null;
  return (
    <More title="What only the files have">
      {() => (
        <ul class="items">
          {paths.slice(0, MAX_PATHS).map(([path, count]) => (
            <li key={path}>
              <bdi>{visible(path)}</bdi> {counted(count, "value")}
            </li>
          ))}
          {paths.length > MAX_PATHS && <li>{counted(paths.length - MAX_PATHS, "further path")}</li>}
        </ul>
      )}
    </More>
  );
}

/** What a corrected proposal changes of the one before it, read from the signed bytes of both. */

import { type Draft, type DraftChange, changesOf } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { differencesOf } from "../../formats/differences.js";
import { listsOf } from "../../formats/lists.js";
import { contentsOf, recordTypesIn } from "../../formats/operation.js";
import { sizeInWords } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { Changes } from "../../operations/edits.js";
import { useTypeFields } from "../../registry/record-types.js";
import { useResource } from "../../ui/load.js";
import { clock } from "../../ui/time.js";
import { Conversation } from "./conversation.js";

const MINUTE_MS = 60_000;

export function Differences({ before, after }: { readonly before: string; readonly after: Draft }) {
  const { ledger } = useSession();
  const fieldsOf = useTypeFields();
  const [loaded] = useResource(async () => {
    const { proposal, draft } = await ledger.wholeProposal(before, { ended: true });
    const notes = proposal.notes?.filter(({ note }) => note.replacement === after.id && note.text !== "");
    const types = await ledger.entries("record-types");
    const keys = Object.fromEntries(types.flatMap(({ name, keyed }) => (keyed ? [[name, keyed.key]] : [])));
    return { notes, draft, changes: changesOf(draft, after, keys).filter(isNoticeable) };
  }, [before, after]);
  const { notes = [], draft, changes = [] } = loaded.state === "ready" ? loaded.value : {};
  return (
    <section class="notice stack" aria-label="What is corrected">
      <p>
        It corrects <a href={href("inbox", before)}>an earlier proposal</a>
        {loaded.state === "ready" && (changes.length > 0 ? ":" : ", with no differences.")}
        {loaded.state === "failed" && `, and cannot be compared with it: ${loaded.error.message}.`}
      </p>
      {loaded.state === "loading" && <p class="quiet loading">Loading …</p>}
      {draft && <Changes of={described(draft, after, changes, fieldsOf)} />}
      <Conversation notes={notes} />
    </section>
  );
}

function isUntil({ part, field }: DraftChange): boolean {
  return part === "operation" && field === "private.until";
}

/** Clients count a private record's time from the moment of signing, so the same end comes out a little later. */
function isNoticeable(change: DraftChange): boolean {
  return !(isUntil(change) && Math.abs(Number(change.to) - Number(change.from)) < MINUTE_MS);
}

export function described(
  before: Draft,
  after: Draft,
  changes: readonly DraftChange[],
  fieldsOf: ReturnType<typeof useTypeFields>,
) {
  const [was, is] = [contentsOf(before), contentsOf(after)];
  const lost = new Set(changes.map(({ part, row, field, to }) => to === undefined && `${part} ${row} ${field}`));
  const placeOf = ({ row, to }: DraftChange) => {
    if (row === undefined || (was.length < 2 && is.length < 2)) return "";
    // A removed record has its earlier number, which another one may have now.
    const isRemoved =
      to === undefined && Object.keys(was[row] ?? { "": 0 }).every((name) => lost.has(`record ${row} ${name}`));
    return `${isRemoved ? "removed " : ""}record ${row + 1}: `;
  };
  const [oldTypes, newTypes] = [recordTypesIn(before.operation), recordTypesIn(after.operation)];
  const groups = listsOf(changes.map((change) => [`${change.part} ${placeOf(change)}`, change] as const));
  return [...groups.values()].flatMap((group) => {
    const [{ part, row = 0 }, place] = [group[0]!, placeOf(group[0]!)];
    const [types, contents] = place.startsWith("removed") ? [oldTypes, was] : [newTypes, is];
    if (part !== "record") return differencesOf(group.map((change) => inWords(change, place)));
    const differences = differencesOf(group, fieldsOf(types[row] ?? types[0]), contents[row]);
    return differences.map((one) => ({ ...one, title: place + one.title }));
  });
}

function inWords(change: DraftChange, place: string) {
  const { part, field, from, to } = change;
  const time = (ms: unknown) => (typeof ms === "number" ? clock(ms) : "never");
  if (isUntil(change)) return { field: "when it is destroyed", from: time(from), to: time(to) };
  if (part === "attachment") return { field: `the file ${field}`, from: fileInWords(from), to: fileInWords(to) };
  return { field: `${place}the term ${field}`, from, to };
}

function fileInWords(file: unknown): string | undefined {
  if (file === undefined) return undefined;
  const { bytes, sha256 } = file as { readonly bytes: number; readonly sha256: string };
  return `${sizeInWords(bytes)}, SHA-256 ${sha256.slice(0, 12)}…`;
}

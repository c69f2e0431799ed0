/** What a corrected proposal changes of the one before it, read from the signed bytes of both. */

import { type Draft, type DraftChange, changesOf } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { sizeInWords } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { Changes } from "../../operations/edits.js";
import { useResource } from "../../ui/load.js";

export function Differences({ before, after }: { readonly before: string; readonly after: Draft }) {
  const { ledger } = useSession();
  const load = async () => changesOf(await ledger.proposal(before, { ended: true }), after);
  const [changes] = useResource(load, [before, after]);
  const { record, revise } = after.operation;
  const isOne = (record?.contents ?? revise ?? []).length < 2;
  return (
    <section class="notice stack" aria-label="What is corrected">
      <p>
        It corrects <a href={href("inbox", before)}>an earlier proposal</a>
        {changes.state === "ready" && (changes.value.length > 0 ? ":" : ", and does the same.")}
        {changes.state === "failed" && `, and cannot be compared with it: ${changes.error.message}.`}
      </p>
      {changes.state === "loading" && <p class="quiet loading">Loading …</p>}
      {changes.state === "ready" && changes.value.length > 0 && (
        <Changes of={changes.value.map((change) => inWords(change, isOne))} />
      )}
    </section>
  );
}

function inWords({ part, row, field, from, to }: DraftChange, isOne: boolean) {
  if (part === "attachment") return { field: `the file ${field}`, from: fileInWords(from), to: fileInWords(to) };
  const place = row === undefined || (isOne && row === 0) ? "" : `record ${row + 1}: `;
  return { field: `${place}${part === "operation" ? `the term ${field}` : field}`, from, to };
}

function fileInWords(file: unknown): string | undefined {
  if (file === undefined) return undefined;
  const { bytes, sha256 } = file as { readonly bytes: number; readonly sha256: string };
  return `${sizeInWords(bytes)}, SHA-256 ${sha256.slice(0, 12)}…`;
}

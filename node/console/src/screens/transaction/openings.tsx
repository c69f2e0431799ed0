import { type Opening, verifyOpening } from "minidlt/browser";
import { useState } from "preact/hooks";

import { counted } from "../../formats/words.js";
import { Drop } from "../../ui/drop.js";
import { Notice, type Tone } from "../../ui/notice.js";

const HASH = /^[0-9a-f]{64}$/;
const FOUND_HASH = /"hash"\s*:\s*"([0-9a-f]{64})"/;

/** What was shown to be behind the hashes, by the places of the fields. */
export type OpeningMap = ReadonlyMap<string, Opening>;

export function placeOf(record: number, field: string): string {
  return `${record}/${field}`;
}

/** Whether a record has fields that may be hidden. */
export function hasHashes(record: unknown): boolean {
  return hashesOf(record).length > 0;
}

function hashesOf(record: unknown): readonly string[] {
  if (typeof record !== "object" || record === null) return [];
  return Object.values(record as Record<string, unknown>).filter(
    (value) => typeof value === "string" && HASH.test(value),
  ) as string[];
}

interface OpeningsProps {
  readonly records: readonly unknown[];
  readonly opened: OpeningMap;
  readonly setOpened: (opened: OpeningMap) => void;
}

/** Takes the file with the values behind the hashes, and checks those of these records. */
export function Openings({ records, opened, setOpened }: OpeningsProps) {
  const [said, setSaid] = useState<{ readonly tone: Tone; readonly text: string }>();
  const take = async (files: readonly File[]) => {
    const all = new Map(opened);
    for (const file of files) {
      const { found, problems } = await check(await file.text(), records);
      for (const [place, opening] of found) all.set(place, opening);
      setOpened(new Map(all));
      if (problems.length > 0) setSaid({ tone: "bad", text: `${file.name} does not match: ${problems.join("; ")}` });
      else if (found.size === 0)
        setSaid({
          tone: "warn",
          text: `${file.name} has no entries for this transaction. Choose the file from the day it was submitted.`,
        });
      else setSaid({ tone: "good", text: `${counted(found.size, "value")} checked: this is what was submitted.` });
    }
  };
  return (
    <>
      <Drop label="Openings file" take={(files) => void take(files)}>
        <span class="button">Choose a file</span>
        <span>
          or drop it here. Some values appear to be hidden behind hashes. To reveal and verify them, use the submitter’s{" "}
          <span class="mono">.openings.jsonl</span> file. It stays in this browser.
        </span>
      </Drop>
      {said && <Notice tone={said.tone}>{said.text}</Notice>}
    </>
  );
}

/** Checks those lines that are about these records. */
async function check(text: string, records: readonly unknown[]) {
  const places = new Map<string, number>();
  records.forEach((record, at) => hashesOf(record).forEach((hash) => places.set(hash, at)));
  const found = new Map<string, Opening>();
  const problems: string[] = [];
  for (const line of text.split("\n")) {
    const at = places.get(FOUND_HASH.exec(line)?.[1] ?? "");
    if (at === undefined) continue;
    try {
      const opening = await verifyOpening(line, records[at]);
      found.set(placeOf(at, opening.field), opening);
    } catch (error) {
      problems.push(error instanceof Error ? error.message : String(error));
    }
  }
  return { found, problems };
}

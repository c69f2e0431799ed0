/** Takes one step for several records, as a sheet with their new states would. */

import type { Fields, KeyedRecord } from "minidlt/browser";

import { counted } from "../../formats/words.js";
import { useInbox } from "../../ledger/inbox.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { keyRulesOf } from "../../registry/type-versions.js";
import { useKeyedSubmission } from "../submit/keyed-submission.js";
import { USUAL_PROPOSAL_TERMS, usePlanner } from "../submit/plan.js";
import { type Verdict, compare } from "../submit/sheet.js";

/** Limit: most refused records that are named. */
const NAMED = 10;

/** The function returns what happened, or the empty text if the person does not sign. */
export function useStep(
  type: RecordType,
): (records: readonly KeyedRecord[], state: string, fields: Fields) => Promise<string> {
  const { ledger, complete } = useSession();
  const { again } = useInbox();
  const send = useKeyedSubmission();
  const planFor = usePlanner({}, USUAL_PROPOSAL_TERMS);
  // Without `force`, a record could not return to an earlier state.
  const sheet = { type, terms: {}, options: { force: true } };
  return async (records, state, fields) => {
    await complete();
    const typed = Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
    const rows = records.map((record) => ({
      place: record.name,
      value: { ...record.content, ...typed, [keyRulesOf(record, type)?.states?.field ?? ""]: state },
      _revision: record.revision,
      _owner: record.owner,
    }));
    const answer = await compare(ledger, sheet, rows);
    const refused = answer.verdicts.filter(({ status }) => status !== "changed");
    if (refused.length > 0) {
      throw new Error(
        `Nothing was signed. Untick ${counted(refused.length, "record")}: ${refused.slice(0, NAMED).map(causeOf).join("; ")}`,
      );
    }
    const load = await send({ ...answer, sheet, agreed: answer.verdicts, plan: planFor(answer.parties) });
    if (!load) return "";
    await load.done;
    again();
    if (load.error) throw load.error;
    const { changed = 0, matched = 0, proposed = 0, signed = 0, declined = 0 } = load.report;
    const outcomes = [
      [changed + matched, `marked as ${state}`],
      [proposed, "proposed to others"],
      [signed, "signed in proposals"],
      [declined, "skipped, because the same proposal was declined"],
    ] as const;
    return outcomes.flatMap(([count, what]) => (count > 0 ? `${counted(count, "record")} ${what}.` : [])).join(" ");
  };
}

function causeOf({ row, refusal }: Verdict): string {
  return `${row.place} (${refusal?.detail ?? "it has changed"})`;
}

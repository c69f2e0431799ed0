/**
 * Takes one step for several records, as a sheet with their new states would. Unlike a run, a sheet can also propose
 * steps. Only the revisions that were shown are signed.
 */

import type { ConsentOptions, Fields, KeyedRecord, Ledger, LoadReport } from "minidlt/browser";

import { listsOf } from "../../formats/lists.js";
import { stepOutcome } from "../../formats/steps.js";
import { counted } from "../../formats/words.js";
import { useInbox } from "../../ledger/inbox.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { hasMoves, keyRulesOf } from "../../registry/type-versions.js";
import { offerOf } from "../../signing/offer.js";
import { useKeyedConsent } from "../submit/keyed-submission.js";
import { Load } from "../submit/load.js";
import { USUAL_PROPOSAL_TERMS, planOf } from "../submit/plan.js";
import { type Sheet, type SheetRow, type Verdict, compare, sheetOfShown } from "../submit/sheet.js";

/** Limit: most refused records that are named. */
const NAMED = 10;

/** What happened, in words. A text is empty if there is nothing to tell. */
export interface StepOutcome {
  readonly done: string;
  readonly skipped: string;
}

/** Records that one sheet finds by their keys, with their rows. */
interface Group {
  readonly sheet: Sheet;
  readonly records: readonly KeyedRecord[];
  readonly rows: readonly SheetRow[];
}

export function useStep(
  type: RecordType,
): (records: readonly KeyedRecord[], state: string, fields: Fields) => Promise<StepOutcome> {
  const { ledger, complete } = useSession();
  const { again } = useInbox();
  const ask = useKeyedConsent();

  const review = async ({ sheet: usual, records, rows }: Group, consent: ConsentOptions) => {
    const sheet = { ...usual, options: { ...usual.options, ...consent } };
    const answer = await compare(ledger, sheet, rows);

    const refused = answer.verdicts.filter((verdict, at) => !amends(verdict, records[at]!));
    if (refused.length > 0) {
      throw new Error(`Nothing was signed. Untick ${counted(refused.length, "record")}: ${causesOf(refused)}`);
    }
    return { ...answer, sheet, agreed: answer.verdicts, plan: planOf(answer.parties, {}, USUAL_PROPOSAL_TERMS) };
  };

  return async (records, state, fields) => {
    await complete();
    const offers = [];
    for (const group of groupsOf(type, records, state, fields)) {
      const make = (consent: ConsentOptions) => review(group, consent);
      offers.push({ group, offer: await offerOf(hasMoves(type), make, ({ effects }) => effects) });
    }

    const reports: Partial<LoadReport>[] = [];
    const skipped: Verdict[] = [];
    for (const { group, offer } of offers) {
      const shown = await ask(offer);
      if (!shown) break;

      const { kept, changed } = await checkAgain(ledger, { ...group, sheet: shown.sheet }, shown.agreed);
      skipped.push(...changed);
      const load = new Load(ledger, shown.sheet, kept, 0, shown.plan.options);
      await load.done;
      again();
      if (load.error) throw load.error;
      reports.push(load.report);
    }

    return {
      done: summaryOf(reports, state),
      skipped: skipped.length > 0 ? `${counted(skipped.length, "record")} skipped: ${causesOf(skipped)}` : "",
    };
  };
}

function groupsOf(type: RecordType, records: readonly KeyedRecord[], state: string, fields: Fields): Group[] {
  const typed = Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
  const rowOf = (record: KeyedRecord) => ({
    place: record.name,
    value: { ...record.content, ...typed, [keyRulesOf(record, type)?.states?.field ?? ""]: state },
    _revision: record.revision,
    _owner: record.owner,
  });

  // A private type finds the holders of each row. In one sheet, its records can fund each other.
  const byHolders = [...listsOf(records.map((record) => [record.holders?.join(), record] as const)).values()];
  if (type.keyed?.private && byHolders.length > 1 && records.every(({ holders }) => holders)) {
    return [{ sheet: { type, terms: {}, options: { force: true } }, records, rows: records.map(rowOf) }];
  }

  return byHolders.map((records) => {
    const { holders } = records[0]!;
    return { sheet: sheetOfShown(type, holders ? { privateTo: holders } : {}), records, rows: records.map(rowOf) };
  });
}

/** Whether a row amends just this revision, and not a later one or a namesake. */
function amends({ status, current }: Verdict, { revision, private_id }: KeyedRecord): boolean {
  return status === "changed" && current?.revision === revision && current.private_id === private_id;
}

/** Sets apart the records that have changed while the person was reading, so that they do not stop the others. */
async function checkAgain(ledger: Ledger, { sheet, records, rows }: Group, agreed: readonly Verdict[]) {
  const { verdicts } = await compare(ledger, sheet, rows);
  const isKept = (_: Verdict, at: number) => amends(verdicts[at]!, records[at]!);
  return { kept: agreed.filter(isKept), changed: verdicts.filter((verdict, at) => !isKept(verdict, at)) };
}

function summaryOf(reports: readonly Partial<LoadReport>[], state: string): string {
  const total = (count: "changed" | "matched" | "proposed" | "signed" | "declined") =>
    reports.reduce((sum, report) => sum + (report[count] ?? 0), 0);
  const outcomes = [
    [total("changed") + total("matched"), stepOutcome(state)],
    [total("proposed"), "proposed to others"],
    [total("signed"), "signed in proposals"],
    [total("declined"), "skipped, because the same proposal was declined"],
  ] as const;
  return outcomes.flatMap(([count, what]) => (count > 0 ? `${counted(count, "record")} ${what}.` : [])).join(" ");
}

function causesOf(verdicts: readonly Verdict[]): string {
  const causeOf = ({ row, refusal }: Verdict) => `${row.place} (${refusal?.detail ?? "it has changed"})`;
  return verdicts.slice(0, NAMED).map(causeOf).join("; ");
}

/** What changes of policies, books and record types set. */

import { type api, visible, writeJson } from "minidlt/browser";

import { counted } from "../formats/words.js";
import { type KeyedType, KeyFacts, entriesInWords, keyFacts } from "../registry/key-rules.js";
import { PolicyTree } from "../registry/policy-tree.js";
import { hasTally } from "../registry/record-type.js";
import { aRole } from "../registry/roles.js";
import { SchemaTable } from "../registry/schema-table.js";
import { More } from "../ui/more.js";
import type { FieldComparison } from "./rows.js";

const TALLY = "The ledger counts its records from now on, which enables statements. This cannot be undone.";

export function policyRow(
  then: api.Policy,
  now: api.Policy | null | undefined,
  what = "Who has to sign",
): FieldComparison {
  return {
    what,
    then: <PolicyTree policy={then} label={`${what}, afterwards`} />,
    ...(now && { now: <PolicyTree policy={now} label={`${what}, now`} /> }),
  };
}

export function bookRows(set: api.SetBook | api.Book, now?: api.Book): readonly FieldComparison[] {
  const before = now && bookFacts(now, ", now");
  const rows = bookFacts(set, "").map(([what, then], at) => ({ what, then, now: before?.[at]?.[1] }));

  // A change that omits the unit keeps it.
  const unit = set.unit ?? now?.unit;
  if (unit === undefined) return rows;
  return [...rows, { what: "Unit", then: visible(unit), now: now && visible(now.unit ?? "none") }];
}

/** The holders and readers that a signature accepts, with a row for each type. */
export function acceptanceRows(acceptances: readonly api.TypeAcceptance[] = []): readonly FieldComparison[] {
  return acceptances.map(({ name, holders = [], readers = [] }) => ({
    what: `Accepted for ${name}`,
    then: entriesInWords([...holders, ...readers]),
  }));
}

function bookFacts(book: api.SetBook | api.Book, when: string) {
  const { decimals, assets, keeper, spend = "submitter", issue, authority, dated } = book;
  const issuer = "Who has to sign an issue";
  const defaultIssuer = authority && !assets ? "the authority" : "the signers of the asset’s record";
  return Object.entries({
    "Who sees the balances": keeper ? `its keeper ${keeper}, and each party its own` : "all members",
    Decimals: decimals,
    Assets: assets ? `the records of type ${assets}` : "any text",
    "Who has to sign a payment": `${aRole(spend)} of the payer`,
    [issuer]: issue ? <PolicyTree policy={issue} label={issuer + when} /> : defaultIssuer,
    Authority: authority ? <PolicyTree policy={authority} label={`Authority${when}`} /> : "none",
    "Value dates": dated ? "yes" : "no",
  });
}

/** What is set of a record type besides the fields of one that is there. */
export function recordTypeRows(set: api.SetRecordType, now?: api.ListedRecordType): readonly FieldComparison[] {
  const { schema, policy, standing = "active" } = set;
  const what = set.keyed ? "Who has to sign a new record" : "Who has to sign a record";
  const before = now?.policy ?? undefined;
  const signers = policy
    ? policyRow(policy, before, what)
    : { what, ...(before && { now: policyRow(before, null).then }), then: "only its author" };
  return [
    ...(standing === (now?.standing ?? "active") ? [] : [{ what: "State", now: now?.standing, then: standing }]),
    ...(now ? [] : [{ what: "Fields", then: <SchemaTable schema={schema} /> }]),
    ...(now && writeJson(policy) === writeJson(before) ? [] : [signers]),
    ...keyRows(set, now),
    // No change takes it away.
    ...(hasTally(set) && !hasTally(now) ? [{ what: "Tally", ...(now && { now: "none" }), then: TALLY }] : []),
  ];
}

function keyRows(set: KeyedType, now: KeyedType | undefined): readonly FieldComparison[] {
  const before = keyFacts(now ?? {}, set);
  return keyFacts(set, now).flatMap(({ what, words, text }, at) => {
    return text === before[at]?.text ? [] : [{ what, then: words, ...(now && { now: before[at]?.words }) }];
  });
}

/** What a change of a type leaves as it is of the key, the revisions and the indexes. */
export function KeptKeyRules({ set, now }: { readonly set: KeyedType; readonly now: KeyedType }) {
  const before = keyFacts(now);
  const kept = keyFacts(set).filter(({ text, isSaid }, at) => isSaid && text === before[at]?.text);
  if (kept.length === 0) return null;
  return <More title={`${counted(kept.length, "rule")} without a change`}>{() => <KeyFacts of={kept} />}</More>;
}

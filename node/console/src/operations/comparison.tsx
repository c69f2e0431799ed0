/** What an operation changes, beside what there is now. */

import type { Draft, api } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { omitted } from "../formats/json.js";
import { enumerate, nameOf } from "../formats/words.js";
import { AUTHORITY_POWERS } from "../registry/authority.js";
import { CertificateView, RevokedCertificates } from "../registry/certificate-view.js";
import { entriesInWords } from "../registry/key-rules.js";
import { purposeOf, rulesVersion } from "../registry/policy.js";
import { changeOf } from "../registry/record-type.js";
import { type Registry, WithRegistry, isActive, memberOf, useRegistry } from "../registry/registry.js";
import { TransactionLink } from "../ui/values.js";
import { approvalNote, contractRows } from "./contracts.js";
import { partsOf } from "./definitions.js";
import { Edits } from "./edits.js";
import { ExactValue } from "./exact-value.js";
import { FieldChanges } from "./fields.js";
import { addedRows, memberRows, removedRows, replacedCaRows, requestRows } from "./members.js";
import { otherRows } from "./other-options.js";
import { Records } from "./records.js";
import { type FieldComparison, RowTable } from "./rows.js";
import { KeptKeyRules, acceptanceRows, bookRows, policyRow, recordTypeRows } from "./rules.js";
import { titleOf } from "./titles.js";
import { TypeReviews } from "./type-reviews.js";

/** What people are shown of an operation. In the place of a module stand its hash and its size. */
type DraftOperation = Draft["operation"];

interface Difference {
  /** What one has to know besides. */
  readonly note?: ComponentChildren;
  readonly rows: readonly FieldComparison[];
  /** What stands below the rows. */
  readonly more?: ComponentChildren;
  /** What it says of the entry's revision, and that of the entry. They differ if somebody else was faster. */
  readonly revisions?: readonly [said: number | undefined, now: number | undefined];
  /** The definition that it replaces, in the form of a change. */
  readonly current?: object;
  /** Those of several definitions, each with its title. */
  readonly parts?: readonly (Difference & { readonly title: string })[];
}

interface ComparisonProps {
  readonly operation: DraftOperation;
  /** Whether everybody has signed it. Then the entry may have changed by this very operation. */
  readonly isComplete?: boolean;
}

export function Comparison(given: ComparisonProps) {
  const { record, revise } = given.operation;
  // Records need not wait for the registry.
  if (record) return <Records of={record.contents} type={record.type} />;
  if (revise) return <Edits of={revise} />;
  return (
    <WithRegistry>
      <Rows {...given} />
    </WithRegistry>
  );
}

function Rows({ operation, isComplete = false }: ComparisonProps) {
  const difference = compare(operation, useRegistry());
  return (
    <>
      <DifferenceView of={difference} isComplete={isComplete} />
      {operation.change && !isComplete && !isOvertaken(difference) && <TypeReviews change={operation.change} />}
    </>
  );
}

function isOvertaken({ revisions, parts = [] }: Difference): boolean {
  return revisions?.[0] !== revisions?.[1] || parts.some(isOvertaken);
}

function DifferenceView({ of: difference, isComplete }: { readonly of: Difference; readonly isComplete: boolean }) {
  const { note, rows, more, parts } = difference;
  return (
    <>
      {note !== undefined && <p>{note}</p>}
      {isOvertaken(difference) && !isComplete && (
        <p class="notice warn">
          {parts
            ? "Another change has set one of these definitions first, so this proposal changes none of them."
            : "This entry has changed since the proposal was made. The proposal will be refused, so create a new one."}
        </p>
      )}
      <RowTable rows={rows} />
      {more}
      {parts?.map((part) => (
        <section key={part.title} class="stack" role="group" aria-label={part.title}>
          <h3>{part.title}</h3>
          <DifferenceView of={part} isComplete={isComplete} />
        </section>
      ))}
    </>
  );
}

const NOTHING: Registry = {
  users: [],
  nodes: [],
  organisations: [],
  policies: [],
  recordTypes: [],
  contracts: [],
  books: [],
};

/** What a change set that is on the ledger. What there is now may have come later, so it says nothing of that. */
export function ChangeView({ change }: { readonly change: api.Change }) {
  return (
    <WithRegistry>
      <DifferenceView of={compareChange(change, NOTHING)} isComplete />
    </WithRegistry>
  );
}

function compare(operation: DraftOperation, registry: Registry): Difference {
  const { change, contract, invoke, custody, withdraw } = operation;
  if (change) return compareChange(change, registry);
  if (contract) return compareContract(contract, registry);
  if (invoke) return { rows: callRows(invoke) };
  if (withdraw) {
    const note = "This is final, and all members see it. An admin withdraws all signatures of the organisation.";
    return { note, rows: [{ what: "Whose signature", then: nameOf(withdraw.user) }] };
  }
  const note =
    custody?.purge &&
    "If the record has a key, all its revisions are destroyed. Former holders keep theirs until they sign, too.";
  return { note, rows: custody ? custodyRows(custody) : [] };
}

function callRows({ arguments: given = null, needs }: api.Invocation): readonly FieldComparison[] {
  return [
    { what: "Arguments", then: given === null ? "none" : <ExactValue value={given} /> },
    ...(needs ? [policyRow(needs, null, "Additional signers")] : []),
  ];
}

function custodyRows({ share, purge }: api.CustodyChange): readonly FieldComparison[] {
  return [
    { what: "Private record", then: <TransactionLink id={(share ?? purge)?.record ?? ""} /> },
    ...(share ? [{ what: "Who gets it", then: share.with }] : []),
    ...(purge ? [{ what: "Who destroys it", then: enumerate(purge.holders) }] : []),
  ];
}

function compareChange(change: api.Change, registry: Registry): Difference {
  const difference = change.set_definitions ? compareParts(change, registry) : compareInWords(change, registry);
  return { ...difference, rows: [...difference.rows, ...otherRows(change, difference.current)] };
}

function compareParts(change: api.Change, registry: Registry): Difference {
  const parts = partsOf(change).map((part) => ({ ...compareChange(part, registry), title: titleOf({ change: part }) }));
  const rows = acceptanceRows(change.set_definitions?.accepts);

  const notes = ["These changes take effect together, or not at all."];
  if (rows.length > 0) notes.push("Each admin who signs lets the accepted parties get their organisation’s records.");
  return { note: notes.join(" "), rows, parts };
}

function compareInWords(change: api.Change, registry: Registry): Difference {
  const { enrol_user, change_user, enrol_node, change_node, add_organisation, change_organisation } = change;
  const { remove_organisation, set_policy, set_book, set_record_type, accept_record_type } = change;
  if (accept_record_type) return acceptance(accept_record_type);
  if (enrol_user) return { rows: memberRows(enrol_user) };
  if (enrol_node) return { rows: memberRows(enrol_node) };
  if (change_user) return ofEntry(change_user, memberOf(registry.users, change_user.user), memberRows);
  if (change_node) return ofEntry(change_node, memberOf(registry.nodes, change_node.node), memberRows);
  if (change.revoke_certificates) return revocation(change.revoke_certificates);
  if (change.replace_admin) return adminReplacement(change.replace_admin, registry);
  if (change.join) return { rows: requestRows(change.join.request) };
  if (change.set_vote) return { rows: [{ what: "Vote", then: change.set_vote.votes ? "yes" : "no" }] };
  if (add_organisation) return { rows: addedRows(add_organisation) };
  if (change_organisation ?? remove_organisation) {
    const { organisation, revision } = (change_organisation ?? remove_organisation)!;
    const entry = registry.organisations.find(({ name }) => name === organisation);
    const rows = change_organisation ? replacedCaRows(change_organisation, entry) : removedRows(organisation, registry);
    return { rows, revisions: [revision, entry?.revision ?? 0] };
  }
  if (set_policy) {
    const entry = registry.policies.find(({ name }) => name === set_policy.name);
    return {
      note: purposeOf(set_policy.name),
      rows: rulesVersion(set_policy.name) === undefined ? [policyRow(set_policy.policy, entry?.policy)] : [],
      current: { set_policy: entry },
      revisions: [set_policy.revision, entry?.revision],
    };
  }
  if (set_book) {
    const entry = registry.books.find(({ name }) => name === set_book.name);
    const note = set_book.authority
      ? `The authority ${AUTHORITY_POWERS}. Once the book exists, the authority and the signers of an issue can be replaced, but nothing else.`
      : "Once a book exists, only the signers of an issue can be changed.";
    const current = { set_book: entry && omitted(entry, ["closed_through"]) };
    return { note, rows: bookRows(set_book, entry), current, revisions: [set_book.revision, entry?.revision] };
  }
  if (change.close_book) return closing(change.close_book, registry);
  if (set_record_type === undefined) return { rows: [] };
  const { name, schema, revision } = set_record_type;
  const entry = registry.recordTypes.find((type) => type.name === name);
  return {
    rows: recordTypeRows(set_record_type, entry),
    ...(entry && {
      current: { set_record_type: changeOf(name, { ...entry, schema, policy: entry.policy ?? undefined }) },
      more: (
        <>
          <FieldChanges type={name} revision={entry.revision} then={schema} />
          <KeptKeyRules set={set_record_type} now={entry} />
        </>
      ),
    }),
    revisions: [revision, entry?.revision],
  };
}

function closing({ name, through }: api.CloseBook, { books }: Registry): Difference {
  return {
    note: "The balances up to this value date become final, and corrections need a later date. A closing cannot be undone.",
    rows: [{ what: "Closed through", now: books.find((book) => book.name === name)?.closed_through, then: through }],
  };
}

function revocation(revoked: api.RevokeCertificates): Difference {
  return {
    note: "All nodes refuse these certificates permanently, and close their connections. The signing key stays valid.",
    rows: [{ what: "Revoked certificates", then: <RevokedCertificates of={revoked} /> }],
  };
}

function adminReplacement({ request, certificate }: api.ReplaceAdmin, { users, organisations }: Registry): Difference {
  const { admin, public_key, revision } = request;
  const { organisation } = admin;
  const others = users
    .filter((user) => user.organisation === organisation && user.name !== admin.name)
    .filter((user) => isActive(user) && user.roles.includes("admin"));
  return {
    note: `This replaces a lost admin key, with the approval of the CA of ${organisation}. Whoever has the new key controls ${organisation}, so signers should confirm it with somebody they know there.`,
    rows: [
      { what: "Admin", then: nameOf(admin) },
      ...memberRows({ public_key }, memberOf(users, admin)),
      { what: "Other admins", now: enumerate(others.map(nameOf)) || undefined, then: "suspended" },
      { what: "Admins' certificates", then: "revoked, from rules version 5 on" },
      { what: "Approval", then: <CertificateView pem={certificate} /> },
    ],
    revisions: [revision, organisations.find(({ name }) => name === organisation)?.revision ?? 0],
  };
}

function acceptance({ organisation, holders, readers }: api.AcceptRecordType): Difference {
  return {
    note: `They can get new revisions of the records that ${organisation} holds, once the other holders have also accepted.`,
    rows: [
      ...(holders ? [{ what: "Added holders", then: entriesInWords(holders) }] : []),
      ...(readers ? [{ what: "Added readers", then: entriesInWords(readers) }] : []),
    ],
  };
}

function ofEntry<Change extends { revision: number }, Entry extends { revision?: number }>(
  change: Change,
  entry: Entry | undefined,
  rows: (change: Change, entry?: Entry) => readonly FieldComparison[],
): Difference {
  return { rows: rows(change, entry), revisions: [change.revision, entry?.revision ?? 0] };
}

function compareContract(change: api.ToldContractChange, { contracts }: Registry): Difference {
  const name = Object.values(change)[0]?.name;
  const entry = contracts.find((contract) => contract.name === name);
  const revision = (change.update ?? change.enable)?.revision;
  const { approve } = change;
  return {
    ...(approve && entry?.proposal === approve.proposal && { note: approvalNote(approve, entry) }),
    rows: contractRows(change, entry),
    ...(revision !== undefined && { revisions: [revision, entry?.revision] }),
  };
}

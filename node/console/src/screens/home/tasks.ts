/** What the rules of record types ask of a person. */

import { type api, writeJson } from "minidlt/browser";

import { valuesAt } from "../../formats/json.js";
import { privateEditOf } from "../../formats/keys.js";
import { stepsOf } from "../../formats/pointer.js";
import { type Lookup, pagesOf, recordPages } from "../../ledger/lookups.js";
import { editedRecords } from "../../operations/edited-records.js";
import { leavesOf } from "../../registry/policy.js";
import type { RecordType } from "../../registry/record-types.js";
import { isActive } from "../../registry/registry.js";
import type { ListedRecord } from "../../ui/record-item.js";

/** Limit: most records of one answer, and most private transactions that one request brings to be looked through. */
const PAGE = { records: 20, transactions: 100 };

type Person = Pick<api.Caller, "identity" | "roles">;

/** A record, and a step from its state that this person must sign. */
export interface Task {
  readonly record: ListedRecord & { readonly height: number };
  readonly type: RecordType;
  readonly to: string;
}

/** Which records wait for a step. */
interface Rule extends Omit<Task, "record"> {
  readonly values: readonly (readonly [field: string, value: string])[];
  readonly owner?: string;
}

/** Looks for the records whose next step asks for this person. */
export function tasksOf(me: Person, types: readonly RecordType[]): readonly Lookup<Task>[] {
  // Others cannot begin a step. They are asked by a proposal.
  if (!hasRole(me, "submitter")) return [];
  const rules = types.filter(isActive).flatMap((type) => rulesOf(type, me));
  const lookups = rules.map(({ type, to, values, owner }) => {
    const where = values.map(([field, value]) => `${field}:eq:${writeJson(value)}`);
    const ask = recordPages(type.name, { where, owner, limit: PAGE.records }, (record) => ({ record, type, to }));
    return { about: `the records of ${type.title}`, ask };
  });
  return rules.length > 0 ? [...lookups, privateTasks(rules, me)] : [];
}

function rulesOf(type: RecordType, me: Person): readonly Rule[] {
  const { states: { field = "", steps = [] } = {}, amend } = type.keyed ?? {};
  const own = me.identity.organisation;
  return steps.flatMap(({ from, to, policy = amend }) => {
    const all: Rule = { type, to, values: [[field, from]] };
    const leaves = leavesOf(policy ?? type.policy).filter(({ role, majority }) => hasRole(me, role ?? majority));
    if (leaves.some(({ organisation, majority }) => organisation === own || majority)) return [all];
    const pointers = leaves.flatMap(({ organisation_in }) => organisation_in ?? []);
    return [
      ...pointers.map((pointer): Rule => ({ ...all, values: [...all.values, [fieldAt(pointer), own]] })),
      // Without a policy of its own, a step needs a submitter of the record's owner, too.
      ...(policy ? [] : [{ ...all, owner: own }]),
    ];
  });
}

/** Nodes list no private records. Among the transactions, from the newest on, the first with a tag is its current revision. */
function privateTasks(rules: readonly Rule[], me: Person): Lookup<Task> {
  const tasksIn = ({ transaction, height, result }: api.FoundTransaction, seen: Set<string>): readonly Task[] => {
    const { is, tag = "" } = privateEditOf(transaction.operation.private) ?? {};
    if (result.status === "failed" || seen.has(tag)) return [];
    seen.add(tag);
    // An amendment does not tell whose record it is. Where the owner must sign, it is mostly the author.
    const { content, author } = transaction;
    const isMet = ({ values, owner }: Rule) =>
      values.every(([field, value]) => valuesAt(content, field).includes(value)) &&
      (owner === undefined || owner === author.organisation);
    return (is === "cancel" ? [] : rules.filter(isMet)).flatMap(({ type, to }) =>
      editedRecords(transaction, true, [type], me).map((record) => ({
        record: { ...record, content, height },
        type,
        to,
      })),
    );
  };
  const ask: Lookup<Task>["ask"] = (signal) => {
    const seen = new Set<string>();
    const pick = ({ transactions }: api.FoundTransactions) => ({
      hits: transactions.flatMap((found) => tasksIn(found, seen)),
      read: transactions.length,
    });
    return pagesOf("/v1/transactions", { operation: "private", order: "desc", limit: PAGE.transactions }, pick)(signal);
  };
  return { about: "the private records", ask };
}

/** Whether the person's organisation can be a party to records of a type. Who submits nothing reads them all. */
export function concerns({ policy, keyed }: RecordType, me: Person): boolean {
  if (!policy || !hasRole(me, "submitter")) return true;
  const policies = [policy, keyed?.amend, keyed?.cancel, ...(keyed?.states?.steps ?? []).map((step) => step.policy)];
  return policies
    .flatMap(leavesOf)
    .some(({ organisation }) => [undefined, me.identity.organisation].includes(organisation));
}

function hasRole({ roles }: Person, role: string | undefined): boolean {
  return roles.some((own) => own === role);
}

/** Writes a JSON pointer as queries name a field. They look at all items of a list. */
function fieldAt(pointer: string): string {
  return stepsOf(pointer)
    .filter((name, at) => at === 0 || !/^\d+$/.test(name))
    .join(".");
}

/** What the rules of record types ask of a person. */

import { type api, writeJson } from "minidlt/browser";

import { stepsOf } from "../../formats/pointer.js";
import { type Lookup, recordPages } from "../../ledger/lookups.js";
import { leavesOf } from "../../registry/policy.js";
import type { RecordType } from "../../registry/record-types.js";
import { isActive } from "../../registry/registry.js";
import type { ListedRecord } from "../../ui/record-item.js";

/** Limit: most records of one answer. */
const PAGE = 20;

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
  readonly isMatch?: true;
}

/** Looks for the records whose next step asks for this person. */
export function tasksOf(me: Person, types: readonly RecordType[]): readonly Lookup<Task>[] {
  // Others cannot begin a step. They are asked by a proposal.
  if (!hasRole(me, "submitter")) return [];
  // Readers and former holders take no steps.
  const isHeld = ({ holders, superseded_by }: api.KeyedRecord) =>
    !superseded_by && holders?.includes(me.identity.organisation) !== false;
  const rules = types.filter(isActive).flatMap((type) => rulesOf(type, me));
  return rules.map(({ type, to, values, owner, isMatch }) => {
    const where = values.map(([field, value]) => `${field}:eq:${writeJson(value)}`);
    const ask = recordPages(type.name, { where, owner, limit: PAGE }, (record) =>
      isHeld(record) && !(isMatch && record.consent?.parties.includes(me.identity.organisation))
        ? { record, type, to }
        : undefined,
    );
    return { about: `the records of ${type.title}`, ask };
  });
}

function rulesOf(type: RecordType, me: Person): readonly Rule[] {
  const { states: { field = "", steps = [] } = {}, amend, moves = [] } = type.keyed ?? {};
  const own = me.identity.organisation;
  return steps.flatMap(({ from, to, policy = amend, match }) => {
    const all: Rule = { type, to, values: [[field, from]] };
    if (match) {
      return [...new Set(moves.flatMap(consentingAccounts))].flatMap((account): Rule[] => {
        if (!account?.startsWith("/")) return account?.split("/")[0] === own ? [{ ...all, isMatch: true }] : [];
        return [{ ...all, isMatch: true, values: [...all.values, [fieldAt(account), own]] }];
      });
    }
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

/** Nobody is asked to agree to their own limit, freeze or forced payment. */
function consentingAccounts({ from, to, forced, control }: api.Move): readonly (string | undefined)[] {
  if (control) return [];
  return forced ? [to] : [from, to];
}

/** Whether the person's organisation can be a party to records of a type. Who submits nothing reads them all. */
export function concerns({ policy, keyed }: RecordType, me: Person): boolean {
  if (!policy || keyed?.moves || !hasRole(me, "submitter")) return true;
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

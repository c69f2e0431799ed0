/** Builds a policy part by part. What cannot be chosen would be refused. */

import type { api } from "minidlt/browser";

import { JsonField } from "../ui/json-field.js";
import { Notice } from "../ui/notice.js";
import { RemoveButton } from "../ui/remove-button.js";
import "../ui/tree.css";
import {
  MAX_LEVELS,
  MAX_PARTS,
  type PolicyUse,
  type Signers,
  USERS,
  isMeetable,
  isOfUsers,
  majorityOf,
  ownRoles,
  partsOf,
  readPolicy,
  signersOf,
  sizeOf,
} from "./policy.js";
import "./policy-builder.css";
import { activeOrganisations, useRegistry } from "./registry.js";
import { aRole } from "./roles.js";

interface BuilderProps {
  readonly label: string;
  readonly use: PolicyUse;
  readonly value: api.Policy;
  readonly set: (policy: api.Policy) => void;
  /** Of a record type: the fields that may name an organisation, by their JSON pointers, with their titles. */
  readonly fields?: ReadonlyMap<string, string>;
}

export function PolicyBuilder({ label, use, value, set, fields = new Map<string, string>() }: BuilderProps) {
  const registry = useRegistry();
  const organisations = activeOrganisations(registry);
  const signers = signersOf(registry);
  const room = MAX_PARTS - sizeOf(value);
  return (
    <fieldset>
      <legend>{label}</legend>
      <ul class="tree builder">
        <Part value={value} set={set} level={1} given={{ use, organisations, signers, room, fields }} />
      </ul>
      {!isMeetable(value, use, registry) && (
        <Notice tone="bad">
          {use === "callers"
            ? "No single user can satisfy this policy."
            : "This policy cannot be satisfied: too few active members have a required role."}
        </Notice>
      )}
      <JsonField label={`${label}, as JSON`} value={value} set={set} read={(text) => readPolicy(text, use)} />
    </fieldset>
  );
}

/** What is the same for all parts. */
interface Context {
  readonly use: PolicyUse;
  readonly organisations: readonly string[];
  readonly signers: Signers;
  readonly fields: ReadonlyMap<string, string>;
  /** How many parts more there may be. */
  readonly room: number;
}

interface PartProps {
  readonly value: api.Policy;
  readonly set: (policy: api.Policy) => void;
  readonly remove?: (() => void) | undefined;
  readonly level: number;
  readonly given: Context;
}

type Kind = "organisation" | "majority" | "organisation_in" | "all" | "any" | "at_least";

const KINDS: Readonly<Record<Kind, string>> = {
  organisation: "One organisation",
  majority: "More than half of the organisations",
  organisation_in: "The organisation named in the record",
  all: "All of these",
  any: "One of these",
  at_least: "Several of these",
};

function Part({ value, set, remove, level, given }: PartProps) {
  const { use, room } = given;
  const parts = partsOf(value);
  const kind = (Object.keys(KINDS) as Kind[]).find((kind) => kind in value) ?? "organisation";
  const canNest = parts.length > 0 || (level < MAX_LEVELS && room > 0);
  const withParts = (parts: readonly api.Policy[]) => set(grouped(kind, parts, value.at_least));
  return (
    <li>
      <div class="row">
        <select
          aria-label="Required signers"
          value={kind}
          onChange={({ currentTarget }) => set(converted(value, currentTarget.value as Kind, given))}
        >
          {(Object.keys(KINDS) as Kind[])
            .filter((kind) => kind !== "organisation_in" || use === "record-type")
            .filter((kind) => kind !== "majority" || use !== "callers")
            .map((kind) => (
              <option key={kind} value={kind} disabled={["all", "any", "at_least"].includes(kind) && !canNest}>
                {KINDS[kind]}
              </option>
            ))}
        </select>
        {parts.length === 0 && <Leaf value={value} set={set} given={given} />}
        {value.at_least !== undefined && (
          <select
            aria-label="How many"
            value={value.at_least}
            onChange={({ currentTarget }) => set({ ...value, at_least: Number(currentTarget.value) })}
          >
            {parts.map((_, at) => (
              <option key={at} value={at + 1}>
                at least {at + 1} of {parts.length}
              </option>
            ))}
          </select>
        )}
        {remove && <RemoveButton remove={remove} />}
      </div>
      {parts.length > 0 && (
        <ul>
          {parts.map((part, at) => (
            <Part
              key={at}
              value={part}
              set={(changed) => withParts(parts.with(at, changed))}
              remove={parts.length > 1 ? () => withParts(parts.toSpliced(at, 1)) : undefined}
              level={level + 1}
              given={given}
            />
          ))}
          <li>
            <button
              type="button"
              class="plain"
              disabled={room === 0}
              onClick={() => withParts([...parts, another(parts, given)])}
            >
              Add a condition
            </button>
          </li>
        </ul>
      )}
    </li>
  );
}

/** Others can be written as JSON. */
const COUNTS = [1, 2, 3, 4, 5];

/** Chooses who counts in a part that has no others. */
function Leaf({ value, set, given }: Pick<PartProps, "value" | "set" | "given">) {
  const { organisations, signers } = given;
  const { majority, organisation, organisation_in, role } = value;
  const { count = 1, ...ofOne } = value;
  const chosen = majority ?? role ?? "admin";
  const roles = rolesFor(given, (role) => {
    const holders = signers.get(role);
    if (organisation !== undefined) return holders?.has(organisation) === true;
    return organisation_in !== undefined || (holders?.size ?? 0) >= majorityOf(organisations.length);
  });
  return (
    <>
      {organisation !== undefined && (
        <select
          aria-label="Organisation"
          value={organisation}
          onChange={({ currentTarget: { value: organisation } }) =>
            set({ ...value, organisation, role: signers.get(chosen)?.has(organisation) ? chosen : "admin" })
          }
        >
          {withChosen(organisations, organisation).map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      )}
      {organisation_in !== undefined && (
        <select
          aria-label="Record field"
          value={organisation_in}
          onChange={({ currentTarget }) => set({ ...value, organisation_in: currentTarget.value })}
        >
          {withChosen([...given.fields.keys()], organisation_in).map((pointer) => (
            <option key={pointer} value={pointer}>
              {given.fields.get(pointer) ?? pointer}
            </option>
          ))}
        </select>
      )}
      <select
        aria-label="Role"
        value={chosen}
        onChange={({ currentTarget }) => {
          const role = currentTarget.value;
          set(majority === undefined ? { ...(isOfUsers(role) ? value : ofOne), role } : { majority: role });
        }}
      >
        {withChosen(roles, chosen).map((role) => (
          <option key={role} value={role}>
            by {aRole(role)}
          </option>
        ))}
      </select>
      {majority === undefined && given.use !== "callers" && isOfUsers(chosen) && (
        <select
          aria-label="Number of people"
          value={count}
          onChange={({ currentTarget: { value: count } }) =>
            set(count === "1" ? ofOne : { ...ofOne, count: Number(count) })
          }
        >
          {withChosen(COUNTS, count).map((count) => (
            <option key={count} value={count}>
              {count === 1 ? "one person" : `${count} different people`}
            </option>
          ))}
        </select>
      )}
    </>
  );
}

/** What is there stays there, also if it could not be chosen any more. */
function withChosen<Name>(names: readonly Name[], chosen: Name): readonly Name[] {
  return names.includes(chosen) ? names : [chosen, ...names];
}

/** People decide about the network. Only records and contracts can be left to nodes. */
function rolesFor({ use, signers }: Context, isHeld: (role: api.SignerRole) => boolean): readonly api.SignerRole[] {
  return [...USERS, ...ownRoles(signers), ...(["network", "callers"].includes(use) ? [] : (["peer"] as const))].filter(
    isHeld,
  );
}

function grouped(kind: Kind, parts: readonly api.Policy[], atLeast = 1): api.Policy {
  const of = [...parts];
  if (kind === "all") return { all: of };
  return kind === "any" ? { any: of } : { at_least: Math.min(atLeast, of.length), of };
}

/** Makes it another kind of policy, and keeps what fits. */
function converted(value: api.Policy, kind: Kind, { organisations: [organisation = ""], fields }: Context): api.Policy {
  const parts = partsOf(value);
  const role = value.majority ?? value.role ?? "admin";
  if (kind === "majority") return { majority: "admin" };
  if (kind === "organisation") return { organisation: value.organisation ?? organisation, role: "admin" };
  if (kind === "organisation_in") return { organisation_in: [...fields.keys()][0] ?? "/", role };
  const of = parts.length > 0 ? parts : [value];
  return grouped(kind, of, of.length);
}

/** A further part: an admin of an organisation that is not named yet, as long as there is one. */
function another(parts: readonly api.Policy[], { organisations }: Context): api.Policy {
  const named = new Set(parts.map(({ organisation }) => organisation));
  const organisation = organisations.find((name) => !named.has(name)) ?? organisations[0] ?? "";
  return { organisation, role: "admin" };
}

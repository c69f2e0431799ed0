/** The rules of a type's key while it is edited. Its fields carry what is said of them; all else stays as it was. */

import type { api } from "minidlt/browser";

import { omitted } from "../../formats/json.js";
import { type Field, OWN_TYPE } from "./fields.js";

/** What no field carries, such as states, signers, or a reference in `lines.lot`. */
export type OtherRules = Omit<api.KeyRules, "key" | "amend" | "cancel" | "private"> & {
  readonly private?: api.Privacy | undefined;
  readonly amend?: api.Policy | undefined;
  readonly cancel?: api.Policy | undefined;
};

/** Divides the rules of the type with this name between its fields and the rest. */
export function spread(name: string, fields: readonly Field[], keyed: api.KeyRules | undefined) {
  const { key = [], fixed = [], references = {}, ...rest } = keyed ?? {};
  const targets = new Map(Object.entries(references));
  const isOther = (path: string) => !fields.some((field) => field.name === path);
  const others: OtherRules = {
    ...rest,
    fixed: fixed.filter(isOther),
    references: Object.fromEntries([...targets].filter(([path]) => isOther(path))),
  };
  const marked: readonly Field[] = fields.map((field): Field => {
    const target = targets.get(field.name);
    return {
      ...field,
      isKey: key.includes(field.name),
      isFixed: fixed.includes(field.name),
      ...(target !== undefined && { reference: target === name ? OWN_TYPE : target }),
    };
  });
  return { fields: marked, others };
}

/** Nodes refuse an empty list of checks. */
export function withStepChecks(states: api.States, at: number, checks: api.Check[]): api.States {
  const step: api.Step = { ...states.steps[at]!, checks };
  if (checks.length === 0) delete step.checks;
  return { ...states, steps: states.steps.with(at, step) };
}

/** Puts them together again. There are none without a key, and a type that is there keeps its own. */
export function keyedOf(name: string, fields: readonly Field[], others: OtherRules, before?: api.RecordType) {
  const namesOf = (test: (field: Field) => unknown) => fields.filter(test).map((field) => field.name);
  const key = before ? (before.keyed?.key ?? []) : namesOf(({ isKey }) => isKey);
  if (key.length === 0) return undefined;
  const { common, amend, cancel, ...rest } = others;
  const all = [...namesOf(({ isFixed }) => isFixed), ...(others.fixed ?? [])];
  const fixed = [...new Set([...(before?.keyed?.fixed ?? []).filter((path) => all.includes(path)), ...all])];
  const references = [
    ...Object.entries(others.references ?? {}),
    ...fields.flatMap((field) =>
      field.reference === undefined ? [] : [[field.name, field.reference || name] as const],
    ),
  ];
  const keyed: api.KeyRules = {
    ...omitted(rest, ["fixed", "references", "private"]),
    key,
    ...(common && { common }),
    ...(amend && { amend }),
    ...(cancel && { cancel }),
    ...(fixed.length > 0 && { fixed }),
    ...(references.length > 0 && { references: Object.fromEntries(references) }),
    ...(others.private && { private: others.private }),
  };
  return keyed;
}

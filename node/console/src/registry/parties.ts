/** The fields in which a record names organisations. They are paths with dots, as in searches. */

import type { api } from "minidlt/browser";

import { stepsOf } from "../formats/pointer.js";
import { leavesOf } from "./policy.js";

type Definition = Partial<Pick<api.RecordType, "keyed" | "policy">>;

/** Those in which the type's policies look for an organisation. */
export function partiesOf({ policy, keyed }: Definition): readonly string[] {
  const steps = keyed?.states?.steps.map((step) => step.policy) ?? [];
  const leaves = [policy, keyed?.amend, keyed?.cancel, ...steps].flatMap(leavesOf);
  return [...new Set(leaves.flatMap(({ organisation_in }) => pathOf(organisation_in) ?? []))];
}

/** Those that name the holders of a private record. */
export function holderFieldsOf({ keyed }: Definition): readonly string[] {
  return keyed?.private?.holders.flatMap((entry) => pathOf(entry) ?? []) ?? [];
}

/** Those that name the payers and receivers of its moves. */
export function accountFieldsOf({ keyed }: Definition): readonly string[] {
  return keyed?.moves?.flatMap(({ from, to }) => [from, to].flatMap((entry) => pathOf(entry) ?? [])) ?? [];
}

/** A constant has no path. */
export function pathOf(pointer: string | undefined): string | undefined {
  return pointer?.startsWith("/") ? stepsOf(pointer).join(".") : undefined;
}

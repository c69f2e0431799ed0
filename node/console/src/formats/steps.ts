/** Names steps as the business does, by the table that the terminal and mail use. */

import table from "../../../../actors/wire/src/step_verbs.json";

const VERBS: ReadonlyMap<string, string> = new Map(Object.entries(table));
/** States that end the usual course of a record. */
const ADVERSE =
  /^(cancel|contest|declin|disput|expir|fail|forfeit|lost|refus|reject|return|revok|suspend|void|withdr)/i;

/** Such as "approve invoice INV-2", or "mark invoice INV-2 as paid" for a state that only reports a fact. */
export function stepPhrase(state: string, object = ""): string {
  const verb = VERBS.get(state.toLowerCase());
  const words = verb ? [verb, object] : ["mark", object, "as", state];
  return words.filter(Boolean).join(" ");
}

/** Such as "approved", or "marked as paid". */
export function stepOutcome(state: string): string {
  return VERBS.has(state.toLowerCase()) ? state.toLowerCase() : `marked as ${state}`;
}

/** Of the states that a record can get, the one that it usually does. */
export function usualState(states: readonly string[]): string | undefined {
  return states.find((state) => !ADVERSE.test(state));
}

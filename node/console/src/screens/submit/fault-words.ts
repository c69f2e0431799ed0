/** What schemas and nodes find wrong with a record, in plain words and with its place. */

import { pointerOf, pointerTo, stepsOf } from "../../formats/pointer.js";
import type { RecordField } from "../../formats/record-fields.js";
import { counted } from "../../formats/words.js";
import { MISSING } from "./form/value.js";
import { fieldAt } from "./row.js";

/** The JSON pointer of a field, empty for the whole record, and what is wrong there. */
export type Fault = readonly [pointer: string, words: string];

const BOUNDS: Readonly<Record<string, string>> = {
  ">=": "at least",
  "<=": "at most",
  "> ": "more than",
  "< ": "less than",
  minimum: "at least",
  maximum: "at most",
};

const WORDS: readonly (readonly [RegExp, (...parts: string[]) => string])[] = [
  [/^must be ([<>][= ])([^\s,]+)/, (sign, bound) => `Must be ${BOUNDS[sign]} ${bound}.`],
  [/^length must be >=1,/, () => MISSING],
  [/^length must be ([<>]=)(\d+)/, (sign, bound) => `Must have ${BOUNDS[sign]} ${counted(+bound, "character")}.`],
  [/^(minimum|maximum) (\d+) items/, (end, bound) => `Must have ${BOUNDS[end]} ${counted(+bound, "item")}.`],
  [/^want integer, but got number/, () => "Must be a whole number."],
  [/^value must be (.*)/, (choices) => `Must be ${choices}.`],
  [/^items at (\d+) and (\d+) are equal/, (one, other) => `Items ${+one + 1} and ${+other + 1} are the same.`],
  [/^'[^']*' names (.*), which does not exist/, (target) => `There is no ${target}.`],
  [/^'[^']*' names (.*), which is cancelled/, (target) => `The ${target} is cancelled.`],
  [/^'[^']*' is fixed/, () => "This is fixed: no amendment changes it."],
];

function plain(reason: string): string {
  for (const [pattern, words] of WORDS) {
    const found = pattern.exec(reason);
    if (found) return words(...found.slice(1));
  }
  return reason;
}

/** Reads `at /kg: must be > 0 but got -1; at /: missing properties 'made'`, or the refusal of a node. */
export function faultsIn(text: string): readonly Fault[] {
  const [before = "", ...parts] = text.split(/(?:^|; )at (\/[^:]*): /);
  if (before !== "") {
    const [, path, pointer = ""] = /^(?:its key |a reference in )?'([^']+)'|^(\/\S+) is /.exec(text) ?? [];
    return [[path === undefined ? pointer : pointerOf(path), plain(text)]];
  }
  return parts.flatMap((place, at): Fault[] => {
    if (at % 2 === 1) return [];
    const [pointer, reason = ""] = [place === "/" ? "" : place, parts[at + 1]];
    const [, missing] = /^missing properties ('[^']*'(?:, '[^']*')*)/.exec(reason) ?? [];
    if (missing === undefined) return [[pointer, plain(reason)]];
    return [...missing.matchAll(/'([^']*)'/g)].map(([, name = ""]) => [pointerTo(pointer, name), MISSING]);
  });
}

/** For where the fault does not stand at its field. */
export function titled(fields: readonly RecordField[], [pointer, words]: Fault): string {
  return pointer ? `${fieldAt(fields, stepsOf(pointer)).title}: ${words}` : words;
}

/** What nodes refuse. */

import type * as api from "../api.js";
import { parseJson } from "../encoding/json.js";
import { type Problem, Refused, kindOf } from "../errors.js";
import type { Answer } from "../platform.js";
import * as refusals from "../refusals.js";

const CLASSES = new Map(Object.values(refusals).map((refusal) => [refusal.kind, refusal]));

/** Returns the error for a problem document. */
export function refused(problem: Problem, retryAfterMs?: number, node?: string): Refused {
  return new (CLASSES.get(kindOf(problem)) ?? Refused)(problem, retryAfterMs, node);
}

/** Returns the error for a refusal that a node has predicted. */
export function conflict(title: string, { kind, ...members }: api.Refusal): Refused {
  return refused({ ...members, type: `urn:minidlt:problem:${kind}`, title, status: 409 });
}

/** Returns an answer, unless it is a refusal: then throws its error. */
export function accepted(answer: Answer): Answer {
  if (answer.status < 300) return answer;
  throw refusalOf(answer);
}

/** Reads the problem document of a refusal. What stands between may answer in another form. */
export function refusalOf(answer: Answer): Refused {
  const problem = { title: `HTTP status ${answer.status}`, status: answer.status };
  try {
    Object.assign(problem, parseJson(textOf(answer)));
  } catch {
    // The status must do.
  }
  return refused(problem, answer.retryAfterMs, answer.node);
}

/** Returns the text of an answer. */
export function textOf(answer: Answer): string {
  return new TextDecoder().decode(answer.body);
}

/** The values that the computed fields of a form will get. They are only shown: signing computes them again. */

import { type Fields, type api, writeJson } from "minidlt/browser";

import { computedFieldsOf, withComputed } from "../../../formats/computed.js";
import { readJson } from "../../../formats/json.js";
import { send } from "../../../ledger/requests.js";
import type { RecordType } from "../../../registry/record-types.js";
import { useResource } from "../../../ui/load.js";
import { Reader } from "../reader.js";
import type { Shape } from "./shape.js";
import { type FormValue, jsonOf, withoutComputed } from "./value.js";

/** A node is asked only when the person pauses. */
const PAUSE_MS = 300;

export function useComputed(type: RecordType | undefined, shape: Shape, written: FormValue): Fields {
  const hasComputed = type !== undefined && shape.is === "group" && computedFieldsOf(type).length > 0;
  const json = hasComputed ? jsonOf(shape, withoutComputed(shape, written)).json : "";
  const [loaded] = useResource(async (signal) => (type && json ? computedIn(type, json, signal) : {}), [type, json]);
  return loaded.state === "ready" ? loaded.value : {};
}

async function computedIn(type: RecordType, json: string, signal: AbortSignal): Promise<Fields> {
  const given = readJson(json) as Fields;
  const open = computedFieldsOf(type).filter((field) => given[field] === undefined || given[field] === null);
  const checks = type.checks?.filter(({ field = "" }) => open.includes(field)) ?? [];

  // Only a node can read the records that a formula refers to.
  const local = await computeLocally(
    type,
    checks.filter(({ rule }) => !/\brefs\b/.test(rule)),
    json,
  );
  const isComplete = open.every((field) => local[field] !== undefined);
  const values = isComplete || !type.keyed ? local : { ...local, ...(await askNode(type, given, signal)) };
  return Object.fromEntries(open.map((field) => [field, values[field]]));
}

/** One formula at a time, so that a missing input holds back only its own results. */
async function computeLocally(type: RecordType, checks: readonly api.Check[], json: string): Promise<Fields> {
  const reader = await Reader.load();
  let record = readJson(json) as Fields;
  for (const check of checks) {
    reader.want({ schema: type.schema, checks: [check], private: null });
    record = (reader.check(writeJson(record)).value ?? record) as Fields;
  }
  return record;
}

async function askNode(type: RecordType, content: Fields, signal: AbortSignal): Promise<Fields> {
  await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  signal.throwIfAborted();

  const asked = { rows: [{ content }], insist: true, compute: "empty", private: type.keyed?.private !== undefined };
  const path = `/v1/record-types/${type.name}/compare`;
  // A record that is half written may be refused.
  const answer = await send<api.ComparedRows>("POST", path, asked).catch(() => undefined);
  return withComputed({}, answer?.rows[0]);
}

/** What a sound proof says, in words. */

import { decode } from "cbor2/decoder";
import { stringify } from "lossless-json";

import type * as api from "../api.js";
import { fromBase64, toHex } from "../encoding/bytes.js";
import { editsIn, privateRecordsIn } from "../encoding/rows.js";
import { BadProof } from "../errors.js";
import type { Proven, ProvenEntry, ProvenFields, ProvenRecord, ProvenTransaction } from "./verifier.js";

/** A proof in words. */
export interface Explanation {
  readonly summary: string;
  readonly rows: readonly (readonly [name: string, value: string])[];
  /** Why it can be believed. */
  readonly basis: string;
  /** What somebody might take for proven, and is not. */
  readonly limits: string;
}

/** Tells what a proof says that was checked by the genesis file of this network. */
export function explain(proven: Proven | ProvenRecord, network: string): Explanation {
  const basis = `The signatures of the validators of ${network}, checked from its genesis on: ${proven.network}`;
  if (proven.kind === "record_proof") return { ...explainRecord(proven), basis };
  return { ...(proven.kind === "state_proof" ? explainEntry(proven) : explainTransaction(proven)), basis };
}

/** Tells what to do with a proof that does not hold, given the error of its check. */
export function adviceFor(error: unknown): string {
  const code = error instanceof BadProof ? error.errors[0]?.code : undefined;
  if (code === "wrong-network") {
    return "It is from another network than the genesis file. Choose the genesis file of its network: after a recovery, the newest.";
  }
  if (code === "former-chain") {
    return "It is from the end of a former chain, which the members did not continue. Check it with the genesis file of that time.";
  }
  return "The file was changed, or is damaged. It proves nothing. Ask for it again.";
}

type Summary = Omit<Explanation, "basis">;

function explainTransaction(proven: ProvenTransaction | ProvenFields): Summary {
  const { author, created, operation } = proven.transaction;
  const { status, reason, result } = proven.result;
  const who = `${author.name}@${author.organisation}`;
  const block = `block ${proven.height}, on ${time(proven.created)}`;
  const limits = "That what it says is true, and that nobody has corrected it since.";
  const rows: [name: string, value: string][] = [
    ["Signed by", `${who}, on ${time(new Date(created))}`],
    ["Transaction", proven.id],
    ["What it says", json(operation)],
  ];
  if (result !== undefined) rows.unshift(["Returned", visible(result)]);
  if (status === "failed") {
    rows.unshift(["Reason", visible(reason ?? "")]);
    return { summary: `The transaction of ${who} is in ${block}, but it failed and changed nothing.`, rows, limits };
  }
  const summary = `The transaction of ${who} was committed in ${block}.`;
  if (proven.kind === "receipt" && (operation.revise ?? operation.batch)) {
    const current = "Only a proof of a record shows whether it is still current.";
    return { summary: `${summary} It ${effectOf(operation)}.`, rows, limits: `${limits} ${current}` };
  }
  const terms = (proven.kind === "disclosure" ? proven.private : undefined) ?? operation.private;
  const revision = revisionOf(terms?.keyed);
  if (proven.kind === "receipt") return { summary: summary + revision, rows, limits };
  const label = (name: string) => (proven.attachments.includes(name) ? `Attachment ${json(name)}` : json(name));
  rows.unshift(...Object.entries(proven.fields).map(([name, value]): [string, string] => [label(name), json(value)]));
  if (proven.private_id) rows.push(["Private id", proven.private_id]);
  const holders = terms?.holders ?? [];
  // The holders check the whole record before it is committed. One alone could show everybody another one.
  const alone = holders.length === 1 ? ` Nobody but ${holders.join()} checked them.` : "";
  return {
    summary: `The private record of ${who} in ${block} has these fields.${alone}${revision}`,
    rows,
    limits: `What its other fields say, or whether it has any. ${limits}`,
  };
}

/** Whoever is shown one revision of a private record must not take it for the latest. */
function revisionOf(edit: api.PrivateRecord["keyed"]): string {
  if (!edit || edit === "secret") return "";
  if ("cancel" in edit) return " This revision cancelled the record.";
  const revision = "amend" in edit ? edit.amend.replaces + 1 : 1;
  return ` This is revision ${revision}. Only a proof or a statement of the record shows whether it is still current.`;
}

/** Such as `created 2 records, and cancelled 1 record`. */
function effectOf(operation: api.SignedOperation): string {
  const verbs: string[] = editsIn(operation).map(({ replaces, content }) =>
    !replaces ? "created" : content ? "amended" : "cancelled",
  );
  for (const { keyed } of privateRecordsIn(operation)) {
    if (!keyed || keyed === "secret") continue;
    verbs.push(`privately ${"cancel" in keyed ? "cancelled" : "amend" in keyed ? "amended" : "created"}`);
  }
  const counts = [...new Set(verbs)].map((verb) => [verb, verbs.filter((one) => one === verb).length] as const);
  return counts.map(([verb, count]) => `${verb} ${count} ${count === 1 ? "record" : "records"}`).join(", and ");
}

function explainRecord({ type, key, owners, record, height, created, caveats = [] }: ProvenRecord): Summary {
  const when = `On ${time(created)}, after block ${height},`;
  const what = `${type} ${visible(key)}`;
  if (record === null) {
    const rows = owners.length > 0 ? [["Had no such record", owners.join(", ")] as const] : [];
    const others = owners.length > 0 ? "other organisations have, what " : "";
    const who =
      owners.length === 1 ? `${owners.join()} had` : owners.length > 1 ? "these organisations had" : "there was";
    const limits = `What ${others}private records hold, and what was created since.`;
    return { summary: `${when} ${who} no ${what}.`, rows, limits };
  }
  const { owner, revision, cancelled, author, content, links } = record;
  const rows: [name: string, value: string][] = [
    [record.holders ? "Disclosed fields" : cancelled ? "What it said" : "What it says", json(content)],
    [cancelled ? "Cancelled by" : "Signed by", `${author.name}@${author.organisation}`],
    ["Committed", `in block ${record.height}, on ${time(new Date(record.created))}`],
    ["Transaction", record.transaction],
  ];
  const named = links.map((link) => `${link.type} ${visible(link.key)}${link.owner ? ` of ${link.owner}` : ""}`);
  if (named.length > 0) rows.push(["It names", named.join("\n")]);
  const standing = cancelled ? "was permanently cancelled" : `was at revision ${revision}, which is this`;
  const limits = `That what it says is true${cancelled ? "" : ", and that nobody has amended or cancelled it since"}.`;
  return {
    summary: `${when} ${what} of ${owner} ${standing}.`,
    rows,
    limits: [limits, ...caveats.map(visible)].join(" "),
  };
}

function explainEntry({ key, value, height, created }: ProvenEntry): Summary {
  const when = `On ${time(created)}, after block ${height}, the ledger held`;
  const limits = "What the ledger holds now: this may have changed since.";
  if (value === null) return { summary: `${when} nothing under this name.`, rows: [["Name", visible(key)]], limits };
  const rows = [["Name", visible(key)] as const, ["Value", entryText(key, value)] as const];
  return { summary: `${when} this.`, rows, limits };
}

/** Contracts store what they like; all other entries are CBOR. */
function entryText(key: string, base64: string): string {
  const bytes = fromBase64(base64);
  try {
    if (!/^(state|module)\//.test(key)) return json(decode(bytes));
    return visible(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
  } catch {
    return `base64:${base64}`;
  }
}

function json(value: unknown): string {
  const readable = (name: string, member: unknown) => {
    if (!(member instanceof Uint8Array)) return member;
    // The schema of a record type is CBOR by itself.
    return name === "schema" ? decode(member) : toHex(member);
  };
  return visible(stringify(value, readable, 2) ?? "");
}

/** Shows characters that would hide others or turn them around. */
export function visible(text: string): string {
  return text.replace(/[^\P{Cc}\n]|\p{Bidi_Control}/gu, (found) => {
    return `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

function time(date: Date): string {
  return `${date.toISOString().slice(0, 19).replace("T", " ")} UTC`;
}

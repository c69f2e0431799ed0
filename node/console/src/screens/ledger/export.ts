/** Writes what was found as the command line exports it: the same columns, and the same members of each line of JSON. */

import { type Found, type api, csv, writeJson } from "minidlt/browser";

import { privateEditOf } from "../../formats/keys.js";
import { privateRowsOf } from "../../formats/operation.js";
import { type PrivateRows, admitsPrivate } from "../../formats/private-rows.js";
import { nameOf } from "../../formats/words.js";
import { rowsOf, valueAt } from "./rows.js";

export type Subject = "records" | "transactions";
export type Format = "csv" | "jsonl";

const OF_RECORD = ["height", "position", "index", "created", "id", "author", "type", "result"];
const OF_TRANSACTION = ["height", "position", "created", "id", "author", "operation", "result", "transaction"];
/** The column that marks private rows, so that no load publishes them. */
const HOLDERS = "_holders";

export class Writer {
  constructor(
    readonly what: Subject,
    readonly format: Format,
    /** The fields of records to which CSV gives columns. */
    readonly columns: readonly string[],
    /** Whether CSV has one more column with all fields. */
    readonly isWhole: boolean,
    readonly privateRows: PrivateRows,
  ) {}

  /** Returns what stands before everything else. */
  get heading(): string {
    if (this.format === "jsonl") return "";
    if (this.what === "transactions") return csv.headingOf([...OF_TRANSACTION, HOLDERS]);
    const whole = this.isWhole ? ["content"] : [];
    const taken = [...OF_RECORD, ...whole];
    const fields = this.columns.map((name) => (taken.includes(name) ? `content.${name}` : name));
    return csv.headingOf([...OF_RECORD, ...fields, ...whole, HOLDERS]);
  }

  /** Returns the lines of a transaction. Those of its records are none if it has none that this user sees. */
  lines(found: Found): readonly string[] {
    const { height, position, result, transaction } = found;
    const { id, author, operation, json } = transaction;
    const created = found.created.getTime();
    const name = nameOf(author);
    if (this.what === "transactions") {
      const shown = privateRowsOf({ ...json, operation }).find(({ content }) => content);
      const isHidden = shown ? !admitsPrivate(this.privateRows) : this.privateRows === "left-out";
      const body = isHidden ? withoutPrivate(json) : { ...json };
      // It stands beside the transaction.
      delete body.result;
      if (this.format === "jsonl") return [`${writeJson({ height, position, created, result, transaction: body })}\n`];
      const [kind = ""] = Object.keys(operation);
      const mark = isHidden ? undefined : shown?.terms.holders.join(", ");
      return [csv.lineOf([height, position, created, id, name, kind, result.status, writeJson(body), mark])];
    }
    return rowsOf(found).flatMap(({ index, edit, secret, record }) => {
      // A cancellation has the content that it cancels.
      const cancelled = edit ? edit.content === undefined : privateEditOf(secret?.terms)?.is === "cancel";
      const content = cancelled ? (edit?.before ?? secret?.content ?? undefined) : record;
      if (content === undefined) return [];
      if (secret && !admitsPrivate(this.privateRows)) return [];

      const type = (edit ?? operation.record ?? secret?.terms)?.type ?? null;
      const held = secret && {
        holders: secret.terms.holders,
        ...(secret.private_id && { private_id: secret.private_id }),
      };
      const row = {
        height,
        position,
        index,
        created,
        id,
        author,
        type,
        ...held,
        ...(cancelled && { cancelled }),
        result,
        content,
      };
      if (this.format === "jsonl") return `${writeJson(row)}\n`;
      const fields = this.columns.map((column) => valueAt(content, column));
      if (this.isWhole) fields.push(writeJson(content));
      const status = cancelled ? "cancelled" : result.status;
      return csv.lineOf([
        height,
        position,
        index,
        created,
        id,
        name,
        type,
        status,
        ...fields,
        held?.holders.join(", "),
      ]);
    });
  }
}

/** Returns what every member sees of a transaction. */
function withoutPrivate(json: api.Transaction) {
  const body = { ...json, ...(json.private && { private: json.private.map(({ private_id }) => ({ private_id })) }) };
  delete body.content;
  delete body.attachments;
  delete body.key;
  delete body.owner;
  return body;
}

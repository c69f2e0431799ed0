/** Writes what was found as the command line exports it: the same columns, and the same members of each line of JSON. */

import { type Found, csv, writeJson } from "minidlt/browser";

import { nameOf } from "../../formats/words.js";
import { rowsOf, valueAt } from "./rows.js";

export type Subject = "records" | "transactions";
export type Format = "csv" | "jsonl";

const OF_RECORD = ["height", "position", "index", "created", "id", "author", "type", "result"];
const OF_TRANSACTION = ["height", "position", "created", "id", "author", "operation", "result", "transaction"];

export class Writer {
  constructor(
    readonly what: Subject,
    readonly format: Format,
    /** The fields of records to which CSV gives columns. */
    readonly columns: readonly string[],
    /** Whether CSV has one more column with all fields. */
    readonly isWhole: boolean,
  ) {}

  /** Returns what stands before everything else. */
  get heading(): string {
    if (this.format === "jsonl") return "";
    if (this.what === "transactions") return csv.headingOf(OF_TRANSACTION);
    const whole = this.isWhole ? ["content"] : [];
    const taken = [...OF_RECORD, ...whole];
    const fields = this.columns.map((name) => (taken.includes(name) ? `content.${name}` : name));
    return csv.headingOf([...OF_RECORD, ...fields, ...whole]);
  }

  /** Returns the lines of a transaction. Those of its records are none if it has none that this user sees. */
  lines(found: Found): readonly string[] {
    const { height, position, result, transaction } = found;
    const { id, author, operation, json } = transaction;
    const created = found.created.getTime();
    const name = nameOf(author);
    if (this.what === "transactions") {
      const body = { ...json };
      // It stands beside the transaction.
      delete body.result;
      if (this.format === "jsonl") return [`${writeJson({ height, position, created, result, transaction: body })}\n`];
      const [kind = ""] = Object.keys(operation);
      return [csv.lineOf([height, position, created, id, name, kind, result.status, writeJson(body)])];
    }
    return rowsOf(found)
      .filter(({ record }) => record !== undefined)
      .map(({ index, edit, secret, record: content }) => {
        const type = (edit ?? operation.record ?? secret?.terms)?.type ?? null;
        const held = secret && {
          holders: secret.terms.holders,
          ...(secret.private_id && { private_id: secret.private_id }),
        };
        const row = { height, position, index, created, id, author, type, ...held, result, content };
        if (this.format === "jsonl") return `${writeJson(row)}\n`;
        const fields = this.columns.map((column) => valueAt(content, column));
        if (this.isWhole) fields.push(writeJson(content));
        return csv.lineOf([height, position, index, created, id, name, type, result.status, ...fields]);
      });
  }
}

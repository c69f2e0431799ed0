/** The records or movements of a statement as a table. */

import type { BalanceSummary, ProvenMovement, StatementEntry, StatementRecord } from "../src/proofs/statement.js";
import { type Numbers, Totals } from "./totals.js";

/** Limit: most records that are kept to be shown. The export has all. */
const MAX_ROWS = 200;
/** Limit: most fields with a column and a total. Further ones stand together in the column `other`. */
export const MAX_FIELDS = 100;

const CURRENCIES = new Set<unknown>(Intl.supportedValuesOf("currency"));
const BEFORE = ["time", "action", "name", "revision"];
/** The name `_holders` marks private rows, so that no load publishes them. */
const AFTER = ["other", "documents", "_holders", "destroyed", "author", "block", "transaction"];
const MOVEMENT = ["time", "type", "key", "owner", "revision", "counterparty", "amount", "balance", "reserved"];
const CONTROL = ["time", "type", "key", "owner", "revision", "change"];

export class Sheet {
  count = 0;
  hasDocuments = false;
  hasMoreFields = false;
  title: "Records" | "Movements" = "Records";
  /** Known once all of the proof is read. */
  balance: BalanceSummary | undefined;
  readonly first: (StatementEntry | ProvenMovement)[] = [];
  readonly totals = new Totals();
  readonly #fields = new Set<string>();
  #hasDates = false;
  #hasForced = false;
  #hasLineFields = false;

  add(entry: StatementEntry | ProvenMovement): void {
    if ("amount" in entry) {
      this.title = "Movements";
      this.#hasDates ||= entry.date !== undefined;
      this.#hasForced ||= entry.forced === true;
      this.#hasLineFields ||= entry.fields !== undefined;
      if (this.count++ < MAX_ROWS) this.first.push(entry);
      return;
    }
    this.hasDocuments ||= entry.documents.length > 0;
    for (const record of entry.records) {
      if (this.count++ < MAX_ROWS) this.first.push({ ...entry, records: [record] });
      const fields = fieldsOf(record.content) ?? [];
      for (const [field] of fields) {
        if (this.#fields.size < MAX_FIELDS) this.#fields.add(field);
        else this.hasMoreFields ||= !this.#fields.has(field);
      }
      // A statement has no schema to tell which numbers are money, so all are totalled by currency.
      const unit = fields.find(([field, value]) => /currency|ccy/i.test(field) && CURRENCIES.has(value));
      const counted = fields.filter(([field, value]) => this.#fields.has(field) && isNumber(value)) as Numbers;
      const numbers = counted.map(([field, n]) => [unit ? `${field} (${String(unit[1])} records)` : field, n] as const);
      this.totals.add(record.name, record.action === "cancel" || record.action === "purge" ? undefined : numbers);
    }
  }

  get columns(): string[] {
    if (this.title === "Movements") return [...this.#movementColumns(), "block", "transaction"];
    const isTaken = (field: string) => BEFORE.includes(field) || AFTER.includes(field);
    return [...BEFORE, ...[...this.#fields].map((field) => (isTaken(field) ? `content.${field}` : field)), ...AFTER];
  }

  /** Each has a value for each of the columns. */
  rows(entry: StatementEntry | ProvenMovement): unknown[][] {
    if ("records" in entry) return entry.records.map((record) => this.#row(entry, record));
    const time = entry.created.toISOString();
    const cells: Record<string, unknown> = {
      ...entry,
      ...entry.after,
      time,
      block: entry.height,
      // A reservation has none.
      value_date: entry.amount === "0" ? undefined : (entry.date ?? time.slice(0, 10)),
      change: entry.amount,
      limit: entry.after.balance,
      freezes: entry.after.balance,
    };
    return [this.columns.map((column) => cells[column])];
  }

  #movementColumns(): string[] {
    const { control, value_date } = this.balance ?? {};
    if (control) return [...CONTROL, control === "limit" ? "limit" : "freezes"];
    const columns = [...MOVEMENT];
    if (this.#hasDates || value_date) columns.unshift("value_date");
    if (this.#hasForced) columns.push("forced");
    if (this.#hasLineFields) columns.push("fields");
    return columns;
  }

  #row(entry: StatementEntry, { action, name, revision, content }: StatementRecord): unknown[] {
    const { created, documents, private: privacy, author, height, transaction } = entry;
    const fields = fieldsOf(content);
    const [values, others] = [new Map(fields), fields?.filter(([field]) => !this.#fields.has(field))];
    return [
      ...[created.toISOString(), action, name, revision],
      ...[...this.#fields].map((field) => values.get(field)),
      others === undefined ? content : others.length > 0 ? Object.fromEntries(others) : null,
      documents.length > 0 ? documents : null,
      ...[privacy?.holders.join(" "), privacy?.destroyed, `${author.name}@${author.organisation}`, height, transaction],
    ];
  }
}

/** A public record may be any JSON. */
function fieldsOf(content: unknown): [string, unknown][] | undefined {
  const isObject = typeof content === "object" && content !== null && !Array.isArray(content);
  return isObject ? Object.entries(content) : undefined;
}

function isNumber(value: unknown): boolean {
  return typeof value === "number" || typeof value === "bigint";
}

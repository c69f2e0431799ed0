/** What the console knows about one field of a record type. */

export const ROLES = ["amount", "rate", "identifier"] as const;
export type NumberRole = (typeof ROLES)[number];

export type Keywords = Readonly<Record<string, unknown>>;

export interface RecordField {
  readonly name: string;
  /** As searches and `references` name it, such as `lines.lot`. */
  readonly path: string;
  /** The name, if the schema has no title, or one that fits another field, too. */
  readonly title: string;
  /** Of a list: that of its items. A `time` has a date, too. */
  readonly kind: "text" | "number" | "date" | "time" | "choice" | "boolean" | "group" | "any";
  /** Its amounts may be written as text. */
  readonly isDecimal: boolean;
  /** The decimals of its `multipleOf`. */
  readonly places?: number | undefined;
  /** Its `x-unit`: the unit itself, or a pointer to the field that holds it. */
  readonly unit?: string | undefined;
  /** Of a number that is neither a key nor a reference. */
  readonly role?: NumberRole | undefined;
  /** Whether it is the amount of a move. */
  readonly isMoved?: boolean;
  /** Of a move's amount without a unit or a declared role: the path of the field that names what is moved. */
  readonly asset?: string | undefined;
  readonly isList: boolean;
  readonly isKey: boolean;
  /** Of a `choice`. */
  readonly choices: readonly unknown[];
  /** Of a `group`. */
  readonly fields: readonly RecordField[];
  /** The type of the records that it names. */
  readonly reference?: string;
  readonly isRequired: boolean;
  /** What the schema says of it. */
  readonly keywords: Keywords;
}

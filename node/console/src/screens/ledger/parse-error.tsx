import { Fragment } from "preact";

import { href } from "../../browser/router.js";
import { Notice } from "../../ui/notice.js";
import type { ParseError } from "./parser.js";
import { type Query, MOST_CONDITIONS, TESTS, added, pathOf, textOf } from "./query.js";

interface ParseErrorProps {
  readonly what: ParseError;
  /** What is searched for already. */
  readonly query: Query;
  /** A field that the reader knows, for examples. */
  readonly field: string;
}

/** Says why something cannot be searched for as it was typed, and what helps. */
export function ParseErrorNotice({ what: { fault, text, instead = [] }, query, field }: ParseErrorProps) {
  if (fault === "field") {
    return (
      <Notice tone="warn">
        Which field contains “{text}”? Put the field name before the value, as in {field} = {text}
      </Notice>
    );
  }
  if (fault === "id") {
    return (
      <Notice tone="warn">
        “{text}” looks like part of an id. Enter all 64 digits: copying a shortened id in the console copies the full
        id. To search for a value, put the field name before it, as in {field} = {text}
      </Notice>
    );
  }
  if (fault === "or") {
    return (
      <Notice tone="warn">
        “or” is not supported: a record must meet all conditions. Run a separate search for each.
      </Notice>
    );
  }
  if (fault === "number") {
    return (
      <Notice tone="warn">
        “{text}” is ambiguous. Write numbers with a decimal point and no thousands separators, as in 1250.5. To search
        for text, put it in quotation marks: "{text}"
      </Notice>
    );
  }
  if (fault === "date") {
    return (
      <Notice tone="warn">
        “{text}” cannot be compared as a date. Use the format of the records, such as 2001-12-31. To search by commit
        time, use “More filters”.
      </Notice>
    );
  }
  if (fault === "form") {
    return (
      <Notice tone="warn">
        “{text}” is not a valid search. Write conditions such as {field} ≥ 10 or 10 &lt; {field} &lt; 12, separated by
        commas.
      </Notice>
    );
  }
  return (
    <Notice tone="warn">
      “{text}” is not supported: you can search for equal, smaller or greater values, but not for unequal ones.
      {instead.map((condition, at) => (
        <Fragment key={at}>
          {at === 0 ? " Search separately for " : " and "}
          <a href={href("ledger", ...pathOf({ ...query, where: added(query.where, [condition]) }))}>
            {condition[0]} {TESTS[condition[1]]} {textOf(condition[2])}
          </a>
        </Fragment>
      ))}
    </Notice>
  );
}

export function LimitNotice() {
  return (
    <Notice tone="warn">
      A search can have at most {MOST_CONDITIONS} conditions. Remove some below and search again.
    </Notice>
  );
}

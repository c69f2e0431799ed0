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
        In which field is “{text}”? Write it before the value, such as {field} = {text}
      </Notice>
    );
  }
  if (fault === "id") {
    return (
      <Notice tone="warn">
        “{text}” looks like the beginning of an id. Only whole ids can be searched for: they have 64 digits. Where this
        console shows the beginning of an id, click it to open the transaction, or select and copy it: you get all of
        it. If it is a value of a record, write its field before it, such as {field} = {text}
      </Notice>
    );
  }
  if (fault === "or") {
    return (
      <Notice tone="warn">
        “or” cannot be searched for: a record must meet all conditions. Search for one after the other.
      </Notice>
    );
  }
  if (fault === "number") {
    return (
      <Notice tone="warn">
        Which number is “{text}”? Write numbers with a decimal point and without separators of thousands, such as
        1250.5. If it is a text in the records, put it in quotation marks: "{text}"
      </Notice>
    );
  }
  if (fault === "date") {
    return (
      <Notice tone="warn">
        “{text}” cannot be compared as a date. If the records have dates such as 2001-12-31, write it like that. To find
        when something was committed, choose a time in “More filters”.
      </Notice>
    );
  }
  if (fault === "form") {
    return (
      <Notice tone="warn">
        “{text}” is not understood. Write conditions such as {field} ≥ 10, or 10 &lt; {field} &lt; 12, with commas
        between them.
      </Notice>
    );
  }
  return (
    <Notice tone="warn">
      “{text}” cannot be searched for: the ledger finds what is equal, less or more, and not what is different.
      {instead.map((condition, at) => (
        <Fragment key={at}>
          {at === 0 ? " Look at one after the other: " : " and "}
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
      There may be {MOST_CONDITIONS} conditions at most. Remove some of those below, and search again.
    </Notice>
  );
}

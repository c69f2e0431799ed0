import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { go } from "../../browser/router.js";
import { Filters, filtersOf } from "./filters.js";
import { ParseErrorNotice, LimitNotice } from "./parse-error.js";
import { type ParseError, parseSearch } from "./parser.js";
import { Parts } from "./parts.js";
import { type Query, type QueryInput, MOST_CONDITIONS, added, pathOf, without } from "./query.js";

interface SearchBarProps {
  readonly query: Query;
  /** The fields by which the node finds records quickly. */
  readonly indexed: readonly string[];
  /** Other fields of the records that are shown. */
  readonly fields: readonly string[];
}

export function SearchBar({ query, indexed, fields }: SearchBarProps) {
  const input = useRef<HTMLInputElement>(null);
  const [problem, setProblem] = useState<ParseError | "too many">();
  const [isOpen, setOpen] = useState(false);
  const question = pathOf(without(query, "columns", "newest")).join("/");
  useLayoutEffect(() => {
    // What was typed elsewhere has nothing to do with this.
    setProblem(undefined);
    if (input.current) input.current.value = "";
  }, [question]);
  const search = (form: HTMLFormElement) => {
    const typed = parseSearch(input.current?.value ?? "");
    if (typed.kind === "transaction") return go("transaction", typed.id);
    if (typed.kind === "block") return go("ledger", "block", String(typed.height));
    if (typed.kind === "unclear") return setProblem(typed);
    const filters = isOpen ? filtersOf(new FormData(form)) : {};
    const where = added(query.where, [...(typed.query.where ?? []), ...(filters.where ?? [])]);
    if (where.length > MOST_CONDITIONS) return setProblem("too many");
    setProblem(undefined);
    if (input.current) input.current.value = "";
    open({ ...query, ...filters, ...typed.query, where });
  };
  const begin = (field: string) => {
    if (!input.current) return;
    input.current.value = `${field} = `;
    input.current.focus();
  };
  return (
    <form
      role="search"
      class="card"
      onSubmit={(event) => {
        event.preventDefault();
        search(event.currentTarget);
      }}
    >
      <div class="searchline">
        <label>
          Search
          <input
            ref={input}
            type="text"
            autocomplete="off"
            spellcheck={false}
            placeholder="price ≥ 27, trader@Org01, a block, or the id of a transaction"
            aria-describedby="hint"
          />
        </label>
        <button class="main">Search</button>
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          More filters
        </button>
      </div>
      <p id="hint" class="quiet small row">
        {indexed.length > 0 && (
          <span>
            Indexed fields:{" "}
            {indexed.map((field) => (
              <button type="button" class="plain indexed-field" key={field} onClick={() => begin(field)}>
                {field}
              </button>
            ))}
          </span>
        )}
        <span>Compare with = &gt; &lt; &gt;= &lt;=. Separate up to {MOST_CONDITIONS} conditions with commas.</span>
      </p>
      {problem === "too many" && <LimitNotice />}
      {typeof problem === "object" && (
        <ParseErrorNotice what={problem} query={query} field={indexed[0] ?? fields[0] ?? "price"} />
      )}
      {/* A new search begins with new inputs, so that none adds anything twice. */}
      {isOpen && <Filters key={pathOf(query).join("/")} query={query} fields={[...new Set([...indexed, ...fields])]} />}
      <Parts query={query} />
    </form>
  );
}

function open(query: QueryInput): void {
  go("ledger", ...pathOf(query));
}

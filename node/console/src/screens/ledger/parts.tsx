import { href } from "../../browser/router.js";
import { kindInWords } from "../../operations/titles.js";
import { type Query, TESTS, pathOf, shownAs, textOf, without } from "./query.js";

/** What is searched for. Each part leads to the search without it. */
export function Parts({ query }: { readonly query: Query }) {
  const parts = partsOf(query);
  if (parts.length === 0) return null;
  return (
    <ul class="bare search-parts" aria-label="Active filters">
      {parts.map(([words, rest]) => (
        <li key={words}>
          <a class="mark" href={href("ledger", ...pathOf(rest))} aria-label={`Remove ${words}`}>
            <bdi>{words}</bdi> <span aria-hidden="true">×</span>
          </a>
        </li>
      ))}
      {parts.length > 1 && (
        <li>
          <a class="button" href={href("ledger", ...pathOf(shownAs(query)))}>
            Remove all
          </a>
        </li>
      )}
    </ul>
  );
}

function partsOf(query: Query): readonly (readonly [words: string, rest: Query])[] {
  const { where = [], author, organisation, operation, recordType, contract, from, to, since, until } = query;
  const parts: [string | false | undefined, Query][] = [
    ...where.map(([field, test, value], at): [string, Query] => {
      return [
        `${field} ${TESTS[test]} ${textOf(value)}`,
        { ...query, where: where.filter((_, other) => other !== at) },
      ];
    }),
    [author && `by ${author}`, without(query, "author")],
    [organisation && `by members of ${organisation}`, without(query, "organisation")],
    [operation && kindInWords(operation), without(query, "operation")],
    [recordType && `type ${recordType}`, without(query, "recordType")],
    [contract && `contract ${contract}`, without(query, "contract")],
    [from !== undefined && from === to && `block ${from}`, without(query, "from", "to")],
    [from !== undefined && from !== to && `from block ${from}`, without(query, "from")],
    [to !== undefined && from !== to && `up to block ${to}`, without(query, "to")],
    [since && `from ${since.toLocaleString()}`, without(query, "since")],
    [until && `until ${until.toLocaleString()}`, without(query, "until")],
  ];
  return parts.flatMap(([words, rest]) => (words ? [[words, rest] as const] : []));
}

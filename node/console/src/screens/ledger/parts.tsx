import { href } from "../../browser/router.js";
import { kindInWords } from "../../operations/titles.js";
import { type Asked, TESTS, pathOf, shownAs, textOf, without } from "./query.js";

/** What is searched for. Each part leads to the search without it. */
export function Parts({ asked }: { readonly asked: Asked }) {
  const parts = partsOf(asked);
  if (parts.length === 0) return null;
  return (
    <ul class="bare search-parts" aria-label="What is searched for">
      {parts.map(([words, rest]) => (
        <li key={words}>
          <a class="mark" href={href("ledger", ...pathOf(rest))} aria-label={`Remove ${words}`}>
            <bdi>{words}</bdi> <span aria-hidden="true">×</span>
          </a>
        </li>
      ))}
      {parts.length > 1 && (
        <li>
          <a class="button" href={href("ledger", ...pathOf(shownAs(asked)))}>
            Remove all
          </a>
        </li>
      )}
    </ul>
  );
}

function partsOf(asked: Asked): readonly (readonly [words: string, rest: Asked])[] {
  const { where = [], author, organisation, operation, recordType, contract, from, to, since, until } = asked;
  const parts: [string | false | undefined, Asked][] = [
    ...where.map(([field, test, value], at): [string, Asked] => {
      return [
        `${field} ${TESTS[test]} ${textOf(value)}`,
        { ...asked, where: where.filter((_, other) => other !== at) },
      ];
    }),
    [author && `by ${author}`, without(asked, "author")],
    [organisation && `by members of ${organisation}`, without(asked, "organisation")],
    [operation && kindInWords(operation), without(asked, "operation")],
    [recordType && `type ${recordType}`, without(asked, "recordType")],
    [contract && `contract ${contract}`, without(asked, "contract")],
    [from !== undefined && from === to && `block ${from}`, without(asked, "from", "to")],
    [from !== undefined && from !== to && `from block ${from}`, without(asked, "from")],
    [to !== undefined && from !== to && `up to block ${to}`, without(asked, "to")],
    [since && `from ${since.toLocaleString()}`, without(asked, "since")],
    [until && `until ${until.toLocaleString()}`, without(asked, "until")],
  ];
  return parts.flatMap(([words, rest]) => (words ? [[words, rest] as const] : []));
}

/** Hits as the items of lists. */

import { visible } from "minidlt/browser";
import type { ComponentChild } from "preact";

import { href } from "../../browser/router.js";
import { recordTypesIn } from "../../formats/operation.js";
import { titleOf } from "../../operations/titles.js";
import { BriefRecord } from "../../ui/field-value.js";
import { Mark } from "../../ui/notice.js";
import { RecordItem } from "../../ui/record-item.js";
import { recordHref } from "../../ui/record-link.js";
import { Time } from "../../ui/time.js";
import { Member } from "../../ui/values.js";
import type { Hit } from "./hits.js";

export const SECTIONS = ["By key", "By name or id", "By value"] as const;

export interface Result {
  readonly section: (typeof SECTIONS)[number];
  readonly href: string;
  readonly isExact: boolean;
  readonly item: ComponentChild;
}

export function resultOf(hit: Hit): Result {
  const isExact = hit.isExact === true;
  if (hit.is === "name") {
    const item = (
      <li>
        <div>
          <a href={hit.href}>
            <bdi>{visible(hit.title)}</bdi>
          </a>{" "}
          <Mark>{hit.kind}</Mark>
        </div>
      </li>
    );
    return { section: "By name or id", href: hit.href, isExact, item };
  }
  if (hit.is === "record") {
    const item = <RecordItem of={hit.record} type={hit.type} found={hit.field} />;
    return { section: hit.field === undefined ? "By key" : "By value", href: recordHref(hit.record), isExact, item };
  }
  const { transaction, record } = hit;
  const address = href("transaction", transaction.id);
  const item = (
    <li>
      <div>
        <a href={address}>{titleOf(transaction.operation)}</a> <Mark>transaction</Mark>
        <p class="small">
          {record !== undefined && <BriefRecord type={recordTypesIn(transaction.operation)[0]} value={record} />}
        </p>
        <p class="quiet small">
          <Time ms={transaction.created} short /> · <Member of={transaction.author} />
        </p>
      </div>
    </li>
  );
  return { section: record === undefined ? "By name or id" : "By value", href: address, isExact, item };
}

/** What several questions have found is shown once. Exact hits come first. */
export function distinct(results: readonly Result[]): readonly Result[] {
  const seen = new Set<string>();
  const rank = ({ isExact, section }: Result) => (isExact ? -1 : SECTIONS.indexOf(section));
  return results
    .toSorted((one, other) => rank(one) - rank(other))
    .filter(({ href }) => !seen.has(href) && seen.add(href));
}

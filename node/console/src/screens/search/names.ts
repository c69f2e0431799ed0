/** Finds members, record types, policies and contracts by a part of their names. */

import { href } from "../../browser/router.js";
import { nameOf } from "../../formats/words.js";
import type { RecordType } from "../../registry/record-types.js";
import type { Registry } from "../../registry/registry.js";
import type { Hit } from "./hits.js";

export function namesWith(
  text: string,
  { users, nodes, organisations, policies, contracts }: Registry,
  types: readonly RecordType[],
  displayNames: ReadonlyMap<string, string>,
): readonly Hit[] {
  const wanted = text.toLowerCase();
  const hit = (kind: string, path: readonly string[], title: string, ...names: readonly string[]): readonly Hit[] => {
    const all = [title, ...names].map((name) => name.toLowerCase());
    if (!all.some((name) => name.includes(wanted))) return [];
    return [{ is: "name", kind, title, href: href(...path), isExact: all.includes(wanted) }];
  };
  return [
    ...organisations.flatMap(({ name }) => hit("organisation", ["organisations", name], name)),
    ...types.flatMap(({ name, title }) => hit("record type", ["records", name], title, name)),
    ...users.flatMap((user) => {
      const [name, called] = [nameOf(user), displayNames.get(nameOf(user))];
      return hit("user", ["users", name], called ? `${called} (${name})` : name, user.name, name, called ?? name);
    }),
    ...nodes.flatMap((node) => hit("node", ["nodes", nameOf(node)], nameOf(node), node.name)),
    ...policies.flatMap(({ name = "" }) => hit("policy", ["policies", name], name)),
    ...contracts.flatMap(({ name = "" }) => hit("contract", ["contracts", name], name)),
  ];
}

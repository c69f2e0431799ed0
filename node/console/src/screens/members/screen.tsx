/** Organisations, their users and their nodes: three lists, and each entry by itself. */

import { type ScreenProps, href, usePath } from "../../browser/router.js";
import { WithRegistry } from "../../registry/registry.js";
import { NodeEntry } from "./node.js";
import { Nodes } from "./nodes.js";
import { OrganisationEntry } from "./organisation.js";
import { Organisations } from "./organisations.js";
import { UserEntry } from "./user.js";
import { Users } from "./users.js";

const LISTS = {
  users: { title: "Users", List: Users, Entry: UserEntry },
  nodes: { title: "Nodes", List: Nodes, Entry: NodeEntry },
  organisations: { title: "Organisations", List: Organisations, Entry: OrganisationEntry },
};

export function Members({ path: [name] }: ScreenProps) {
  const [kind = ""] = usePath();
  const { List, Entry } = LISTS[kind as keyof typeof LISTS] ?? LISTS.users;
  return (
    <>
      <div class="head">
        <h1>{name ?? "Members"}</h1>
      </div>
      <nav class="tabs" aria-label="Members">
        {Object.entries(LISTS).map(([other, { title }]) => (
          <a key={other} href={href(other)} aria-current={other === kind ? (name ? "true" : "page") : undefined}>
            {title}
          </a>
        ))}
      </nav>
      <WithRegistry>{name ? <Entry key={name} name={name} /> : <List />}</WithRegistry>
    </>
  );
}

/** Who and what is on the ledger now, for the screens that show or change it. */

import type { Identity, Ledger, api } from "minidlt/browser";
import { type ComponentChildren, createContext } from "preact";
import { useContext } from "preact/hooks";

import { counted } from "../formats/words.js";
import { useBlockFeed } from "../ledger/feed.js";
import { useSession } from "../ledger/session.js";
import { useLastReady, useResource } from "../ui/load.js";
import { ResourceView } from "../ui/notice.js";
import { entriesAt } from "./entries.js";

export interface Registry {
  readonly users: readonly api.User[];
  readonly nodes: readonly api.Node[];
  readonly organisations: readonly api.Organisation[];
  readonly policies: readonly api.PolicyEntry[];
  readonly recordTypes: readonly api.ListedRecordType[];
  readonly contracts: readonly api.Contract[];
  readonly books: readonly api.Book[];
}

const RegistryContext = createContext<Registry | undefined>(undefined);

export function useRegistry(): Registry {
  const registry = useContext(RegistryContext);
  if (registry === undefined) throw new Error("useRegistry must be called inside WithRegistry");
  return registry;
}

/** Shows its children as soon as the registry is there, and keeps it up to date for them. */
export function WithRegistry({ children }: { readonly children: ComponentChildren }) {
  const { ledger } = useSession();
  const { changed } = useBlockFeed();
  const [loaded, again] = useResource(() => load(ledger, changed), [changed]);
  // What a person has typed must not go because one request failed.
  const last = useLastReady(loaded);
  return (
    <ResourceView of={last} again={again}>
      {(registry) => <RegistryContext.Provider value={registry}>{children}</RegistryContext.Provider>}
    </ResourceView>
  );
}

async function load(ledger: Ledger, changed: number | undefined): Promise<Registry> {
  const [users, nodes, organisations, policies, recordTypes, contracts, books] = await Promise.all([
    entriesAt(ledger, "users", changed),
    entriesAt(ledger, "nodes", changed),
    entriesAt(ledger, "organisations", changed),
    entriesAt(ledger, "policies", changed),
    entriesAt(ledger, "record-types", changed),
    entriesAt(ledger, "contracts", changed),
    entriesAt(ledger, "books", changed),
  ]);
  return { users, nodes, organisations, policies, recordTypes, contracts, books };
}

export function isActive({ standing = "active" }: { readonly standing?: string }): boolean {
  return standing === "active";
}

/** Those that are there no more come last. */
export function activeFirst<Entry extends { readonly standing?: string }>(entries: readonly Entry[]): readonly Entry[] {
  return [...entries.filter(isActive), ...entries.filter((entry) => !isActive(entry))];
}

/** The names of the organisations that count in policies. */
export function activeOrganisations({ organisations }: Registry): readonly string[] {
  return organisations.filter(isActive).map(({ name }) => name);
}

/** The active users and nodes of an organisation. */
export function activeMembers({ users, nodes }: Registry, organisation: string) {
  const isHere = (member: api.User | api.Node) => member.organisation === organisation && isActive(member);
  return { users: users.filter(isHere), nodes: nodes.filter(isHere) };
}

/** How many users and nodes an organisation loses with its removal: suspended ones, too. */
export function lostMembers({ users, nodes }: Registry, organisation: string): string {
  const isLost = (member: api.User | api.Node) => member.organisation === organisation && member.standing !== "revoked";
  return `${counted(users.filter(isLost).length, "user")} and ${counted(nodes.filter(isLost).length, "node")}`;
}

/** Finds a user or a node. */
export function memberOf<Entry extends Identity>(entries: readonly Entry[], whom: Identity): Entry | undefined {
  return entries.find(({ name, organisation }) => name === whom.name && organisation === whom.organisation);
}

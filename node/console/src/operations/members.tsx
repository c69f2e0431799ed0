/** What changes of members and organisations set. */

import type { Identity, api } from "minidlt/browser";

import { enumerate, nameOf } from "../formats/words.js";
import { CertificateView } from "../registry/certificate-view.js";
import { KeyView, Roles } from "../registry/members.js";
import { type Registry, lostMembers } from "../registry/registry.js";
import { Fingerprint } from "../ui/key-code.js";
import type { FieldComparison } from "./rows.js";
import { acceptanceRows } from "./rules.js";
import { replacesRecoveryKey } from "./titles.js";

/** What a user or a node has. */
type Members = Partial<
  Pick<api.User & api.Node, "gateways" | "address" | "public_key" | "standing"> & { roles: readonly string[] }
>;

/** What is set of a user or a node, beside its entry if it has one. */
export function memberRows(set: Members, now?: Members): readonly FieldComparison[] {
  const { roles, gateways, address, public_key, standing } = set;
  return [
    ...(roles
      ? [{ what: "Roles", then: <Roles of={roles} />, ...(now && { now: <Roles of={now.roles ?? []} /> }) }]
      : []),
    ...(gateways
      ? [{ what: "Gateways", then: gatewaysText(gateways), ...(now && { now: gatewaysText(now.gateways ?? []) }) }]
      : []),
    ...(address !== undefined
      ? [{ what: "Address", then: address || "none: it only dials out", ...(now && { now: now.address }) }]
      : []),
    ...(public_key
      ? [
          {
            what: "Public key",
            then: <KeyView of={public_key} />,
            ...(now && { now: <KeyView of={now.public_key ?? ""} /> }),
          },
        ]
      : []),
    ...(standing ? [{ what: "State", then: standing, ...(now && { now: now.standing ?? "active" }) }] : []),
  ];
}

/** The nodes that a user may submit through. */
export function gatewaysText(gateways: readonly Identity[]): string {
  return gateways.length === 0 ? "none" : enumerate(gateways.map(nameOf));
}

export function requestRows(request: api.JoinRequest): readonly FieldComparison[] {
  const { admin, host, first_node: node, votes, moves } = request;
  const fingerprint = { what: "Fingerprint, which it must have told you", then: <Fingerprint of={request} /> };
  if (replacesRecoveryKey(request)) {
    return [fingerprint, { what: "Recovery key", then: `replaced; its owner controls ${request.organisation}` }];
  }
  return [
    fingerprint,
    { what: "Admin", then: admin },
    moves ? { what: "Other users", then: "suspended" } : { what: "Vote", then: votes ? "yes" : "no" },
    ...(moves && host ? [{ what: "Admins' certificates", then: "revoked, from rules version 5 on" }] : []),
    ...(host ? [{ what: "Hosted by", then: host }] : []),
    ...(node
      ? [
          { what: "Node", then: `${node.name}, ${node.address || "only dials out"}` },
          { what: "Validator", then: node.validator ? "once it has caught up" : "no" },
          { what: "Certificate authority", then: <CertificateView pem={node.ca} /> },
        ]
      : []),
    ...acceptanceRows(request.accepts),
  ];
}

export function addedRows({
  ca,
  admin: { name, public_key, roles, gateways },
}: api.AddOrganisation): readonly FieldComparison[] {
  return [
    { what: "First admin", then: name },
    { what: "Roles", then: <Roles of={["admin", ...roles.filter((role) => role !== "admin")]} /> },
    { what: "Gateways", then: gatewaysText(gateways) },
    { what: "Public key", then: <KeyView of={public_key} /> },
    { what: "Certificate authority", then: <CertificateView pem={ca} /> },
  ];
}

export function replacedCaRows({ ca }: api.ChangeOrganisation, now?: api.Organisation): readonly FieldComparison[] {
  const view = (pem: string | undefined) => (pem === undefined ? "none" : <CertificateView pem={pem} />);
  if (ca === undefined) {
    return [{ what: "Former certificate authority", now: view(now?.former_ca), then: "not trusted any more" }];
  }
  const present = { what: "Certificate authority", now: view(now?.ca), then: view(ca) };
  if (now === undefined) return [present];
  // There is only one former CA: the one before it is not trusted any more.
  const former = { now: view(now.former_ca), then: ca === now.ca ? "none" : view(now.ca) };
  return [present, { what: "Former CA, still trusted", ...former }];
}

const FROZEN =
  "Any that it has are frozen permanently: it can neither pay nor receive. Transfer them and settle its records first.";

export function removedRows(organisation: string, registry: Registry): readonly FieldComparison[] {
  const hosted = registry.organisations.filter(({ hosting, standing }) => hosting?.host === organisation && !standing);
  return [
    { what: "Members", now: lostMembers(registry, organisation), then: "all revoked permanently" },
    ...hosted.map(({ name }) => ({ what: `Hosted member ${name}`, then: "cannot work until it has moved" })),
    ...(registry.books.length > 0 ? [{ what: "Balances", then: FROZEN }] : []),
  ];
}

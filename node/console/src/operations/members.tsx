/** What changes of members and organisations set. */

import type { Identity, api } from "minidlt/browser";

import { enumerate, nameOf } from "../formats/words.js";
import { CertificateView } from "../registry/certificate-view.js";
import { KeyView, Roles } from "../registry/members.js";
import { type Registry, lostMembers } from "../registry/registry.js";
import type { FieldComparison } from "./rows.js";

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
    ...(address ? [{ what: "Address", then: address, ...(now && { now: now.address }) }] : []),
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
  return [
    { what: "Members", now: lostMembers(registry, organisation), then: "all revoked permanently" },
    ...(registry.books.length > 0 ? [{ what: "Balances", then: FROZEN }] : []),
  ];
}

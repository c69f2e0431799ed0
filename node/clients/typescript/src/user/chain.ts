/** Which organisation's CA vouches for a certificate. */

import { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate } from "node:tls";

const MAX_INTERMEDIATES = 3;

type Authorities = ReadonlyMap<string, readonly string[]>;
interface Trust {
  readonly authorities: Authorities;
  readonly unassignedAuthorities?: readonly string[];
}
/** A certificate followed by its intermediate CAs, each PEM or DER. */
type Chain = readonly (string | Buffer)[];

export function certificatesIn(pem: string): string[] {
  return pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
}

/** Node.js links these by their names, so they need not be the chain that it has verified. */
export function chainOf(shown: DetailedPeerCertificate): Chain {
  const chain = [];
  for (let link = shown; link && chain.length <= MAX_INTERMEDIATES; link = link.issuerCertificate) chain.push(link.raw);
  return chain;
}

/** Returns the organisation's CA in which a chain ends. It ends at the first CA of any organisation. */
export function caOf(chain: Chain, organisation: string, trust: Trust): string | undefined {
  const { authorities, unassignedAuthorities = [] } = trust;
  const candidates = [...(authorities.get(organisation) ?? []), ...unassignedAuthorities];
  let below: X509Certificate | undefined;
  for (const one of chain.slice(0, MAX_INTERMEDIATES + 1)) {
    const link = new X509Certificate(one);
    if (below && !(link.ca && isCurrent(link) && isIssued(below, one))) break;
    const own = candidates.find((ca) => isIssued(link, ca));
    if (own !== undefined || issuerOf(link, authorities) !== undefined) return own;
    below = link;
  }
  return undefined;
}

/** Returns the organisation whose CA issued a certificate directly. */
export function issuerOf(certificate: X509Certificate, authorities: Authorities): string | undefined {
  return [...authorities].find(([, cas]) => cas.some((ca) => isIssued(certificate, ca)))?.[0];
}

function isCurrent({ validFrom, validTo }: X509Certificate): boolean {
  return Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo);
}

function isIssued(certificate: X509Certificate, ca: string | Buffer): boolean {
  try {
    const authority = new X509Certificate(ca);
    return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
  } catch {
    // One member's unreadable CA must not lock out the others.
    return false;
  }
}

/** The directory of a user, as `minidlt init` writes it. */

import type * as api from "../api.js";
import "../support/require.js";

import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";

import { parse } from "yaml";

import type { Identity } from "../encoding/identity.js";
import type { Key } from "../encoding/keys.js";
import type { User as AnyUser } from "../platform.js";
import { certificatesIn, issuerOf } from "./chain.js";
import { type KeyOptions, readKey, readPem } from "./pem.js";

/** Names a key in a token. Never show it: it may contain the PIN. */
const TOKEN_URI = /^\s*pkcs11:/i;

/** Where the certificate of a user is, which `minidlt renew` replaces. */
export interface CertificateFiles {
  /** The directory of the user. */
  readonly directory: string;
  readonly certificate: string;
  readonly key: string;
  /** Reads a key that may be encrypted. Unlike a passphrase, a function is safe to print. */
  readonly readKey?: (path: string) => Buffer;
}

/** A user with its keys, the nodes that it talks to, and the CAs that it trusts. */
export interface User extends AnyUser {
  /** The addresses of its nodes, such as `https://localhost:3401`. */
  readonly nodes: readonly string[];
  /** The certificate with which it connects, followed by its intermediate CAs, PEM. */
  readonly certificate: string;
  /** Its key, PEM. `readUser` gives bytes, so that nobody prints it by mistake. */
  readonly certificateKey: string | Buffer;
  /** The certificate is read again from there if a connection fails. */
  readonly certificateFiles?: CertificateFiles;
  /** The CA certificates of each organisation, PEM. Each is trusted for this organisation's nodes alone. */
  readonly authorities: ReadonlyMap<string, readonly string[]>;
  /**
   * Those of them that the genesis does not have. Their nodes count as holders of private records only if the CA also issued
   * the user's certificate, or if the ledger has it for their organisation.
   */
  readonly laterAuthorities?: readonly string[];
  /** Later CAs whose subjects name no known organisation. Only the ledger says whose they are. */
  readonly unassignedAuthorities?: readonly string[];
}

interface Settings {
  readonly identity: Identity;
  readonly host?: string;
  readonly nodes: readonly string[];
  readonly genesis?: string;
  readonly key?: string;
  readonly ca?: string;
  readonly tls?: { readonly certificate?: string; readonly key?: string };
}

/** Reads a user's directory, such as `network/users/trader`. */
export async function readUser(directory: string, options: KeyOptions = {}): Promise<User> {
  const read = (path: string) => readFile(join(directory, path), "utf8");
  // Errors quote the file, and must not show a PIN.
  const yaml = (await read("user.yaml")).replace(/pin-value=[^\s"',}]*/g, "");
  const { identity, host, nodes, tls = {}, ...settings } = texts<Settings>(yaml);
  const genesis = await read(settings.genesis ?? "../../genesis.yaml");
  const { organisations } = texts<Pick<api.Genesis, "organisations">>(organisationsIn(genesis));
  // Only organisations that were removed before the network was recovered have a standing.
  const active = organisations.filter(({ standing, ca }) => standing === undefined && ca !== "");
  const authorities = new Map(
    active.map(({ name, ca, former_ca }) => [name, former_ca === undefined ? [ca] : [ca, former_ca]]),
  );
  const ofGenesis = [...authorities.values()].flat();
  const home = host ?? identity.organisation;
  const known = new Set([home, ...organisations.map(({ name }) => name)]);
  const unassignedAuthorities =
    settings.ca === undefined ? [] : trustAlso(authorities, await read(settings.ca), home, known);
  const certificateFiles = {
    directory,
    certificate: join(directory, tls.certificate ?? "tls.crt"),
    key: join(directory, tls.key ?? "tls.key"),
    readKey: (path: string) => readPem(path, options),
  };
  return {
    identity,
    ...(host && { host }),
    key: await keyIfAny(directory, settings.key ?? "user.key", options),
    nodes: nodes.map((url) => url.replace(/\/+$/, "")),
    genesis,
    certificate: await readFile(certificateFiles.certificate, "utf8"),
    certificateKey: readPem(certificateFiles.key, options),
    certificateFiles,
    authorities,
    laterAuthorities: [...authorities.values()].flat().filter((ca) => !ofGenesis.includes(ca)),
    unassignedAuthorities,
  };
}

/** Reading needs no key, so one that is missing or in a token is an error only when something is signed. */
async function keyIfAny(directory: string, name: string, options: KeyOptions): Promise<Key> {
  if (TOKEN_URI.test(name)) return missingKey(directory);
  const path = join(directory, name);
  try {
    return TOKEN_URI.test(await readFile(path, "utf8")) ? missingKey(path) : await readKey(path, options);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "ENOENT") throw cause;
    return missingKey(path, { cause });
  }
}

function missingKey(path: string, options?: ErrorOptions): Key {
  const advice = "if it is in a token, use new Ledger({ ...(await readUser(directory)), key: { sign } })";
  return { sign: () => Promise.reject(new Error(`there is no key to sign with at ${path}; ${advice}`, options)) };
}

/** Returns the user with the certificate that its files have now. */
export function withCertificateOfFiles(user: User): User {
  const { certificate, key, readKey = readPem } = user.certificateFiles ?? {};
  if (certificate === undefined || key === undefined) return user;
  const now = readFileSync(certificate, "utf8");
  // Decrypting a key is slow, and this follows every failed connection.
  return now === user.certificate ? user : { ...user, certificate: now, certificateKey: readKey(key) };
}

/**
 * Adds the CAs in a file, each for the organisation in its subject. A single one is that of the user's organisation if
 * its subject names none, or if the genesis does not have the user's organisation. Returns those that name none of the
 * known organisations.
 */
function trustAlso(
  authorities: Map<string, string[]>,
  file: string,
  own: string,
  known: ReadonlySet<string>,
): string[] {
  const found = certificatesIn(file);
  if (found.length === 0) throw new Error("the file that `ca` in user.yaml names holds no certificate in PEM");
  const ownIfSingle = found.length === 1 ? own : undefined;
  const joined = authorities.has(own) ? undefined : ownIfSingle;
  const unassigned = [];
  for (const ca of found) {
    if ([...authorities.values()].flat().some((trusted) => trusted.includes(ca))) continue;
    const certificate = new X509Certificate(ca);
    const { subject } = certificate;
    const names = subject.split("\n").filter((part) => part.startsWith("O="));
    const named = /^O=([A-Za-z0-9][\w.-]*)$/.exec(names.join())?.[1];
    const isAssigned = named !== undefined && known.has(named);
    if (!isAssigned) unassigned.push(ca);
    const owner = joined ?? named ?? ownIfSingle;
    if (owner === undefined) continue;
    // A root issues itself, and the genesis may have it in another form.
    const issuer = certificate.checkIssued(certificate) ? owner : (issuerOf(certificate, authorities) ?? owner);
    if (isAssigned && issuer !== owner) {
      throw new Error(`a CA that is issued by that of ${issuer} cannot vouch for ${owner}`);
    }
    authorities.set(owner, [...(authorities.get(owner) ?? []), ca]);
  }
  return unassigned;
}

/**
 * Returns the part of a genesis file that lists the organisations. The one of a recovered network has many megabytes of
 * state besides, which would take a minute to read.
 */
function organisationsIn(genesis: string): string {
  return /^organisations:\n(?:[ -].*\n)+/m.exec(genesis)?.[0] ?? genesis;
}

/** Reads YAML in which everything is text, so that an organisation may be called `007`. */
function texts<Contents>(yaml: string): Contents {
  return parse(yaml, { schema: "failsafe" }) as Contents;
}

/** The connections with a node, in Node.js. The user's certificate opens them, and the node's own one is checked. */

import "../support/require.js";

import { X509Certificate } from "node:crypto";
import { open } from "node:fs/promises";
import type { Socket } from "node:net";
import { Readable } from "node:stream";
import {
  type DetailedPeerCertificate,
  type PeerCertificate,
  type SecureContext,
  checkServerIdentity,
  createSecureContext,
} from "node:tls";

import { Pool, buildConnector } from "undici";
import { WebSocket } from "ws";

import { chunksOf } from "../encoding/bytes.js";
import { CertificateExpired, LedgerError, Unanswered, Unreachable, Untrusted, lost } from "../errors.js";
import {
  ANSWER_TIMEOUT_MS,
  answerTimeoutOf,
  type Answer,
  CONNECT_TIMEOUT_MS,
  STALE_HEADER,
  SUPERSEDED_HEADER,
  type Node,
  type Question,
  type User as AnyUser,
} from "../platform.js";
import { visible } from "../proofs/explanation.js";
import { caOf, certificatesIn, chainOf } from "../user/chain.js";
import { type User, withCertificateOfFiles } from "../user/directory.js";
import { isProven } from "./authority.js";
import { bodyOf } from "./body.js";
import { Tunnel } from "./proxy.js";
import { servedBy } from "./status.js";
import { framesOf } from "./tls-frames.js";

// A node lets a user wait for 128 commits at a time.
const MAX_CONNECTIONS = 100;
const MAX_FRAME_BYTES = 128 << 20;
/** How the codes begin with which Node.js refuses a certificate. */
const BAD_CERTIFICATE = /^(CERT_|DEPTH_ZERO_|ERR_TLS_CERT_|INVALID_|PATH_LENGTH_|SELF_SIGNED_|UNABLE_TO_)/;
const NO_ISSUER = /^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/;

interface Tls {
  readonly secureContext: SecureContext;
  readonly checkServerIdentity: (host: string, certificate: PeerCertificate) => Error | undefined;
}

/** How new connections are opened. */
interface Access {
  readonly user: User;
  readonly tls: Tls;
  readonly connect: buildConnector.connector;
  readonly pool: Pool;
}

export function nodesOf(user: AnyUser): readonly Node[] {
  if (!isCertified(user)) throw new TypeError("in Node.js, a user has a certificate: see readUser");
  return user.nodes.map((url) => new TlsNode(url, user));
}

function isCertified(user: AnyUser): user is User {
  return "certificate" in user;
}

class TlsNode implements Node {
  /** By the certificate that it showed. Unknown before the first connection. */
  #owner: string | undefined;
  /** The last certificate that was found good. */
  #known: Buffer | undefined;
  /** The CAs of its certificates of which only a file says that they are the owner's. */
  readonly #doubted = new Set<string>();
  /** Those of them that the ledger has for the owner. */
  readonly #proven = new Set<string>();
  /** Whether somebody was told the owner. From then on, no connection under a doubted CA is used. */
  #isOwnerTold = false;
  readonly #tunnel: Tunnel | undefined;
  #access: Access;

  constructor(
    readonly url: string,
    user: User,
  ) {
    this.#tunnel = Tunnel.to(url);
    this.#access = this.#accessOf(user);
  }

  #accessOf(user: User): Access {
    const tls = {
      secureContext: createSecureContext({
        minVersion: "TLSv1.3",
        ca: [...user.authorities.values(), user.unassignedAuthorities ?? []].flat(),
        // An organisation's CA need not be a root.
        allowPartialTrustChain: true,
        cert: user.certificate,
        key: user.certificateKey,
      }),
      checkServerIdentity: (host: string, certificate: PeerCertificate) =>
        checkServerIdentity(host, certificate) ?? this.#checkOwner(certificate, user),
    };
    // Certificates are not checked when a session is resumed.
    const secure = buildConnector({ ...tls, timeout: CONNECT_TIMEOUT_MS, maxCachedSessions: 0, allowH2: false });
    const connect: buildConnector.connector = (options, callback) => {
      const done: buildConnector.Callback = (...[error, socket]) =>
        error ? callback(this.#lost(error, Unreachable), null) : callback(null, socket);
      if (this.#tunnel === undefined) return secure(options, done);
      this.#tunnel
        .open()
        .then((httpSocket) => secure({ ...options, httpSocket }, done))
        .catch((error: Error) => done(error, null));
    };
    const pool = new Pool(this.url, {
      connect,
      connections: MAX_CONNECTIONS,
      // Nodes speak only HTTP/1.1. A pool that hopes for HTTP/2 holds requests back until it knows.
      allowH2: false,
      headersTimeout: ANSWER_TIMEOUT_MS,
      bodyTimeout: ANSWER_TIMEOUT_MS,
    });
    return { user, tls, connect, pool };
  }

  async ask(question: Question): Promise<Answer> {
    const { file, body = null } = question;
    await this.#settleDoubts(question.signal);
    if (file === undefined) return this.#send(question, body);
    if (typeof file !== "string") return this.#send(question, Readable.from(chunksOf(file.stream())));
    const opened = await open(file);
    try {
      return await this.#send(question, opened.createReadStream({ autoClose: false }));
    } finally {
      await opened.close();
    }
  }

  async #send(question: Question, body: Uint8Array | string | Readable | null): Promise<Answer> {
    const { method, path, type, receive, signal } = question;
    const headers = type === undefined ? {} : { "content-type": type };
    try {
      const answer = await this.#access.pool.request({
        method,
        path,
        headers,
        body,
        signal,
        headersTimeout: answerTimeoutOf(question),
      });
      const after = Number(answer.headers["retry-after"]);
      return {
        node: this.url,
        status: answer.statusCode,
        ...(after > 0 && { retryAfterMs: after * 1000 }),
        superseded: Number(answer.headers[SUPERSEDED_HEADER] ?? 0),
        stale: answer.headers[STALE_HEADER]?.toString(),
        body: await bodyOf(this.url, answer.body, answer.statusCode === 200 ? receive : undefined),
      };
    } catch (error) {
      signal.throwIfAborted();
      throw this.#lost(error);
    }
  }

  /** Only its certificate says whose a node is, and it shows this when it is connected. */
  async owner(signal: AbortSignal): Promise<string> {
    const isShown = this.url.startsWith("https:");
    if (isShown && this.#owner === undefined) await this.ask({ method: "GET", path: "/v1/status", signal });
    this.#isOwnerTold = true;
    await this.#settleDoubts(signal);
    return servedBy(this.#owner ?? "", this.#access.user);
  }

  /** Throws `Untrusted` unless the node proves that its CAs are those of its owner. */
  async #settleDoubts(signal: AbortSignal): Promise<void> {
    if (!this.#isOwnerTold) return;
    const [organisation = "", { user }] = [this.#owner, this.#access];
    for (const ca of this.#doubted) {
      // Its connections carry nothing but this question.
      const witness = new TlsNode(this.url, user);
      const claim = { ca, organisation, genesis: user.genesis };
      if (!(await isProven(witness, claim, signal).finally(() => witness.close()))) {
        const advice = `use a node of ${organisation} that is up to date, and check the file that \`ca\` in user.yaml names`;
        throw new Untrusted(`${this.url}: it does not prove that its CA is that of ${organisation}; ${advice}`);
      }
      this.#proven.add(ca);
      this.#doubted.delete(ca);
    }
  }

  async *frames(path: string, signal: AbortSignal): AsyncGenerator<string, void> {
    const limits = { handshakeTimeout: CONNECT_TIMEOUT_MS, maxPayload: MAX_FRAME_BYTES, perMessageDeflate: false };
    try {
      await this.#settleDoubts(signal);
      const tunnelled = this.#tunnel && (await this.#connect());
      if (signal.aborted) tunnelled?.destroy();
      signal.throwIfAborted();
      const socket = new WebSocket(this.url.replace(/^http/, "ws") + path, {
        ...limits,
        ...this.#access.tls,
        ...(tunnelled && { createConnection: () => tunnelled.setTimeout(CONNECT_TIMEOUT_MS) }),
      });
      yield* await framesOf(socket, this.url, signal);
    } catch (error) {
      signal.throwIfAborted();
      throw this.#lost(error);
    }
  }

  /** Opens a connection as the pool does. */
  #connect(): Promise<Socket> {
    const { protocol, host, hostname, port } = new URL(this.url);
    const options = { protocol, host, hostname: hostname.replace(/^\[|\]$/g, ""), port };
    return new Promise((resolve, reject) =>
      this.#access.connect(options, (...[error, socket]) => (error ? reject(error) : resolve(socket))),
    );
  }

  #lost(cause: unknown, Reason: typeof Unreachable = Unanswered): LedgerError {
    if (cause instanceof LedgerError) return cause;
    const { code = "" } = cause as { readonly code?: string };
    if (NO_ISSUER.test(code)) {
      const why = "its CA is unknown, or its tls.crt lacks an intermediate CA";
      return new Untrusted(`${this.url}: ${(cause as Error).message}; ${why}`, { cause });
    }
    if (BAD_CERTIFICATE.test(code)) return lost(this.url, cause, Untrusted);
    return this.#refused(cause, Reason) ?? this.#incomplete(lost(this.url, cause, Reason));
  }

  /** Says so if the user's own chain may be why the node ended the connection. */
  #incomplete(error: LedgerError): LedgerError {
    const { user } = this.#access;
    const own = user.host ?? user.identity.organisation;
    if (error instanceof Unanswered && user.certificate !== "" && ownCa(user, own) === undefined) {
      error.message += `; the user's certificate leads to no known CA of ${own}: its file may lack an intermediate CA`;
    }
    return error;
  }

  /**
   * Nodes end connections with a certificate that has expired, or whose CA was dropped, and do not say why. If it was
   * renewed, the new one is used.
   */
  #refused(cause: unknown, Reason: typeof Unreachable): LedgerError | undefined {
    const { user, pool } = this.#access;
    try {
      const now = withCertificateOfFiles(user);
      if (now.certificate !== user.certificate && endOf(now) > Date.now()) {
        this.#access = this.#accessOf(now);
        // What is under way may end.
        void pool.close();
        return new Reason(`${this.url}: the user's certificate was renewed`, { cause });
      }
    } catch {
      // The files may be replaced just now.
    }
    const end = endOf(user);
    if (end > Date.now()) return undefined;
    const { certificate = "", directory = "DIRECTORY" } = user.certificateFiles ?? {};
    const when = new Date(end).toISOString().slice(0, 16).replace("T", " ");
    const advice = `to renew it, run minidlt renew ${directory} --ca DIRECTORY_OF_THE_CA`;
    return new CertificateExpired(`the user's certificate ${certificate} expired at ${when} UTC; ${advice}`, { cause });
  }

  async close(): Promise<void> {
    await this.#access.pool.destroy();
  }

  /** An organisation's CA may vouch only for its own nodes. */
  #checkOwner(shown: PeerCertificate, user: User): Error | undefined {
    if (this.#known?.equals(shown.raw)) return undefined;
    const owner = [shown.subject.O].flat().join();
    const ca = caOf(chainOf(shown as DetailedPeerCertificate), owner, user);
    if (ca === undefined) return new Untrusted(`${this.url}: its certificate is not from the CA of ${visible(owner)}`);
    // What is meant for one organisation must never go to another that took over the address.
    if (this.#owner !== undefined && this.#owner !== owner) {
      return new Untrusted(`${this.url}: it was a node of ${this.#owner}, and is one of ${owner} now`);
    }
    this.#owner = owner;
    const isUsers = servedBy(owner, user) === user.identity.organisation && ownCa(user, owner) === ca;
    const isLater = [user.laterAuthorities, user.unassignedAuthorities].flat().includes(ca);
    if (isLater && !isUsers && !this.#proven.has(ca)) {
      this.#doubted.add(ca);
      // What waits for this connection may be private. The next attempt asks for the proof first.
      if (this.#isOwnerTold) return new Unreachable(`${this.url}: its certificate is from another CA than before`);
    }
    this.#known = shown.raw;
    return undefined;
  }
}

function ownCa(user: User, organisation: string): string | undefined {
  return caOf(certificatesIn(String(user.certificate)), organisation, user);
}

/** When the certificate of a user expires, in milliseconds since 1970. Without TLS, it needs none. */
function endOf({ certificate }: User): number {
  return certificate === "" ? Infinity : Date.parse(new X509Certificate(certificate).validTo);
}

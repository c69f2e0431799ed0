/** Connections through the proxy that `HTTPS_PROXY` names, in Node.js. The proxy sees only TLS. */

import { request as httpRequest } from "node:http";
import { BlockList, type Socket, isIP } from "node:net";

import { LedgerError, ProxyRefused, Unreachable } from "../errors.js";
import { CONNECT_TIMEOUT_MS } from "../platform.js";

const THIS_MACHINE = ["localhost", "127.0.0.0/8", "::1"];
/** For so long, a refused password is not sent again. Directories lock an account after a few failures in a row. */
const REFUSAL_MINUTES = 10;

/** What this process knows about one password. */
interface Login {
  /** The first connection, for whose result others wait. */
  trial?: Promise<unknown>;
  refusal?: { readonly message: string; readonly end: number };
}

const logins = new Map<string, Login>();

/** The way to one node through a proxy. */
export class Tunnel {
  readonly #node: URL;
  /** Without the user and the password, so that errors may name it. */
  readonly #proxy: string;
  readonly #authorisation: string | undefined;

  private constructor(node: URL, proxy: string) {
    this.#node = node;
    try {
      const { origin, href, username, password } = new URL(proxy.includes("://") ? proxy : `http://${proxy}`);
      // An @ behind the host means that a part of the password was taken for the host.
      if (!/^http:\/\/[^/]+\/$/.test(href)) throw new TypeError();
      this.#proxy = origin;
      const credentials = Buffer.from(decodeURIComponent(`${username}:${password}`));
      this.#authorisation = username || password ? `Basic ${credentials.toString("base64")}` : undefined;
    } catch {
      // Without the cause, which has the password.
      const form = "http://host:port or http://user:password@host:port, with %-escapes in the password";
      throw new LedgerError(`HTTPS_PROXY is not the address of a proxy: write ${form}`);
    }
  }

  /** Returns the tunnel to the node at this address, if the variables ask for one. */
  static to(url: string, variables: NodeJS.ProcessEnv = process.env): Tunnel | undefined {
    const node = new URL(url);
    const proxy = variables.https_proxy || variables.HTTPS_PROXY;
    if (!proxy || node.protocol !== "https:") return undefined;
    const exceptions = (variables.no_proxy || variables.NO_PROXY || "").toLowerCase().split(/[\s,]+/);
    return [...THIS_MACHINE, ...exceptions].some((exception) => covers(exception, node))
      ? undefined
      : new Tunnel(node, proxy);
  }

  /** Returns a connection with the node. Throws `Unreachable` if the proxy gives none. */
  async open(): Promise<Socket> {
    if (this.#authorisation === undefined) return this.#connect();
    const login = this.#login();
    if (login.trial) await login.trial;
    if (login.refusal) {
      throw new ProxyRefused(`${login.refusal.message}; the same are tried only every ${REFUSAL_MINUTES} minutes`);
    }
    const socket = this.#connect().catch((error: unknown) => {
      if (error instanceof ProxyRefused) {
        login.refusal = { message: error.message, end: performance.now() + REFUSAL_MINUTES * 60_000 };
      }
      throw error;
    });
    login.trial ??= socket.catch(() => undefined);
    return socket;
  }

  #login(): Login {
    const key = [this.#proxy, this.#authorisation].join(" ");
    const known = logins.get(key);
    const login = known && performance.now() < (known.refusal?.end ?? Infinity) ? known : {};
    logins.set(key, login);
    return login;
  }

  #connect(): Promise<Socket> {
    const target = `${this.#node.hostname}:${portOf(this.#node)}`;
    const headers = { host: target, ...(this.#authorisation && { "proxy-authorization": this.#authorisation }) };
    const request = httpRequest(this.#proxy, { method: "CONNECT", path: target, headers, agent: false });
    const timer = setTimeout(() => request.destroy(new Error("no answer came in time")), CONNECT_TIMEOUT_MS);
    return new Promise<Socket>((resolve, reject) => {
      const fail = (reason: string) => {
        const advice = "check HTTPS_PROXY, or name the node in NO_PROXY";
        reject(new Unreachable(`${this.#node.origin}: the proxy ${this.#proxy}: ${reason}; ${advice}`));
      };
      request.on("error", ({ message, code }: NodeJS.ErrnoException) => fail(message || String(code)));
      request.on("connect", ({ statusCode = 0 }, socket) => {
        if (statusCode >= 200 && statusCode < 300) return resolve(socket);
        socket.destroy();
        // Tinyproxy answers a wrong password with 401.
        if (statusCode !== 401 && statusCode !== 407) return fail(`it refuses with status ${statusCode}`);
        const reason = `it wants another user or password (${statusCode}); correct them in HTTPS_PROXY`;
        reject(new ProxyRefused(`the proxy ${this.#proxy}: ${reason}`));
      });
      request.end();
    }).finally(() => clearTimeout(timer));
  }
}

/** Whether an entry of `NO_PROXY` means this node: `*`, a domain, an address or a range, with a port or without. */
function covers(exception: string, node: URL): boolean {
  const isBareIpv6 = /^[^[]*:.*:/.test(exception);
  const [, name = "", port] = /^(?:\*\.)?(.*?)(?::(\d+))?$/.exec(isBareIpv6 ? `[${exception}]` : exception) ?? [];
  if (port !== undefined && port !== portOf(node)) return false;
  const [host, meant] = [plain(node.hostname), plain(name)];
  return meant === "*" || (isIP(host) ? isIn(host, meant) : `.${host}`.endsWith(`.${meant}`));
}

function plain(host: string): string {
  return host.replace(/^[[.]+|[\].]+$/g, "");
}

/** Whether an address is in a range, `ADDRESS/BITS`, or is this `ADDRESS`. */
function isIn(address: string, range: string): boolean {
  const [, first = "", given] = /^([^/]*)(?:\/(\d+))?$/.exec(range) ?? [];
  const familyOf = (one: string) => (isIP(one) === 4 ? "ipv4" : "ipv6");
  const all = isIP(first) === 4 ? 32 : 128;
  const bits = Number(given ?? all);
  // An address of IPv6 may stand for one of IPv4, but no range of IPv6 has those of IPv4.
  if (isIP(first) === 0 || isIP(first) > isIP(address) || bits > all) return false;
  const list = new BlockList();
  list.addSubnet(first, bits, familyOf(first));
  return list.check(address, familyOf(address));
}

function portOf(node: URL): string {
  return node.port || "443";
}

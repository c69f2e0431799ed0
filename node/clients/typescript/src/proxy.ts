/** Connections through the proxy that `HTTPS_PROXY` names, in Node.js. The proxy sees only TLS. */

import { request as plainRequest } from "node:http";
import { request as tlsRequest } from "node:https";
import type { Socket } from "node:net";

import { LedgerError, Unreachable } from "./errors.js";
import { CONNECT_TIMEOUT_MS } from "./platform.js";

const LOOPBACK = /^(127(\.\d+){3}|\[::1\]|\[::ffff:7f\w\w:\w+\]|(.+\.)?localhost\.?)$/;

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
      if (!/^https?:\/\/[^/]+\/$/.test(href)) throw new TypeError();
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
    if (!proxy || node.protocol !== "https:" || LOOPBACK.test(node.hostname)) return undefined;
    const exceptions = (variables.no_proxy || variables.NO_PROXY || "").toLowerCase().split(/[\s,]+/);
    return exceptions.some((exception) => covers(exception, node)) ? undefined : new Tunnel(node, proxy);
  }

  /** Returns a connection with the node. Throws `Unreachable` if the proxy gives none. */
  open(): Promise<Socket> {
    const target = `${this.#node.hostname}:${portOf(this.#node)}`;
    const headers = { host: target, ...(this.#authorisation && { "proxy-authorization": this.#authorisation }) };
    const { protocol, hostname } = new URL(this.#proxy);
    // Else the proxy's certificate would be checked against the name of the node. An address is no name.
    const servername = /^[\d.]+$|^\[/.test(hostname) ? "" : hostname;
    const options = { method: "CONNECT", path: target, headers, servername, agent: false };
    const request = (protocol === "https:" ? tlsRequest : plainRequest)(this.#proxy, options);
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
        fail(statusCode === 407 ? "it wants another user or password (407)" : `it refuses with status ${statusCode}`);
      });
      request.end();
    }).finally(() => clearTimeout(timer));
  }
}

/** Whether an entry of `NO_PROXY` means this node: `*`, or a host, a domain or an address, with a port or without. */
function covers(exception: string, node: URL): boolean {
  if (exception === "*") return true;
  const isBareIpv6 = /^[^[]*:.*:/.test(exception);
  const [, host = "", port] = /^(?:\*?\.)?(.*?)(?::(\d+))?$/.exec(isBareIpv6 ? `[${exception}]` : exception) ?? [];
  const isAddress = /^[\d.]+$/.test(node.hostname);
  const isHost = node.hostname === host || (host !== "" && !isAddress && node.hostname.endsWith(`.${host}`));
  return isHost && (port === undefined || port === portOf(node));
}

function portOf(node: URL): string {
  return node.port || "443";
}

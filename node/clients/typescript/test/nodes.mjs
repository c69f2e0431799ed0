// Small servers on this machine that answer as nodes do, or as they should not.

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";

import { decode, decodeSequence } from "cbor2";
import { Ledger, messageOf, secretKey } from "minidlt";
import { WebSocketServer } from "ws";

import { authorityOf, certificateOf } from "./certificates.mjs";

export const vectors = JSON.parse(
  readFileSync(new URL("../../../../protocol/tests/vectors.json", import.meta.url), "utf8"),
);
const network = Buffer.from(vectors["genesis bft, id"], "hex");
const MEMBERS = ["Org01", "Org02"];
const NO_TLS = { certificate: "", certificateKey: "", authorities: new Map() };
const servers = [];
const ledgers = [];

export const problem = (kind, status, members, headers) => ({
  body: { type: `urn:minidlt:problem:${kind}`, title: "No", status, ...members },
  status,
  headers,
});
export const pending = ({ ids: [id] }) => ({ body: { id, status: "pending" } });
export const committed = ({ ids: [id], path }) => ({ body: committedAs(id ?? path.split("/").at(-1)) });
export const committedAs = (id) => ({ id, status: "committed", height: 7, position: 0, result: { status: "ok" } });

/** With these options, a submission asks no node whether its record may be public. */
export const PUBLIC = { publicOnly: true };

/** What a node tells of itself, whatever it is asked. */
export const status = (members) => ({
  body: { network: { id: vectors["genesis bft, id"] }, height: 0, peers: [], ...members },
});

/**
 * Starts a node that answers each request as it is told. `undefined` breaks the connection.
 *
 * @param organisation whose node it is, as its certificate shows. Without it, there is no TLS
 */
export async function node(answer, organisation) {
  const asked = [];
  const respond = async (request, response) => {
    const chunks = [];
    for await (const chunk of request) chunks.push(chunk);
    const body = Buffer.concat(chunks);
    const question = { method: request.method, path: request.url, body: body.toString("hex"), at: performance.now() };
    question.ids = request.headers["content-type"]?.startsWith("application/cbor") ? idsIn(body) : [];
    asked.push(question);
    const given = await answer(question, asked.length);
    if (given === undefined) return request.socket.destroy();
    const bytes = Buffer.isBuffer(given.body) ? given.body : JSON.stringify(given.body);
    response.writeHead(given.status ?? 200, given.headers).end(bytes);
  };
  const server = organisation ? createTlsServer(tlsOf(organisation), respond) : createServer(respond);
  servers.push(server);
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  return { url: `${organisation ? "https" : "http"}://127.0.0.1:${server.address().port}`, asked, server };
}

/** How nodes of an organisation connect with members, whose certificates must be valid. */
export function tlsOf(organisation, options) {
  const { certificate, key } = certificateOf(organisation, "node", options);
  const ca = MEMBERS.map((member) => authorityOf(member));
  return { cert: readFileSync(certificate), key: readFileSync(key), ca, requestCert: true };
}

/** Sends frames to whoever connects: those of the first list to the first, and so on. After the last, it stays open. */
export function stream({ server }, ...lists) {
  const starts = [];
  new WebSocketServer({ server }).on("connection", (socket, request) => {
    starts.push(new URL(request.url, "http://localhost").searchParams.get("from"));
    for (const frame of lists.shift() ?? []) socket.send(JSON.stringify(frame));
    if (lists.length > 0) socket.close();
  });
  return starts;
}

export const block = (height, ids) => {
  return { height, hash: `hash ${height}`, previous: `hash ${height - 1}`, created: 0, content: [], ids };
};

export function open(nodes, options) {
  const identity = { name: "trader", organisation: "Org01" };
  const key = secretKey("secp256k1", new Uint8Array(32).fill(0x0b));
  const genesis = vectors["genesis bft, as JSON"];
  const tls = nodes.some(({ url }) => url.startsWith("https:")) ? certified(certificateOf("Org01", "trader")) : NO_TLS;
  const ledger = new Ledger({ identity, key, genesis, nodes: nodes.map(({ url }) => url), ...tls }, options);
  ledgers.push(ledger);
  return ledger;
}

/** What a user has whose certificate is in these files. */
export function certified(files) {
  return {
    certificate: readFileSync(files.certificate, "utf8"),
    certificateKey: readFileSync(files.key),
    certificateFiles: { directory: "users/trader", ...files },
    authorities: new Map(MEMBERS.map((member) => [member, [authorityOf(member)]])),
  };
}

export async function closeAll() {
  await Promise.all(ledgers.map((ledger) => ledger.close()));
  for (const server of servers) {
    server.closeAllConnections();
    server.close();
  }
}

function idsIn(sequence) {
  return [...decodeSequence(sequence)].map((item) => {
    // A private record comes with its content.
    const { body } = item.transaction ? decode(item.transaction) : item;
    return createHash("sha256").update(messageOf(network, body)).digest("hex");
  });
}

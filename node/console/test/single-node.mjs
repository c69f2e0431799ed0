// A network of one node for the tests of signing in, which set the node up themselves. TEST_PROGRAM names minidlt, and
// the ten ports from TEST_BASE_PORT on are theirs.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";

import { Ledger } from "minidlt";

import { ask } from "./requests.mjs";

export const { TEST_PROGRAM: program, TEST_BASE_PORT } = process.env;
if (!program || !TEST_BASE_PORT) throw new Error("TEST_PROGRAM must name minidlt, and TEST_BASE_PORT ten free ports");

export const port = (offset) => Number(TEST_BASE_PORT) + offset;
/** Where people sign in, and where certificates count. */
export const [SIGN_IN, API] = [`http://localhost:${port(3)}`, `https://127.0.0.1:${port(0)}`];

export const place = mkdtempSync(join(tmpdir(), "minidlt-sign-in-"));
const network = join(place, "network");
export const [ADMIN, TRADER] = ["admin", "trader"].map((name) => join(network, "users", name));
// For people.mjs.
process.env.TEST_USER = TRADER;

/** Runs a command, and returns what it printed. */
export async function minidlt(...words) {
  return (await promisify(execFile)(program, words)).stdout;
}

/** Waits for what no event tells. */
export async function until(what, isSo, seconds = 60) {
  for (const end = Date.now() + 1000 * seconds; !(await isSo().catch(() => false)); await pause(50)) {
    if (Date.now() > end) throw new Error(`waited in vain until ${what}`);
  }
}

let node;
/** The end of the node's log. */
export let log = "";

/** Makes the network, with the record type `delivery`. `provider` are its settings, with the `secret` itself. */
export async function createNetwork(provider, flags = []) {
  await minidlt("init", "--nodes", "1", "--dir", network, "--base-port", TEST_BASE_PORT, ...flags);
  const { secret = "", ...settings } = provider ?? {};
  const secret_file = join(place, "secret");
  await writeFile(secret_file, secret, { mode: 0o600 });
  await configure(provider && { provider: { ...settings, secret_file } });
  await start();
  const schema = { type: "object", properties: { number: { type: "string" } }, required: ["number"] };
  await change({ set_record_type: { name: "delivery", schema, keyed: { key: ["number"] } } });
}

/** Sets how people sign in, from the node's next start on. */
export async function configure(settings) {
  const file = join(network, "node0/config.yaml");
  const others = (await readFile(file, "utf8")).replace(/^sign_in:.*\n/m, "");
  await writeFile(file, `${others}sign_in: ${JSON.stringify({ address: `127.0.0.1:${port(3)}`, ...settings })}\n`);
}

async function start() {
  node = spawn(program, ["start", join(network, "node0")], { stdio: ["ignore", "ignore", "pipe"] });
  log = "";
  node.stderr.on("data", (more) => (log = (log + more).slice(-4000)));
  const isReady = async () => (await ask(`http://127.0.0.1:${port(2)}/readyz`)).status === 200;
  await until("the node is ready", isReady).catch((cause) => Promise.reject(new Error(log, { cause })));
}

export async function stop() {
  if (node?.kill()) await once(node, "exit");
}

export async function restart() {
  await stop();
  await start();
}

export async function removeNetwork() {
  await stop();
  await rm(place, { recursive: true });
}

/** Works with the ledger as the admin, by certificate. */
export async function asAdmin(work) {
  const ledger = await Ledger.open(ADMIN);
  return work(ledger).finally(() => ledger.close());
}

/** When this returns, the node shows the change. */
export function change(change) {
  return asAdmin(async (ledger) => (await (await ledger.send({ change })).committed()).receipt());
}

export async function setUserStatus(name, standing) {
  const user = `${name}@Org01`;
  const { revision = 0 } = (await asAdmin((ledger) => ledger.entries("users"))).find((one) => one.name === name);
  await change({ change_user: { user, revision, standing } });
}

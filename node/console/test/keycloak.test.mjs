// The same with Keycloak, whose unpacked distribution TEST_KEYCLOAK names.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { cp, mkdir, writeFile } from "node:fs/promises";
import { join as joinPath } from "node:path";
import { test } from "node:test";

import { launch, openByLink, skip } from "./browser.mjs";
import { button, confirm, deliver, device, heading, invite, closeDevices } from "./devices.mjs";
import { ADMIN, SIGN_IN, removeNetwork, createNetwork, place, port, until } from "./single-node.mjs";
import { ask } from "./requests.mjs";

const issuer = `http://127.0.0.1:${port(5)}/realms/company`;
const [secret, password, robot] = [randomUUID(), randomUUID(), randomUUID()];

const forLedger = {
  name: "ledger",
  protocol: "openid-connect",
  protocolMapper: "oidc-audience-mapper",
  config: { "included.custom.audience": "ledger", "access.token.claim": "true" },
};
const realm = {
  realm: "company",
  enabled: true,
  clients: [
    {
      clientId: "console",
      secret,
      redirectUris: [`${SIGN_IN}/v1/sign-in/callback`],
      attributes: { "pkce.code.challenge.method": "S256" },
    },
    { clientId: "robot", secret, serviceAccountsEnabled: true, protocolMappers: [forLedger] },
  ],
  users: [
    { id: robot, username: "service-account-robot", enabled: true, serviceAccountClientId: "robot" },
    {
      username: "clerk",
      enabled: true,
      email: "clerk@company.example",
      firstName: "A",
      lastName: "Clerk",
      credentials: [{ type: "password", value: password }],
    },
  ],
};

/** Starts a copy, since it writes into its own directory. Returns what stops it. */
async function startKeycloak() {
  const home = joinPath(place, "keycloak");
  await cp(process.env.TEST_KEYCLOAK, home, { recursive: true });
  await mkdir(joinPath(home, "data/import"), { recursive: true });
  await writeFile(joinPath(home, "data/import/company-realm.json"), JSON.stringify(realm));
  const words = ["start-dev", "--import-realm", "--http-host=127.0.0.1", `--http-port=${port(5)}`, "--log-level=warn"];
  // It starts in half the time without the optimising compiler.
  const env = { ...process.env, JAVA_OPTS_APPEND: "-XX:TieredStopAtLevel=1" };
  const keycloak = spawn(joinPath(home, "bin/kc.sh"), words, { env, stdio: ["ignore", "inherit", "inherit"] });
  return async () => keycloak.kill() && (await once(keycloak, "exit"));
}

test("a person comes in by Keycloak, and a program by its token", { skip }, async (t) => {
  const [stop, browser] = await Promise.all([startKeycloak(), launch()]);
  t.after(() => Promise.all([stop(), browser.close()]).finally(removeNetwork));
  await until("Keycloak answers", async () => (await ask(issuer)).status === 200, 300);
  await createNetwork({ issuer, client: "console", secret, audience: "ledger", users: { [robot]: "trader" } });

  const admin = await openByLink(browser, ADMIN);
  const page = await device(browser, await invite(admin, "clerk"));
  const signIn = async () => {
    await button(page, "Use your company’s account").click();
    await page.getByLabel("Username").fill("clerk");
    await page.getByLabel("Password", { exact: true }).fill(password);
    await button(page, "Sign In").click();
  };
  await signIn();
  await button(page, "Accept the invitation").click();
  await admin.getByText("signs in as clerk@company.example").waitFor();
  await confirm(admin, page, "clerk");
  await deliver(page, "clerk");
  // Keycloak's session ends, too, so it asks for the password again.
  await button(page, "Sign out").click();
  await heading(page, "You are logged out").waitFor();
  await page.goto(SIGN_IN);
  await signIn();
  await deliver(page, "clerk");
  await closeDevices();

  const body = new URLSearchParams({ grant_type: "client_credentials", client_id: "robot", client_secret: secret });
  const given = await (await fetch(`${issuer}/protocol/openid-connect/token`, { method: "POST", body })).json();
  const { json } = await ask(`${SIGN_IN}/v1/me`, { headers: { authorization: `Bearer ${given.access_token}` } });
  assert.deepEqual(json.identity, { name: "trader", organisation: "Org01" });
});

// People get in by their company's provider, and programs by its tokens.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { after, afterEach, before, describe, test } from "node:test";

import { Draft, Ledger, parseKey, readUser } from "minidlt";

import { launch, openByLink, skip } from "./browser.mjs";
import {
  assertNoErrors,
  button,
  confirm,
  deliver,
  device,
  goTo,
  heading,
  invite,
  isIn,
  closeDevices,
  signDialog,
  storedKeys,
  wipe,
} from "./devices.mjs";
import {
  ADMIN,
  API,
  SIGN_IN,
  TRADER,
  change,
  removeNetwork,
  createNetwork,
  log,
  restart,
  setUserStatus,
  until,
} from "./single-node.mjs";
import { look } from "./people.mjs";
import { Company, PUBLISHED_ISSUER, SETTINGS, newKey, tokenOf, wayBack } from "./provider.mjs";
import { ask } from "./requests.mjs";

const HEADER = "minidlt-confirmation";
const BY_PROVIDER = "Use your company’s account";

const bearing = (token, more) => ({ authorization: `Bearer ${token}`, ...more });
const me = (token) => ask(`${SIGN_IN}/v1/me`, { headers: bearing(token) });
const signingKey = () => parseKey(generateKeyPairSync("ed25519").privateKey.export({ format: "pem", type: "pkcs8" }));
const now = () => Math.floor(Date.now() / 1000);
const claimsOf = (sub) => ({ iss: SETTINGS.issuer, aud: SETTINGS.audience, sub, iat: now(), exp: now() + 600 });

/** The header by which a key confirms a request of the admin. */
async function confirmation(key, request) {
  const { network, challenge } = (await ask(`${SIGN_IN}/v1/sign-in`)).json;
  const text = `admin@Org01\n${challenge}\n${request}`;
  const between = Buffer.from(network + text.length.toString(16).padStart(16, "0"), "hex");
  const signature = await key.sign(Buffer.concat([Buffer.from("minidlt/request/v1\0"), between, Buffer.from(text)]));
  return { [HEADER]: `${challenge}.${Buffer.from(signature).toString("base64url")}` };
}

/** Comes back from the provider, and returns the cookies that the node sets. */
async function cookieBy({ url, cookie }) {
  const { headers } = await ask(url, { headers: { cookie } });
  return (headers["set-cookie"] ?? []).map((set) => set.split(";")[0]).join("; ");
}

/** The same, and returns who has signed in by that. */
async function comeBack(way) {
  return (await ask(`${SIGN_IN}/v1/sign-in`, { headers: { cookie: await cookieBy(way) } })).json.session?.user.name;
}

describe("the company's provider", { skip }, () => {
  const company = new Company();
  let browser, admin;
  before(async () => {
    await company.start();
    [browser] = await Promise.all([launch(), createNetwork(SETTINGS)]);
    admin = await openByLink(browser, ADMIN, "users");
  });
  afterEach(async () => {
    company.forge = company.intercept = undefined;
    await closeDevices();
  });
  after(async () => {
    company.stop();
    await Promise.all([browser.close(), removeNetwork()]);
    assertNoErrors(admin);
  });

  async function signIn(page, account) {
    await button(page, BY_PROVIDER).click();
    await page.getByLabel("Account").fill(account);
    await button(page, "Continue").click();
  }

  /** Confirms the sign-out at the provider, and opens the console again. */
  async function leaveProvider(page) {
    await button(page, "Leave").click();
    await heading(page, "Goodbye").waitFor();
    await page.goto(SIGN_IN);
  }

  /** Makers of tokens that are wrong in one way each. */
  const badTokens = () => ({
    "not valid yet": (claims) => tokenOf({ ...claims, nbf: now() + 300 }, company.key),
    expired: (claims) => tokenOf({ ...claims, iat: now() - 7200, exp: now() - 3600 }, company.key),
    "for another audience": (claims) => tokenOf({ ...claims, aud: "payroll" }, company.key),
    "of another issuer": (claims) => tokenOf({ ...claims, iss: `${SETTINGS.issuer}/other` }, company.key),
    unsigned: (claims) => tokenOf(claims, { kid: company.key.kid }),
    "signed by another key": (claims) => tokenOf(claims, { ...newKey(), kid: company.key.kid }),
  });

  test("an invited person comes in by it, and a passkey unlocks the key, also a new one", async () => {
    const page = await device(browser, await invite(admin, "clerk"));
    await signIn(page, "4711");
    await button(page, "Accept the invitation").click();
    await admin.getByText("signs in as 4711@company.example").waitFor();
    await confirm(admin, page, "clerk");
    await deliver(page, "clerk");

    await goTo(page, "key");
    await button(page, "Create a new key").click();
    await signDialog(page);
    await page.getByText("The new key is active.").waitFor();
    assert.deepEqual(await storedKeys(page), []);

    await wipe(page);
    await page.goto(`${SIGN_IN}/#/policies`);
    await button(page, BY_PROVIDER).waitFor();
    await look(page, "sign-in-provider");
    page.touches = 0;
    await signIn(page, "4711");
    await heading(page, "Policies").waitFor();
    await deliver(page, "clerk");
    assert.deepEqual([page.touches, await storedKeys(page)], [1, []]);

    // Nobody else carries that passkey over to a key.
    const { logins } = await page.evaluate(async () => (await fetch("/v1/logins")).json());
    const [{ key }, { passkey }] = [await readUser(ADMIN), logins.find((login) => login.passkey)];
    const headers = { cookie: await cookieBy(await wayBack("boss")), ...(await confirmation(key, "POST /v1/logins")) };
    const { public_key } = (await ask(`${API}/v1/me`, { as: ADMIN })).json.user;
    const body = { public_key, sealed_key: "any", sealed_by: passkey, device: "any" };
    assert.match((await ask(`${SIGN_IN}/v1/logins`, { body, headers })).json.detail, /^sealed_by: name one/);
  });

  test("without a passkey the key is kept unreadable, and signing out can leave neither key nor session", async () => {
    const page = await device(browser, await invite(admin, "packer"), { isUserVerified: false });
    await page.addInitScript(() => {
      navigator.storage.persist = async () => {
        globalThis.wasAskedToPersist = true;
        return false;
      };
    });
    await signIn(page, "4712");
    await button(page, "Accept the invitation").click();
    await heading(page, "Almost there").waitFor();
    assert.ok(await page.evaluate(() => globalThis.wasAskedToPersist));
    await confirm(admin, page, "packer");
    await page.reload();
    await deliver(page, "packer");
    assert.deepEqual(await storedKeys(page), ["unreadable"]);
    await goTo(page, "key");
    await page.getByText("This browser may delete the key").waitFor();

    await button(page, "Sign out").click();
    await button(page, "Cancel").click();
    await button(page, "Sign out").click();
    await page.getByRole("dialog").waitFor();
    await look(page, "sign-out");
    await button(page, "Remove it and sign out").click();
    await leaveProvider(page);
    assert.deepEqual(await storedKeys(page), []);
    await button(page, BY_PROVIDER).click();
    await page.getByLabel("Account").waitFor();
  });

  test("whom the node does not know, or has suspended, is told so", async () => {
    const page = await device(browser, SIGN_IN);
    await signIn(page, "nobody");
    await page
      .getByRole("status")
      .getByText(/subject "nobody".*invit/)
      .waitFor();
    await look(page, "unknown");
    // The log has at most one such line a second.
    const stray = tokenOf(claimsOf("stray"), company.key);
    await until("the subject is shown and logged", async () =>
      [(await me(stray)).json.detail, log].every((text) => text.includes('subject "stray"')),
    );
    await button(page, "Sign out").click();
    await leaveProvider(page);
    await signIn(page, "robot");
    await isIn(page, "trader");
    const token = await company.accessToken();
    assert.equal((await me(token)).json.identity.name, "trader");
    await setUserStatus("trader", "suspended");
    assert.equal((await me(token)).status, 403);
    await page
      .getByRole("status")
      .getByText(/suspended/)
      .waitFor();
    await setUserStatus("trader", "active");
  });

  test("whoever captures it reads, and changes nothing", async () => {
    const token = tokenOf(claimsOf("boss"), company.key);
    assert.equal((await me(token)).json.identity.name, "admin");
    await change({ set_record_type: { name: "order", schema: true, policy: { majority: "admin" } } });
    const trader = await Ledger.open(TRADER);
    const { id } = await trader.propose({ record: { type: "order", contents: [1] } }).finally(() => trader.close());
    const key = signingKey();
    const byCookie = { cookie: await cookieBy(await wayBack("boss")) };
    for (const [method, path, body] of [
      ["POST", "/v1/sign-in-links", {}],
      ["POST", "/v1/logins", { public_key: key.publicKey, device: "the captor's" }],
      ["POST", "/v1/logins/any/remove"],
      ["POST", "/v1/invitations", { user: "captor", roles: ["admin"] }],
      ["POST", "/v1/invitations/clerk/withdraw"],
      ["PUT", "/v1/users/admin@Org01/display-name", { display_name: "Captor" }],
      ["POST", `/v1/proposals/${id}/withdraw`],
    ]) {
      for (const more of [{}, await confirmation(key, `${method} ${path}`)]) {
        const { kind } = await ask(SIGN_IN + path, { method, body, headers: { ...byCookie, ...more } });
        assert.equal(kind, "confirmation-required", path);
      }
    }
    const owner = await readUser(ADMIN);
    const headers = bearing(token, await confirmation(owner.key, "POST /v1/sign-in-links"));
    assert.equal((await ask(`${SIGN_IN}/v1/sign-in-links`, { body: {}, headers })).status, 200);
    const change_user = { user: "admin@Org01", revision: 0, public_key: key.publicKey };
    const draft = await Draft.sign({ ...owner, key }, { change: { change_user } });
    const { body, signature } = JSON.parse(draft.text);
    const forged = await ask(`${SIGN_IN}/v1/transactions`, { body: { body, signature }, headers: bearing(token) });
    assert.equal(forged.kind, "bad-signature");
    assert.equal((await ask(`${SIGN_IN}/v1/admin/stop`, { method: "POST", headers: bearing(token) })).status, 403);

    // With the key, the console can.
    await goTo(admin, `inbox/${id}`);
    await button(admin, "Withdraw").click();
    await button(admin.getByRole("dialog"), "Sign").click();
    await admin.getByRole("article").getByText("withdrawn", { exact: true }).waitFor();
  });

  test("nobody gets a login for a key that is somebody else's", async () => {
    const [{ key: own }, next] = [await readUser(ADMIN), signingKey()];
    const cookie = await cookieBy(await wayBack("boss"));
    const add = async (...keys) => {
      const all = await Promise.all(keys.map((key) => confirmation(key, "POST /v1/logins")));
      const headers = { cookie, [HEADER]: all.map((one) => one[HEADER]).join() };
      return (await ask(`${SIGN_IN}/v1/logins`, { body: { public_key: next.publicKey, device: "any" }, headers }))
        .status;
    };
    assert.deepEqual(
      [await add(own), await add(own, own), await add(next, next), await add(own, next)],
      [403, 403, 403, 204],
    );
  });

  test("bad tokens are refused, of programs and of people", async () => {
    company.forge = (claims) => tokenOf(claims, company.key);
    assert.equal(await comeBack(await wayBack("robot")), "trader");
    assert.equal((await me(company.forge(claimsOf("robot")))).status, 200);
    company.forge = (claims) => tokenOf({ ...claims, address: "here", amr: "pwd", jti: 7 }, company.key);
    assert.equal(await comeBack(await wayBack("robot")), "trader", "claims that the node does not use");
    await until("the cause of a refusal is logged", async () => {
      await me(badTokens().unsigned(claimsOf("robot")));
      return log.includes("refused a token that has the algorithm none");
    });
    for (const [fault, forge] of Object.entries(badTokens())) {
      company.forge = forge;
      assert.equal((await me(forge(claimsOf("robot")))).status, 401, fault);
      assert.equal(await comeBack(await wayBack("robot")), undefined, fault);
    }
    company.forge = (claims) => tokenOf({ ...claims, nonce: "of another sign-in" }, company.key);
    const page = await device(browser, SIGN_IN);
    await signIn(page, "robot");
    await page.getByText(/again/).first().waitFor();
    await look(page, "refused-token");
  });

  test("further audiences need azp, and other issuers count for access tokens only", async () => {
    const userWith = async (more) => {
      company.forge = (claims) => tokenOf({ ...claims, ...more }, company.key);
      return comeBack(await wayBack("robot"));
    };
    const aud = [SETTINGS.client, "project"];
    assert.equal(await userWith({ aud, azp: SETTINGS.client }), "trader");
    for (const more of [{ aud }, { aud, azp: "project" }, { aud: ["a", "b"], azp: SETTINGS.client }]) {
      assert.equal(await userWith(more), undefined);
    }
    for (const iss of [SETTINGS.access_token_issuer, PUBLISHED_ISSUER]) {
      assert.equal((await me(tokenOf({ ...claimsOf("robot"), iss }, company.key))).status, 200, iss);
      assert.equal(await userWith({ iss }), undefined, iss);
    }
  });

  test("the ID token in the address for signing out is bounded, and is no bearer token", async () => {
    const hintWith = async (more) => {
      company.forge = (claims) => tokenOf({ ...claims, ...more }, company.key);
      const { json } = await ask(`${SIGN_IN}/v1/sign-in`, {
        headers: { cookie: await cookieBy(await wayBack("robot")) },
      });
      return new URL(json.sign_out_url).searchParams.get("id_token_hint");
    };
    const { status, json } = await me(
      await hintWith({ aud: [SETTINGS.client, SETTINGS.audience], azp: SETTINGS.client }),
    );
    assert.deepEqual([status, /ID token of a session/.test(json.detail)], [401, true]);
    assert.equal(await hintWith({ groups: "a".repeat(40_000) }), null);
  });

  test("its reason for a refusal is passed on", async () => {
    const { url, cookie } = await wayBack("robot");
    const back = (query, cookie) => ask(url.replace(/code=[^&]+/, query), { headers: { cookie, accept: "text/html" } });
    const denied = `error=access_denied&error_description=${encodeURIComponent("<b>not\nassigned")}`;
    assert.match((await back(denied, cookie)).text, /access_denied: &lt;b>not assigned/);
    assert.doesNotMatch((await back(denied, "")).text, /assigned/);
    await until("the reason is logged", async () => {
      await back("code=wrong", cookie);
      return log.includes("invalid_grant: grant request is invalid");
    });
  });

  test("a code or a state counts once, and only in the browser that asked for it", async () => {
    const [used, other, foreign] = [await wayBack("robot"), await wayBack("robot"), await wayBack("robot")];
    assert.equal(await comeBack(used), "trader");
    assert.equal(await comeBack(used), undefined);
    const replayed = new URL(other.url);
    replayed.searchParams.set("code", new URL(used.url).searchParams.get("code"));
    assert.equal(await comeBack({ ...other, url: replayed.href }), undefined);
    assert.equal(await comeBack({ ...foreign, cookie: "" }), undefined);
  });

  test("a key that was rotated out counts no more", async () => {
    const [before, old] = [await company.accessToken(), company.key];
    assert.equal((await me(before)).status, 200);
    company.rotate();
    const after = await company.accessToken();
    await until("the node has the new key", async () => (await me(after)).status === 200);
    assert.equal((await me(before)).status, 401);
    company.forge = (claims) => tokenOf(claims, old);
    assert.equal(await comeBack(await wayBack("robot")), undefined);
  });

  test("while it is slow or down, people are told, and certificates go on working", async () => {
    const works = async () => assert.equal((await ask(`${API}/v1/me`, { as: ADMIN })).status, 200);
    const way = await wayBack("robot");
    const asked = new Promise((resolve) => (company.intercept = resolve));
    let isOver = false;
    const waiting = comeBack(way).finally(() => (isOver = true));
    await asked;
    const [{ status }] = await Promise.all([ask(`${SIGN_IN}/v1/sign-in`), works()]);
    assert.deepEqual([status, isOver], [200, false]);
    assert.equal(await waiting, undefined);

    company.intercept = (request) => request.destroy();
    await restart();
    await works();
    const page = await device(browser, SIGN_IN);
    await button(page, BY_PROVIDER).click();
    await page
      .getByText(/provider/)
      .first()
      .waitFor();
    await look(page, "provider-down");
    company.intercept = undefined;
    await until("it is asked again", async () => (await comeBack(await wayBack("robot"))) === "trader");
  });
});

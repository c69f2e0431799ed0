// People get in without a certificate and without a provider: by invitations, passkeys and links.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { dirname } from "node:path";
import { after, afterEach, before, describe, test } from "node:test";

import { reportAim } from "./aim.mjs";
import { faultsOf, launch, open, openBeside, openByLink, shut, skip } from "./browser.mjs";
import {
  assertDelivered,
  assertNoErrors,
  button,
  confirm,
  deliver,
  device,
  goTo,
  heading,
  invite,
  isIn,
  join,
  persistentDevice,
  linkOn,
  prepareDelivery,
  closeDevices,
  restartBrowser,
  signDialog,
  storedKeys,
  wipe,
} from "./devices.mjs";
import {
  ADMIN,
  API,
  SIGN_IN,
  TRADER,
  configure,
  removeNetwork,
  createNetwork,
  minidlt,
  port,
  restart,
  setUserStatus,
} from "./single-node.mjs";

import { look } from "./people.mjs";
import { ask, linkFor } from "./requests.mjs";

const MARKUP = "<b>Clerk</b>";
const BY_PASSKEY = "Sign in with a passkey";
const FOR_ANOTHER = "Create a link for another device";

const cookieOf = async (page) =>
  (await page.context().cookies()).map(({ name, value }) => `${name}=${value}`).join("; ");

describe("signing in", { skip }, () => {
  let browser, admin;
  before(async () => {
    // The users of the genesis get keys that a browser cannot hold.
    [browser] = await Promise.all([launch(), createNetwork(undefined, ["--keys", "secp256k1"])]);
    admin = await openByLink(browser, ADMIN, "users");
  });
  afterEach(closeDevices);
  after(async () => {
    await Promise.all([browser.close(), removeNetwork()]);
    assertNoErrors(admin);
  });

  async function newcomer(name, options) {
    const page = await device(browser, await invite(admin, name), options);
    await join(admin, page, name);
    return page;
  }

  async function signOutAndIn(page, name, answer) {
    await button(page, "Sign out").click();
    if (answer) await button(page, answer).click();
    await button(page, BY_PASSKEY).click();
    await isIn(page, name);
  }

  test("an invited clerk commits a record within a minute and ten clicks, and needs only the passkey later", async (t) => {
    const link = await invite(admin, "clerk", MARKUP);
    const began = Date.now();
    const page = await device(browser, link);
    await page.getByText(`admin@Org01 invites you to work on the ledger as clerk@Org01 (${MARKUP})`).waitFor();
    assert.equal(page.url(), `${SIGN_IN}/#/`);
    await page.evaluate(() => {
      globalThis.clicks = 0;
      addEventListener("pointerdown", () => globalThis.clicks++, true);
      // Playwright chooses from a list without the two clicks that it takes.
      addEventListener("change", ({ target }) => target.matches("select") && (globalThis.clicks += 2), true);
    });
    await look(page, "invitation");
    await button(page, "Accept the invitation").click();
    await heading(page, "Almost there").waitFor();
    await look(page, "waiting");
    await goTo(admin, "home");
    await admin.getByRole("link", { name: "1 person is waiting for your confirmation" }).click();
    await button(admin, "Confirm clerk").waitFor();
    await look(admin, "invitations");
    await confirm(admin, page, "clerk");
    await deliver(page, "clerk");
    const [clicks, seconds] = [await page.evaluate(() => globalThis.clicks), (Date.now() - began) / 1000];
    t.diagnostic(`${clicks} clicks, ${page.touches} touch`);
    reportAim(t, "from the invitation to the first record, s", { figure: seconds, most: 60 });
    assert.ok(clicks < 10);
    assert.deepEqual([page.touches, await storedKeys(page)], [1, []]);
    await admin.getByRole("link", { name: `${MARKUP} (clerk@Org01)` }).waitFor();

    // After a reload, the first signature takes a touch. One that is refused signs nothing, and can be repeated.
    await page.reload();
    const number = await prepareDelivery(page);
    await page.evaluate(() => {
      navigator.credentials.get = () => {
        delete navigator.credentials.get;
        return Promise.reject(new DOMException("cancelled", "NotAllowedError"));
      };
    });
    await page.getByRole("dialog").getByRole("button", { name: /^Sign/ }).click();
    await page.getByRole("alert").getByText("No passkey was used").waitFor();
    await signDialog(page);
    await assertDelivered(number, "clerk");

    await wipe(page);
    await button(page, BY_PASSKEY).waitFor();
    // As 1Password does, the passkey now gives its secret as a plain array.
    await page.evaluate(() => {
      const { getClientExtensionResults } = PublicKeyCredential.prototype;
      PublicKeyCredential.prototype.getClientExtensionResults = function () {
        const { first } = getClientExtensionResults.call(this).prf.results;
        return { prf: { results: { first: [...new Uint8Array(first)] } } };
      };
    });
    await look(page, "sign-in");
    page.touches = 0;
    await button(page, BY_PASSKEY).click();
    await deliver(page, "clerk");
    assert.deepEqual([page.touches, await storedKeys(page)], [1, []]);

    await page.goto(link);
    await button(page, "Continue as clerk@Org01").waitFor();
    assert.equal(
      (await ask(`${SIGN_IN}/v1/sign-in/invitation`, { body: { token: link.split("/").at(-1) } })).kind,
      "sign-in-refused",
    );
  });

  test("without PRF the key stays unreadable, signs after a restart, and is replaced for a second device", async () => {
    const first = await persistentDevice(await invite(admin, "packer"));
    await join(admin, first, "packer");
    assert.deepEqual(await storedKeys(first), ["unreadable"]);
    const page = await restartBrowser(first);
    await button(page, BY_PASSKEY).click();
    await deliver(page, "packer");

    await goTo(page, "key");
    await page.getByText("creating a link also creates a new key").waitFor();
    await button(page, FOR_ANOTHER).click();
    await signDialog(page);
    await deliver(await device(browser, await linkOn(page)), "packer");
    await signOutAndIn(page, "packer", "Keep it and sign out");
    await deliver(page, "packer");
    assert.deepEqual([await storedKeys(page), faultsOf(page)], [["unreadable"], []]);
  });

  test("a second device gets the key by a link, and a new key shuts out all but one", async () => {
    const page = await newcomer("driver");
    await goTo(page, "key");
    await button(page, FOR_ANOTHER).click();
    const link = await linkOn(page);
    const second = await device(browser, link);
    await button(second, "Create a passkey").waitFor();
    assert.deepEqual([second.url(), await storedKeys(second)], [`${SIGN_IN}/#/`, ["unreadable"]]);
    await look(second, "offer");
    await button(second, "Create a passkey").click();
    await second.getByText("This device now has a passkey.").waitFor();
    assert.deepEqual(await storedKeys(second), []);

    const third = await device(browser, link);
    await third.getByRole("status").getByText(/link/).waitFor();
    await button(third, BY_PASSKEY).waitFor();

    await goTo(second, "key");
    await second.getByRole("row").nth(2).waitFor();
    await button(second, FOR_ANOTHER).click();
    await linkOn(second);
    await look(second, "devices");
    await button(second, "Create a new key").click();
    await signDialog(second);
    await second.getByText("The new key is active.").waitFor();
    await heading(page, "Sign in").waitFor();
    assert.deepEqual(await storedKeys(second), []);
    await wipe(second);
    await button(second, BY_PASSKEY).click();
    await deliver(second, "driver");

    // To remove a passkey ends its session, and all others of the person.
    await goTo(second, "key");
    await button(second, FOR_ANOTHER).click();
    await third.goto(await linkOn(second));
    await isIn(third, "driver");
    await second.getByRole("button", { name: /^Remove/ }).click();
    await second.getByRole("dialog").getByText("your last way to sign in").waitFor();
    await button(second, "Remove").click();
    await Promise.all([second, third].map((page) => heading(page, "Sign in").waitFor()));
  });

  test("a new invitation takes the place of a lost device", async () => {
    const lost = await newcomer("buyer");
    await goTo(admin, "users/buyer@Org01");
    await button(admin, "Invite again").click();
    const link = await linkOn(admin);
    await look(admin, "lost-device");
    const page = await device(browser, link);
    await join(admin, page, "buyer");
    await deliver(page, "buyer");
    const refused = lost.waitForResponse(`${SIGN_IN}/v1/sign-in/passkey`);
    await button(lost, BY_PASSKEY).click();
    await refused;
    assert.notEqual((await ask(`${SIGN_IN}/v1/me`, { headers: { cookie: await cookieOf(lost) } })).status, 200);
  });

  test("neither somebody's link nor an invitation takes anything from who is in", async () => {
    const page = await newcomer("cashier");
    await page.goto(await linkFor(TRADER));
    await button(page, "Continue as cashier@Org01").click();
    await isIn(page, "cashier");

    await goTo(admin, "users/cashier@Org01");
    await button(admin, "Invite again").click();
    await page.goto(await linkOn(admin));
    await button(page, "Accept the invitation").click();
    await heading(page, "Almost there").waitFor();
    await button(admin, "Withdraw the invitation of cashier").click();
    // The first one alone unlocks the key that is still in force.
    assert.equal((await page.authenticator("getCredentials")).credentials.length, 2);
  });

  test("who came by a link alone leaves no key behind, in no tab", async () => {
    const page = await newcomer("visitor");
    await goTo(page, "key");
    await button(page, FOR_ANOTHER).click();
    const borrowed = await device(browser, await linkOn(page));
    await isIn(borrowed, "visitor");
    await borrowed.reload();
    await button(borrowed, "Sign out").click();
    await heading(borrowed, "Sign in").waitFor();
    assert.deepEqual(await storedKeys(borrowed), []);

    // A key that the browser cannot hold is in the storage of its tab.
    await borrowed.goto(await linkFor(TRADER));
    await isIn(borrowed, "trader");
    const other = await openBeside(borrowed);
    await button(other, "Sign out").click();
    await borrowed.waitForFunction(() => sessionStorage.getItem("minidlt-key") === null);
    // Chromium may never finish closing a window that is in the middle of a reload.
    for (const tab of [other, borrowed]) await heading(tab, "Sign in").waitFor();
  });

  test("an invitation that is withdrawn lets nobody in", async () => {
    const page = await device(browser, await invite(admin, "stranger"));
    await button(page, "Accept the invitation").click();
    await heading(page, "Almost there").waitFor();
    assert.equal((await ask(`${SIGN_IN}/v1/status`, { headers: { cookie: await cookieOf(page) } })).status, 401);
    await button(admin, "Withdraw the invitation of stranger").click();
    await page.getByText("Your invitation was withdrawn").waitFor();
    await button(page, BY_PASSKEY).click();
    await page.getByRole("alert").waitFor();
  });

  test("a userinvoker manages only the invitations of submitters and auditors", async () => {
    const manager = `${dirname(ADMIN)}/manager`;
    const rights = ["--roles", "userinvoker", "--gateways", "node0@Org01"];
    await minidlt("user", "enrol", "manager@Org01", "--new", manager, ...rights, "--as", ADMIN);
    await minidlt("renew", manager, "--ca", `${dirname(ADMIN)}/../organisations/Org01`);
    const offer = async (as, user, ...roles) =>
      (await ask(`${API}/v1/invitations`, { as, body: { user, roles } })).status;
    const withdraw = async (as, user) =>
      (await ask(`${API}/v1/invitations/${user}/withdraw`, { as, method: "POST" })).status;
    // A new admin, and a new key for one who is enrolled.
    for (const [user, ...roles] of [["deputy", "admin"], ["admin"]]) {
      assert.equal(await offer(manager, user, ...roles), 403);
      assert.equal(await offer(ADMIN, user, ...roles), 200);
      assert.deepEqual([await offer(manager, user, "submitter"), await withdraw(manager, user)], [403, 403]);
      assert.equal(await withdraw(ADMIN, user), 204);
    }
    assert.equal(await offer(ADMIN, "intern", "auditor"), 200);
    assert.deepEqual([await offer(manager, "intern", "submitter"), await withdraw(manager, "intern")], [200, 204]);
  });

  test("a suspension ends session and stream at once, and the person comes back to the same address", async (t) => {
    const page = await device(browser, await invite(admin, "temp"));
    const opening = page.waitForEvent("websocket");
    // Only the stream can tell.
    await page.route(/\/v1\/proposals\?/, () => undefined);
    await join(admin, page, "temp");
    await goTo(page, "policies");
    await heading(page, "Policies").waitFor();
    const stream = await opening;
    const closing = stream.waitForEvent("close");
    // A stream that broke may ask for this before it goes on.
    await page.route(`${SIGN_IN}/v1/status`, (route) => stream.isClosed() && route.continue());
    await setUserStatus("temp", "suspended");
    const began = Date.now();
    await Promise.all([
      closing,
      page
        .getByRole("status")
        .getByText(/suspended/)
        .waitFor(),
      heading(page, "Sign in").waitFor(),
    ]);
    t.diagnostic(`signed out after ${Date.now() - began} ms`);
    assert.equal((await ask(`${SIGN_IN}/v1/me`, { headers: { cookie: await cookieOf(page) } })).status, 403);
    await look(page, "suspended");
    await setUserStatus("temp", "active");
    assert.equal((await ask(`${SIGN_IN}/v1/me`, { headers: { cookie: await cookieOf(page) } })).status, 401);
    await button(page, BY_PASSKEY).click();
    await heading(page, "Policies").waitFor();
  });

  test("the command's link opens the console at once, with a key that outlives a reload", async () => {
    const [link] = /http:\S+/.exec(await minidlt("console", "--as", TRADER));
    const page = await device(browser, link, { hasPrf: false });
    await isIn(page, "trader");
    await page.reload();
    await deliver(page, "trader");
    await goTo(page, "users/trader@Org01");
    await page.getByLabel("Display name").fill("Trader");
    await button(page, "Save").click();
    await page.getByRole("link", { name: "Trader (trader@Org01)" }).first().waitFor();
    await button(page, "Sign out").click();
    await page.getByText("You have signed out.").waitFor();
    assert.deepEqual(await storedKeys(page), []);

    // Cut off, and pasted into the same tab.
    await page.goto((await linkFor(TRADER)).slice(0, -9));
    await page.getByText("This link contains no signing key").waitFor();
    await button(page, "Continue as trader@Org01").click();
    await goTo(page, "key");
    await page.getByText("Your signing key is not on this device.").waitFor();
    assert.ok(await page.getByText("user.key").isHidden());
  });

  test("administering a node needs a certificate, with which one can invite, too", async () => {
    await goTo(admin, "operation");
    await admin.getByText("Administering a node requires a client certificate.").waitFor();
    assert.equal(await admin.getByRole("link", { name: "Maintenance" }).count(), 0);
    const headers = { cookie: await cookieOf(admin), origin: SIGN_IN };
    for (const [method, path] of [
      ["GET", "log-level"],
      ["POST", "verify"],
      ["POST", "stop"],
    ]) {
      const { status, text } = await ask(`${SIGN_IN}/v1/admin/${path}`, { method, headers });
      assert.deepEqual([status, /certificate/.test(text)], [403, true], path);
    }
    assert.equal((await ask(`${API}/v1/admin/log-level`, { as: ADMIN })).status, 200);
    const certified = await open(browser, ADMIN, "users");
    assert.ok((await invite(certified, "porter")).startsWith(`${SIGN_IN}/#/invitation/`));
    assert.deepEqual([await button(certified, "Sign out").count(), faultsOf(certified)], [0, []]);
    await shut(certified);
  });

  test("what was sent once counts no second time", async () => {
    const page = await device(browser, await invite(admin, "cook"));
    const sent = [];
    page.on("request", (request) => request.method() === "POST" && sent.push(request));
    await join(admin, page, "cook");
    await signOutAndIn(page, "cook");
    await goTo(page, "key");
    await button(page, FOR_ANOTHER).click();
    await linkOn(page);
    for (const [path, kinds] of [
      ["sign-in/acceptance", /sign-in-refused|confirmation-required/],
      ["sign-in/passkey", /sign-in-refused/],
      ["sign-in-links", /confirmation-required/],
    ]) {
      const request = sent.find((request) => request.url() === `${SIGN_IN}/v1/${path}`);
      const headers = { ...request.headers(), cookie: await cookieOf(page), origin: SIGN_IN };
      const again = await ask(request.url(), { headers, body: request.postDataJSON() });
      assert.match(again.kind ?? again.text, kinds, path);
      assert.equal(again.headers["set-cookie"], undefined, path);
    }
  });

  test("a foreign page gets nothing by the person's cookie, and neither does another host name", async (t) => {
    // Another port is the same site, so the browser sends the cookie along.
    const foreign = createServer((_, answer) =>
      answer.writeHead(200, { "content-type": "text/html" }).end("<p>foreign"),
    );
    await once(foreign.listen(port(6), "127.0.0.1"), "listening");
    t.after(() => foreign.close());
    const page = await admin.context().newPage();
    await page.goto(`http://localhost:${port(6)}`);
    const got = await page.evaluate(async (origin) => {
      const read = await fetch(`${origin}/v1/me`, { credentials: "include" }).then(
        () => "read",
        () => "refused",
      );
      await fetch(`${origin}/v1/sign-in/end`, { method: "POST", credentials: "include", mode: "no-cors" }).catch(
        () => 0,
      );
      const socket = new WebSocket(`${origin.replace("http", "ws")}/v1/events`);
      const stream = await new Promise((resolve) => (socket.onopen = socket.onerror = ({ type }) => resolve(type)));
      return [read, stream];
    }, SIGN_IN);
    await page.close();
    assert.deepEqual(got, ["refused", "error"]);
    const cookie = await cookieOf(admin);
    assert.equal((await ask(`${SIGN_IN}/v1/me`, { headers: { cookie } })).status, 200);
    for (const path of ["/", "/v1/me", "/v1/sign-in"]) {
      const { status } = await ask(`${SIGN_IN}${path}`, { headers: { cookie, host: `rebound.example:${port(3)}` } });
      assert.ok(status >= 400 && status < 500, `${path}: ${status}`);
    }
  });

  test("a session ends with the node, and a passkey does not", async () => {
    const page = await newcomer("guard");
    await restart();
    await page.getByText("Your session has ended.").waitFor();
    for (const fault of ["isBadUV", "isBogusSignature"]) {
      await page.authenticator("setResponseOverrideBits", { [fault]: true });
      const answer = page.waitForResponse(`${SIGN_IN}/v1/sign-in/passkey`);
      await button(page, BY_PASSKEY).click();
      assert.match(await (await answer).text(), /sign-in-refused/, fault);
    }
    await page.authenticator("setResponseOverrideBits", {});
    await button(page, BY_PASSKEY).click();
    await deliver(page, "guard");
  });

  test("with a server's certificate, the address speaks TLS and asks for none", async () => {
    const url = `https://localhost:${port(3)}`;
    await configure({ url, certificate: "tls.crt", key: "tls.key" });
    await restart();
    const page = await openByLink(browser, TRADER, "key", { ignoreHTTPSErrors: true });
    await deliver(page, "trader");
    const [{ name, secure, httpOnly }] = await page.context().cookies();
    assert.deepEqual(
      [new URL(page.url()).origin, name.startsWith("__Host-"), secure, httpOnly],
      [url, true, true, true],
    );
  });
});

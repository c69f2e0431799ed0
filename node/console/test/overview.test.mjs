// The overview. If TEST_VICTIM is the process id of another node of this network, that node is killed.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { violations } from "./axe.mjs";
import { faultsOf, launch, open, shut, skip } from "./browser.mjs";
import { beside, pagesOf, rendered } from "./people.mjs";

const { TEST_VICTIM: victim, TEST_WITHIN_MS: within = 3000 } = process.env;

const HOUR = 3_600_000;
const WHY = "it cannot be reached: Connection refused (os error 111)";
/** A version of the rules that no network has, so that no policy or proposal names it. */
const FUTURE = 99;
const lost = (peer) => Object.assign(peer, { state: "disconnected", height: null, last_error: WHY });

/** Waits until such a response has ended. A response's `finished` has no timeout, and hangs if it is cancelled. */
function received(page, matches) {
  const isAnswered = async (request) => {
    // The page may have closed since.
    const response = await request.response().catch(() => null);
    return response !== null && matches(response);
  };
  return Promise.any(["requestfinished", "requestfailed"].map((event) => page.waitForEvent(event, isAnswered)));
}

/** Changes the node's status like this, and waits until the page has received it. */
async function showWith(page, change) {
  await page.route("**/v1/status", async (route) => {
    const status = await (await route.fetch()).json();
    change(status);
    await route.fulfill({ headers: { "x-changed": "yes" }, json: status });
  });
  await received(page, (response) => "x-changed" in response.headers());
  await page.getByText("this node, version").waitFor();
  await rendered(page);
}

/** What the overview must say if the node's status is changed like this. */
const CASES = {
  "an idle network as one that is well": {
    change: (status) => (status.created -= 1000 * HOUR),
    says: [/^The network is running, and all \d+ nodes are online\.$/, /^the certificate of node\d@Org0\d, /],
  },
  "a network that commits without a node": {
    change: ({ peers }) => lost(peers[0]),
    says: [
      /^The network is running, but node1@Org02 has not been connected since .+\.$/,
      /^(Since .+: it|It) cannot be reached: Connection refused/,
    ],
  },
  "a network with too few validators": {
    change: ({ peers }) => peers.slice(0, 2).forEach(lost),
    says: [/^The network cannot commit: node1@Org02 and node2@Org03 have not been connected.* 3 of 4 validators/],
  },
  "a node that is cut off": {
    change: ({ peers }) => peers.forEach(lost),
    says: [/^This node is cut off, and the others may commit without it: node1@Org02, node2@Org03 and node3@Org04/],
  },
  "a block that nobody decides": {
    change: (status) => {
      status.consensus.active = true;
      status.consensus.waits_for = [status.peers[2]];
    },
    // Longer than it may take, without a wait.
    later: 20_000,
    says: [/^The network has stalled: block \d+ has been waiting since .+ for node3@Org04\.$/],
  },
  "a fork": {
    change: (status) => {
      const place = { hash: status.head, header: { height: 5 } };
      status.fork = { ours: place, theirs: place, shown_by: status.peers[0], seen: 0 };
    },
    says: [/^The chain has forked/, /certified at height 5/, /minidlt recover create/],
  },
  "a validator that contradicts itself": {
    change: (status) => {
      const lie = { voter: status.peers[2], height: 5, round: 1, kind: "prevote", transaction: "cd".repeat(32) };
      status.evidence = [lie, lie];
    },
    says: [/node3@Org04 has signed conflicting votes or blocks 2 times/, /minidlt node suspend node3@Org04/],
  },
  "certificates that end": {
    change: ({ certificates }) => {
      certificates.own = { expires: 0, days_left: 3 };
      certificates.next = { of: "the certificate of node1@Org02", expires: 0, days_left: -1, urgent: true };
    },
    says: [/certificate of node0@Org01 expires in 3 days/, /minidlt renew/, /certificate of node1@Org02 has expired/],
  },
  "short-lived certificates without a warning": {
    change: ({ certificates, peers }) => {
      certificates.own.days_left = certificates.next.days_left = peers[0].certificate.days_left = 0;
      certificates.renewal = { due: Date.now() + HOUR };
    },
    says: [/^automatic, due /],
    omits: /expires today/,
  },
  "a renewal that fails": {
    change: ({ certificates }) => (certificates.renewal = { due: 0, error: "the CA does not answer" }),
    says: [/cannot renew its certificate/, /Reason: the CA does not answer/],
  },
  "rules to agree on": {
    change: ({ rules }) => (rules.known = FUTURE),
    says: [`can agree on version ${FUTURE} of the rules`, `Propose version ${FUTURE}`],
    omits: /refuses all work on records/,
  },
  "retired rules, and how to adopt newer ones": {
    change: ({ rules }) => Object.assign(rules, { version: 5, retired: true, known: FUTURE }),
    says: [/^This ledger is on version 5 of the rules\..* refuses all work on records/, `Propose version ${FUTURE}`],
    // It is said only once.
    omits: /can agree on version.*can agree on version/s,
  },
  "retired rules whose successor waits for a validator": {
    change: ({ rules, peers }) =>
      Object.assign(rules, {
        version: 1,
        retired: true,
        known: FUTURE,
        agreed: [{ version: FUTURE, from: 0 }],
        waits_for: [peers[2]],
      }),
    says: [/refuses all work on records/, /is approved and will take effect automatically\. Waiting for node3@Org04/],
    omits: /Propose version/,
  },
  "a clock that is wrong": {
    change: ({ peers }) => (peers[1].clock_ahead_ms = -12_000),
    says: [/clock 12 s behind/],
  },
};

describe("the overview", { skip }, () => {
  let browser, people;
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
  });
  after(() => people.leave().finally(() => browser.close()));

  for (const [name, { change, says, omits, later }] of Object.entries(CASES)) {
    test(`reports ${name}`, async () => {
      // A page cannot get its real clock back.
      const page = await (later ? open(browser, beside("admin"), "overview") : people.reset("admin", "overview"));
      await showWith(page, change);
      if (later) await page.clock.setSystemTime(Date.now() + later);
      for (const text of says) await page.locator("main").getByText(text).first().waitFor();
      if (omits) assert.doesNotMatch(await page.locator("main").innerText(), omits);
      assert.deepEqual(await violations(page), []);
      assert.deepEqual(faultsOf(page), []);
      if (later) await shut(page);
    });
  }

  test("says on other screens, too, that the node is not current", async () => {
    const page = await people.reset("admin", "overview");
    await showWith(page, (status) => (status.stale = "this node is catching up"));
    await page.evaluate(() => (location.hash = "#/ledger"));
    await page.getByText(/^This node is not current\..* Reason: this node is catching up\./).waitFor();
  });

  test("keeps its form on a phone when nodes are gone", async () => {
    const page = await people.reset("admin", "overview");
    await showWith(page, ({ peers }) => peers.slice(1).forEach(lost));
    await page.getByText("Show as a table").click();
    for (const width of [390, 1280]) {
      await page.setViewportSize({ width, height: 800 });
      await rendered(page);
      const { height } = await page.getByRole("link", { name: "node3@Org04" }).boundingBox();
      assert.ok(height < 30, `at ${width} pixels, the name is ${height} high`);
      assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
    }
    assert.doesNotMatch(await page.locator("dl").innerText(), /·/);
  });

  test("moves nothing while it loads", async () => {
    const page = await open(browser, beside("admin"), "overview");
    await page.getByText("this node, version").waitFor();
    await page.getByRole("img", { name: /^Transactions per second/ }).waitFor();
    await rendered(page);
    const shifted = await page.evaluate(() => {
      const observer = new PerformanceObserver(() => undefined);
      observer.observe({ type: "layout-shift", buffered: true });
      return observer.takeRecords().reduce((sum, { value }) => sum + value, 0);
    });
    // Up to 0.1 is good, as browsers' makers count it. Charts without a place of their own moved 0.14.
    assert.ok(shifted < 0.1, `the layout shift is ${shifted}`);
    await shut(page);
  });

  test("has an admin sign the consent to newer rules", async () => {
    const page = await people.reset("admin", "overview");
    await showWith(page, ({ node, rules }) =>
      Object.assign(rules, { version: 1, retired: true, known: FUTURE, left_behind: [node] }),
    );
    await page.getByRole("button", { name: `Propose version ${FUTURE}` }).click();
    const dialog = page.getByRole("dialog", { name: `Agree on version ${FUTURE} of the rules` });
    await dialog.getByText("It would leave behind node0@Org01.").waitFor();
    await dialog.getByText(`rules.${FUTURE}`).first().waitFor();
  });

  test("does not call old numbers current if the node refuses to tell new ones", async () => {
    const page = await open(browser, beside("admin"), "overview");
    await page.getByText(/^The network is running/).waitFor();
    const json = {
      type: "urn:minidlt:problem:forbidden",
      title: "Forbidden",
      status: 403,
      detail: "you are suspended",
    };
    const refused = received(page, (response) => response.status() === 403);
    await page.route("**/v1/status", (route) => route.fulfill({ status: 403, json }));
    // The time without an answer begins with it.
    await refused;
    await rendered(page);
    await page.clock.setSystemTime(Date.now() + 20_000);
    await page.getByText(/^This node has not responded since .* Reason: you are suspended\.$/).first().waitFor(); // prettier-ignore
    await shut(page);
  });

  test("keeps what is being read when something else is to be signed", async () => {
    const page = await open(browser, beside("admin"), "overview");
    await showWith(page, ({ rules }) => (rules.known = FUTURE));
    let goOn;
    const held = new Promise((resolve) => (goOn = resolve));
    const hold = async (route) => {
      await held;
      await route.continue();
    };
    // Only the first question: the next screen asks the same.
    await page.route("**/v1/policies", hold, { times: 1 });
    const asked = page.waitForRequest("**/v1/policies");
    await page.getByRole("button", { name: `Propose version ${FUTURE}` }).click();
    const request = await asked;
    // A response's `finished` has no timeout, and never resolves if its request is cancelled.
    const end = (event) => page.waitForEvent(event, (one) => one === request);
    const ended = Promise.any([end("requestfinished"), end("requestfailed")]);
    await page.evaluate(() => (location.hash = "#/users/trader@Org01"));
    await page.getByRole("button", { name: "Suspend" }).click();
    const dialog = page.getByRole("dialog", { name: "Suspend user trader@Org01" });
    await dialog.waitFor();
    goOn();
    await ended;
    await rendered(page);
    assert.equal(await dialog.count(), 1);
    await shut(page);
  });

  test("has the numbers of its charts as text", async () => {
    const page = await people.reset("admin", "overview");
    await page.getByRole("img", { name: /^Transactions per second since/ }).waitFor();
    await page.getByRole("img", { name: /^Time from the proposal of a block to its commit/ }).waitFor();
    await page.getByText("Show as a table").click();
    await page.getByRole("columnheader", { name: "99th percentile" }).waitFor();
    assert.match(await page.getByRole("region", { name: "Performance table" }).innerText(), /\d+ s/);
  });

  test("says what to do when its own node is gone, and when it is back", async () => {
    const page = await people.reset("admin", "overview");
    await page.getByText(/^The network is running, and all/).waitFor();
    await page.route("**/v1/status", (route) => route.abort());
    await page.getByText(/^This node has not responded since .* The other nodes may still be running/).waitFor();
    await page.getByText(/^Your organisation has no other node.* such as node1@Org02 or node2@Org03\.$/).waitFor();
    await page.getByRole("row", { name: "node0@Org01" }).getByText("not responding").waitFor();
    await page
      .getByText(/^as of /)
      .first()
      .waitFor();
    assert.deepEqual(await violations(page), []);

    await page.getByRole("link", { name: "Policies" }).click();
    const notice = page.getByText(
      /^This node has not responded since .* This page may be out of date\. Your organisation/,
    );
    const { y, height } = await notice.boundingBox();
    const title = await page.getByRole("heading", { name: "Policies", exact: true }).boundingBox();
    assert.ok(y + height <= title.y, "the notice covers the title");
    // It is told for a moment only, so the page itself looks for it.
    const told = page.waitForFunction(() => document.body.textContent.includes("This node is responding again."));
    await page.unroute("**/v1/status");
    await told;
    await page.getByRole("link", { name: "Overview" }).click();
    await page.getByText(/^The network is running/).waitFor();
  });

  test("names another node of the organisation when its own one is gone", async () => {
    const page = await people.reset("admin", "overview");
    await showWith(page, ({ peers }) => Object.assign(peers[2], { name: "node4", organisation: "Org01" }));
    // The page may have cancelled that request, as it does when the screen changes.
    await page.getByRole("row", { name: "node4@Org01" }).waitFor();
    await page.route("**/v1/status", (route) => route.abort());
    await page.getByText("Open the address of another node of your organisation: node4@Org01.").waitFor();
  });

  test("names a node that is killed within three seconds", { skip: !victim && "TEST_VICTIM is not set" }, async () => {
    const page = await people.reset("admin", "overview");
    await page.getByText(/^The network is running, and all/).waitFor();
    process.kill(Number(victim), "SIGKILL");
    const summary = page.getByText(/has not been connected since/);
    await summary.waitFor({ timeout: Number(within) });
    const { peers } = await page.evaluate(async () => (await fetch("/v1/status")).json());
    const [{ name, organisation }] = peers.filter(({ state }) => state !== "connected");
    assert.ok((await summary.innerText()).includes(`${name}@${organisation}`));
  });
});

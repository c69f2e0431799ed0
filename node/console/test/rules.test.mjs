// Sets policies, record types and contracts of a running network in the console, as the admins beside the user whose
// directory TEST_USER names, such as network/users/trader.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";

import { Ledger } from "minidlt";

import { launch, skip } from "./browser.mjs";
import { moduleOf } from "./greeter.mjs";
import { beside, fresh, part, pagesOf, sign } from "./people.mjs";

/** Waits until a place has the focus. */
const focused = (place) => place.and(place.page().locator(":focus")).waitFor();

describe("rules", { skip }, () => {
  let browser, people;
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
  });
  after(() => people.leave().finally(() => browser.close()));

  test("a policy is built part by part, and signed by others", async () => {
    const name = "hosted-members";
    const page = await people.show("admin", "policies");
    await page.getByRole("button", { name: "Add a policy" }).click();
    const form = page.getByRole("form");
    await form.getByLabel("Name").fill("deliveries");
    await form.getByText("The network uses only these policies").waitFor();
    assert.ok(await form.getByRole("button", { name: "Set" }).isDisabled());
    await form.getByLabel("Name").fill(name);
    await form.getByLabel("Required signers").selectOption("Several of these");
    assert.equal(await form.getByLabel("How many").inputValue(), "1");
    await form.getByRole("button", { name: "Add a condition" }).click();
    await form.getByRole("button", { name: "Add a condition" }).click();
    await form.getByLabel("How many").selectOption("at least 2 of 3");
    // Nobody else has the role of the trader there.
    await form.getByLabel("Organisation").last().selectOption("Org03");
    assert.equal(await form.getByLabel("Role").last().getByRole("option", { name: "an auditor" }).count(), 0);

    const json = form.getByLabel("Who has to sign, as JSON");
    await form.getByText("JSON", { exact: true }).click();
    const written = await json.inputValue();
    assert.equal(JSON.parse(written).at_least, 2);
    await json.fill('{"at_least": 4, "of": [{"majority": "admin"}]}');
    await form.getByText("at_least must be a whole number from 1").waitFor();
    await json.fill('{"organisation": "Org09", "role": "admin"}');
    await form.getByText("This policy cannot be satisfied").waitFor();
    assert.ok(await form.getByRole("button", { name: "Set" }).isDisabled());
    await json.fill(written);
    await form.getByRole("button", { name: "Set" }).click();
    await sign(page, "admin");

    await people.signInInbox(`Set policy ${name}`, "admin-Org02", "admin-Org03");
    await page.getByRole("link", { name }).click();
    await page.getByRole("region", { name: "Policy" }).getByText("At least 2 of these 3").waitFor();
    await page.getByRole("region", { name: "History" }).getByText("admin-Org03@Org03").waitFor();
  });

  test("a record type is made of fields, changed, and suspended", async () => {
    const name = fresh("trade");
    const page = await people.show("admin", "record-types");
    await page.getByRole("button", { name: "Create a record type" }).click();
    const form = page.getByRole("form");
    await form.getByLabel("Name", { exact: true }).fill(name);
    const add = form.getByRole("button", { name: "Add a field" });
    await add.click();
    await add.click();
    await add.click();
    const sameName = form.getByText("Two fields have the same name");
    assert.equal(await sameName.count(), 0);
    // Who uses a keyboard goes on with what comes into the place of a field that was removed.
    await form.getByRole("button", { name: "Remove field" }).first().click();
    await focused(form.getByLabel("Field name").first());
    await form.getByRole("button", { name: "Remove field" }).last().click();
    await focused(add);
    await form.getByLabel("Field name").fill("price");
    await form.getByLabel("Data type").selectOption("number");
    await form.getByRole("button", { name: "More options for price" }).click();
    await form.getByLabel("at least").fill("0.5");
    await add.click();
    await form.getByLabel("Field name").last().fill("price");
    await sameName.waitFor();
    await form.getByLabel("Field name").last().fill("seller");
    await form.getByLabel("Require signatures on each record").check();
    await form.getByLabel("Required signers").selectOption("The organisation named in the record");
    await form.getByLabel("Record field").selectOption("seller");
    await form.getByRole("button", { name: "Create" }).click();
    await sign(page, "admin");
    const title = `Create record type ${name}`;
    const proposal = await people.read("admin-Org02", title);
    await proposal.getByText("at least 0.5").waitFor();
    await people.signInInbox(title, "admin-Org02", "admin-Org03");

    await page.getByRole("main").getByRole("link", { name }).click();
    const entry = page.getByRole("region", { name: "Record type" });
    await entry.getByText("an admin of the organisation named in the record at /seller").waitFor();
    await part(page, "History")
      .getByRole("link", { name: /^[0-9a-f]{64}$/ })
      .click();
    const details = part(page, "Details");
    await details.getByText("at least 0.5").waitFor();
    await details.getByText("an admin of the organisation named in the record at /seller").waitFor();
    await page.goBack();

    await entry.getByRole("button", { name: "Change" }).click();
    const change = page.getByRole("form");
    await change.getByText("No changes yet").waitFor();
    assert.ok(await change.getByRole("button", { name: "Change" }).isDisabled());
    await change.getByRole("button", { name: "Cancel" }).click();
    await focused(entry.getByRole("button", { name: "Change" }));
    await page.keyboard.press("Enter");
    await change.getByText("JSON", { exact: true }).first().click();
    const json = change.getByLabel("JSON Schema");
    const schema = JSON.parse(await json.inputValue());
    const lot = { type: "object", required: ["price"], properties: { price: { type: "number", maximum: 5 } } };
    schema.properties.lots = { type: "array", maxItems: 9, items: lot };
    schema.properties.price.minimum = 2;
    await json.fill(JSON.stringify(schema));
    await change.getByRole("button", { name: "Change" }).click();
    await sign(page, "admin");
    const changing = `Change record type ${name}: other fields`;
    const changed = await people.read("admin-Org02", changing);
    await changed.getByRole("row", { name: "lots / each item / price new – number; at most 5" }).waitFor();
    await changed.getByRole("row", { name: "price changed number; at least 0.5 number; at least 2" }).waitFor();
    assert.equal(await changed.getByRole("row", { name: "seller" }).count(), 0);
    await changed.getByText("1 field without a change").click();
    await changed.getByRole("row", { name: "seller" }).waitFor();
    await people.signInInbox(changing, "admin-Org02", "admin-Org03");
    await part(page, "History").getByText(changing).waitFor();
    await entry.getByRole("button", { name: "Suspend" }).click();
    await sign(page, "admin");
    await people.signInInbox(`Suspend record type ${name}`, "admin-Org02", "admin-Org03");
    await entry.getByText("suspended").waitFor();
    await entry.getByRole("button", { name: "Resume" }).waitFor();
  });

  test("a contract is deployed from a file, answers, is called, and is updated", async () => {
    const name = fresh("greeter");
    const page = await people.show("admin", "contracts");
    await page.getByRole("button", { name: "Deploy a contract" }).click();
    const form = page.getByRole("form");
    await form.getByLabel("Name").fill(name);
    await form.getByLabel("Version").fill("1");
    await form.getByLabel("Module").setInputFiles(fileURLToPath(import.meta.url));
    await form.getByText("This file is not a WebAssembly module").waitFor();
    assert.ok(await form.getByRole("button", { name: "Deploy" }).isDisabled());
    const module = moduleOf("hello");
    await form.getByLabel("Module").setInputFiles(module);
    await form.getByText(/bytes, SHA-256 [0-9a-f]{64}/).waitFor();
    await form.getByLabel("Required signers").selectOption("One organisation");
    await form.getByLabel("Organisation").selectOption("Org02");
    await form.getByRole("button", { name: "Deploy" }).click();
    const shown = page.getByRole("dialog");
    await shown.getByText(createHash("sha256").update(module.buffer).digest("hex"), { exact: true }).waitFor();
    assert.ok(!(await shown.textContent()).includes(module.buffer.toString("base64")));
    await sign(page, "admin");
    await people.signInInbox(`Deploy contract ${name}, version 1`, "admin-Org02");

    await page.getByRole("link", { name }).click();
    await page.getByRole("region", { name: "Contract", exact: true }).getByText("active").waitFor();
    const question = page.getByRole("form", { name: "Use the contract" });
    await question.getByLabel("Function").selectOption("greet");
    await question.getByRole("button", { name: "Query" }).click();
    await question.getByLabel("Result").getByText("hello").waitFor();
    await question.getByLabel("Function").selectOption("fail");
    await question.getByRole("button", { name: "Query" }).click();
    await question.getByRole("alert").waitFor();

    // Whose signature is enough gets the answer at once.
    const owner = await people.show("admin-Org02", `contracts/${name}`);
    const call = owner.getByRole("form", { name: "Use the contract" });
    await call.getByLabel("Function").selectOption("greet");
    await call.getByLabel("Arguments").fill('{"to": "Org03"}');
    await call.getByRole("button", { name: "Call" }).click();
    await owner.getByRole("dialog").getByRole("definition").getByText("Org03").waitFor();
    await sign(owner, "admin-Org02");
    await call.getByLabel("Result").getByText("hello").waitFor();
    await owner.getByText(`Call greet of contract ${name}: committed in block`).getByRole("link").click();
    await part(owner, "Details").getByText("Org03").waitFor();
    await part(owner, "Details").getByText("hello").waitFor();

    await owner.goBack();
    await call.getByLabel("Function").selectOption("fail");
    await call.getByRole("button", { name: "Call" }).click();
    await call
      .getByRole("alert")
      .getByText(/^The call would fail, so nothing was submitted: .*unreachable/)
      .waitFor();

    const entry = owner.getByRole("region", { name: "Contract", exact: true });
    await entry.getByRole("button", { name: "Update" }).click();
    const update = owner.getByRole("form", { name: `Update contract ${name}` });
    await update.getByLabel("Version (currently 1)").fill("2");
    await update.getByLabel("New module").setInputFiles(moduleOf("howdy"));
    await update.getByText(/bytes, SHA-256/).waitFor();
    await update.getByLabel("Allow callers other than contract managers").check();
    await update.getByRole("button", { name: "Update" }).click();
    await owner.getByRole("dialog").getByText("every contract manager").waitFor();
    await sign(owner, "admin-Org02");
    await entry.getByText("a submitter of Org02").waitFor();
    await call.getByLabel("Function").selectOption("greet");
    await call.getByRole("button", { name: "Query" }).click();
    await call.getByLabel("Result").getByText("howdy").waitFor();

    await entry.getByRole("button", { name: "Disable" }).click();
    await sign(owner, "admin-Org02");
    await entry.getByText("disabled").waitFor();
    assert.equal(await call.count(), 0);
  });

  test("whoever approves a new contract reads what it is", async () => {
    const name = fresh("payout");
    const { buffer } = moduleOf("paid!");
    const policy = { all: ["Org01", "Org02"].map((organisation) => ({ organisation, role: "admin" })) };
    const ledger = await Ledger.open(beside("admin"));
    const deploy = { name, version: "7", module: buffer.toString("base64"), policy };
    await (await ledger.send({ contract: { deploy } })).committed();
    await ledger.close();
    const page = await people.show("admin", `contracts/${name}`);
    await page.getByRole("button", { name: "Approve" }).click();
    await sign(page, "admin");

    const title = `Approve what is proposed for contract ${name}`;
    const proposal = await people.read("admin-Org02", title);
    const other = proposal.page();
    await proposal.getByRole("button", { name: "Read and sign" }).click();
    for (const place of [proposal, other.getByRole("dialog")]) {
      await place.getByText(createHash("sha256").update(buffer).digest("hex"), { exact: true }).waitFor();
      await place.getByRole("row", { name: "Version 7" }).waitFor();
      await place.getByLabel("Who has to sign calls").getByText("an admin of Org02").waitFor();
      await place.getByText("admin@Org01 proposed this version").waitFor();
      await place.getByRole("link", { name: "See the contract" }).waitFor();
    }
    await sign(other, "admin-Org02");
    await page.getByRole("region", { name: "Contract", exact: true }).getByText("active").waitFor();
  });

  test("the policy builder is accessible", async () => {
    const page = await people.show("admin", "policies/orderers");
    await page.getByRole("button", { name: "Change" }).click();
    await page.getByLabel("Required signers").selectOption("All of these");
    await people.assertAccessible("admin", "policies/orderers");
  });
});

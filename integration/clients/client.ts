// Tests a node's API with openapi-fetch and the types that openapi-typescript generated from the API's description.
//
// usage: node client.js URL CA USER, where USER is a user's directory. Prints the id of the submitted record.

import assert from "node:assert/strict";
import { sign } from "node:crypto";
import { readFileSync } from "node:fs";
import createClient from "openapi-fetch";
import { Agent, setGlobalDispatcher } from "undici";
import type { components, paths } from "./api.js";

type Problem = components["schemas"]["Problem"];

const [url, ca, user] = process.argv.slice(2) as [string, string, string];
const [cert, key] = [readFileSync(`${user}/tls.crt`), readFileSync(`${user}/tls.key`)];
setGlobalDispatcher(new Agent({ connect: { ca: readFileSync(ca), cert, key } }));
const client = createClient<paths>({ baseUrl: url });

function taken<T>(answer: { data?: T; error?: Problem }): T {
    assert(answer.data !== undefined, answer.error?.detail);
    return answer.data;
}

const status = taken(await client.GET("/v1/status"));
assert.equal(status.consensus.mode, "bft");

const record = { by: "typescript", price: 27.18 };
const prepared = taken(await client.POST("/v1/transactions/prepare", { body: { record: { content: record } } }));
const signature = sign(null, Buffer.from(prepared.message, "base64"), readFileSync(`${user}/user.key`));
const submitted = taken(
    await client.POST("/v1/transactions", {
        params: { query: { wait: "committed", timeout: "30s" } },
        body: { body: prepared.body, signature: signature.toString("base64") },
    }),
);
assert("status" in submitted && submitted.status === "committed");
assert.equal(submitted.id, prepared.id);

const path = { id: submitted.id };
const found = taken(await client.GET("/v1/transactions/{id}", { params: { path } }));
assert(found.status === "committed");
assert.deepEqual(found.transaction?.operation.record?.contents, [record]);
const query = { where: ["by:eq:typescript", "price:ge:27"] };
const page = taken(await client.GET("/v1/transactions", { params: { query } }));
assert.deepEqual(page.transactions.map((one) => one.id), [submitted.id]);

const unknown = await client.GET("/v1/transactions/{id}", { params: { path: { id: "00".repeat(32) } } });
assert.equal(unknown.error?.type, "urn:minidlt:problem:not-found");
const nameless = await client.GET("/v1/users/{user}", { params: { path: { user: "trader" } } });
assert.equal(nameless.error?.type, "urn:minidlt:problem:bad-request");
assert.match(nameless.error.detail, /trader/);
console.log(submitted.id);

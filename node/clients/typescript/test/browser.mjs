// Chromium, and what the tests need in its pages.

import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { build } from "esbuild";
import { readUser } from "minidlt";
import { chromium } from "playwright-core";

import { launchOptions } from "./chromium.mjs";

export { skip } from "./chromium.mjs";

const path = (name) => fileURLToPath(new URL(name, import.meta.url));

export function launch() {
  return chromium.launch(launchOptions);
}

/** Returns the files of a web application, whose script is bundled. */
export async function application(script = { entryPoints: [path("in-page.mjs")] }, content = "") {
  const { outputFiles } = await build({
    ...script,
    alias: { "node:assert/strict": path("assert.mjs") },
    bundle: true,
    format: "esm",
    write: false,
  });
  return new Map([
    ["/", { contentType: "text/html", body: `<!doctype html><title>Test</title>${content}` }],
    ["/script.js", { contentType: "text/javascript", body: Buffer.from(outputFiles[0].contents) }],
    ["/verifier.wasm", { contentType: "application/wasm", body: await readFile(path("../dist/verifier.wasm")) }],
  ]);
}

/** Serves an application at a port of this machine, or at any free one. */
export async function serve(files, port = 0) {
  const server = createServer(({ url }, response) => {
    const file = files.get(url);
    response.writeHead(file ? 200 : 404, { "content-type": file?.contentType ?? "text/plain" }).end(file?.body);
  });
  await new Promise((resolve) => server.listen(port, "127.0.0.1", resolve));
  return { origin: `http://127.0.0.1:${server.address().port}`, close: () => server.close() };
}

/** Opens a browser's window in which this user's certificate is installed. */
export async function windowOf(browser, directory) {
  const { nodes } = await readUser(directory);
  const [certPath, keyPath] = ["tls.crt", "tls.key"].map((file) => join(directory, file));
  const clientCertificates = nodes.map((origin) => ({ origin, certPath, keyPath }));
  return browser.newContext({ ignoreHTTPSErrors: true, clientCertificates });
}

/** Returns what a page gets of a user: nothing but JSON. */
export async function pageUser(directory) {
  const { identity, nodes, genesis } = await readUser(directory);
  return { identity, nodes, genesis, pem: await readFile(join(directory, "user.key"), "utf8") };
}

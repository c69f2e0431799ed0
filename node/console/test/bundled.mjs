// Modules of the console, for tests without a browser.

import { fileURLToPath } from "node:url";

import { build } from "esbuild";

/** Returns what this code exports, which may import modules of `src`. */
export async function bundled(contents) {
  const resolveDir = fileURLToPath(new URL("../src", import.meta.url));
  // The page finds the reader beside its script.
  const define = { "import.meta.url": JSON.stringify(new URL("../../clients/wasm/", import.meta.url)) };
  const { outputFiles } = await build({
    stdin: { contents, resolveDir },
    define,
    bundle: true,
    format: "esm",
    loader: { ".css": "empty" },
    write: false,
  });
  return import(`data:text/javascript;base64,${Buffer.from(outputFiles[0].contents).toString("base64")}`);
}

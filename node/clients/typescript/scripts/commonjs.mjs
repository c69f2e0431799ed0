// Makes dist/index.cjs for programs that cannot require an ES module, such as Jest. It holds the dependencies that are
// only ES modules, and so their licences.

import { readFileSync, readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { build } from "esbuild";

const place = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const licences = ["@noble/curves", "@noble/hashes", "cbor2", "@cto.af/wtf8"].map((name) => {
  const directory = place(`node_modules/${name}`);
  const file = readdirSync(directory).find((file) => /^licen[cs]e/i.test(file));
  return `${name}\n\n${readFileSync(`${directory}/${file}`, "utf8")}`;
});

await build({
  entryPoints: [place("dist/index.js")],
  outfile: place("dist/index.cjs"),
  bundle: true,
  platform: "node",
  external: ["lossless-json", "undici", "ws", "yaml"],
  footer: { js: `/*!\n${licences.join("\n")}*/` },
  logOverride: { "empty-import-meta": "silent" },
});

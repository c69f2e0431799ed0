// Makes one HTML file of the page, its style, its script and the verifier. It works from a disk, without any server.
// Nodes hold the template, and put in the verifier as this script does.

import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

import { build } from "esbuild";

const read = (path) => readFileSync(new URL(path, import.meta.url));
const hash = (text) => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;

const bundle = await build({
  entryPoints: [fileURLToPath(new URL("main.ts", import.meta.url))],
  absWorkingDir: fileURLToPath(new URL("..", import.meta.url)),
  bundle: true,
  format: "esm",
  target: "es2023",
  legalComments: "none",
  write: false,
});
// In HTML, this text ends a script wherever it stands.
const script = bundle.outputFiles[0].text.replaceAll("</script", "<\\/script");
const style = read("verify.css").toString();
const policy = [
  "default-src 'none'",
  `script-src ${hash(script)} 'wasm-unsafe-eval'`,
  `style-src ${hash(style)}`,
  "base-uri 'none'",
  "form-action 'none'",
  // The browser itself sees to it that no text becomes HTML.
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join("; ");

// What the page refers to, and what stands there instead.
const parts = [
  ["{policy}", policy],
  ['<link rel="stylesheet" href="verify.css" />', `<style>${style}</style>`],
  [' src="verifier.wasm">', ">{verifier}"],
  [' src="main.ts">', `>${script}`],
];
/** The page, with `{verifier}` in the place of the module, which is compressed with gzip and in base64. */
export const template = parts.reduce((page, [reference, content]) => {
  if (!page.includes(reference)) throw new Error(`verify.html has no ${reference}`);
  return page.replace(reference, () => content);
}, read("verify.html").toString());

export function wholePage() {
  return template.replace("{verifier}", gzipSync(read("../../wasm/verifier.wasm"), { level: 9 }).toString("base64"));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  mkdirSync(new URL("dist", import.meta.url), { recursive: true });
  writeFileSync(new URL("dist/verify.html", import.meta.url), wholePage());
}

// Writes the two generated files: src/api.ts from the description of the API, and src/refusals.ts from the manual. With
// --check, it only says whether they are as they should be.

import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const project = new URL("../../../../", import.meta.url);
const source = new URL("../src/", import.meta.url);

function api() {
  const description = fileURLToPath(new URL("actors/wire/openapi.json", project));
  const command = [description, "--root-types", "--root-types-no-schema-prefix", "--empty-objects-unknown"];
  // The generator needs an older TypeScript than this package. Tests have it installed already.
  const installed = process.env.TEST_NODE_MODULES;
  const packages = ["--package", "openapi-typescript@7", "--package", "typescript@5"];
  const [program, first] = installed
    ? [join(installed, ".bin/openapi-typescript"), []]
    : ["npx", ["--yes", ...packages, "openapi-typescript"]];
  const options = { encoding: "utf8", maxBuffer: 16 << 20, stdio: ["ignore", "pipe", "inherit"] };
  const types = execFileSync(program, [...first, ...command], options);
  // A nonce may need all of its 64 bits, which a number does not have.
  put("api.ts", types.replaceAll("nonce: number;", "nonce: number | bigint;"));
}

/** Each row of the manual's table is `reasons | meaning | advice`. */
function refusals() {
  const manual = readFileSync(new URL("node/docs/counters.md", project), "utf8");
  const kinds = new Map();
  for (const counter of ["submissions_refused", "requests_refused"]) {
    const section = manual.split(`**\`${counter}\`**`)[1].split("\n| **")[0];
    for (const [, reasons, meaning] of section.matchAll(/^\| (`[^|]*) \| ([^|]*) \|/gm)) {
      for (const [, kind] of reasons.matchAll(/`([a-z-]+)`/g)) {
        if (!kinds.has(kind)) kinds.set(kind, plain(meaning));
      }
    }
  }
  const classes = [...kinds].map(
    ([kind, meaning]) =>
      `${comment(meaning)}\nexport class ${className(kind)} extends Refused {\n  static override readonly kind = "${kind}";\n}\n`,
  );
  const head = [
    "// Written by scripts/generate.mjs from node/docs/counters.md.\n",
    'import { Refused } from "./errors.js";\n',
  ];
  put("refusals.ts", [...head, ...classes].join("\n"));
}

function put(name, text) {
  const file = new URL(name, source);
  if (!process.argv.includes("--check")) return writeFileSync(file, text);
  if (readFileSync(file, "utf8") === text) return;
  console.error(`src/${name} is not as the project has it today; run: npm run generate`);
  process.exitCode = 1;
}

function comment(text) {
  return text.length > 110 ? `/**\n * ${text}\n */` : `/** ${text} */`;
}

function plain(markdown) {
  return markdown
    .replace(/\[([^\]]*)\]\([^)]*\)/g, "$1")
    .replaceAll("`", "")
    .trim();
}

function className(kind) {
  return kind.replace(/(?:^|-)([a-z])/g, (_, letter) => letter.toUpperCase());
}

api();
refusals();

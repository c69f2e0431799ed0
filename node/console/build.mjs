// Bundles the console into the files that a node's program holds. With --check, it only compares them.

import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { build } from "esbuild";

const target = new URL("../../actors/api/src/console/", import.meta.url);
const place = (path) => fileURLToPath(new URL(path, import.meta.url));

/** Returns the content of each file, by its name. */
export async function files() {
  const { outputFiles, metafile } = await build({
    entryPoints: { app: place("src/main.tsx") },
    bundle: true,
    minify: true,
    format: "esm",
    target: "es2023",
    jsx: "automatic",
    jsxImportSource: "preact",
    legalComments: "none",
    absWorkingDir: place("."),
    metafile: true,
    outdir: place("dist"),
    write: false,
  });
  const bundled = outputFiles.map(({ path, contents }) => [path.split("/").at(-1), Buffer.from(contents)]);
  const others = { "index.html": readFileSync(place("src/index.html")), "licences.txt": licences(metafile.inputs) };
  return new Map([...Object.entries(others), ...bundled]);
}

/** Returns the licences of the packages from which these files are. */
function licences(inputs) {
  const packages = Object.keys(inputs).map((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0]);
  const texts = [...new Set(packages)]
    .filter(Boolean)
    .sort()
    .map((directory) => {
      const { name, version } = JSON.parse(readFileSync(place(`${directory}/package.json`), "utf8"));
      const file = readdirSync(place(directory)).find((name) => /^licen[cs]e/i.test(name));
      if (file === undefined) throw new Error(`${name} has no file with its licence`);
      return `${name} ${version}\n\n${readFileSync(place(`${directory}/${file}`), "utf8").trim()}\n`;
    });
  return Buffer.from(texts.join(`\n${"=".repeat(100)}\n\n`));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { template } = await import("../clients/typescript/page/build.mjs");
  for (const [name, content] of [...(await files()), ["verify.html", Buffer.from(template)]]) {
    const file = new URL(name, target);
    if (!process.argv.includes("--check")) writeFileSync(file, content);
    else if (!content.equals(readFileSync(file))) {
      throw new Error(`${fileURLToPath(file)} is not what the source makes: run npm run build in node/console`);
    }
  }
}

// An example, as `minidlt demo --example` runs it. It takes ten ports for each node.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";

import { minidlt, place, port, program } from "./single-node.mjs";

const chain = join(place, "chain");
let demo;

export const userOf = (name) => join(chain, "users", name);

/** Returns the link that the demo prints. With `null`, it is the quick start, which has no types. */
export function startDemo(example = "food") {
  const choice = example === null ? [] : ["--example", example];
  demo = spawn(program, ["demo", ...choice, "--dir", chain, "--base-port", port(0)]);
  let printed = "";
  return new Promise((resolve, reject) => {
    demo.stderr.on("data", (more) => (printed += more));
    demo.stdout.on("data", (more) => {
      const link = /^open the console as \S+: +(\S+)\n/m.exec((printed += more));
      if (link) resolve(link[1]);
    });
    demo.on("exit", () => reject(new Error(`the demo has ended:\n${printed}`)));
  });
}

export async function stopDemo() {
  if (demo?.kill("SIGINT")) await once(demo, "exit");
  await rm(place, { recursive: true });
}

export async function linkOf(name) {
  return /http:\S+/.exec(await minidlt("console", "--as", userOf(name)))[0];
}

/** One of the sheets that the demo hands out. */
export const sheetOf = (name) => readFile(join(chain, "food", name), "utf8");

export function drop(page, name, text) {
  return page.locator(".drop input").setInputFiles({ name, mimeType: "text/csv", buffer: Buffer.from(text) });
}

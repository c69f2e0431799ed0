/**
 * undici, ws and yaml load the modules of Node.js by `require`. In a bundle that is an ES module, esbuild gives them one
 * that only throws, unless there is a global one. So this must be imported before them.
 */

import { createRequire } from "node:module";

try {
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  if (typeof require === "function") require("node:module");
} catch {
  Object.assign(globalThis, { require: createRequire(process.execPath) });
}

import { attachmentOf } from "./encoding/attachment.js";
import { LedgerError } from "./errors.js";
import type { Platform } from "./platform.js";

export const platform: Platform = {
  attachmentOf: async (file) => {
    if (typeof file === "string") throw new TypeError(`${file}: web pages attach a File, not a path`);
    return attachmentOf(file);
  },
  read: (path) => {
    throw new TypeError(`${path}: web pages read a Blob or a File, not a path`);
  },
  write: (path) => Promise.reject(new TypeError(`${path}: web pages get a Blob; leave out the path`)),
  verifierCode: async () => {
    // It stands beside this file. A script that is no module does not know where that is: then beside the page.
    const response = await fetch(import.meta.url ? new URL("./verifier.wasm", import.meta.url) : "verifier.wasm");
    if (!response.ok) throw new LedgerError(`${response.url}: ${response.status}; serve minidlt/verifier.wasm there`);
    return new Uint8Array(await response.arrayBuffer());
  },
  // In a page that nobody looks at, a timer would take a second.
  turn: () =>
    new Promise((resolve) => {
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = () => {
        port1.close();
        resolve();
      };
      port2.postMessage(undefined);
    }),
  expectListeners: () => undefined,
  warn: (text) => {
    throw new LedgerError(text);
  },
  log: (text) => console.warn(text),
};

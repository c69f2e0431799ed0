/**
 * Client for minidlt, a small permissioned ledger.
 *
 * ```ts
 * const ledger = await Ledger.open("network/users/trader");
 * const submission = await ledger.submit({ ISIN: "US0378331005", price: 27.18 });
 * const committed = await submission.committed();
 * const receipt = await committed.receipt();
 * await receipt.verify();
 * await ledger.close();
 * ```
 */

export * from "./browser.js";
export { keepIn, readDraft, writeDraft } from "./files.js";
export { Ledger } from "./ledger-node.js";
export { type KeyOptions, readKey } from "./user/pem.js";
export { type User, readUser } from "./user/directory.js";

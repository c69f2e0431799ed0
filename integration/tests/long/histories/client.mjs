// Commits edits that are written as for `minidlt record apply`. Arguments: EDITS AUTHOR [ENDORSER…].

import { Ledger, LedgerError, edits, readUser } from "../../../../node/clients/typescript/dist/index.js";

const [requests, author, ...others] = process.argv.slice(2);
const ledger = await Ledger.open(author);

async function editOf(request) {
  if (request.create) return edits.create(request.type, request.create);
  const record = await ledger.records(request.type).get(request.key);
  if (request.cancel) return edits.cancel(record);
  const removed = Object.fromEntries(request.remove.map((field) => [field, undefined]));
  return edits.set(record, { ...request.set, ...removed });
}

try {
  const endorsers = await Promise.all(others.map((other) => readUser(other)));
  await ledger.revise(await Promise.all(JSON.parse(requests).map(editOf)), { endorsers });
  console.log("accepted");
} catch (error) {
  if (!(error instanceof LedgerError)) throw error;
  console.log(`refused (${error.message})`);
} finally {
  await ledger.close();
}

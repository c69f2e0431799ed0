// What the tests in browsers run there.

import { Ledger, parseKey } from "minidlt/browser";

import * as scenarios from "./scenarios.mjs";

const member = ({ pem, ...rest }) => ({ ...rest, key: parseKey(pem) });

export function open(user, options) {
  return new Ledger(member(user), options);
}

export async function run(kind, name, user, others) {
  const ledger = open(user);
  try {
    await scenarios[kind][name](ledger, others.map(member));
  } finally {
    await ledger.close();
  }
}

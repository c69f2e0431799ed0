import { inspect } from "node:util";

import { Ledger as AnyLedger } from "./ledger.js";
import type { LedgerOptions } from "./options.js";
import { type User, readUser } from "./user/directory.js";

/**
 * A ledger, used as one of its users, with the user's certificate.
 *
 * All requests are repeated if they are lost, and sent to another of the user's nodes if one fails. Nothing is ever
 * committed twice by that.
 */
export class Ledger extends AnyLedger {
  declare readonly user: User;

  constructor(user: User, options?: LedgerOptions) {
    super(user, options);
  }

  /** Uses the ledger as the user of this directory, such as `network/users/trader`. */
  static async open(directory: string, options?: LedgerOptions): Promise<Ledger> {
    const { passphrase, ...others } = options ?? {};
    return new Ledger(await readUser(directory, { passphrase }), others);
  }

  /** What `console.log` shows: not the whole genesis. */
  [inspect.custom](): string {
    const { name, organisation } = this.user.identity;
    return `Ledger (${name}@${organisation})`;
  }
}

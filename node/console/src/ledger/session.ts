/** Who uses the console, and the ledger as this user. */

import { type api, Ledger, writeJson } from "minidlt/browser";
import { createContext } from "preact";
import { useContext } from "preact/hooks";

import { nameOf } from "../formats/words.js";
import { Journal } from "../journal/journal.js";
import { Keyring } from "../keys/keyring.js";
import { sendConfirmed } from "../sign-in/confirmation.js";
import { findSealedKey } from "../sign-in/logins.js";
import { type Send, get, getText, send } from "./requests.js";

export interface Session {
  readonly me: api.Caller;
  /** Read before any screen loads data. The block feed starts at its height, so no screen misses a change. */
  readonly initialStatus: api.Status;
  /** Whether the person has signed in, and has no certificate. */
  readonly isSignedIn: boolean;
  /** Asks the node for a change that is not signed in itself. Without a certificate, the person's key confirms it. */
  readonly change: Send;
  /** Asks again what the person may do, and which key is theirs. Returns whether they may do something else now. */
  readonly renew: () => Promise<boolean>;
  /** Reads as this person, and signs with the key of the keyring. */
  readonly ledger: Ledger;
  readonly keys: Keyring;
  readonly journal: Journal;
  /**
   * The text of the network's genesis, as the node gives it. Screens that are shown before it has come must neither sign
   * nor prove: it is empty there.
   */
  readonly genesis: string;
  /** Fetches the genesis. That of a network that began again has megabytes, so not everything waits for it. */
  readonly complete: () => Promise<void>;
}

export async function openSession(): Promise<Session> {
  let me = await get<api.Caller>("/v1/me");
  const isSignedIn = me.certificate === null;
  const keys = new Keyring(me, isSignedIn ? findSealedKey : undefined);
  const initialStatus = await get<api.Status>("/v1/status");
  await keys.locate(initialStatus.node.organisation);
  // The ledger reads the genesis when it signs or proves something.
  const user = { identity: me.identity, host: me.host ?? undefined, key: keys, genesis: "" };
  const ledger = new Ledger(user);
  return {
    get me() {
      return me;
    },
    initialStatus,
    isSignedIn,
    change: isSignedIn ? (...request) => sendConfirmed(me.identity, [keys], ...request) : send,
    renew: async () => {
      const before = writeJson(me.roles);
      me = await get<api.Caller>("/v1/me");
      await keys.renew(me.user);
      return writeJson(me.roles) !== before;
    },
    keys,
    ledger,
    journal: new Journal(ledger, nameOf(me.identity)),
    get genesis() {
      return user.genesis;
    },
    complete: async () => {
      user.genesis ||= await getText("/v1/genesis");
    },
  };
}

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (session === undefined) throw new Error("there is no session yet");
  return session;
}

export function hasRole({ me }: Session, ...roles: readonly api.UserRole[]): boolean {
  return me.roles.some((role) => roles.includes(role));
}

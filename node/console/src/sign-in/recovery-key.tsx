/** The key with which a hosted member can leave its host. Neither the node nor the browser keeps it. */

import { parseKey, type api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { save } from "../browser/download.js";
import { generateKey } from "../keys/web-crypto.js";
import { Action } from "../ui/action.js";
import { messageOf } from "./confirmation.js";

const MAX_KEY_BYTES = 16 << 10;

/** Both are PEM. Only a move has an old one. */
export interface RecoveryKeys {
  readonly next: string;
  readonly old: string | undefined;
}

interface Props {
  readonly invitation: api.Invitation;
  readonly set: (keys: RecoveryKeys) => void;
}

export function RecoveryKey({ invitation: { user, invited_by, moves }, set }: Props) {
  const [old, setOld] = useState<string>();
  const name = `${user.organisation}-recovery.key`;
  const create = async () => {
    const pem = await generateKey();
    save(name, pem);
    set({ next: pem, old });
  };
  return (
    <>
      <p>
        {invited_by.organisation} will host {user.organisation}, and so can read its private records.
      </p>
      {moves && !old ? (
        <label>
          Your recovery key, {name}. Your other users will be suspended.
          <input
            type="file"
            onChange={({ currentTarget: { files } }) => void files?.[0]?.slice(0, MAX_KEY_BYTES).text().then(setOld)}
          />
        </label>
      ) : (
        <>
          <Action run={create}>Save your {moves && "new "}recovery key</Action>
          <p class="quiet small">
            Keep it offline. Only with it can you move to another host, or replace a lost admin.
          </p>
        </>
      )}
    </>
  );
}

/** Makes the request of an invited organisation. Its admin's key is PEM. */
export async function signRequest(
  network: string,
  { user, invited_by, moves }: api.Invitation,
  admin: string,
  { old, next }: RecoveryKeys,
): Promise<api.Join> {
  // The signature covers the fields in this order.
  const request: api.JoinRequest = {
    network,
    created: Date.now(),
    organisation: user.organisation,
    admin: user.name,
    admin_key: parseKey(admin).publicKey,
    host: invited_by.organisation,
    recovery_key: parseKey(old ?? next).publicKey,
    ...(moves && { moves, next_recovery_key: parseKey(next).publicKey }),
  };
  return signed(request, old ?? admin);
}

/** Saves a new recovery key, and makes the request with which an admin replaces a lost one. */
export async function replaceRecoveryKey(network: string, admin: api.User, host: string): Promise<api.Join> {
  const pem = await generateKey();
  const { publicKey } = parseKey(pem);
  save(`${admin.organisation}-recovery.key`, pem);
  const request: api.JoinRequest = {
    network,
    created: Date.now(),
    organisation: admin.organisation,
    admin: admin.name,
    admin_key: admin.public_key,
    host,
    recovery_key: publicKey,
    moves: true,
    next_recovery_key: publicKey,
  };
  return signed(request, pem);
}

async function signed(request: api.JoinRequest, pem: string): Promise<api.Join> {
  const signature = await parseKey(pem).sign(messageOf("join", request.network, JSON.stringify(request)));
  return { request, signature: Array.from(signature, (byte) => byte.toString(16).padStart(2, "0")).join("") };
}

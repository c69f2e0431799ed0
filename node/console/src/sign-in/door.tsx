/** What people see who are not in yet. */

import type { api } from "minidlt/browser";
import { useLayoutEffect } from "preact/hooks";

import { nameOf, sentence } from "../formats/words.js";
import { touch } from "../keys/passkeys.js";
import { send } from "../ledger/requests.js";
import { Action } from "../ui/action.js";
import { Notice } from "../ui/notice.js";
import { getSignIn } from "./confirmation.js";
import { type Arrival, type Outside, endSession, goToProvider } from "./entrance.js";
import { Invitation, Waiting } from "./invitation.js";
import { listLogins, unsealLogin } from "./logins.js";
import "./sign-in.css";

export interface DoorProps<At extends Outside["at"] = Outside["at"]> {
  readonly stage: Extract<Outside, { at: At }>;
  readonly arrive: (arrival: Arrival) => void;
}

const TITLES = {
  door: "Sign in",
  link: "You are signed in already",
  invitation: "You are invited",
  waiting: "Almost there",
};

export function Door({ stage, arrive }: DoorProps) {
  const title = TITLES[stage.at];
  useLayoutEffect(() => {
    document.title = `${title} · minidlt`;
    // So that keyboards and screen readers go on there.
    document.querySelector("h1")?.focus();
  }, [title]);
  return (
    <main class="door">
      <p class="quiet">
        <b>minidlt</b> at {stage.signIn.organisation}
      </p>
      <div class="card">
        <h1 tabIndex={-1}>{title}</h1>
        {stage.at === "door" && <SignIn stage={stage} arrive={arrive} />}
        {stage.at === "link" && <LinkQuestion stage={stage} arrive={arrive} />}
        {stage.at === "invitation" && <Invitation stage={stage} arrive={arrive} />}
        {stage.at === "waiting" && <Waiting stage={stage} arrive={arrive} />}
      </div>
    </main>
  );
}

function SignIn({ stage: { signIn, refusal, farewell }, arrive }: DoorProps<"door">) {
  const { provider, session, organisation } = signIn;
  const user = session?.state === "active" ? session.user : null;
  return (
    <>
      {refusal ? <Notice tone="warn">{sentence(refusal)}</Notice> : farewell && <Notice>{farewell}</Notice>}
      {user ? (
        <button class="main" onClick={() => arrive({})}>
          Go on as {nameOf(user)}
        </button>
      ) : provider ? (
        <button class="main" onClick={goToProvider}>
          Use your company’s account
        </button>
      ) : (
        <Action class="main" working="Waiting for your passkey …" run={async () => arrive(await signInByPasskey())}>
          Sign in with a passkey
        </Action>
      )}
      {!user && signIn.sign_out_url && (
        <Action class="plain" run={() => endSession(signIn)}>
          Sign out
        </Action>
      )}
      {!refusal && (
        <p class="quiet small">
          New here, or lost your device? Ask an administrator of {organisation} for an invitation. To add this device,
          make a link under “Your key” on one that you use already.
        </p>
      )}
    </>
  );
}

function LinkQuestion({ stage: { link, user }, arrive }: DoorProps<"link">) {
  return (
    <>
      <p>This link signs you out, and in as whoever made it. Use it only if you made it yourself.</p>
      <button class="main" onClick={() => arrive({})}>
        Go on as {user}
      </button>
      <button class="plain" onClick={() => arrive({ link, isWanted: true })}>
        Use the link
      </button>
    </>
  );
}

/** The same touch unlocks the signing key. */
async function signInByPasskey(): Promise<Arrival> {
  const { assertion, secret } = await touch([], (await getSignIn()).challenge);
  const { state } = await send<api.Session>("POST", "/v1/sign-in/passkey", assertion);
  return state === "active" ? { unsealed: await unsealLogin(await listLogins(), assertion.id, secret) } : {};
}

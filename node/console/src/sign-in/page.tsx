/** What people see who are not in yet. */

import type { api } from "minidlt/browser";
import { useLayoutEffect } from "preact/hooks";

import { nameOf, sentence } from "../formats/words.js";
import { touch } from "../keys/passkeys.js";
import { send } from "../ledger/requests.js";
import { Action } from "../ui/action.js";
import { Notice } from "../ui/notice.js";
import { getSignIn } from "./confirmation.js";
import { type SignInProps, type Attempt, endSession, goToProvider } from "./flow.js";
import { Invitation, Waiting } from "./invitation.js";
import { listLogins, unsealLogin } from "./logins.js";
import "./sign-in.css";

const TITLES = {
  "sign-in": "Sign in",
  link: "You are already signed in",
  invitation: "You are invited",
  waiting: "Almost there",
};

export function SignInPage({ stage, signInWith }: SignInProps) {
  const title = TITLES[stage.at];
  useLayoutEffect(() => {
    document.title = `${title} · minidlt`;
    // So that keyboards and screen readers continue there.
    document.querySelector("h1")?.focus();
  }, [title]);
  return (
    <main class="sign-in">
      <p class="quiet">
        <b>minidlt</b> at {stage.signIn.organisation}
      </p>
      <div class="card">
        <h1 tabIndex={-1}>{title}</h1>
        {stage.at === "sign-in" && <SignIn stage={stage} signInWith={signInWith} />}
        {stage.at === "link" && <LinkQuestion stage={stage} signInWith={signInWith} />}
        {stage.at === "invitation" && <Invitation stage={stage} signInWith={signInWith} />}
        {stage.at === "waiting" && <Waiting stage={stage} signInWith={signInWith} />}
      </div>
    </main>
  );
}

function SignIn({ stage: { signIn, refusal, notice }, signInWith }: SignInProps<"sign-in">) {
  const { provider, session, organisation } = signIn;
  const user = session?.state === "active" ? session.user : null;
  return (
    <>
      {refusal ? <Notice tone="warn">{sentence(refusal)}</Notice> : notice && <Notice>{notice}</Notice>}
      {user ? (
        <button class="main" onClick={() => signInWith({})}>
          Continue as {nameOf(user)}
        </button>
      ) : provider ? (
        <button class="main" onClick={goToProvider}>
          Use your company’s account
        </button>
      ) : (
        <Action class="main" working="Waiting for your passkey …" run={async () => signInWith(await signInByPasskey())}>
          Sign in with a passkey
        </Action>
      )}
      {!user && provider && signIn.hosts && (
        <Action working="Waiting for your passkey …" run={async () => signInWith(await signInByPasskey())}>
          Not of {organisation}? Sign in with a passkey
        </Action>
      )}
      {!user && signIn.sign_out_url && (
        <Action class="plain" run={() => endSession(signIn)}>
          Sign out
        </Action>
      )}
      {!refusal && (
        <p class="quiet small">
          New here, or lost your device? Ask an administrator of {signIn.hosts ? "your organisation" : organisation} for
          an invitation. To add this device, create a link under “Your key” on a device where you are signed in.
        </p>
      )}
    </>
  );
}

function LinkQuestion({ stage: { link, user }, signInWith }: SignInProps<"link">) {
  return (
    <>
      <p>
        This link signs you out, then signs you in as the person who created it. Use it only if you created it yourself.
      </p>
      <button class="main" onClick={() => signInWith({})}>
        Continue as {user}
      </button>
      <button class="plain" onClick={() => signInWith({ link, isWanted: true })}>
        Use the link
      </button>
    </>
  );
}

/** The same touch unlocks the signing key. */
async function signInByPasskey(): Promise<Attempt> {
  const { assertion, secret } = await touch([], (await getSignIn()).challenge);
  const { state } = await send<api.Session>("POST", "/v1/sign-in/passkey", assertion);
  return state === "active" ? { unsealed: await unsealLogin(await listLogins(), assertion.id, secret) } : {};
}

/** The steps of signing in and out. */

import type { api } from "minidlt/browser";
import { useLayoutEffect, useState } from "preact/hooks";

import { fromTab, keepInTab } from "../browser/tab-storage.js";
import { fromBase64Url } from "../formats/base64url.js";
import { nameOf } from "../formats/words.js";
import { unseal } from "../keys/sealing.js";
import { dropPrefetched } from "../ledger/prefetch.js";
import { NodeProblem, CHECK_SESSION, send } from "../ledger/requests.js";
import { type Session, openSession } from "../ledger/session.js";
import { type Resource, useResource } from "../ui/load.js";
import { getSignIn } from "./confirmation.js";

/** The input of an attempt to sign in. */
export interface Attempt {
  readonly link?: { readonly token: string; readonly secret: string | undefined };
  /** The person wants the link in place of the session that the browser has. */
  readonly isWanted?: true;
  /** The signing key as PEM, which a passkey has just unsealed. */
  readonly unsealed?: string | undefined;
  /** What the sign-in page says, unless the node has more to say. */
  readonly notice?: string | undefined;
}

export type Stage = { readonly at: "signed-in"; readonly session: Session; readonly isByLink: boolean } | SignInStep;

export type SignInStep = { readonly signIn: api.SignIn } & (
  | { readonly at: "sign-in"; readonly refusal?: string | undefined; readonly notice?: string | undefined }
  | { readonly at: "link"; readonly link: NonNullable<Attempt["link"]>; readonly user: string }
  | { readonly at: "invitation"; readonly token: string; readonly invitation: api.Invitation }
  | { readonly at: "waiting"; readonly unsealed: string | undefined }
);

/** A link or an invitation: its kind, its token, and the secret of a link. */
const LINK = /^#\/(link|invitation)\/([^/]+)(?:\/(.*))?$/;

/** The end of the session is then expected. */
let isSigningOut = false;

export interface SignInProps<At extends SignInStep["at"] = SignInStep["at"]> {
  readonly stage: Extract<SignInStep, { at: At }>;
  readonly signInWith: (attempt: Attempt) => void;
}

/** Returns where the person is, a function that looks again, and one to call when the person has signed in. */
export function useSignInFlow(): [Resource<Stage>, () => void, (attempt: Attempt) => void] {
  const [attempt, signInWith] = useState(takeAttempt);
  const [stage, again] = useResource(() => resolveStage(attempt), [attempt]);
  useLayoutEffect(() => addEventListener("hashchange", () => LINK.test(location.hash) && location.reload()), []);
  const session = stage.state === "ready" && stage.value.at === "signed-in" ? stage.value.session : undefined;
  useLayoutEffect(() => (session?.isSignedIn ? watch(session) : undefined), [session]);
  return [stage, again, signInWith];
}

/** Goes to the sign-in page. The page is reloaded, so that the next person finds nothing that this one has read or typed. */
function leave(notice: string): void {
  keepInTab("farewell", notice);
  location.reload();
}

/** Ends the session at the node, and then the one at the provider, which would let the next person in. */
export async function endSession({ provider, sign_out_url }: api.SignIn): Promise<void> {
  isSigningOut = true;
  try {
    await send("POST", "/v1/sign-in/end");
  } catch (error) {
    isSigningOut = false;
    throw error;
  }
  // The page goes there after its reload, so that the Back button finds nothing either.
  const endsBoth = sign_out_url && keepInTab("sign-out", sign_out_url);
  const advice = provider && !endsBoth ? " If others use this computer, sign out of your company’s account, too." : "";
  leave(`You have signed out.${advice}`);
}

/** Read before the address is taken. */
export const isBackFromProvider = fromTab("address") !== undefined;

/** Goes to the company's provider, and comes back to the same address. */
export function goToProvider(): void {
  // The address of a private record has its key, which must not be stored.
  const address = location.hash.replace(/^#\/(?:record\/([^/]+)|submit\/([^/]+)\/amend)\/[^/]+\/.+/, "#/records/$1$2");
  keepInTab("address", address || "#/");
  location.assign("/v1/sign-in/provider");
}

/** Takes a link or an invitation out of the address and the history, or puts back the address from before the provider. */
function takeAttempt(): Attempt {
  const [, kind, token, secret] = LINK.exec(location.hash) ?? [];
  const [before, notice] = [fromTab("address"), fromTab("farewell")];
  keepInTab("address", undefined);
  keepInTab("farewell", undefined);
  if (token === undefined) {
    if (before && location.hash === "") history.replaceState(null, "", before);
    return { notice };
  }
  history.replaceState(null, "", "#/");
  keepInTab("invitation", kind === "invitation" ? token : undefined);
  return kind === "link" ? { link: { token, secret } } : {};
}

async function resolveStage({ link, isWanted, unsealed, notice }: Attempt): Promise<Stage> {
  const signOutUrl = fromTab("sign-out");
  keepInTab("sign-out", undefined);
  if (signOutUrl) location.assign(signOutUrl);
  const token = fromTab("invitation");
  if (link ?? token) dropPrefetched();
  try {
    if (link) {
      const signIn = await getSignIn();
      const user = signIn.session?.state === "active" && signIn.session.user;
      // Any page can lead here, with a link of somebody who wants to read what this person enters.
      return user && !isWanted ? { at: "link", signIn, link, user: nameOf(user) } : await openLink(link);
    }
    if (token !== undefined) {
      const invitation = await send<api.Invitation>("POST", "/v1/sign-in/invitation", { token });
      return { at: "invitation", signIn: await getSignIn(), token, invitation };
    }
  } catch (error) {
    if (!(error instanceof NodeProblem) || (error.problem.status ?? 0) >= 429) throw error;
    keepInTab("invitation", undefined);
    return { at: "sign-in", signIn: await getSignIn(), refusal: error.message };
  }
  try {
    const session = await openSession();
    // If it is not the ledger's key, the first signature says so.
    if (unsealed !== undefined) await session.keys.borrow(unsealed).catch(() => undefined);
    return { at: "signed-in", session, isByLink: false };
  } catch (error) {
    dropPrefetched();
    // With a certificate, the refusal is all there is to say.
    const signIn = error instanceof NodeProblem ? await getSignIn().catch(() => undefined) : undefined;
    if (signIn === undefined || signIn.session?.state === "active") throw error;
    if (signIn.session?.state === "unconfirmed") return { at: "waiting", signIn, unsealed };
    return { at: "sign-in", signIn, refusal: signIn.session?.detail ?? undefined, notice };
  }
}

async function openLink({ token, secret }: NonNullable<Attempt["link"]>): Promise<Stage> {
  const { sealed_key } = await send<api.OpenedLink>("POST", "/v1/sign-in/link", { token });
  const session = await openSession();
  keepInTab("guest", session.keys.isKept ? undefined : session.keys.owner);
  try {
    if (sealed_key) await session.keys.keep(await unseal(sealed_key, fromBase64Url(secret ?? "")));
  } catch {
    const refusal =
      "This link contains no signing key and may be incomplete. You can read the ledger, but need a new link to sign";
    return { at: "sign-in", signIn: await getSignIn(), refusal };
  }
  return { at: "signed-in", session, isByLink: true };
}

/** Leaves when the session has ended, or is somebody else's: all tabs share it. Returns what ends the watch. */
function watch(session: Session): () => void {
  const end = new AbortController();
  const check = async () => {
    const now = (await getSignIn(end.signal)).session;
    if (isSigningOut) return;
    if (now?.state === "active" && now.user && nameOf(now.user) === session.keys.owner) return;
    end.abort();
    leave("Your session has ended. Sign in again to continue.");
  };
  // A node that does not answer is shown elsewhere.
  for (const event of [CHECK_SESSION, "focus"]) addEventListener(event, () => void check().catch(() => undefined), end);
  return () => end.abort();
}

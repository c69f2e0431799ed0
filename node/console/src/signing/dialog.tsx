import { type Draft, Failed, Unreachable } from "minidlt/browser";
import { Fragment } from "preact";
import { useState } from "preact/hooks";

import { href } from "../browser/router.js";
import { useSession } from "../ledger/session.js";
import { usePrivateTitle, useTitle } from "../operations/use-title.js";
import { asError, useResource } from "../ui/load.js";
import { ResourceView, Notice } from "../ui/notice.js";
import { PlaceholderProvider, usePlaceholders } from "../ui/placeholders.js";
import { type Preparation, type SignResult, type SignRequest, explain, prepareOffer, submit } from "./draft.js";
import { Frame } from "./frame.js";
import { JsonConsent } from "./json-consent.js";
import { useOffer } from "./offer.js";
import { forget, remember } from "./pending-store.js";
import { Preview } from "./preview.js";

type State =
  | { readonly at: "reading" }
  | { readonly at: "working" }
  | { readonly at: "failed"; readonly error: Error }
  /** No answer came, so it may be committed. */
  | { readonly at: "lost"; readonly id: string; readonly work: () => Promise<SignResult> };

const WHEN_ALL_HAVE_SIGNED = "It will be committed once all required signatures are collected.";

/** Told what came of it, and what it was. */
type End = (signed: SignResult, title: string) => void;

/** Shows an operation or a proposal, and signs and submits it. */
export function SigningDialog({ wanted, end }: { readonly wanted: SignRequest; readonly end: End }) {
  const session = useSession();
  const [state, setState] = useState<State>({ at: "reading" });
  const [prepared, again] = useResource(() => prepareOffer(session, wanted.what), [wanted]);
  const offer = prepared.state === "ready" ? prepared.value : undefined;
  const [chosen, choice] = useOffer(offer, state.at === "working" || state.at === "lost");
  const [placeholders, addPlaceholder] = usePlaceholders();
  const [isByJson, setByJson] = useState(false);
  const { operation, record } = (chosen ?? offer?.answers.values().next().value)?.draft ?? {};
  const storedTitle = useTitle(operation) ?? "Sign";
  const title = usePrivateTitle(operation, record) ?? storedTitle;
  const attempt = async (id: string, work: () => Promise<SignResult>) => {
    setState({ at: "working" });
    const { owner } = session.keys;
    remember(owner, { title: storedTitle, id });
    try {
      const signed = await work();
      forget(owner, id);
      end(signed, title);
    } catch (error) {
      if (!(error instanceof Unreachable)) forget(owner, id);
      if (error instanceof Failed) return end({ state: "failed", error }, title);
      const isLost = error instanceof Unreachable && error.submissions.length > 0;
      setState(isLost ? { at: "lost", id, work } : { at: "failed", error: asError(error) });
    }
  };
  const sign = ({ sign, isTheirs, draft }: Preparation) => {
    // Signed once: after a lost answer, the same bytes are sent again.
    let signed: Promise<Draft> | undefined;
    return attempt(draft.id, async () => submit(session, await (signed ??= sign(session.keys)), isTheirs));
  };
  return (
    <Frame
      title={title}
      action={state.at === "lost" ? "Keep waiting" : "Sign"}
      isReady={chosen !== undefined && (placeholders.length === 0 || isByJson)}
      working={state.at === "working" ? "Waiting for the commit …" : undefined}
      error={problemOf(state)}
      sign={() => {
        if (state.at === "lost") void attempt(state.id, state.work);
        else if (chosen) void sign(chosen);
      }}
      decline={() => end(state.at === "lost" ? { state: "unknown", id: state.id } : { state: "declined" }, title)}
    >
      {wanted.warning !== undefined && <Notice tone="warn">{wanted.warning}</Notice>}
      <PlaceholderProvider value={addPlaceholder}>
        <ResourceView of={prepared} again={again} />
        {choice}
        {chosen && (
          <Fragment key={chosen.draft.id}>
            <p class="quiet">You are signing:</p>
            <Preview draft={chosen.draft} />
            {placeholders.length > 0 && (
              <JsonConsent isFailed={placeholders.includes("failed")} isAccepted={isByJson} accept={setByJson} />
            )}
            <p class="quiet small">{chosen.isTheirs ? WHEN_ALL_HAVE_SIGNED : afterwards(chosen.draft.operation)}</p>
          </Fragment>
        )}
      </PlaceholderProvider>
    </Frame>
  );
}

function problemOf(state: State) {
  if (state.at === "failed") return explain(state.error);
  if (state.at !== "lost") return undefined;
  return (
    <>
      The node did not respond. The change may still be committed, so do not sign it again. Keep waiting, or check{" "}
      <a href={href("transaction", state.id)}>its transaction</a> later.
    </>
  );
}

/** What will happen to an operation of one's own. */
function afterwards(operation: Draft["operation"]): string {
  const isAlone = operation.record !== undefined && operation.record.type === undefined;
  const committed = "committed within seconds and stays on the ledger permanently";
  return isAlone
    ? `It is ${committed}.`
    : `If no other signatures are required, it is ${committed}. Otherwise it goes to the other signers’ inboxes.`;
}

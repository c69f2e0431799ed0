import type { api } from "minidlt/browser";

import { Mark, type Tone } from "../../ui/notice.js";

const TONES: Partial<Record<api.ProposalOutcome, Tone>> = {
  committed: "good",
  failed: "bad",
  declined: "bad",
  expired: "warn",
};

/** How a proposal stands, in a word or two. */
export function State({ of: { ended, asks_you, complete, refusal } }: { readonly of: api.WaitingProposal }) {
  if (ended) return <Mark tone={TONES[ended.outcome]}>{ended.outcome}</Mark>;
  if (refusal) return <Mark tone="bad">refused</Mark>;
  if (complete) return <Mark tone="good">everybody has signed</Mark>;
  return asks_you ? <Mark tone="warn">needs your signature</Mark> : <Mark>waits for others</Mark>;
}

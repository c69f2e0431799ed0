import { type Inputs, useMemo } from "preact/hooks";

import { useResource } from "../../ui/load.js";
import type { Batch } from "./batch.js";
import type { InputRow } from "./row.js";

/** Asks about the rows that are ready, and again when they or `inputs` change. Sign only by an answer that is current. */
export function useAnswer<Answer>(
  { ready, isReading }: Batch,
  ask: (rows: readonly InputRow[], signal: AbortSignal) => Promise<Answer>,
  inputs: Inputs,
) {
  const question = useMemo(() => ({}), [ready, isReading, ...inputs]);
  const [loaded, again] = useResource(
    async (signal) => (isReading ? undefined : { question, answer: await ask(ready, signal) }),
    [question],
  );
  const last = loaded.state === "ready" ? loaded.value : undefined;
  return { answer: last?.answer, isCurrent: last?.question === question, loaded, again };
}

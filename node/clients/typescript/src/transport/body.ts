import { Unanswered } from "../errors.js";
import { MAX_ANSWER_BYTES, type Question } from "../platform.js";

/** Returns the body of an answer. It is empty if `receive` has got it. */
export async function bodyOf(
  node: string,
  chunks: AsyncIterable<Uint8Array>,
  receive: Question["receive"],
): Promise<Uint8Array> {
  const kept: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    if (receive) await receive(chunk, bytes);
    else if (bytes + chunk.length > MAX_ANSWER_BYTES) throw new Unanswered(`${node}: the answer is too large`);
    else kept.push(chunk);
    bytes += chunk.length;
  }
  const body = new Uint8Array(receive ? 0 : bytes);
  for (const chunk of kept.reverse()) body.set(chunk, (bytes -= chunk.length));
  return body;
}

/** Websockets of browsers. */

import { CONNECT_TIMEOUT_MS, QUIET_MS } from "../platform.js";
import { Watchdog } from "../support/watchdog.js";

// Browsers take whatever comes, however slowly it is read.
const MAX_KEPT_CHARACTERS = 16 << 20;

/**
 * Yields the frames of a websocket until it ends. Returns whether it was ever open.
 *
 * If its reader is so slow that too much would be kept, it ends early, and the reader begins anew behind what it has.
 */
export async function* framesOf(address: URL, signal: AbortSignal): AsyncGenerator<string, boolean> {
  signal.throwIfAborted();
  const socket = new WebSocket(address);
  const frames: string[] = [];
  let kept = 0;
  let isOpened = false;
  let wake = () => undefined as void;
  const close = () => {
    socket.close();
    wake();
  };
  const watchdog = new Watchdog(close);
  watchdog.expect(CONNECT_TIMEOUT_MS);
  socket.onopen = () => {
    isOpened = true;
    watchdog.expect(QUIET_MS);
  };
  socket.onmessage = ({ data }: MessageEvent<string>) => {
    watchdog.expect(QUIET_MS);
    if (frames.length > 0 && kept + data.length > MAX_KEPT_CHARACTERS) return close();
    frames.push(data);
    kept += data.length;
    wake();
  };
  socket.onclose = close;
  signal.addEventListener("abort", close);
  try {
    for (;;) {
      signal.throwIfAborted();
      const frame = frames.shift();
      if (frame !== undefined) {
        kept -= frame.length;
        yield frame;
      } else if (socket.readyState > WebSocket.OPEN) {
        return isOpened;
      } else {
        await new Promise<void>((resolve) => (wake = resolve));
      }
    }
  } finally {
    watchdog.stop();
    signal.removeEventListener("abort", close);
    socket.close();
  }
}

/** Whether a node has the chain that a stream reads. A recovery gives the chain another id. */

import { platform } from "#platform";

import { ChainReplaced, Unreachable } from "../errors.js";
import { statusOf } from "../transport/status.js";
import type { StreamOptions } from "./stream.js";

/**
 * Returns the check for one stream, which warns once of each recovery that it crosses.
 *
 * @param own the id of the network that the user's files are for. Without it, nothing is checked
 */
export function networkCheck(own: string | undefined): NonNullable<StreamOptions["check"]> {
  let network = own;
  let former: readonly string[] = [];
  // Only then is the stream's height known to be one of that network.
  let wasServed = false;
  return async (node, next, signal) => {
    if (network === undefined) return;
    const status = await statusOf(node, signal);
    const [{ id }, recoveries] = [status.network, status.recoveries ?? []];
    if (former.includes(id)) {
      throw new Unreachable(`${node.url} still has the genesis file from before the network's recovery`);
    }
    if (id !== network) {
      const height = recoveries.find(({ before }) => before === network)?.height;
      if (height === undefined) {
        const files = "the organisation's administrator has the new files";
        throw new ChainReplaced(
          `${node.url} serves network ${id}, but the user's files are for network ${network}; ${files}`,
        );
      }
      const recovered = `the network was recovered after block ${height}`;
      if (wasServed && next > height + 1) throw new ChainReplaced(`${recovered}, without the later ones`);
      [network, former] = [id, recoveries.map(({ before }) => before)];
      platform.warn(`${recovered}: this stream continues; to submit, install the new genesis file`);
    }
    wasServed = true;
  };
}

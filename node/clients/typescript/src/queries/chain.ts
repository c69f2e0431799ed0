/** The stream of all blocks, for as long as they are one chain. */

import type * as api from "../api.js";
import { ChainReplaced } from "../errors.js";
import type { Node } from "../platform.js";
import type { Connection, Query } from "../transport/connection.js";
import { statusOf } from "../transport/status.js";
import { networkCheck } from "./network-check.js";
import { type StreamOptions, type Delivery, follow } from "./stream.js";

/**
 * Yields the blocks from a height on, as `follow` does. Throws `ChainReplaced` if one does not follow the last one.
 *
 * @param networkKnown returns the id of the network, if the reader knows it
 * @param previous the hash of the block before the first one, if the reader knows it
 */
export async function* followChain(
  connection: Connection,
  start: Promise<number>,
  filter: Query,
  networkKnown: () => Promise<string | undefined>,
  previous: string | undefined,
  streamOptions: StreamOptions,
): AsyncGenerator<Delivery<api.Block>, void> {
  const check = networkCheck(await networkKnown());
  let last = previous;
  let next = await start;
  const checkSilence = async (node: Node, signal: AbortSignal) => {
    const status = last ? await statusOf(node, signal).catch(() => undefined) : undefined;
    // The height of a node that is not connected is unknown.
    const heights = status ? [status.height, ...status.peers.map(({ height }) => height)] : [null];
    if (!heights.every((height) => height !== null && height < next - 1)) return;
    throw new ChainReplaced(`${node.url}: block ${next - 1} had the hash ${last}, and no node has it any more`);
  };
  const checked = { ...streamOptions, checkSilence, check };
  for await (const delivery of follow<api.Block>(connection, next, filter, checked)) {
    const { height, hash, previous } = delivery.frame;
    if (last && previous !== last) {
      throw new ChainReplaced(
        `${delivery.node}: block ${height - 1} has the hash ${previous}, but ${last} was expected`,
      );
    }
    last = hash;
    next = height + 1;
    yield delivery;
  }
}

/** Blocks as they were signed, from `/v1/certified-blocks`. */

import { decodeSequence } from "cbor2/decoder";

import type * as api from "../api.js";
import type { Connection } from "../transport/connection.js";

/** A type of the API as it is in CBOR, where hashes and signatures are bytes. */
type InBytes<Type, Names extends keyof Type> = Omit<Type, Names> & Record<Names, Uint8Array>;

export interface CertifiedBlock {
  readonly block: {
    readonly header: InBytes<api.Header, "previous" | "transactions_root" | "results_root" | "state_root">;
    readonly transactions: readonly Uint8Array[];
  };
  readonly certificate: InBytes<Omit<api.Certificate, "signatures">, "block"> & {
    readonly signatures: readonly InBytes<api.CommitSignature, "signature">[];
  };
  /** One for each transaction. The header of the next block certifies them. */
  readonly results: readonly api.Result[];
}

export async function* certifiedBlocks(connection: Connection, start: number): AsyncGenerator<CertifiedBlock, void> {
  for (let from = Math.max(start, 1); ;) {
    const blocks = await connection.ask("GET", "/v1/certified-blocks", { query: { from } }, ({ body }) => {
      const page = [...decodeSequence<CertifiedBlock>(body)];
      const wrong = page.findIndex(({ block }, at) => block.header.height !== from + at);
      if (wrong >= 0) throw new TypeError(`its answer does not have block ${from + wrong} in its place`);
      return page;
    });
    if (blocks.length === 0) return;
    yield* blocks;
    from += blocks.length;
  }
}

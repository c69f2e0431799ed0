/** The assets that the person's organisation can pay with. */

import { type api, visible } from "minidlt/browser";
import { useId } from "preact/hooks";

import { bookAmount } from "../../../formats/amounts.js";
import { withQuery } from "../../../ledger/queries.js";
import { getIfThere } from "../../../ledger/requests.js";
import { useSession } from "../../../ledger/session.js";
import { useResource } from "../../../ui/load.js";

/** Limit: how many balances are read. Any other asset can be typed. */
const READ = 200;

export interface HeldAsset {
  /** As the book has it: a text, or a record as `KEY` or `KEY@OWNER`. */
  readonly name: string;
  /** Such as "40 available in Mill/silo". */
  readonly holdings: string;
}

/** None without a book, and none if the book cannot be read. */
export function useHeldAssets(book: string | undefined): readonly HeldAsset[] {
  const account = useSession().me.identity.organisation;
  const path = book && withQuery(`/v1/books/${book}/balances`, { account, limit: READ });
  const [loaded] = useResource(async (signal) => path && getIfThere<api.Balances>(path, signal, [403, 404]), [path]);
  if (loaded.state !== "ready" || !loaded.value) return [];

  const { balances, decimals } = loaded.value;
  const held = balances.filter(({ asset, available }) => asset && available !== "0" && !available.startsWith("-"));
  return [...new Set(held.map(({ asset }) => asset))].map((name) => {
    const own = held.filter(({ asset }) => asset === name);
    const texts = own.map(({ account, available }) => `${bookAmount(available, decimals)} available in ${account}`);
    return { name, holdings: visible(texts.join(", ")) };
  });
}

/** For an asset that is a text. */
export function AssetInput({ book, attributes }: { readonly book: string; readonly attributes: object }) {
  const id = useId();
  return (
    <>
      <input {...attributes} autocomplete="off" list={id} />
      <datalist id={id}>
        {useHeldAssets(book).map(({ name, holdings }) => (
          <option key={name} value={name} label={holdings} />
        ))}
      </datalist>
    </>
  );
}

// Compiled against the published types, as a program of a user is.

import { Ledger, refusals } from "minidlt";
import { verify } from "minidlt/browser";

const ledger = await Ledger.open("network/users/trader");
const submission = await ledger.submit({ price: 27.18 }, { privateTo: ["Org03"] });
const receipt = await (await submission.committed()).receipt();
export const height: number = (await verify(receipt.text, ledger.user.genesis)).height;
export const kind: string = refusals.NotFound.kind;
// @ts-expect-error: there is no such option.
await ledger.submit({}, { private: true });

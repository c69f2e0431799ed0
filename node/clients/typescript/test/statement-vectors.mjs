// The statements on which all verifiers must agree.

import { readFileSync } from "node:fs";

const vectors = JSON.parse(
  readFileSync(new URL("../../../../protocol/tests/statements.json", import.meta.url), "utf8"),
);
const fileOf = (parts) => Buffer.concat(parts.split(" ").map((at) => Buffer.from(vectors.parts[at], "base64")));

export const { genesis } = vectors;
export const sound = vectors.sound.map((one) => ({ ...one, file: fileOf(one.parts) }));
// The Rust tests give all of them to the same verifier.
const sample = vectors.false.filter((_, at) => process.env.TEST_LONG || at % 10 === 0);
export const forged = sample.map((line) => ({ line, file: fileOf(line.split(": ")[1]) }));

const ofBooks = JSON.parse(readFileSync(new URL("../../../../protocol/tests/balances.json", import.meta.url), "utf8"));
/** Their `genesis`, and the files `balance`, `statement` and `incomplete`. */
export const balances = {
  genesis: ofBooks.genesis,
  ...Object.fromEntries(Object.entries(ofBooks.files).map(([name, file]) => [name, Buffer.from(file, "base64")])),
};

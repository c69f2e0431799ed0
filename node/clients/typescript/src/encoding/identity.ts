/** Who somebody is on the ledger, written `name@organisation`. */
export interface Identity {
  readonly name: string;
  readonly organisation: string;
}

/** Reads `name@organisation`. */
export function parseIdentity(text: string): Identity {
  const [name, organisation, more] = text.split("@");
  if (!name || !organisation || more !== undefined) {
    throw new TypeError(`${JSON.stringify(text)}: name@organisation is expected`);
  }
  return { name, organisation };
}

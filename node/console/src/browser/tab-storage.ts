/** What outlives a reload, and ends with the tab. A browser that forbids this keeps nothing. */

/**
 * `key`: a signing key that the browser cannot hold. `guest`: the user whose key only a link has brought here.
 * `address`: where to continue after the provider. `sign-out`: where the provider ends its session.
 */
type Item = "key" | "guest" | "invitation" | "address" | "farewell" | "sign-out";

export function fromTab(item: Item): string | undefined {
  try {
    return sessionStorage.getItem(`minidlt-${item}`) ?? undefined;
  } catch {
    return undefined;
  }
}

/** Keeps a text or, without one, forgets it. Returns whether it could. */
export function keepInTab(item: Item, text: string | undefined): boolean {
  try {
    if (text === undefined) sessionStorage.removeItem(`minidlt-${item}`);
    else sessionStorage.setItem(`minidlt-${item}`, text);
    return true;
  } catch {
    return false;
  }
}

/**
 * What the person signed, kept until its fate is known. If no answer comes, or the page is closed before, the console tells
 * of it, and nobody signs the same twice without looking. Only titles and ids are kept.
 */

const KEY = "minidlt/signing";

export interface PendingSignature {
  readonly title: string;
  readonly id: string;
}

export function remember(user: string, { title, id }: PendingSignature): void {
  try {
    localStorage.setItem(`${KEY}/${user}/${id}`, title);
  } catch {
    // Some browsers keep nothing. It is signed all the same.
  }
}

export function forget(user: string, id: string): void {
  try {
    localStorage.removeItem(`${KEY}/${user}/${id}`);
  } catch {
    // Then nothing was kept.
  }
}

/** Returns all that has no answer yet, also what other windows signed. */
export function recall(user: string): readonly PendingSignature[] {
  const place = `${KEY}/${user}/`;
  try {
    const kept = Object.entries(localStorage) as [string, string][];
    return kept.flatMap(([key, title]) => (key.startsWith(place) ? { title, id: key.slice(place.length) } : []));
  } catch {
    return [];
  }
}

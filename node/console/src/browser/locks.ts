/** By locks, the windows of a browser tell each other that one of them is at something. */

/**
 * Holds a lock until the function is called that it returns, or the page is closed. Returns nothing if another window has
 * the lock, and throws an error if the browser allows none.
 */
export function hold(name: string): Promise<(() => Promise<void>) | undefined> {
  return new Promise((resolve, reject) => {
    const held: Promise<void> = navigator.locks.request(name, { ifAvailable: true }, async (lock) => {
      if (lock === null) return resolve(undefined);
      await new Promise<void>((release) => {
        resolve(async () => {
          release();
          await held;
        });
      });
    });
    held.catch(reject);
  });
}

/** Returns the names of the locks that windows hold. */
export async function heldLocks(): Promise<ReadonlySet<string | undefined>> {
  const { held = [] } = await navigator.locks.query();
  return new Set(held.map(({ name }) => name));
}

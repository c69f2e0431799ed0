/** What this browser keeps for the console. */

/** Where something is kept. Each database has one store. */
export interface Place {
  readonly database: string;
  readonly store: string;
}

/** Asks a store, or changes it. Throws an error if the browser cannot do it: in private windows, some keep nothing. */
export async function using<Result>(
  { database: name, store }: Place,
  mode: IDBTransactionMode,
  ask: (store: IDBObjectStore) => IDBRequest<Result>,
): Promise<Result> {
  const opening = indexedDB.open(name, 1);
  opening.onupgradeneeded = () => opening.result.createObjectStore(store);
  const database = await settled(opening);
  try {
    // Written down when it is done, so that it also outlives the machine.
    const transaction = database.transaction(store, mode, { durability: "strict" });
    const result = await settled(ask(transaction.objectStore(store)));
    await new Promise((resolve, reject) => {
      transaction.oncomplete = resolve;
      transaction.onabort = () => reject(new Error("the browser could not store it"));
    });
    return result;
  } finally {
    database.close();
  }
}

/**
 * Asks the browser not to evict what it stores, as Safari does after a week without a visit. Resolves to whether it agrees.
 * That can take long: Firefox asks the person.
 */
export async function persist(): Promise<boolean> {
  try {
    return await navigator.storage.persist();
  } catch {
    return false;
  }
}

/** All keys that begin with these parts. */
export function rangeOf(place: readonly (string | number)[]): IDBKeyRange {
  return IDBKeyRange.bound([...place], [...place, []]);
}

function settled<Result>(request: IDBRequest<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(new Error("the browser's storage is not available"));
  });
}

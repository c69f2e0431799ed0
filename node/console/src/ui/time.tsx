const TIME = new Intl.DateTimeFormat(undefined, { timeStyle: "medium" });
const DAY = new Intl.DateTimeFormat(undefined, { dateStyle: "medium" });
const BOTH = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

/** Dates end there. Authors write some times themselves, and may write later ones. */
const LATEST_MS = 8.64e15;

/** Writes a time in the reader's zone, without the day if that is today. `ms` are milliseconds since 1970. */
export function clock(ms: number): string {
  const time = Math.min(ms, LATEST_MS);
  return (DAY.format(time) === DAY.format(Date.now()) ? TIME : BOTH).format(time);
}

/** A time in the reader's zone, with UTC beside it. A short one has UTC only as its title, and no day if that is today. */
export function Time({ ms, short = false }: { readonly ms: number; readonly short?: boolean }) {
  // Beyond 2^53, it comes as a bigint.
  const date = new Date(Math.min(Number(ms), LATEST_MS));
  const utc = `${date.toISOString().slice(0, 19).replace("T", " ")} UTC`;
  return (
    <time dateTime={date.toISOString()} title={utc}>
      {short ? clock(date.getTime()) : BOTH.format(date)}
      {!short && (
        <>
          {" "}
          <span class="quiet small">({utc})</span>
        </>
      )}
    </time>
  );
}

import type { api } from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";

import type { Resource } from "../../ui/load.js";
import { clock } from "../../ui/time.js";
import { Chart, type ChartProps } from "../../ui/time-chart.js";
import { type Point, pointsOf } from "./activity.js";
import { SpeedTable } from "./speed-table.js";
import { writeRate, writeStep, writeTime } from "./words.js";

interface SpeedProps {
  readonly activity: Resource<api.Activity>;
  /** Transactions a second, if the node tells them. */
  readonly now: number | undefined;
}

/** How much was committed in the last hours, and how fast. It takes the same room before there is anything to show. */
export function Speed({ activity, now }: SpeedProps) {
  const points = useMemo(() => (activity.state === "ready" ? pointsOf(activity.value) : []), [activity]);
  const [pointed, setPointed] = useState<number>();
  const parts = {
    points,
    at: pointed === undefined ? undefined : points[pointed],
    since: points[0] ? `since ${clock(points[0].at * 1000)}` : "yet",
    setPointed,
    missing: missing(activity),
  };
  return (
    <section class="stack speed" aria-label="Performance">
      <div class="columns wide">
        <Rate now={now} every={activity.state === "ready" ? activity.value.every_s : 0} {...parts} />
        <CommitTime {...parts} />
      </div>
      <SpeedTable points={points} />
    </section>
  );
}

/** Why there are no points. */
function missing(activity: Resource<api.Activity>): ComponentChildren {
  if (activity.state === "loading") return <span class="loading">Loading …</span>;
  if (activity.state === "failed") return activity.error.message;
  return "This node has just started. Figures will appear within 30 seconds.";
}

interface PartProps {
  readonly points: readonly Point[];
  /** The moment that is pointed at. */
  readonly at: Point | undefined;
  readonly since: string;
  readonly setPointed: (index: number | undefined) => void;
  /** What stands in place of the chart if there are no points. */
  readonly missing: ComponentChildren;
}

function Rate(given: PartProps & { readonly now: number | undefined; readonly every: number }) {
  const { points, at, since, setPointed, missing, now, every } = given;
  const [times, lines] = useMemo(
    () => [
      points.map(({ at }) => at),
      [{ colour: "--accent", values: points.map(({ rate }) => rate), isFilled: true }],
    ],
    [points],
  );
  const shown = at ?? (now === undefined ? points.at(-1) : undefined);
  const rate = writeRate(shown?.rate ?? now ?? 0);
  const when = shown ? `at ${clock(shown.at * 1000)}` : "now";
  // Shorter bursts are faster, so it tells over which time it counts.
  const most = `busiest ${every} seconds: ${writeRate(Math.max(...points.map(({ rate }) => rate ?? 0)))} per second`;
  return (
    <figure class="card">
      <figcaption>
        <h2>Transactions per second</h2>
        <p>
          <span class="number">{rate}</span> <span class="quiet">{when}</span>
        </p>
      </figcaption>
      <ChartOr
        missing={missing}
        label={`Transactions per second ${since}: ${rate} ${when}, ${most}.`}
        write={writeStep}
        least={1}
        onPoint={setPointed}
        {...{ times, lines }}
      />
      <p class="chart-key quiet small">{points.length > 0 && most}</p>
    </figure>
  );
}

function CommitTime({ points, at, since, setPointed, missing }: PartProps) {
  const [times, lines] = useMemo(
    () => [
      points.map(({ at }) => at),
      [
        { colour: "--accent", values: points.map(({ median }) => median) },
        { colour: "--edge", values: points.map(({ slow }) => slow) },
      ],
    ],
    [points],
  );
  const shown = at ?? points.findLast(({ median }) => median !== null);
  const [median, slow] = [shown?.median, shown?.slow].map((time) => (time == null ? "–" : writeTime(time)));
  const when =
    shown?.median == null ? `nothing ${at ? `at ${clock(at.at * 1000)}` : since}` : `at ${clock(shown.at * 1000)}`;
  const what = shown?.median == null ? when : `median ${median} ${when}, 99th percentile ${slow}`;
  return (
    <figure class="card">
      <figcaption>
        <h2>Time to commit</h2>
        <p>
          <span class="number">{median}</span> <span class="quiet">{when}</span>
        </p>
      </figcaption>
      <ChartOr
        missing={missing}
        label={`Time from the proposal of a block to its commit ${since}: ${what}.`}
        write={writeTime}
        least={0.5}
        onPoint={setPointed}
        {...{ times, lines }}
      />
      <p class="chart-key quiet small">
        <span class="median">median: {median}</span>
        <span class="slow">99th percentile: {slow}</span>
      </p>
    </figure>
  );
}

/** A chart, or in its place why there is none. */
function ChartOr({ missing, ...chart }: ChartProps & Pick<PartProps, "missing">) {
  return chart.times.length > 0 ? <Chart {...chart} /> : <p class="chart quiet">{missing}</p>;
}

import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";

import { DAY_MS, dayOf } from "../formats/days.js";
import { clock } from "./time.js";

const HEIGHT = 180;
const FONT = "12px system-ui, sans-serif";
const MINUTE = 60;
/** A node that has just started would otherwise have a chart of one minute. */
const LEAST_SPAN = 15 * MINUTE;
const STEPS = [1, 2, 5, 10, 15, 30, 60, 120].map((minutes) => minutes * MINUTE);
const DAY_STEPS = [1, 2, 7, 14, 28, 91, 364, 1820, 7280, 36_400].map((days) => (days * DAY_MS) / 1000);
const CLOCK = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit" });

const RECENT: uPlot.Axis = {
  incrs: STEPS,
  space: 80,
  values: (_, ticks) => ticks.map((at) => CLOCK.format(at * 1000)),
};
const HISTORY: uPlot.Axis = { space: 170, values: (_, ticks) => ticks.map((at) => clock(at * 1000)) };
const DAYS: uPlot.Axis = { incrs: DAY_STEPS, space: 90, values: (_, ticks) => ticks.map((at) => dayOf(at * 1000)) };

export interface Line {
  /** The colour, by its name in `app.css`. */
  readonly colour: string;
  readonly values: readonly (number | null)[];
  readonly isFilled?: boolean;
}

export interface ChartProps {
  /** What it shows, for those who do not see it. */
  readonly label: string;
  /** In seconds since 1970. */
  readonly times: readonly number[];
  readonly lines: readonly Line[];
  /** Writes a value with its unit. */
  readonly write: (value: number) => string;
  /** The least height of the scale. */
  readonly least: number;
  /** Told which moment is pointed at, if any. */
  readonly onPoint?: (index: number | undefined) => void;
  /** Each value holds until the next, and they may span years. */
  readonly isHistory?: boolean;
  /** The times are days in UTC, whatever the reader's zone. */
  readonly isDaily?: boolean;
}

/** Lines over time. The numbers must also stand elsewhere, as text. */
export function Chart({ label, times, lines, write, least, onPoint, isHistory, isDaily }: ChartProps) {
  const place = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot>();
  const data = [times, ...lines.map(({ values }) => values)] as uPlot.AlignedData;
  useEffect(() => {
    if (place.current === null) return;
    const axis: uPlot.Axis = {
      stroke: () => colour("--quiet"),
      font: FONT,
      grid: { stroke: () => colour("--line"), width: 1 },
      ticks: { show: false },
    };
    const stepped = isHistory && { paths: uPlot.paths.stepped!({ align: 1 }) };
    const made = new uPlot(
      {
        width: place.current.clientWidth,
        height: HEIGHT,
        padding: [8, isHistory ? 80 : 30, 0, 0],
        legend: { show: false },
        cursor: { y: false, sync: { key: "activity" }, drag: { x: false, y: false } },
        scales: {
          x: { time: !isDaily, range: (_, from, to) => [isHistory ? from : Math.min(from, to - LEAST_SPAN), to] },
          y: { range: (_, lowest, most) => [Math.min(lowest * 1.1, 0), Math.max(most * 1.1, least)] },
        },
        axes: [
          { ...axis, size: 28, ...(isDaily ? DAYS : isHistory ? HISTORY : RECENT) },
          { ...axis, size: 56, space: 36, values: (_, values) => values.map(write) },
        ],
        series: [{}, ...lines.map((line) => ({ ...seriesOf(line), ...stepped }))],
        hooks: {
          setCursor: [({ cursor: { idx, left = -1 } }) => onPoint?.(left < 0 ? undefined : (idx ?? undefined))],
        },
      },
      data,
      place.current,
    );
    const sizes = new ResizeObserver(([entry]) => {
      if (entry) made.setSize({ width: entry.contentRect.width, height: HEIGHT });
    });
    sizes.observe(place.current);
    const scheme = matchMedia("(prefers-color-scheme: dark)");
    const redraw = () => made.redraw();
    scheme.addEventListener("change", redraw);
    setPlot(made);
    return () => {
      sizes.disconnect();
      scheme.removeEventListener("change", redraw);
      made.destroy();
    };
  }, []);
  useEffect(() => plot?.setData(data), [plot, times, lines]);
  return <div class="chart" role="img" aria-label={label} ref={place} />;
}

function seriesOf({ colour: name, isFilled }: Line): uPlot.Series {
  return {
    stroke: () => colour(name),
    ...(isFilled && { fill: () => `color-mix(in srgb, ${colour(name)} 15%, transparent)` }),
    width: 1.5,
    // A moment without neighbours would not be seen as a line.
    points: {
      show: true,
      size: 5,
      fill: () => colour(name),
      filter: (plot, series) => lonely(plot.data[series] ?? []),
    },
  };
}

function lonely(values: ArrayLike<number | null | undefined>): number[] {
  const isAlone = (at: number) => values[at] != null && values[at - 1] == null && values[at + 1] == null;
  return Array.from(values, (_, at) => at).filter(isAlone);
}

/** The present value of a colour, which depends on the scheme. */
function colour(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(name);
}

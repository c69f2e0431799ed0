/** Charts of totals. The exact numbers must also stand elsewhere, as text. */

import type { ComponentChildren } from "preact";

import { ROUNDED } from "../../formats/amounts.js";

/** Limit: how many months have their name below them. */
const NAMED = 4;

interface ChartProps {
  readonly title: string;
  /** `text` is the exact number. */
  readonly bars: readonly { readonly name: string; readonly size: number; readonly text: string }[];
}

/** Columns side by side, for months. */
export function ColumnChart({ title, bars }: ChartProps) {
  const [least, most] = rangeOf(bars);
  const step = Math.max(stepOf(most - least), bars.every(({ size }) => Number.isInteger(size)) ? 1 : 0);
  const low = Math.floor(least / step);
  const steps = Math.ceil(most / step) - low;
  const share = (size: number) => `${(100 * size) / step / steps}%`;
  const every = Math.ceil(bars.length / NAMED);
  return (
    <Frame title={title}>
      <div class="plot">
        {Array.from({ length: steps + 1 }, (_, at) => (
          <span class="rule" style={{ bottom: share(at * step) }}>
            <span>{ROUNDED.format((low + at) * step)}</span>
          </span>
        ))}
        {bars.map(({ name, size, text }, at) => (
          <div class="slot" title={`${name}: ${text}`}>
            <i style={{ bottom: share(Math.min(0, size) - low * step), height: share(Math.abs(size)) }} />
            {at % every === 0 && <span>{name}</span>}
          </div>
        ))}
      </div>
    </Frame>
  );
}

/** Bars below each other, which leaves room for their names. */
export function BarChart({ title, bars }: ChartProps) {
  const [least, most] = rangeOf(bars);
  const share = (size: number) => `${(100 * size) / (most - least)}%`;
  return (
    <Frame title={title}>
      <div class="ranking">
        {bars.map(({ name, size, text }) => [
          <bdi>{name}</bdi>,
          <div title={`${name}: ${text}`}>
            <i style={{ marginLeft: share(Math.min(0, size) - least), width: share(Math.abs(size)) }} />
          </div>,
        ])}
      </div>
    </Frame>
  );
}

function Frame({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  return (
    <div class="bars" role="img" aria-label={`Chart: ${title}`}>
      <p>{title}</p>
      {children}
    </div>
  );
}

/** It has 0 in it, and is neither empty nor endless. */
function rangeOf(bars: ChartProps["bars"]): readonly [least: number, most: number] {
  const sizes = bars.map(({ size }) => size);
  const [least, most] = [Math.min(0, ...sizes), Math.max(0, ...sizes)];
  return most > least && Number.isFinite(most - least) ? [least, most] : [0, 1];
}

/** A round distance between rules, of which the span takes up to five. */
function stepOf(span: number): number {
  const power = 10 ** Math.floor(Math.log10(span / 5));
  return power * ([1, 2, 5].find((times) => 5 * times * power >= span) ?? 10);
}

/** Linked records as boxes, from origin at the top to destination at the bottom. Each leads to its page. */

import { visible } from "minidlt/browser";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

import { counted, enumerate } from "../../formats/words.js";
import { usePage } from "../../ui/pager.js";
import { RecordItem } from "../../ui/record-item.js";
import { recordHref } from "../../ui/record-link.js";
import { type Box, type Neighbours, ROWS, idOf, layOut } from "./layers.js";
import type { LinkedRecord } from "./parties.js";

/** In pixels. Text keeps its size at any width: a narrow picture has fewer boxes in a row. */
const SIZE = { narrowest: 92, widest: 148, height: 62, gap: 10, between: 40, margin: 6, letter: 8 };
/** Limit: most boxes in a row. */
const MAX_BOXES = 7;
/** Limit: how many records of a group are listed at once. */
const PAGE = 10;

export function Picture({ of }: { readonly of: Neighbours<LinkedRecord> }) {
  const [place, width] = useWidth();
  const inner = width - 2 * SIZE.margin + SIZE.gap;
  const most = Math.min(Math.max(2, Math.floor(inner / (SIZE.narrowest + SIZE.gap))), MAX_BOXES);
  const { boxes, arrows, rows, isFolded } = useMemo(() => layOut(of, most, partyOf), [of, most]);
  const [pointed, point] = useState<string>();
  const [opened, open] = useState<string>();
  const fullest = 1 + 2 * Math.max(...boxes.map(({ offset }) => offset));
  const pitch = Math.max(SIZE.narrowest, Math.min(SIZE.widest + SIZE.gap, inner / fullest));
  const across = pitch - SIZE.gap;
  const xOf = ({ offset }: Box<LinkedRecord>) => width / 2 + offset * pitch;
  const yOf = ({ row }: Box<LinkedRecord>) => SIZE.margin + row * (SIZE.height + SIZE.between);
  const group = boxes.find(({ id, records }) => id === opened && records.length > 1);
  const height = rows * (SIZE.height + SIZE.between) - SIZE.between + 2 * SIZE.margin;
  return (
    <div class="stack" ref={place}>
      <svg class="lineage" height={height} role="group" aria-label="Linked records, from origin to destination">
        <marker
          id="tip"
          viewBox="0 0 8 8"
          refX="7"
          refY="4"
          markerWidth="8"
          markerHeight="8"
          markerUnits="userSpaceOnUse"
          orient="auto"
        >
          <path d="M1 1 7 4 1 7z" />
        </marker>
        {arrows.map(([from, to]) => {
          const down = Number(from.row < to.row);
          const [start, end] = [yOf(from) + down * SIZE.height, yOf(to) + (1 - down) * SIZE.height];
          // It ends straight, so that its tip points at the box.
          const [bend, middle] = [end + (down ? -7 : 7), (start + end) / 2];
          return (
            <path
              key={`${from.id} ${to.id}`}
              class={`arrow ${pointed === from.id || pointed === to.id ? "pointed" : ""}`}
              d={`M${xOf(from)} ${start}C${xOf(from)} ${middle} ${xOf(to)} ${middle - (down ? 7 : -7)} ${xOf(to)} ${bend}V${end}`}
              marker-end="url(#tip)"
            />
          );
        })}
        {boxes.map((box) => (
          <g
            key={box.id}
            transform={`translate(${xOf(box) - across / 2} ${yOf(box)})`}
            onPointerEnter={() => point(box.id)}
            onPointerLeave={() => point(undefined)}
            onFocusIn={() => point(box.id)}
            onFocusOut={() => point(undefined)}
          >
            <BoxView
              of={box}
              width={across}
              isOwn={box.id === idOf(of.record)}
              isOpen={box === group}
              toggle={() => open(box === group ? undefined : box.id)}
            />
          </g>
        ))}
      </svg>
      {boxes.some(({ records }) => records.length > 1) && (
        <p class="quiet small">
          {counted(boxes.flatMap(({ records }) => records).length - 1, "linked record")}. Rows with more than {most} are
          grouped: open a group to list its records.{" "}
          {isFolded && `Row ${ROWS} from this record includes all more distant records.`}
        </p>
      )}
      {group && <Group key={group.id} of={group.records} />}
    </div>
  );
}

interface BoxProps {
  readonly of: Box<LinkedRecord>;
  readonly width: number;
  /** Whether it is the record of this page. */
  readonly isOwn: boolean;
  readonly isOpen: boolean;
  readonly toggle: () => void;
}

function BoxView({ of: { records }, width, isOwn, isOpen, toggle }: BoxProps) {
  const [record, isGroup] = [records[0]!, records.length > 1];
  const lines = linesOf(records).map(visible);
  const room = Math.floor((width - 8) / SIZE.letter);
  const shape = (
    <>
      <title>{lines.join(", ")}</title>
      {isGroup && <rect x={4} y={4} width={width} height={SIZE.height} rx={8} />}
      <rect width={width} height={SIZE.height} rx={8} />
      {lines.map((line, at) => (
        <text key={at} class={at === 1 ? "key" : ""} x={width / 2} y={17 + at * 18}>
          {shortened(line, room)}
        </text>
      ))}
    </>
  );
  if (isGroup) {
    const press = (event: KeyboardEvent) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      toggle();
    };
    return (
      <g class="box" role="button" tabindex={0} aria-expanded={isOpen} onClick={toggle} onKeyDown={press}>
        {shape}
      </g>
    );
  }
  return (
    <a
      class={`box ${record.cancelled ? "cancelled" : ""}`}
      href={recordHref(record)}
      aria-current={isOwn ? "page" : undefined}
    >
      {shape}
    </a>
  );
}

function Group({ of: records }: { readonly of: readonly LinkedRecord[] }) {
  const [shown, pager] = usePage(records, PAGE);
  const heading = useRef<HTMLHeadingElement>(null);
  // It may be far below the box that opened it.
  useLayoutEffect(() => heading.current?.focus(), []);
  return (
    <section class="stack" aria-label="Records in the group">
      <h3 ref={heading} tabIndex={-1}>
        {visible(linesOf(records).join(" · "))}
      </h3>
      <ul class="items">
        {shown.map((record) => (
          <RecordItem key={idOf(record)} of={record} type={record.of} />
        ))}
      </ul>
      {pager}
    </section>
  );
}

/** Their type, their key or number, and whom they concern. */
function linesOf(records: readonly LinkedRecord[]): readonly string[] {
  const [types, parties] = [new Set(records.map(({ of }) => of.title)), new Set(records.map(partyOf))];
  const { key, cancelled } = records[0]!;
  const isOne = records.length === 1;
  return [
    types.size === 1 ? [...types].join() : counted(types.size, "type"),
    isOne ? key : counted(records.length, "record"),
    isOne && cancelled ? "cancelled" : parties.size === 1 ? [...parties].join() : "several parties",
  ];
}

function partyOf({ parties, owner }: LinkedRecord): string {
  return enumerate(parties.map(({ field, organisation }) => `${field}: ${organisation}`)) || owner;
}

/** Keys mostly differ at their end, so the middle goes. */
function shortened(text: string, room: number): string {
  const letters = [...text];
  if (letters.length <= room) return text;
  return `${letters.slice(0, Math.floor((room - 1) / 2)).join("")}…${letters.slice(-Math.ceil((room - 1) / 2)).join("")}`;
}

function useWidth() {
  const place = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const measure = () => setWidth(place.current?.clientWidth ?? 0);
    const observer = new ResizeObserver(measure);
    observer.observe(place.current!);
    measure();
    return () => observer.disconnect();
  }, []);
  return [place, width] as const;
}

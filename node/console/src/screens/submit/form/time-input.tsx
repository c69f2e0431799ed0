/** A picker for a time, or a date with one. The ledger wants its zone, which pickers do not have. */

import { useState } from "preact/hooks";

interface TimeInputProps {
  readonly format: "date-time" | "time";
  readonly attributes: object;
  /** As RFC 3339 has it. */
  readonly value: string;
  readonly set: (value: string) => void;
}

export function TimeInput({ format, attributes, value, set }: TimeInputProps) {
  const [, clock = "", zone = ""] = /^(.*?)(?:\.\d+)?(Z|[-+]\d\d:\d\d)$/.exec(value.toUpperCase()) ?? [];
  // A time that was written in another zone stays in it.
  const [foreign] = useState(zone === "" || zone === localZone(clock) ? undefined : zone);
  const [hasSeconds] = useState(clock !== "" && !clock.endsWith(":00"));
  const write = (clock: string) => {
    const whole = /:\d\d:/.test(clock) ? clock : `${clock}:00`;
    set(clock && whole + (foreign ?? localZone(clock)));
  };
  return (
    <div class="time">
      <input
        {...attributes}
        {...(format === "time" ? { type: "time" } : { type: "datetime-local", max: "9999-12-31T23:59" })}
        step={hasSeconds ? 1 : 60}
        value={hasSeconds ? clock : clock.slice(0, -3)}
        onInput={({ currentTarget }) => write(currentTarget.value)}
      />
      {foreign && <span class="quiet small">UTC{foreign.replace("Z", "")}</span>}
    </div>
  );
}

/** That of this browser on the day of a time, or else today. */
function localZone(clock: string): string {
  const minutes = Math.round(-(clock.includes("T") ? new Date(clock) : new Date()).getTimezoneOffset());
  const parts = [Math.floor(Math.abs(minutes) / 60), Math.abs(minutes) % 60];
  return minutes === 0 ? "Z" : (minutes < 0 ? "-" : "+") + parts.map((part) => String(part).padStart(2, "0")).join(":");
}

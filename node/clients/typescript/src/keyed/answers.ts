/** Answers that the description of the API does not have yet. */

import type * as api from "../api.js";

declare module "../api.js" {
  interface RecordPage {
    records: api.KeyedRecord[];
    next: string | null;
  }
  interface RecordLink {
    direction: "in" | "out";
    depth: number;
    via: api.RecordId;
    record: api.KeyedRecord;
  }
  interface RecordLinks {
    links: RecordLink[];
    next: string | null;
  }
  interface RecordEvent {
    name: string;
    revision: number;
    cancelled: boolean;
    content: unknown;
    changes: api.FieldChange[];
  }
  interface RecordEvents {
    height: number;
    revisions: RecordEvent[];
  }
}

export interface Terms {
  keyed?: "secret" | object;
  needs?: object;
}

/** The public records that have no type, the newest first. */

import type { RecordType } from "../../registry/record-types.js";
import { useList } from "./list.js";
import { Listing, useFields } from "./listing.js";
import { useView } from "./view.js";

const NO_TYPE: RecordType = { name: "", title: "Record", fields: [], schema: true, revision: 0 };

export function UntypedRecords() {
  const [view, show] = useView(NO_TYPE.name);
  const list = useList(NO_TYPE, view);
  return <Listing fields={useFields(NO_TYPE, list)} list={list} view={view} show={show} />;
}

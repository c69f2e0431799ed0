/** Everything before the first record is signed: the type, and a form or a file. */

import { visible } from "minidlt/browser";
import { useEffect, useState } from "preact/hooks";

import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import { useRecordTypes } from "../../registry/record-types.js";
import { WithRegistry, isActive } from "../../registry/registry.js";
import { More } from "../../ui/more.js";
import { Notice, ResourceView } from "../../ui/notice.js";
import type { Batch } from "./batch.js";
import { areDocuments } from "./documents/reading.js";
import { Documents } from "./documents/view.js";
import { KeyedRows } from "./keyed-rows.js";
import type { Load } from "./load.js";
import { NewRecord } from "./new-record.js";
import type { Runs } from "./plain-submission.js";
import { PlainRows } from "./plain-rows.js";
import { DropZone, ReadingNotes } from "./source.js";
import { type Choice, TermsChoice, TypeTerms, chosen, rulesOf } from "./terms.js";

interface PreparationProps {
  readonly batch: Batch;
  readonly terms: Terms;
  readonly choose: (choice: Choice) => void;
  readonly begin: (runs: Runs) => void;
  readonly load: (load: Load) => void;
}

export function Preparation({ batch, terms: wanted, choose, begin, load }: PreparationProps) {
  const { recordType, privateTo, attachments } = wanted;
  const [types, again] = useRecordTypes();
  const active = types.state === "ready" ? types.value.filter(isActive) : [];
  const type = active.find(({ name }) => name === recordType);
  const privacy = type?.keyed?.private;
  const terms = privacy ? chosen(wanted, { privateTo: undefined, keepForMs: undefined }) : wanted;
  const isKnown = recordType === undefined || type !== undefined;
  const own = useSession().me.identity.organisation;
  useEffect(() => {
    const others = terms.privateTo?.filter((name) => name !== own);
    if (isKnown) void batch.want(rulesOf(type, terms), Boolean(type?.keyed), others);
  }, [isKnown, type, privateTo?.join(), attachments]);
  const [documents, setDocuments] = useState<readonly File[]>([]);
  const takeDocuments = (files: readonly File[]) => {
    if (documents.length === 0 && !areDocuments(files)) return false;
    setDocuments([...documents, ...files]);
    return true;
  };
  const form = () => (
    <WithRegistry>
      <NewRecord key={recordType} {...{ type, terms, begin, load }} />
    </WithRegistry>
  );
  return (
    <>
      <section class="card" aria-label="What is submitted">
        <div class="source">
          <label>
            Record type
            <select
              value={recordType ?? ""}
              onChange={({ currentTarget: { value } }) => choose({ recordType: value || undefined })}
            >
              <option value="">None: any record</option>
              {!isKnown && <option>{recordType}</option>}
              {active.map(({ name, title }) => (
                <option key={name} value={name}>
                  {visible(title)}
                  {active.some((other) => other.title === title && other.name !== name) && ` (${name})`}
                </option>
              ))}
            </select>
          </label>
          <DropZone
            batch={batch}
            hint="or drop it here: CSV, Excel, OpenDocument, JSON or e-invoices"
            takeDocuments={takeDocuments}
          />
        </div>
        <ReadingNotes batch={batch} />
        {privacy ? (
          <TypeTerms privacy={privacy} terms={terms} choose={choose} />
        ) : (
          <TermsChoice terms={terms} choose={choose} />
        )}
      </section>
      {!isKnown ? (
        <ResourceView of={types} again={again}>
          {() => <Notice tone="warn">There is no active record type {recordType}. Choose another one.</Notice>}
        </ResourceView>
      ) : documents.length > 0 ? (
        <WithRegistry>
          <Documents files={documents} setFiles={setDocuments} type={type} terms={terms} begin={load} />
        </WithRegistry>
      ) : batch.rows.length > 0 ? (
        type?.keyed ? (
          <KeyedRows key={`${recordType}/${batch.file?.name}`} batch={batch} type={type} terms={terms} begin={load} />
        ) : (
          <PlainRows batch={batch} type={type} terms={terms} begin={begin} />
        )
      ) : batch.isReading ? (
        <p class="quiet">Reading {batch.file?.name} …</p>
      ) : (
        batch.file === undefined && (
          <section class="card">{type ? form() : <More title="Write a record as JSON">{form}</More>}</section>
        )
      )}
    </>
  );
}

/** The holdings of a book, `#/balances/BOOK`, and the statement of one, `#/balances/BOOK/ACCOUNT/ASSET[/CONTROL]`. */

import { Fragment } from "preact";
import { useState } from "preact/hooks";

import { type ScreenProps, href } from "../../browser/router.js";
import { RowTable } from "../../operations/rows.js";
import { bookRows } from "../../operations/rules.js";
import { authorityNotice } from "../../registry/authority.js";
import { WithRegistry, useRegistry } from "../../registry/registry.js";
import { DAY_INPUT, InputField } from "../../ui/inputs.js";
import { More } from "../../ui/more.js";
import { Notice } from "../../ui/notice.js";
import { CloseBook } from "./closing.js";
import { Holdings } from "./holdings.js";
import { AccountStatement } from "./statement.js";

export function Balances({ path }: ScreenProps) {
  return (
    <WithRegistry>
      <h1>Balances</h1>
      <Book path={path} />
    </WithRegistry>
  );
}

function Book({ path }: ScreenProps) {
  const { books } = useRegistry();
  const [book = books[0]?.name ?? "", account = "", asset = "", view] = path;
  const control = view === "limit" || view === "freeze" ? view : undefined;
  // It is kept here, so that a statement explains the figure that led to it.
  const [day, setDay] = useState("");
  const entry = books.find(({ name }) => name === book);
  if (!entry) return <Notice>There is no such book. Create one with “minidlt book set”.</Notice>;
  const hasDates = entry.dated && !control;
  const valueDate = hasDates && day ? day : undefined;
  return (
    <>
      <nav class="tabs" aria-label="Books">
        {books.map(({ name = "" }) => (
          <a key={name} href={href("balances", name)} aria-current={name === book || undefined}>
            {name}
          </a>
        ))}
      </nav>
      {entry.keeper && <p class="quiet">This book is private. Its keeper is {entry.keeper}.</p>}
      {entry.authority && (
        <p class="quiet">
          {authorityNotice(entry)} {entry.closed_through && `The book is closed through ${entry.closed_through}.`}
        </p>
      )}
      {hasDates && (
        <Fragment key={book}>
          <CloseBook entry={entry} />
          <div class="row">
            <InputField label="Value date" {...DAY_INPUT} value={day} set={setDay} />
          </div>
        </Fragment>
      )}
      {asset || control ? (
        <AccountStatement key={href(...path)} {...{ book, entry, account, asset, valueDate }} control={control} />
      ) : (
        <Holdings key={href(book)} {...{ book, entry, valueDate }} />
      )}
      <More title="Rules of this book">{() => <RowTable rows={bookRows(entry)} />}</More>
    </>
  );
}

/** The holdings of a book, `#/balances/BOOK`, and the statement of one, `#/balances/BOOK/ACCOUNT/ASSET[/CONTROL]`. */

import { useState } from "preact/hooks";

import { type ScreenProps, href } from "../../browser/router.js";
import { RowTable } from "../../operations/rows.js";
import { bookRows } from "../../operations/rules.js";
import { authorityNotice } from "../../registry/authority.js";
import { WithRegistry, useRegistry } from "../../registry/registry.js";
import { More } from "../../ui/more.js";
import { Notice } from "../../ui/notice.js";
import { CloseBook } from "./closing.js";
import { Holdings } from "./holdings.js";
import { PeriodControl, WHOLE, boundsOf } from "./period.js";
import "./screen.css";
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
  const [chosen, choose] = useState({ book, period: WHOLE });
  const entry = books.find(({ name }) => name === book);
  if (!entry) return <Notice>There is no such book. Create one with “minidlt book set”.</Notice>;

  const isStatement = Boolean(asset || control);
  const hasValueDates = entry.dated === true && !control;
  const { first, last, isByValueDate } = chosen.book === book ? chosen.period : WHOLE;
  const period = { first: isStatement ? first : "", last, isByValueDate: hasValueDates && isByValueDate };
  const bounds = boundsOf(period);
  const periodControl = (
    <PeriodControl {...{ period, hasValueDates }} set={(period) => choose({ book, period })} hasStart={isStatement} />
  );
  return (
    <>
      <nav class="tabs" aria-label="Books">
        {books.map(({ name = "" }) => (
          <a key={name} href={href("balances", name)} aria-current={name === book || undefined}>
            {name}
          </a>
        ))}
      </nav>
      {isStatement ? (
        <AccountStatement key={href(...path)} {...{ book, entry, account, asset, bounds, control, periodControl }} />
      ) : (
        <Holdings key={href(book)} {...{ book, entry, bounds, periodControl }} />
      )}
      {entry.keeper && <p class="quiet small">This book is private. Its keeper is {entry.keeper}.</p>}
      {entry.authority && (
        <p class="quiet small">
          {authorityNotice(entry)} {entry.closed_through && `The book is closed through ${entry.closed_through}.`}
        </p>
      )}
      {hasValueDates && <CloseBook key={book} entry={entry} />}
      <More title="Rules of this book">{() => <RowTable rows={bookRows(entry)} />}</More>
    </>
  );
}

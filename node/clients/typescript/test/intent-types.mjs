// Record types for the tests of what a user means, in this client and in the console.

const signer = (pointer) => ({ organisation_in: pointer, role: "submitter" });
const texts = (...names) => ({ properties: Object.fromEntries(names.map((name) => [name, { type: "string" }])) });
const paymentIn = (book) => ({ book, asset: "EUR", from: "/debtor", to: "/creditor", amount: "/amount" });

export const BOOK = { decimals: 2, issue: { organisation: "Org01", role: "admin" } };

/** It is not private, so that it can have both kinds of records. */
export const DEAL = {
  schema: texts("id", "price", "status"),
  keyed: {
    key: ["id"],
    states: {
      field: "status",
      first: ["open"],
      steps: [{ from: "open", to: "closed", policy: { organisation: "Org01", role: "submitter" } }],
    },
  },
};

export const LOAN = {
  schema: { properties: { loan: { type: "string", title: "Loan no." }, borrower: { type: "string" } } },
  keyed: { key: ["loan"], private: { holders: ["Org01", "/borrower"] } },
};

/** The debtor approves or disputes it, and may add a remark. */
export function billIn(book) {
  const steps = [
    { from: "billed", to: "approved", policy: signer("/debtor") },
    { from: "billed", to: "disputed", policy: signer("/debtor") },
    { from: "disputed", to: "billed", policy: signer("/creditor") },
    { from: "approved", to: "paid", policy: signer("/creditor") },
  ];
  const states = { field: "status", first: ["billed"], posted: ["paid"], steps };
  return {
    schema: texts("id", "debtor", "creditor", "remark", "status"),
    keyed: { key: ["id"], amend: signer("/debtor"), moves: [paymentIn(book)], states },
  };
}

/** Both parties report it. Only a check reads its `fee`. */
export function tradeIn(book) {
  const steps = [
    { from: "reported", to: "matched", match: true },
    { from: "matched", to: "paid", policy: signer("/creditor") },
  ];
  const states = { field: "status", first: ["reported"], posted: ["paid"], steps };
  return {
    schema: texts("id", "debtor", "creditor", "fee", "status"),
    checks: [{ rule: "!has(self.fee) || self.fee != 'none'" }],
    keyed: { key: ["id"], common: true, moves: [paymentIn(book)], states },
  };
}

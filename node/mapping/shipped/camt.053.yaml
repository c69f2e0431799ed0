# The entries of a bank statement, for the type node/samples/e-invoices/bank-entry.yaml.
namespaces:
  default: urn:iso:std:iso:20022:tech:xsd:camt.053.001.*
documents:
  - title: a camt.053 bank statement
    root: /Document/BkToCstmrStmt/Stmt
    records: Ntry
    original: first
    fields:
      holder: {path: &account ../Acct/Id/IBAN | ../Acct/Id/Othr/Id, party: true}
      # Many entries have no reference, so these four are the key.
      account: *account
      statement: ../Id
      page: [../StmtPgntn/PgNb, ../../GrpHdr/MsgPgntn/PgNb, {value: 1}]
      position: {position: true}
      # The indicator of a reversal already has its direction.
      amount: {path: Amt, sign: {path: CdtDbtInd, plus: CRDT, minus: DBIT}}
      currency: Amt/@Ccy
      reversal: RvslInd
      status: [Sts/Cd, Sts/Prtry, Sts]
      booked: BookgDt/*
      value_date: ValDt/*
      reference: [AcctSvcrRef, NtryRef]
      text: AddtlNtryInf
      # A batch booking has several.
      payments:
        each: NtryDtls/TxDtls
        fields:
          end_to_end: Refs/EndToEndId
          debtor: RltdPties/Dbtr/Nm | RltdPties/Dbtr/Pty/Nm
          debtor_account: RltdPties/DbtrAcct/Id/IBAN | RltdPties/DbtrAcct/Id/Othr/Id
          creditor: RltdPties/Cdtr/Nm | RltdPties/Cdtr/Pty/Nm
          creditor_account: RltdPties/CdtrAcct/Id/IBAN | RltdPties/CdtrAcct/Id/Othr/Id
          remittance: {path: RmtInf/Ustrd | RmtInf/Strd/CdtrRefInf/Ref | RmtInf/Strd/RfrdDocInf/Nb, join: " "}

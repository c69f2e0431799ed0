# For the type bank-entry of release 0.5.0. Its records must stay the same, or a loaded file would count as changed.
namespaces:
  default: urn:iso:std:iso:20022:tech:xsd:camt.053.001.*
documents:
  - title: a camt.053 bank statement
    root: /Document/BkToCstmrStmt/Stmt
    records: Ntry
    original: first
    warning: >-
      this type tells entries apart only by their statement's id, so exports that overlap book them twice; the manual's
      page use/e-invoices.md leads to the newer type
    if_changed: >-
      if the bank has used a statement's id again, amending would replace the earlier entries; load it into the newer type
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

# The bookings of a bank statement or report, for the type node/samples/e-invoices/bank-entry.yaml. A record has nothing
# of its file, such as the statement's id, so each export of a booking gives the same record.
namespaces:
  # Austria and Switzerland have namespaces of their own.
  default: "*camt.05*"
documents:
  - title: a camt.053 bank statement or a camt.052 report
    for_types_with: booking
    # A bank may send it in an envelope.
    root: >-
      /Document/BkToCstmrStmt/Stmt | /*/Document/BkToCstmrStmt/Stmt
      | /Document/BkToCstmrAcctRpt/Rpt | /*/Document/BkToCstmrAcctRpt/Rpt
    records: Ntry
    original: first
    if_changed: >-
      load the day's statement and reports in one command, so that the fuller texts count, and only then use --amend; if
      it may be another payment with the same day and amount, export the whole day as one file
    statement:
      # The booking day is a part of the key. If a report lacks it, the statement may have another than the value date.
      pending: >-
        Ntry[Sts='PDNG'] | Ntry[Sts/*='PDNG'] | Ntry[Sts='INFO'] | Ntry[Sts/*='INFO'] | Ntry[Sts/*='FUTR']
        | .[../../BkToCstmrAcctRpt]/Ntry[not(BookgDt/*)]
      interim: ../Rpt
      partial: >-
        StmtPgntn[not(PgNb=1)] | StmtPgntn[LastPgInd='false'] | StmtPgntn[LastPgInd=0]
        | RptPgntn[not(PgNb=1)] | RptPgntn[LastPgInd='false'] | RptPgntn[LastPgInd=0]
        | ../GrpHdr/MsgPgntn[not(PgNb=1)] | ../GrpHdr/MsgPgntn[LastPgInd='false'] | ../GrpHdr/MsgPgntn[LastPgInd=0]
      page: StmtPgntn/PgNb | RptPgntn/PgNb | .[not(StmtPgntn)][not(RptPgntn)]/../GrpHdr/MsgPgntn/PgNb
      sequence: ElctrncSeqNb | .[not(ElctrncSeqNb)]/LglSeqNb
      account: Acct/Id/IBAN | Acct/Id/Othr/Id
      opening:
        - path: Bal[Tp/CdOrPrtry/Cd='OPBD'][1]
          fields: &balance
            amount: {path: Amt, sign: {path: CdtDbtInd, plus: CRDT, minus: DBIT}}
            currency: Amt/@Ccy
            day: Dt/*
        - {path: "Bal[Tp/CdOrPrtry/Cd='PRCD'][1]", fields: *balance}
      closing: {path: "Bal[Tp/CdOrPrtry/Cd='CLBD'][last()]", fields: *balance}
    fields:
      holder: {path: &account ../Acct/Id/IBAN | ../Acct/Id/Othr/Id, party: true}
      account: *account
      # The indicator of a reversal already has its direction.
      amount: {path: Amt, sign: {path: CdtDbtInd, plus: CRDT, minus: DBIT}}
      currency: Amt/@Ccy
      reversal: RvslInd
      booked:
        - BookgDt/*
        - ValDt/*
        # A statement of a single day may leave both out.
        - ../Bal[Tp/CdOrPrtry/Cd='CLBD']/Dt/*[.=../../../Bal[Tp/CdOrPrtry/Cd='OPBD']/Dt/*]
      value_date: ValDt/*
      # NtryRef is often the entry's position in its file.
      reference: AcctSvcrRef
      text: AddtlNtryInf
      # A batch booking has several.
      payments:
        each: NtryDtls/TxDtls
        fields:
          amount:
            - path: Amt
              sign: &direction {path: "CdtDbtInd | .[not(CdtDbtInd)]/../../CdtDbtInd", plus: CRDT, minus: DBIT}
            - {path: AmtDtls/TxAmt/Amt, sign: *direction}
            - {path: AmtDtls/InstdAmt/Amt, sign: *direction}
          currency: [Amt/@Ccy, AmtDtls/TxAmt/Amt/@Ccy, AmtDtls/InstdAmt/Amt/@Ccy]
          end_to_end: Refs/EndToEndId
          debtor: RltdPties/Dbtr/Nm | RltdPties/Dbtr/Pty/Nm
          debtor_account: RltdPties/DbtrAcct/Id/IBAN | RltdPties/DbtrAcct/Id/Othr/Id
          creditor: RltdPties/Cdtr/Nm | RltdPties/Cdtr/Pty/Nm
          creditor_account: RltdPties/CdtrAcct/Id/IBAN | RltdPties/CdtrAcct/Id/Othr/Id
          remittance:
            path: RmtInf/Ustrd | RmtInf/Strd/CdtrRefInf/Ref | RmtInf/Strd/RfrdDocInf/Nb | RmtInf/Strd/AddtlRmtInf
            concat: " "
          text: AddtlTxInf
unread:
  - title: a camt.054 notification
    root: /Document/BkToCstmrDbtCdtNtfctn | /*/Document/BkToCstmrDbtCdtNtfctn
    advice: the account's statement has the same bookings, so load that

# Invoices and credit notes under EN 16931, for the type node/samples/e-invoices/invoice.yaml. Amounts keep their signs:
# `kind` says who owes them. Customer numbers name no party, because each sender has its own.
namespaces:
  invoice: urn:oasis:names:specification:ubl:schema:xsd:Invoice-2
  credit: urn:oasis:names:specification:ubl:schema:xsd:CreditNote-2
  cac: urn:oasis:names:specification:ubl:schema:xsd:CommonAggregateComponents-2
  cbc: urn:oasis:names:specification:ubl:schema:xsd:CommonBasicComponents-2
  sbdh: http://www.unece.org/cefact/namespaces/StandardBusinessDocumentHeader
  rsm: urn:un:unece:uncefact:data:standard:CrossIndustryInvoice:100
  udt: urn:un:unece:uncefact:data:standard:UnqualifiedDataType:100
  zugferd1: urn:ferd:CrossIndustryDocument:invoice:*
  fatturapa: http://ivaservizi.agenziaentrate.gov.it/docs/xsd/fatture/*
  default: urn:un:unece:uncefact:data:standard:ReusableAggregateBusinessInformationEntity:100
documents:
  - title: a UBL invoice or credit note
    for_types_with: direct_debit
    # Peppol's access points exchange it in an envelope.
    root: >-
      /invoice:Invoice | /sbdh:StandardBusinessDocument/invoice:Invoice
      | /credit:CreditNote | /sbdh:StandardBusinessDocument/credit:CreditNote
    refused:
      - path: cbc:InvoiceTypeCode[.=325]
        message: &pro-forma it is a pro forma invoice, so nobody owes it; leave it out, and load the final one
    fields:
      kind:
        - {path: "../credit:CreditNote | cbc:CreditNoteTypeCode", value: credit-note}
        - path: cbc:InvoiceTypeCode
          # UNTDID 1001
          codes: &kinds
            credit-note: [81, 83, 261, 262, 296, 308, 381, 396, 420, 458, 502, 503, 532]
            invoice: [71, 80, 82, 84, 102, 130, 202, 203, 204, 211, 218, 219, 295, 326, 331, 380, 382, 383, 384, 385,
              386, 387, 388, 389, 390, 393, 394, 395, 456, 457, 471, 472, 473, 500, 501, 527, 553, 575, 623, 633, 751,
              780, 817, 870, 875, 876, 877, 935]
      type_code: cbc:InvoiceTypeCode | cbc:CreditNoteTypeCode
      issued: cbc:IssueDate
      due: [cbc:DueDate, {path: cac:PaymentMeans/cbc:PaymentDueDate, latest: true}]
      terms:
        each: cac:PaymentTerms
        fields:
          text: {path: cbc:Note, concat: " "}
          due: [cbc:PaymentDueDate, cac:SettlementPeriod/cbc:EndDate]
          discount_percent: cbc:SettlementDiscountPercent
          discount: cbc:SettlementDiscountAmount
      currency: cbc:DocumentCurrencyCode | cac:LegalMonetaryTotal/*/@currencyID
      seller:
        path: cac:AccountingSupplierParty/cac:Party
        identifiers: &ubl-identifiers
          - cac:PartyTaxScheme[cac:TaxScheme/cbc:ID='VAT']/cbc:CompanyID
          - {path: cac:PartyLegalEntity/cbc:CompanyID, kind: register}
          - cac:PartyIdentification/cbc:ID[@schemeID]
          - {path: cac:PartyLegalEntity/cbc:RegistrationName, kind: name}
          # The companies of a group often share their address for e-invoices.
          - cbc:EndpointID
      seller_name: cac:AccountingSupplierParty/cac:Party/cac:PartyLegalEntity/cbc:RegistrationName
      buyer: {path: cac:AccountingCustomerParty/cac:Party, identifiers: *ubl-identifiers}
      # A buyer numbers the invoices that it writes for its seller, and two buyers may choose the same number.
      self_billed_number:
        for_types_with: self_billed_number
        path: &ubl-self-billed >-
          cbc:ID[../cbc:InvoiceTypeCode[.=389] | ../cbc:InvoiceTypeCode[.=471] | ../cbc:InvoiceTypeCode[.=473]
          | ../cbc:InvoiceTypeCode[.=500] | ../cbc:InvoiceTypeCode[.=501] | ../cbc:InvoiceTypeCode[.=527]
          | ../cbc:InvoiceTypeCode[.=261] | ../cbc:CreditNoteTypeCode[.=261]
          | ../cbc:InvoiceTypeCode[.=502] | ../cbc:CreditNoteTypeCode[.=502]]
      number:
        - for_types_with: self_billed_number
          path: *ubl-self-billed
          parts: [{path: ../cac:AccountingCustomerParty/cac:Party, identifiers: *ubl-identifiers}, "."]
        - cbc:ID
      buyer_name: cac:AccountingCustomerParty/cac:Party/cac:PartyLegalEntity/cbc:RegistrationName
      order: cac:OrderReference/cbc:ID
      preceding: {path: cac:BillingReference/cac:InvoiceDocumentReference/cbc:ID, join: ", "}
      payee: cac:PayeeParty/cac:PartyName/cbc:Name
      pay_to: {path: cac:PaymentMeans/cac:PayeeFinancialAccount/cbc:ID, join: ", "}
      payment_reference: {path: cac:PaymentMeans/cbc:PaymentID, join: ", "}
      # UNTDID 4461
      direct_debit:
        path: >-
          cac:PaymentMeans[cbc:PaymentMeansCode='49'] | cac:PaymentMeans[cbc:PaymentMeansCode='59']
          | cac:PaymentMeans/cac:PaymentMandate/cbc:ID[not(.='')]
        value: "true"
      paid_by_card:
        for_types_with: paid_by_card
        path: cac:PaymentMeans/cbc:PaymentMeansCode[.[.=48] | .[.=54] | .[.=55]]
        value: "true"
      mandate: {path: cac:PaymentMeans/cac:PaymentMandate/cbc:ID, join: ", "}
      debited_account: {path: cac:PaymentMeans/cac:PaymentMandate/cac:PayerFinancialAccount/cbc:ID, join: ", "}
      lines:
        each: cac:InvoiceLine | cac:CreditNoteLine
        fields:
          item: cac:Item/cbc:Name
          quantity: cbc:InvoicedQuantity | cbc:CreditedQuantity
          unit: cbc:InvoicedQuantity/@unitCode | cbc:CreditedQuantity/@unitCode
          price: cac:Price/cbc:PriceAmount
          price_per: cac:Price/cbc:BaseQuantity
          vat_rate: cac:Item/cac:ClassifiedTaxCategory/cbc:Percent
          amount: cbc:LineExtensionAmount
      line_total: cac:LegalMonetaryTotal/cbc:LineExtensionAmount
      allowance_total: cac:LegalMonetaryTotal/cbc:AllowanceTotalAmount
      charge_total: cac:LegalMonetaryTotal/cbc:ChargeTotalAmount
      net: cac:LegalMonetaryTotal/cbc:TaxExclusiveAmount
      # There may be a second total, in the currency of the seller's VAT return.
      vat_total: cac:TaxTotal/cbc:TaxAmount[@currencyID=../../cbc:DocumentCurrencyCode]
      gross: cac:LegalMonetaryTotal/cbc:TaxInclusiveAmount
      prepaid: cac:LegalMonetaryTotal/cbc:PrepaidAmount
      # XRechnung lets a seller collect the claims of others, too.
      third_party: {each: cac:PrepaidPayment/cbc:PaidAmount}
      rounding: cac:LegalMonetaryTotal/cbc:PayableRoundingAmount
      payable: cac:LegalMonetaryTotal/cbc:PayableAmount

  - title: a CII invoice or credit note
    for_types_with: direct_debit
    root: >-
      /rsm:CrossIndustryInvoice/rsm:SupplyChainTradeTransaction
      | /sbdh:StandardBusinessDocument/rsm:CrossIndustryInvoice/rsm:SupplyChainTradeTransaction
    refused:
      - path: >-
          ../rsm:ExchangedDocumentContext/TestIndicator[udt:Indicator='true']
          | ../rsm:ExchangedDocumentContext/TestIndicator[udt:Indicator=1]
        message: the invoice is marked as a test, so nobody owes it; leave it out, or ask its sender for the real one
      - {path: "../rsm:ExchangedDocument/TypeCode[.=325]", message: *pro-forma}
    fields:
      kind: {path: ../rsm:ExchangedDocument/TypeCode, codes: *kinds}
      type_code: ../rsm:ExchangedDocument/TypeCode
      extended:
        for_types_with: extended
        path: >-
          ../rsm:ExchangedDocumentContext/GuidelineSpecifiedDocumentContextParameter/ID[
          .[.='urn:cen.eu:en16931:2017#conformant#urn:factur-x.eu:1p0:extended']
          | .[.='urn:cen.eu:en16931:2017#conformant#urn:zugferd.de:2p0:extended']
          | .[.='urn:cen.eu:en16931:2017#conformant#urn.cpro.gouv.fr:1p0:extended-ctc-fr']]
        value: "true"
      issued: ../rsm:ExchangedDocument/IssueDateTime/udt:DateTimeString
      # The day of the last instalment. That of a cash discount or a penalty counts only if there is no other.
      due:
        - path: >-
            */SpecifiedTradePaymentTerms
            [not(ApplicableTradePaymentDiscountTerms)][not(ApplicableTradePaymentPenaltyTerms)]/DueDateDateTime/*
          latest: true
        - path: >-
            */SpecifiedTradePaymentTerms
            [DueDateDateTime][not(ApplicableTradePaymentDiscountTerms)][not(PartialPaymentAmount)][1]/DueDateDateTime/*
        - {path: "*/SpecifiedTradePaymentTerms/DueDateDateTime/*", latest: true}
      terms:
        each: ApplicableHeaderTradeSettlement/SpecifiedTradePaymentTerms
        fields:
          text: {path: Description, concat: " "}
          due: DueDateDateTime/udt:DateTimeString
          amount: PartialPaymentAmount
          discount_percent: ApplicableTradePaymentDiscountTerms/CalculationPercent
          discount: ApplicableTradePaymentDiscountTerms/ActualDiscountAmount
          discount_days: ApplicableTradePaymentDiscountTerms/BasisPeriodMeasure[@unitCode='DAY']
      currency: ApplicableHeaderTradeSettlement/InvoiceCurrencyCode
      seller:
        path: ApplicableHeaderTradeAgreement/SellerTradeParty
        identifiers: &cii-identifiers
          - SpecifiedTaxRegistration/ID[@schemeID='VA']
          - {path: SpecifiedLegalOrganization/ID, kind: register}
          - GlobalID
          - {path: Name, kind: name}
          - URIUniversalCommunication/URIID
      seller_name: ApplicableHeaderTradeAgreement/SellerTradeParty/Name
      buyer: {path: ApplicableHeaderTradeAgreement/BuyerTradeParty, identifiers: *cii-identifiers}
      self_billed_number:
        for_types_with: self_billed_number
        path: &cii-self-billed >-
          ../rsm:ExchangedDocument/ID[../TypeCode[
          .[.=261] | .[.=389] | .[.=471] | .[.=473] | .[.=500] | .[.=501] | .[.=502] | .[.=527]]]
      number:
        - for_types_with: self_billed_number
          path: *cii-self-billed
          parts: [{path: "../../*/ApplicableHeaderTradeAgreement/BuyerTradeParty", identifiers: *cii-identifiers}, "."]
        - ../rsm:ExchangedDocument/ID
      buyer_name: ApplicableHeaderTradeAgreement/BuyerTradeParty/Name
      order: ApplicableHeaderTradeAgreement/BuyerOrderReferencedDocument/IssuerAssignedID
      preceding: {path: ApplicableHeaderTradeSettlement/InvoiceReferencedDocument/IssuerAssignedID, join: ", "}
      payee: ApplicableHeaderTradeSettlement/PayeeTradeParty/Name
      pay_to:
        path: >-
          ApplicableHeaderTradeSettlement/*/PayeePartyCreditorFinancialAccount/IBANID
          | ApplicableHeaderTradeSettlement/*/PayeePartyCreditorFinancialAccount/ProprietaryID
        join: ", "
      payment_reference: {path: ApplicableHeaderTradeSettlement/PaymentReference, join: ", "}
      direct_debit:
        path: >-
          ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementPaymentMeans[TypeCode='49']
          | ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementPaymentMeans[TypeCode='59']
          | ApplicableHeaderTradeSettlement/SpecifiedTradePaymentTerms/DirectDebitMandateID[not(.='')]
        value: "true"
      paid_by_card:
        for_types_with: paid_by_card
        path: ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementPaymentMeans/TypeCode[.[.=48] | .[.=54] | .[.=55]]
        value: "true"
      mandate: {path: ApplicableHeaderTradeSettlement/SpecifiedTradePaymentTerms/DirectDebitMandateID, join: ", "}
      debited_account: {path: ApplicableHeaderTradeSettlement/*/PayerPartyDebtorFinancialAccount/IBANID, join: ", "}
      lines:
        # A GROUP is the subtotal of other lines, and INFORMATION is not billed. Nor is a line with only a note.
        each: >-
          IncludedSupplyChainTradeLineItem
          [not(AssociatedDocumentLineDocument/LineStatusReasonCode='GROUP')]
          [not(AssociatedDocumentLineDocument/LineStatusReasonCode='INFORMATION')]
          [SpecifiedTradeProduct/Name[not(.='')] | */*/LineTotalAmount[not(.=0)][not(.='0.00')]]
        fields:
          item: SpecifiedTradeProduct/Name
          quantity: SpecifiedLineTradeDelivery/BilledQuantity
          unit: SpecifiedLineTradeDelivery/BilledQuantity/@unitCode
          price: SpecifiedLineTradeAgreement/NetPriceProductTradePrice/ChargeAmount
          price_per:
            - SpecifiedLineTradeAgreement/NetPriceProductTradePrice/BasisQuantity
            - SpecifiedLineTradeAgreement/GrossPriceProductTradePrice/BasisQuantity
          vat_rate: SpecifiedLineTradeSettlement/ApplicableTradeTax/RateApplicablePercent
          amount: SpecifiedLineTradeSettlement/SpecifiedTradeSettlementLineMonetarySummation/LineTotalAmount
      line_total: ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementHeaderMonetarySummation/LineTotalAmount
      allowance_total: ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementHeaderMonetarySummation/AllowanceTotalAmount
      charge_total: ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementHeaderMonetarySummation/ChargeTotalAmount
      net: ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementHeaderMonetarySummation/TaxBasisTotalAmount
      vat_total:
        - ApplicableHeaderTradeSettlement/*/TaxTotalAmount[@currencyID=../../InvoiceCurrencyCode]
        - ApplicableHeaderTradeSettlement/*/TaxTotalAmount
      gross: ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementHeaderMonetarySummation/GrandTotalAmount
      prepaid: ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementHeaderMonetarySummation/TotalPrepaidAmount
      rounding: ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementHeaderMonetarySummation/RoundingAmount
      payable: ApplicableHeaderTradeSettlement/SpecifiedTradeSettlementHeaderMonetarySummation/DuePayableAmount
unread:
  - title: an invoice in ZUGFeRD 1
    root: /zugferd1:CrossIndustryDocument
    advice: ask its sender for ZUGFeRD 2, Factur-X or XRechnung
  - title: an Italian FatturaPA
    root: /fatturapa:FatturaElettronica
    advice: ask its sender for UBL or CII, or write a mapping

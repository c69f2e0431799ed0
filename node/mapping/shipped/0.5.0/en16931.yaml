# For the type invoice of release 0.5.0. Its records must stay the same, or a loaded file would count as changed. A party
# is known by its VAT number; without one, by its other identifiers; and without any, by its name.
namespaces:
  invoice: urn:oasis:names:specification:ubl:schema:xsd:Invoice-2
  credit: urn:oasis:names:specification:ubl:schema:xsd:CreditNote-2
  cac: urn:oasis:names:specification:ubl:schema:xsd:CommonAggregateComponents-2
  cbc: urn:oasis:names:specification:ubl:schema:xsd:CommonBasicComponents-2
  rsm: urn:un:unece:uncefact:data:standard:CrossIndustryInvoice:100
  udt: urn:un:unece:uncefact:data:standard:UnqualifiedDataType:100
  default: urn:un:unece:uncefact:data:standard:ReusableAggregateBusinessInformationEntity:100
documents:
  - title: a UBL invoice or credit note
    root: /invoice:Invoice | /credit:CreditNote
    warning: &warning >-
      with this type, only the VAT number names a party, which is wrong in a VAT group, and direct debits and discounts are
      left out; the manual's page use/e-invoices.md leads to the newer type
    fields:
      kind:
        - {path: "/credit:CreditNote | cbc:CreditNoteTypeCode", value: credit-note}
        - path: cbc:InvoiceTypeCode
          # UNTDID 1001
          codes: &kinds
            credit-note: [81, 83, 261, 262, 296, 308, 381, 396, 420, 458, 502, 503, 532]
            invoice: [71, 80, 82, 84, 102, 130, 202, 203, 204, 211, 218, 219, 295, 326, 331, 380, 382, 383, 384, 385,
              386, 387, 388, 389, 390, 393, 394, 395, 456, 457, 471, 472, 473, 500, 501, 527, 553, 575, 623, 633, 751,
              780, 817, 870, 875, 876, 877, 935]
      type_code: cbc:InvoiceTypeCode | cbc:CreditNoteTypeCode
      number: cbc:ID
      issued: cbc:IssueDate
      due: [cbc:DueDate, cac:PaymentMeans/cbc:PaymentDueDate]
      currency: cbc:DocumentCurrencyCode | cac:LegalMonetaryTotal/*/@currencyID
      seller:
        - party: true
          path: cac:AccountingSupplierParty/cac:Party/cac:PartyTaxScheme[cac:TaxScheme/cbc:ID='VAT']/cbc:CompanyID
        - party: true
          path: >-
            cac:AccountingSupplierParty/cac:Party/cac:PartyLegalEntity/cbc:CompanyID
            | cac:AccountingSupplierParty/cac:Party/cac:PartyIdentification/cbc:ID[@schemeID]
            | cac:AccountingSupplierParty/cac:Party/cbc:EndpointID
        - party: true
          path: cac:AccountingSupplierParty/cac:Party/cac:PartyLegalEntity/cbc:RegistrationName
      seller_name: cac:AccountingSupplierParty/cac:Party/cac:PartyLegalEntity/cbc:RegistrationName
      buyer:
        - party: true
          path: cac:AccountingCustomerParty/cac:Party/cac:PartyTaxScheme[cac:TaxScheme/cbc:ID='VAT']/cbc:CompanyID
        - party: true
          path: >-
            cac:AccountingCustomerParty/cac:Party/cac:PartyLegalEntity/cbc:CompanyID
            | cac:AccountingCustomerParty/cac:Party/cac:PartyIdentification/cbc:ID[@schemeID]
            | cac:AccountingCustomerParty/cac:Party/cbc:EndpointID
        - party: true
          path: cac:AccountingCustomerParty/cac:Party/cac:PartyLegalEntity/cbc:RegistrationName
      buyer_name: cac:AccountingCustomerParty/cac:Party/cac:PartyLegalEntity/cbc:RegistrationName
      order: cac:OrderReference/cbc:ID
      preceding: {path: cac:BillingReference/cac:InvoiceDocumentReference/cbc:ID, join: ", "}
      payee: cac:PayeeParty/cac:PartyName/cbc:Name
      pay_to: {path: cac:PaymentMeans/cac:PayeeFinancialAccount/cbc:ID, join: ", "}
      payment_reference: {path: cac:PaymentMeans/cbc:PaymentID, join: ", "}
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
      rounding: cac:LegalMonetaryTotal/cbc:PayableRoundingAmount
      payable: cac:LegalMonetaryTotal/cbc:PayableAmount

  - title: a CII invoice or credit note
    root: /rsm:CrossIndustryInvoice/rsm:SupplyChainTradeTransaction
    warning: *warning
    fields:
      kind: {path: ../rsm:ExchangedDocument/TypeCode, codes: *kinds}
      type_code: ../rsm:ExchangedDocument/TypeCode
      number: ../rsm:ExchangedDocument/ID
      issued: ../rsm:ExchangedDocument/IssueDateTime/udt:DateTimeString
      due: ApplicableHeaderTradeSettlement/SpecifiedTradePaymentTerms/DueDateDateTime/udt:DateTimeString
      currency: ApplicableHeaderTradeSettlement/InvoiceCurrencyCode
      seller:
        - party: true
          path: ApplicableHeaderTradeAgreement/SellerTradeParty/SpecifiedTaxRegistration/ID[@schemeID='VA']
        - party: true
          path: >-
            ApplicableHeaderTradeAgreement/SellerTradeParty/SpecifiedLegalOrganization/ID
            | ApplicableHeaderTradeAgreement/SellerTradeParty/GlobalID
            | ApplicableHeaderTradeAgreement/SellerTradeParty/URIUniversalCommunication/URIID
        - party: true
          path: ApplicableHeaderTradeAgreement/SellerTradeParty/Name
      seller_name: ApplicableHeaderTradeAgreement/SellerTradeParty/Name
      buyer:
        - party: true
          path: ApplicableHeaderTradeAgreement/BuyerTradeParty/SpecifiedTaxRegistration/ID[@schemeID='VA']
        - party: true
          path: >-
            ApplicableHeaderTradeAgreement/BuyerTradeParty/SpecifiedLegalOrganization/ID
            | ApplicableHeaderTradeAgreement/BuyerTradeParty/GlobalID
            | ApplicableHeaderTradeAgreement/BuyerTradeParty/URIUniversalCommunication/URIID
        - party: true
          path: ApplicableHeaderTradeAgreement/BuyerTradeParty/Name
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
      lines:
        each: IncludedSupplyChainTradeLineItem
        fields:
          item: SpecifiedTradeProduct/Name
          quantity: SpecifiedLineTradeDelivery/BilledQuantity
          unit: SpecifiedLineTradeDelivery/BilledQuantity/@unitCode
          price: SpecifiedLineTradeAgreement/NetPriceProductTradePrice/ChargeAmount
          price_per: SpecifiedLineTradeAgreement/NetPriceProductTradePrice/BasisQuantity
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

//! How many decimals amounts of money have.

use minidlt_core::decimal::Decimal;

/// The currencies of ISO 4217 with 2 and with 3 decimals. A unit such as `PCS` looks like one, so
/// they are listed.
const WITH_CENTS: &str = "AED AFN ALL AMD AOA ARS AUD AWG AZN BAM BBD BDT BGN BMD BND BOB BRL BSD \
                          BTN BWP BYN BZD CAD CDF CHF CNY COP CRC CUP CVE CZK DKK DOP DZD EGP ERN \
                          ETB EUR FJD FKP GBP GEL GHS GIP GMD GTQ GYD HKD HNL HTG HUF IDR ILS INR \
                          IRR JMD KES KGS KHR KPW KYD KZT LAK LBP LKR LRD LSL MAD MDL MGA MKD MMK \
                          MNT MOP MRU MUR MVR MWK MXN MYR MZN NAD NGN NIO NOK NPR NZD PAB PEN PGK \
                          PHP PKR PLN QAR RON RSD RUB SAR SBD SCR SDG SEK SGD SHP SLE SOS SRD SSP \
                          STN SYP SZL THB TJS TMT TOP TRY TTD TWD TZS UAH USD UYU UZS VES WST XCD \
                          XCG YER ZAR ZMW ZWG";
const WITH_MILLS: &str = "BHD IQD JOD KWD LYD OMR TND";

/// The usual decimals of amounts in this unit.
pub fn places(unit: &str) -> usize {
    let is_in = |codes: &str| unit.len() == 3 && codes.contains(unit);
    [(WITH_CENTS, 2), (WITH_MILLS, 3)]
        .into_iter()
        .find(|(codes, _)| is_in(codes))
        .map_or(0, |(_, places)| places)
}

/// An amount for a message. A fraction of a currency has at least its usual decimals.
pub fn shown(amount: Decimal, asset: &str) -> String {
    let text = amount.grouped();
    match text.split_once('.') {
        Some((whole, fraction)) => format!("{whole}.{fraction:0<width$}", width = places(asset)),
        None => text,
    }
}

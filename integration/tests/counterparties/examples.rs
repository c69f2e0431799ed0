//! What the types of each example refuse.

use super::{ACCEPTANCE, Example, PAYMENT, invoice, offer, order};

#[test]
fn invoice_is_financed_once_and_only_while_its_buyer_owes_it() {
    let mut trade = Example::start("invoices");
    trade.approve_invoice();
    trade.refuses("Supplier", &order("Supplier"), "The buyer cannot be the supplier");
    trade.refuses("Supplier", &order("Supplier/shop"), "buyer");
    trade.refuses("Supplier", &order("Buyer"), "submitter of Buyer");
    trade.accepts("Supplier", &invoice("Copy", "Supplier"));
    trade.refuses("Supplier", "invoice {number: Copy, status: approved}", "those of the order");

    let to_north = offer("Supplier", "NorthBank");
    trade.refuses("Supplier", &to_north.replace("JPY", "EUR"), "those of the invoice");
    trade.refuses("Supplier", &to_north.replace("Buyer", "Registry"), "those of the invoice");
    trade.refuses("Supplier", &to_north.replace("500", "778"), "cover the advance");
    trade.accepts("Supplier", &to_north);
    trade.accepts("Supplier", &offer("Supplier", "SouthBank"));

    let mut paid = trade.clone();
    paid.accepts("Buyer", PAYMENT);
    paid.refuses("NorthBank", ACCEPTANCE, "approved and unpaid");

    trade.accepts("NorthBank", ACCEPTANCE);
    trade.refuses("SouthBank", &ACCEPTANCE.replace("North", "South"), "the keeper of its books");
    trade.refuses("Supplier", "cancel financing {number: NorthBank}", "submitter of NorthBank");
    trade.refuses("Supplier Buyer", "cancel invoice {number: I}", "the keeper of its books");
    trade.refuses("Supplier Buyer", "invoice {number: I, due: 2999-01-01}", "nor can its due date");
    trade.refuses("Supplier Buyer", "invoice {number: I, currency: EUR}", "is fixed");
}

#[test]
fn goods_come_from_a_harvest_and_arrive_when_the_receiver_says_so() {
    let mut goods = Example::start("mass-balance");
    goods.refuses("Farm", "lot {number: F, producer: Farm, product: flour, kg: 90}", "more than its inputs");
    goods.refuses("Mill", "lot {number: W, producer: Mill, product: wheat, kg: 90}", "Only the farm");
    goods.refuses("Mill", "lot {number: W, producer: Farm, product: wheat, kg: 90}", "submitter of Farm");
    goods.accepts("Farm", "lot {number: W, producer: Farm, product: wheat, kg: 90}");
    goods.accepts("Farm", "shipment {number: S, from: Farm, to: Mill, lot: W@Farm, kg: 9, status: dispatched}");
    goods.refuses("Farm", "shipment {number: S, to: Shop}", "is fixed");
    goods.accepts("Mill", "shipment@Farm {number: S, status: received}");
    goods.refuses("Farm", "cancel shipment {number: S}", "submitter of Mill");
    goods.refuses("Farm", "shipment {number: S, kg: 20}", "submitter of Mill");

    goods.accepts("Shop", "order {number: O, buyer: Shop, supplier: Farm, product: wheat, quantity: 10, item_kg: 5}");
    let parties = "supplier: Farm, buyer: Shop, order: O@Shop, lot: W@Farm";
    let delivery = |kg: u32| format!("delivery {{number: D, {parties}, quantity: 10, kg: {kg}, status: dispatched}}");
    goods.refuses("Farm", &delivery(1), "that of the ordered items");
    goods.accepts("Farm", &delivery(50));
    goods.refuses("Farm", "delivery {number: D, status: received}", "submitter of Shop");
    goods.clone().accepts("Farm", "cancel delivery {number: D}");
    goods.accepts("Shop", "delivery@Farm {number: D, status: received}");
    goods.refuses("Farm", "cancel delivery {number: D}", "submitter of Shop");
}

#[test]
fn securities_move_only_with_their_issuer_or_the_depository() {
    let mut market = Example::start("securities");
    market.refuses("Fjord", "deposit {number: D, account: Fjord, amount: 0}", "amount");
    market.refuses("Fjord", "deposit {number: D, account: Fjord, amount: 90}", "admin of Northwind");
    market.accepts("Northwind", "deposit {number: D, account: Fjord, amount: 90}");
    market.accepts("Depository", "issue {number: I, isin: X, account: Baltic, quantity: 90}");
    market.refuses("Northwind", "deposit {number: D, amount: 1}", "submitter of Fjord");

    let trade = |fields: &str| format!("trade {{reference: T, seller: Baltic, buyer: Fjord, {fields}}}");
    let report = trade("date: 2020-01-01, isin: X, quantity: 1, price: 2, total: 2, status: reported");
    market.refuses("Baltic", &report.replace("Fjord", "Baltic"), "cannot trade with itself");
    market.accepts("Baltic", &report);
    market.refuses("Baltic", &trade("status: matched"), "submitter of Fjord");
    market.accepts("Fjord", &trade("status: matched"));
    market.refuses("Baltic", &trade("price: 9, total: 9"), "submitter of Fjord");
    market.refuses("Baltic Fjord", &trade("status: settled"), "submitter of Depository");
    market.accepts("Depository", &trade("status: settled"));
    market.refuses("Baltic Fjord", &trade("quantity: 9, total: 18"), "A settled trade cannot be amended");
}

#[test]
fn food_keeps_its_origin_and_its_receiver() {
    let mut chain = Example::start("food");
    chain.accepts("Farm", "lot {number: W, product: wheat, kg: 9, made: 2020-01-01}");
    chain.accepts("Mill", "lot {number: F, product: flour, kg: 9, made: 2020-01-02, made_from: [W]}");
    chain.refuses("Mill", "lot {number: F, made_from: []}", "is fixed");
    let shipment = "shipment {number: S, from: Farm, to: Mill, lots: [W], dispatched: 2020-01-01, status: packed}";
    chain.refuses("Mill", shipment, "submitter of Farm");
    chain.accepts("Farm", shipment);
    chain.refuses("Farm", "shipment {number: S, to: Farm, status: received}", "submitter of Mill");
    chain.refuses("Farm", "cancel shipment {number: S}", "submitter of Mill");
}

#[test]
fn charges_need_both_companies_and_notices_only_the_centre() {
    let mut pool = Example::start("clearing");
    let limit = "notice {number: N, kind: limit, company: Alder, amount: '50'}";
    pool.refuses("Alder", limit, "of Centre");
    pool.accepts("Centre", limit);
    let charge = "charge {number: B, creditor: Birch, debtor: Alder, amount: '50', day: 2020-01-01, status: billed}";
    let settlement = "charge@Birch {number: B, status: settled}";
    pool.refuses("Alder", charge, "submitter of Birch");
    pool.accepts("Birch", charge);
    pool.refuses("Birch", "charge {number: B, status: approved}", "submitter of Alder");
    pool.accepts("Alder", "charge@Birch {number: B, status: approved}");
    pool.refuses("Birch", "charge {number: B, day: 2019-01-01}", "submitter of Alder");
    pool.refuses("Birch Alder", settlement, "submitter of Centre");
    pool.accepts("Centre", settlement);
    pool.refuses("Birch Alder", "cancel charge {number: B}", "correct it with a credit note");
}

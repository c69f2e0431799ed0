//! The handlers, a file for each resource. `minidlt_wire` has their methods and paths.

pub mod activity;
mod admin;
mod archive;
mod attachments;
mod backup;
mod blocks;
mod book_findings;
mod book_gaps;
mod books;
mod catch_up;
mod contents;
mod contracts;
mod currency;
mod display_names;
mod documents;
pub mod events;
mod explain;
mod gaps;
mod history;
pub mod inbox;
mod inventory;
mod me;
pub mod prepare;
mod private;
mod private_books;
mod proposals;
mod purges;
mod query;
mod reader;
mod records;
mod registry;
mod search;
mod shares;
mod sign_in;
mod signed;
mod signed_types;
mod statements;
mod status;
mod submit;
mod transactions;
mod wait;
mod whole;

use actix_web::{
    HttpRequest, HttpResponse, ResponseError, Route,
    http::{Method, header},
    web,
};
use minidlt_wire::{JSON, OPENAPI};

use self::{
    contracts::{calls, state},
    sign_in::{invitations, logins},
};
use crate::server::problem::Problem;

/// The handler of the endpoint with this id.
fn handler(id: &str) -> Route {
    match id {
        "getStatus" => web::to(status::get),
        "getActivity" => web::to(activity::get),
        "listMissingContents" => web::to(inventory::missing),
        "listStoredContents" => web::to(inventory::stored),
        "getMe" => web::to(me::get),
        "getGenesis" => web::to(me::genesis),
        "getOpenApi" => web::to(async || HttpResponse::Ok().content_type(JSON).body(OPENAPI)),
        "listBlocks" => web::to(blocks::list),
        "getBlock" => web::to(blocks::get),
        "listCertifiedBlocks" => web::to(blocks::certified),
        "watch" => web::to(events::get),
        "submit" => web::to(submit::post),
        "prepare" => web::to(prepare::post),
        "explain" => web::to(explain::post),
        "findTransactions" => web::to(search::list),
        "getTransaction" => web::to(transactions::get),
        "getReceipt" => web::to(transactions::receipt),
        "getPrivateRecord" => web::to(private::get),
        "getKeptRevisions" => web::to(purges::kept),
        "getPrivateContents" => web::to(contents::get),
        "getEncryptedSecret" => web::to(private::secret),
        "getAttachment" => web::to(attachments::get),
        "putAttachment" => web::to(attachments::put),
        "writeOffPrivate" => web::to(gaps::write_off),
        "listRecords" => web::to(records::lists::of_type),
        "getRecordLinks" => web::to(records::lists::links),
        "getRecord" => web::to(records::get),
        "getRecordHistory" => web::to(records::history),
        "getRecordProof" => web::to(records::proof::get),
        "getStatement" => web::to(statements::of_period),
        "getBalanceProof" => web::to(statements::of_balance),
        "getRecordStatement" => web::to(statements::of_record),
        "compareRecords" => web::to(records::compare::post),
        "getProposals" => web::to(proposals::list::get),
        "getInbox" => web::to(inbox::get),
        "getMail" => web::to(inbox::mail::get),
        "setMail" => web::to(inbox::mail::put),
        "propose" => web::to(proposals::post),
        "getProposal" => web::to(proposals::get),
        "getProposalAttachment" => web::to(proposals::attachment),
        "addNote" => web::to(proposals::note),
        "withdrawProposal" => web::to(proposals::withdraw),
        "listUsers" => web::to(registry::users),
        "listNodes" => web::to(registry::nodes),
        "listOrganisations" => web::to(registry::organisations),
        "listPolicies" => web::to(registry::policies),
        "listRecordTypes" => web::to(registry::record_types),
        "getRecordTypeVersion" => web::to(registry::type_version),
        "listBooks" => web::to(registry::books),
        "listBalances" => web::to(books::balances),
        "getBookGaps" => web::to(book_gaps::gaps),
        "listFindings" => web::to(book_findings::list),
        "getFindingProof" => web::to(book_findings::proof),
        "getWorksheet" => web::to(book_gaps::worksheet),
        "listMovements" => web::to(books::movements),
        "listContracts" => web::to(registry::contracts),
        "getUser" | "getNode" | "getOrganisation" | "getPolicy" | "getRecordType" | "getBook"
        | "getContract" => web::to(registry::entry),
        "getUserHistory" | "getNodeHistory" | "getOrganisationHistory" => web::to(history::get),
        "getPolicyHistory" | "getRecordTypeHistory" | "getBookHistory" | "getContractHistory" => {
            web::to(history::get)
        }
        "listDisplayNames" => web::to(display_names::list),
        "setDisplayName" => web::to(display_names::put),
        "getSignIn" => web::to(sign_in::get),
        "goToProvider" => web::to(sign_in::to_provider),
        "returnFromProvider" => web::to(sign_in::from_provider),
        "signInByPasskey" => web::to(sign_in::by_passkey),
        "signInByLink" => web::to(sign_in::by_link),
        "signOut" => web::to(sign_in::end),
        "makeLink" => web::to(sign_in::make_link),
        "listLogins" => web::to(logins::list),
        "addLogin" => web::to(logins::add),
        "removeLogin" => web::to(logins::remove),
        "listInvitations" => web::to(invitations::list),
        "invite" => web::to(invitations::invite),
        "withdrawInvitation" => web::to(invitations::withdraw),
        "readInvitation" => web::to(invitations::read),
        "acceptInvitation" => web::to(invitations::accept),
        "getIntroduction" => web::to(registry::membership_proof),
        "getContractModule" => web::to(contracts::module),
        "listContractState" => web::to(state::list),
        "getContractKey" => web::to(state::get),
        "getContractKeyHistory" => web::to(state::key_history),
        "queryContract" => web::to(calls::query),
        "simulate" => web::to(calls::simulate),
        "stop" => web::to(admin::stop),
        "sendMessage" => web::to(admin::message),
        "getLogLevel" => web::to(admin::log_level),
        "setLogLevel" => web::to(admin::set_log_level),
        "verifyChain" => web::to(admin::verify),
        "compare" => web::to(admin::compare),
        "getArchivedContents" => web::to(archive::contents),
        "getArchivedAttachment" => web::to(archive::attachment),
        "getArchivedLogins" => web::to(archive::logins),
        "backup" => web::to(backup::post),
        _ => unreachable!("the endpoint {id} has no handler"),
    }
}

pub fn configure(config: &mut web::ServiceConfig) {
    let mut endpoints = minidlt_wire::endpoints();
    // The first path that matches is used. `{` sorts after the letters, so a fixed path comes
    // before one with a variable.
    endpoints.sort_by(|one, other| (&one.path, one.method).cmp(&(&other.path, other.method)));
    for of_path in endpoints.chunk_by(|one, other| one.path == other.path) {
        let allow = of_path
            .iter()
            .map(|one| one.method)
            .collect::<Vec<_>>()
            .join(", ")
            .replace("GET", "GET, HEAD");
        let resource =
            of_path.iter().fold(web::resource(&of_path[0].path), |resource, endpoint| {
                let route =
                    handler(&endpoint.id).method(endpoint.method.parse().expect("a method"));
                resource.route(catch_up::guard(endpoint, route))
            });
        let others = move |request: HttpRequest| std::future::ready(other_method(&request, &allow));
        config.service(resource.default_service(web::to(others)));
    }
    config.default_service(web::to(no_such_path));
}

fn other_method(request: &HttpRequest, allow: &str) -> HttpResponse {
    let mut response = match request.method() {
        &Method::OPTIONS => HttpResponse::NoContent().finish(),
        method => Problem::method_not_allowed(method, request.path()).error_response(),
    };
    if let Ok(allow) = allow.parse() {
        response.headers_mut().insert(header::ALLOW, allow);
    }
    response
}

async fn no_such_path(request: HttpRequest) -> HttpResponse {
    Problem::no_such_path(request.path()).error_response()
}

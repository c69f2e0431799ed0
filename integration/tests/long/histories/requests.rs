//! The command for each request.

use std::process::Command;

use minidlt_simulator::{
    history::{CustodyRequest, ItemName, Request, Transaction, TypeChange},
    model::{Book, Model, Org, RecordType, compact},
};
use serde_json::{Value, json};

use crate::{
    delivery::proposal_file,
    edits,
    ids::PrivateIds,
    network::{HostedMember, RealNetwork},
};

/// Writes the files that it reads, except those of [`apply_to_host`].
pub fn command(
    network: &RealNetwork,
    transaction: &Transaction,
    model: &Model,
    ids: &PrivateIds,
) -> Command {
    let line = match &transaction.request {
        Request::Edit { rows, .. } => return edits::command(network, transaction.author, rows),
        Request::Withdraw { proposal } => {
            format!("proposals withdraw --file {}", proposal_file(*proposal))
        }

        Request::ChangeType { name, changes } => change_type(network, name, changes, model),
        Request::AcceptType { name } => format!("record-type accept {name}"),
        Request::SetIssuer { book, issue } => {
            let changed =
                Book { issue: Some(issue.clone()), ..model.definitions.books[book].clone() };
            set_book(network, book, &changed)
        }
        Request::AddBook { name, book } => set_book(network, name, book),
        Request::AddType { name, definition } => set_type(network, name, definition),

        Request::Host(_) => "organisation admit request.json".into(),
        Request::Remove(organisation) => format!("organisation remove {organisation}"),
        Request::AdoptRules(version) => format!("rules adopt {version}"),

        Request::Purge(name) => {
            let custody = model.record(name).unwrap().current().private.as_ref().unwrap();
            format!("private purge {}", ids.real(&custody.id).unwrap())
        }
        Request::Custody(request) => custody(network, request, model, ids),
        Request::Attach(_)
        | Request::Upgrade(_)
        | Request::CreateUnder { .. }
        | Request::Restate(_)
        | Request::Accepting(_)
        | Request::SetUnit { .. }
        | Request::SetAuthority { .. }
        | Request::Together(_)
        | Request::CloseBook { .. } => {
            unreachable!("the selection leaves it out")
        }
    };
    network.command_as(transaction.author, &line)
}

fn custody(
    network: &RealNetwork,
    request: &CustodyRequest,
    model: &Model,
    ids: &PrivateIds,
) -> String {
    let id = |item: &ItemName| ids.real(&item.find(model).unwrap().id).unwrap();
    match request {
        CustodyRequest::Memo { number, holders, hours } => {
            let file = format!("memo-{number}.json");
            network.write(&file, json!({"memo": number}));
            let holders =
                holders.iter().map(|holder| holder.as_str()).collect::<Vec<_>>().join(",");
            let retention = hours.map(|hours| format!("--keep-for {hours}h")).unwrap_or_default();
            format!("submit {file} --wait --private-to {holders} {retention}")
        }
        CustodyRequest::Share { item, with } => format!("private share {} --with {with}", id(item)),
        CustodyRequest::Purge { item, .. } => format!("private purge {}", id(item)),
        CustodyRequest::SetPurgePolicy(policy) => {
            format!("policy set private.purge {}", json!(policy))
        }
        CustodyRequest::AcceptPurgePolicy { .. } => "policy accept private.purge".into(),
    }
}

fn change_type(network: &RealNetwork, name: &str, changes: &[TypeChange], model: &Model) -> String {
    let mut record_type = model.definitions.types[name].clone();
    changes.iter().for_each(|change| change.clone().apply(&mut record_type));
    if record_type.is_suspended() {
        return format!("record-type suspend {name}");
    }
    set_type(network, name, &RecordType { revision: None, standing: None, ..record_type })
}

fn set_book(network: &RealNetwork, name: &str, book: &Book) -> String {
    network.write("book.yaml", compact(book));
    format!("book set {name} --from book.yaml")
}

fn set_type(network: &RealNetwork, name: &str, record_type: &RecordType) -> String {
    let Value::Object(mut file) = record_type.to_json() else { unreachable!() };
    if let Some(Value::Object(keyed)) = file.remove("keyed") {
        file.extend(keyed);
    }
    network.write("type.yaml", Value::Object(file));
    format!("record-type set {name} --from type.yaml")
}

/// The shop writes its request to a new directory, and gets a certificate from the host.
pub fn apply_to_host(network: &RealNetwork, host: Org, directory: String) -> HostedMember {
    let url = network.cluster.api(network.node_of(host));
    let mut join = format!(
        "join network/genesis.yaml --organisation Shop --dir {directory} --hosted-by {host} --node \
         {url}"
    );
    join.extend(
        network.shop.iter().map(|shop| format!(" --recovery-key {}/recovery.key", shop.directory)),
    );
    let renew = format!("renew {directory}/users/admin-Shop --ca network/organisations/{host}");
    for line in [join, renew] {
        network.run(&mut network.command(&line)).unwrap();
    }
    std::fs::copy(network.path(&directory).join("request.json"), network.path("request.json"))
        .expect("copied");
    HostedMember { host, directory }
}

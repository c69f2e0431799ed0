//! Calls a contract's function: in a transaction, in a simulation, or as a query.

use std::{io::Write as _, path::Path};

use minidlt_client::{
    ClientError, NodeClient,
    api::simulation::{CallSimulation, Fuel},
    block_on,
    files::read,
};
use minidlt_import::exact::{self, ExactError};
use minidlt_protocol::{
    contract::{self, MAX_ARGUMENTS_BYTES, MAX_FUEL},
    state::ExecutionResult,
    transaction::Content,
    types::Name,
};
use minidlt_wire::{Simulation, StateEntry};
use serde::de::IgnoredAny;
use serde_json::Value;

use crate::{
    change::author::Author,
    failure::Failure,
    flags::{connect::ReadNode, policy},
    lines::value_text,
    say::{self, one_line},
};

/// Call a contract function and wait until the call is committed
///
/// After an interruption, run the same command again. It resumes the first call, which it keeps in
/// $XDG_STATE_HOME/minidlt, normally under ~/.local/state.
#[derive(Debug, clap::Args)]
pub struct Invoke {
    #[command(flatten)]
    author: Author,
    #[command(flatten)]
    call: Call,
    /// Fuel limit for the call [default: the simulated usage plus 25%]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=MAX_FUEL))]
    fuel: Option<u64>,
    /// A policy that the call must satisfy in addition to the contract's, as JSON or a JSON file
    #[arg(long, value_name = "FILE|JSON", conflicts_with = "simulate")]
    needs: Option<String>,
    /// Show what the call would do without submitting it
    #[arg(long, conflicts_with = "out")]
    simulate: bool,
    /// Simulate as if these members had endorsed the call
    #[arg(long, value_name = "NAME@ORG,…")]
    endorsers: Option<String>,
}

/// Call a read-only contract function and print the result
#[derive(Debug, clap::Args)]
pub struct Query {
    #[command(flatten)]
    connect: ReadNode,
    #[command(flatten)]
    call: Call,
}

#[derive(Debug, clap::Args)]
struct Call {
    /// The contract's name
    #[arg(value_name = "NAME")]
    name: Name,
    /// The function to call
    #[arg(value_name = "FUNCTION")]
    function: Name,
    /// The arguments as JSON, or @FILE to read them from a file [default: null]
    #[arg(value_name = "JSON|@FILE", allow_negative_numbers = true)]
    arguments: Option<String>,
}

/// The text may have spaces, which do not count for [`MAX_ARGUMENTS_BYTES`].
const MAX_ARGUMENTS_TEXT_BYTES: usize = 4 * MAX_ARGUMENTS_BYTES;

impl Call {
    fn read(&self) -> Result<Option<Value>, ClientError> {
        let Some(given) = &self.arguments else { return Ok(None) };
        let Some(path) = given.strip_prefix('@').map(Path::new) else {
            let usage = |error: ExactError| ClientError::Usage(format!("the arguments: {error}"));
            return exact::parse(given.as_bytes()).map(Some).map_err(usage);
        };
        let content =
            |error: ExactError| ClientError::Content { path: path.into(), what: error.to_string() };
        exact::parse(&read(path, MAX_ARGUMENTS_TEXT_BYTES)?).map(Some).map_err(content)
    }

    fn simulation<'a>(
        &'a self,
        node: &'a NodeClient,
        arguments: &'a Option<Value>,
        endorsers: &'a Option<String>,
    ) -> CallSimulation<'a> {
        let Self { name: contract, function, .. } = self;
        CallSimulation {
            node,
            contract,
            function,
            arguments: arguments.as_ref(),
            endorsers: endorsers.as_deref(),
        }
    }
}

impl Query {
    pub fn run(self) -> Result<(), Failure> {
        let arguments = self.call.read()?;
        block_on(async {
            let node = self.connect.node().await?;
            let answer =
                node.query(&self.call.name, &self.call.function, arguments.as_ref()).await?;
            // Only JSON can be escaped without a change of its meaning. Tabs and returns stand only
            // between its values.
            match serde_json::from_str::<IgnoredAny>(&answer.result) {
                Ok(_) => writeln!(say::lines(), "{}", answer.result.replace(['\t', '\r'], " "))?,
                Err(_) => say::document(format!("{}\n", answer.result).as_bytes())?,
            }
            Ok(())
        })
    }
}

impl Invoke {
    pub fn run(self) -> Result<(), Failure> {
        let arguments = self.call.read()?;
        if self.simulate {
            return block_on(self.show(&arguments));
        }
        let needs = self.needs.as_deref().map(policy::parse).transpose()?;
        let Self { author, call, fuel, endorsers, .. } = self;
        let invoke = contract::Invoke {
            contract: call.name.clone(),
            function: call.function.clone(),
            arguments: arguments.as_ref().map(Content::from_json),
            fuel: 0,
            needs,
        };

        author.make_once(invoke.clone(), async |node| {
            let fuel = match fuel {
                Some(fuel) => fuel,
                None => {
                    let Fuel { used, declared } =
                        call.simulation(node, &arguments, &endorsers).fuel().await?;
                    say::note(format_args!(
                        "minidlt: simulated: it uses {used} of fuel; {declared} is declared"
                    ));
                    declared
                }
            };
            Ok(contract::Invoke { fuel, ..invoke })
        })
    }

    async fn show(&self, arguments: &Option<Value>) -> Result<(), Failure> {
        let node = self.author.connect.node().await?;
        let simulation =
            self.call.simulation(&node, arguments, &self.endorsers).run(self.fuel).await?;
        let mut out = say::out();
        lines(&simulation).iter().try_for_each(|line| writeln!(out, "{line}"))?;
        Ok(())
    }
}

fn lines(Simulation { result, fuel, writes, refusal, .. }: &Simulation) -> Vec<String> {
    let mut lines = Vec::new();
    if let ExecutionResult::Returned(returned) = result {
        lines.push(format!("result   {}", one_line(&returned.result)));
        lines.extend(
            returned
                .events
                .iter()
                .map(|event| format!("event    {}  {}", event.name, one_line(&event.data))),
        );
    }
    lines.extend(
        writes
            .iter()
            .map(|StateEntry { key, value }| format!("write    {key}  {}", value_text(value))),
    );
    lines.push(format!("fuel     {fuel}"));
    lines.extend(refusal.iter().map(|refusal| format!("but      {}", refusal.detail)));
    lines
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn call(arguments: Option<&str>) -> Call {
        let name = |text: &str| text.parse().unwrap();
        Call {
            name: name("keeper"),
            function: name("keep"),
            arguments: arguments.map(str::to_owned),
        }
    }

    #[test]
    fn call_arguments_are_exact_json_or_a_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("arguments.json");
        std::fs::write(&path, "{\"a\": 1}\n").unwrap();
        assert_eq!(call(None).read().unwrap(), None);
        assert_eq!(call(Some("[1, null]")).read().unwrap(), Some(json!([1, null])));
        let file = format!("@{}", path.display());
        assert_eq!(call(Some(&file)).read().unwrap(), Some(json!({"a": 1})));
        assert!(
            call(Some("{"))
                .read()
                .unwrap_err()
                .to_string()
                .starts_with("the arguments: not JSON: ")
        );
        assert!(
            call(Some("99999999999999999999"))
                .read()
                .unwrap_err()
                .to_string()
                .contains("does not fit 64 bits")
        );
        std::fs::write(&path, "{\"a\": 1, \"a\": 2}").unwrap();
        assert!(
            call(Some(&file))
                .read()
                .unwrap_err()
                .to_string()
                .contains("arguments.json: not JSON: ")
        );
    }

    #[test]
    fn simulation_is_shown_line_by_line() {
        let simulation: Simulation = serde_json::from_value(json!({
            "height": 7,
            "result": {
                "status": "returned",
                "result": "{\"n\":1}",
                "events": [{"name": "kept", "data": "a\nb"}],
                "fuel": 9,
            },
            "fuel": 9,
            "writes": [
                {"key": "k", "text": "v"},
                {"key": "b", "base64": "/wA="},
                {"key": "old", "removed": true},
            ],
            "refusal": {"kind": "policy-not-met", "detail": "missing: admin of Org02"}
        }))
        .unwrap();
        let expected = [
            "result   {\"n\":1}",
            "event    kept  a\\nb",
            "write    k  v",
            "write    b  base64:/wA=",
            "write    old  (removed)",
            "fuel     9",
            "but      missing: admin of Org02",
        ];
        assert_eq!(lines(&simulation), expected);
    }
}

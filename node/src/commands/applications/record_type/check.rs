//! `minidlt record-type check`: tries a type file and its records without a network.

use std::{
    collections::{BTreeMap, HashMap},
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_application::{months, step_fields};
use minidlt_client::{
    ClientError, api::record_types::fields, counted, submission::input, time::now,
};
use minidlt_client_core::type_review::keeper_targets::veto_warning;
use minidlt_client_core::{
    move_fields::locate, move_options, sheet::InputRow, states::with_first_state,
};
use minidlt_config::{TypeFile, load_book};
use minidlt_import::{Audience, Layout, Options, Place, Record, RecordError};
use minidlt_protocol::{
    books::{Moves, organisation_of},
    keyed::{Edit, MAX_KEYED_RECORD_BYTES, demands, matching_row, references},
    limits::MAX_TRANSACTION_BYTES,
    record_type::{Fit, RecordType, Schema},
    registry::{DefinitionError, Organisation, Registry},
    rows::Objection,
    transaction::Content,
    types::{Name, RulesVersion},
    vote::ConsensusMode,
};

use super::offline_formulas::OfflineFormulas;
use crate::{
    failure::Failure,
    flags::{
        input::{InputFlags, look},
        values::known_rules,
    },
    say,
};

/// Limit: most keys that are remembered to find repeated ones. `submit` refuses a larger file.
const MAX_KEYS: usize = 10_000_000;

/// Check a type file, and optionally records, without a network
///
/// Rows are checked as new records, by the latest rules. Referenced types and books are read from
/// NAME.yaml beside the type file. Organisations, roles, referenced records, and a book's balances,
/// decimals and open days are not checked for rows. `minidlt app test` checks all of these.
#[derive(Debug, clap::Args)]
pub struct TypeCheck {
    /// The type file, as for `record-type set --from`
    #[arg(value_name = "TYPE_FILE")]
    definition: PathBuf,
    /// A file of records, or - for standard input
    #[arg(value_name = "FILE")]
    file: Option<PathBuf>,
    /// Judge the type by this rules version, 6 or later [default: the newest]
    #[arg(long, value_name = "VERSION", value_parser = known_rules)]
    rules: Option<RulesVersion>,
    #[command(flatten)]
    reading: InputFlags,
}

impl TypeCheck {
    pub fn run(self) -> Result<(), Failure> {
        // The name "unnamed" stands for the type and for the author's organisation, whose real
        // names do not matter here.
        let path = &self.definition;
        let name = "unnamed".parse::<Name>().map_err(Failure::usage)?;
        let of = load(path)?;
        let targets = targets(path, &of)?;
        let rules = self.rules.unwrap_or(RulesVersion::LATEST);

        of.validate_new_checks(&name, &targets, rules).map_err(|error| invalid(path, error))?;
        check_conditions(path, &of)?;
        check_moves(path, &of, &name, rules)?;

        move_options::describe(of.moves()).iter().for_each(say::note);
        for doubt in doubts(&of, &targets) {
            say::warn(format_args!("{}: {doubt}", path.display()));
        }
        writeln!(say::out(), "{} is a valid record type", path.display())
            .map_err(Failure::failed)?;

        let Some(file) = &self.file else { return Ok(()) };
        for (at, one) in
            of.compiled_checks().map_err(|error| invalid(path, error))?.iter().enumerate()
        {
            let needed = match one.rule.uses() {
                uses if uses.old || at >= of.checks.len() => "an earlier revision",
                uses if !uses.refs.is_empty() => "the referenced records",
                _ => continue,
            };
            say::note(format_args!(
                "check {} is not run, because it needs {needed} (`minidlt app test` runs it): {}",
                one.name,
                one.check.expression()
            ));
        }

        let count = self.check_file(file, (&name, &of), say::note)?;
        Ok(writeln!(
            say::out(),
            "{} {}",
            counted(count, "record"),
            if count == 1 { "fits" } else { "fit" }
        )?)
    }

    /// Checks the records in a file, and returns their number if all fit. `report` receives the
    /// error of each record that does not fit.
    fn check_file(
        &self,
        path: &Path,
        of: (&Name, &RecordType),
        mut report: impl FnMut(RecordError),
    ) -> Result<u64, ClientError> {
        let file = input::open(path, self.reading.format)?.whole()?;
        let layout = look(
            &file,
            &Options {
                schema: Some(fields(of.1)),
                ..self.reading.options(None, Audience::Unchecked)?
            },
        )?;

        let mut count = 0_u64;
        let mut refused = 0_u64;
        let mut keys = HashMap::new();
        let mut formulas = OfflineFormulas::new(of.1);
        for record in file.records(&layout)? {
            count += 1;
            let located =
                |(place, what)| RecordError::Invalid { file: file.name().into(), place, what };
            match record.and_then(|record| {
                check_record(&record, of, &layout, &mut formulas, &mut keys).map_err(located)
            }) {
                Err(error @ RecordError::Invalid { .. }) => {
                    refused += 1;
                    report(error);
                }
                other => other?,
            }
        }

        let what = format!("{refused} of {} would be refused", counted(count, "record"));
        if refused == 0 { Ok(count) } else { Err(invalid(path, what)) }
    }
}

fn invalid(path: &Path, what: impl ToString) -> ClientError {
    ClientError::Content { path: path.into(), what: what.to_string() }
}

/// Returns what is valid in a type, but may not be what its author means.
fn doubts(of: &RecordType, targets: &BTreeMap<Name, RecordType>) -> Vec<String> {
    let mut doubts: Vec<_> =
        months::warnings(of, targets).iter().map(ToString::to_string).collect();
    doubts.extend(step_fields::warnings(of).into_iter().map(|warning| warning.text));

    for (name, target) in targets {
        doubts.extend(target.keyed.as_ref().and_then(|rules| veto_warning(of, name, rules)));
    }
    doubts
}

/// Reads a type file. One that is not strict may have mistakes, which are printed.
pub fn load_file(path: &Path) -> Result<TypeFile, ClientError> {
    let file = TypeFile::load(path)?;
    file.mistakes(path).iter().for_each(say::warn);
    Ok(file)
}

/// Reads a type, and checks all that needs no other type and no members.
fn load(path: &Path) -> Result<RecordType, ClientError> {
    let file = load_file(path)?;
    let definition = file.under(RulesVersion::LATEST);
    let compiled = Schema::compile_by(&definition.schema, RulesVersion::LATEST)
        .and_then(|_| definition.compile());
    let of = compiled.map_err(|error| invalid(path, format!("the schema: {error}")))?;
    of.check_lists().map_err(|error| invalid(path, error))?;
    of.policies()
        .try_for_each(|policy| policy.check(true))
        .map_err(|error| invalid(path, format!("a policy: {error}")))?;
    Ok(of)
}

/// The referenced types whose files are beside this one.
fn targets(path: &Path, of: &RecordType) -> Result<BTreeMap<Name, RecordType>, ClientError> {
    let mut found = BTreeMap::new();
    for (field, target) in of.keyed.iter().flat_map(|rules| &rules.references) {
        let files =
            ["yaml", "yml"].map(|extension| path.with_file_name(format!("{target}.{extension}")));
        match files.iter().find(|file| file.exists()).map(|file| load(file)).transpose()? {
            Some(other) if other.keyed.is_some() => drop(found.insert(target.clone(), other)),
            Some(_) => {
                return Err(invalid(
                    path,
                    format!("{field:?} refers to type {target}, which needs a key"),
                ));
            }
            None => say::note(format_args!(
                "the type of {field:?} is not checked: there is no {}",
                files[0].display()
            )),
        }
    }
    Ok(found)
}

/// Checks the `when` of each move locally, because a node does not say why a `when` is invalid.
pub fn check_conditions(path: &Path, of: &RecordType) -> Result<(), ClientError> {
    of.moves()
        .iter()
        .try_for_each(|stated| of.check_condition(stated))
        .map_err(|reason| invalid(path, reason))
}

/// Checks the moves against the books beside the file, assuming that the organisations exist.
fn check_moves(
    path: &Path,
    of: &RecordType,
    name: &Name,
    rules: RulesVersion,
) -> Result<(), ClientError> {
    let mut name = name.clone();
    let mut registry = Registry::new(ConsensusMode::Bft, []);
    registry.rules = rules;

    for one in of.moves() {
        for name in one.from.iter().chain(&one.to).filter_map(|account| organisation_of(account)) {
            registry.organisations.insert(name.clone(), Organisation::new(name, String::new()));
        }
        match load_book(&path.with_file_name(format!("{}.yaml", one.book))) {
            Ok(book) => {
                // Only the type of a book's assets may leave the asset out.
                name = book
                    .assets
                    .clone()
                    .filter(|_| one.asset.is_none() && one.control.is_none())
                    .unwrap_or(name);
                registry.books.insert(one.book.clone(), book);
            }
            Err(error) => say::note(format_args!(
                "the move in book {} and later ones are not checked: {error}",
                one.book
            )),
        }
    }

    match of.check_definition(&name, &registry) {
        Ok(())
        | Err(
            DefinitionError::UnknownBook(_)
            | DefinitionError::Target(_)
            | DefinitionError::Stranger(_),
        ) => Ok(()),
        Err(error) => Err(invalid(path, of.explain(&error))),
    }
}

/// Checks one record as if it were new. `keys` has the keys of the earlier records, to find
/// duplicates.
fn check_record(
    record: &Record,
    (name, of): (&Name, &RecordType),
    layout: &Layout,
    formulas: &mut OfflineFormulas<'_>,
    keys: &mut HashMap<String, Place>,
) -> Result<(), (Place, String)> {
    let content = Content::from_json(&record.value);
    let here = |error: &dyn ToString| (record.place, error.to_string());
    let (mut row, bytes) = match of.keyed {
        Some(_) => (
            InputRow::keyed(0, content).map_err(|error| here(&error))?.given,
            MAX_KEYED_RECORD_BYTES,
        ),
        None => (InputRow::whole(0, content).given, MAX_TRANSACTION_BYTES),
    };

    // As in a load, a new row or a party's report gets the first state.
    row.content = of
        .keyed
        .as_ref()
        .and_then(|rules| with_first_state(rules, &row.content))
        .unwrap_or(row.content);
    if let Some(rules) = of.keyed.as_ref().filter(|rules| rules.match_steps().next().is_some()) {
        let report =
            matching_row(rules, None, row.content.to_json().map_err(|error| here(&error))?, false);
        row.content = Content::from_json(&report);
    }
    let of = formulas.fill(&mut row.content).map_err(|error| here(&error))?;

    Fit { schema: None, bytes, private: None }
        .check(row.content.clone())
        .map_err(|error| here(&error))?;
    of.check_content(None, &row.content, now()).map_err(|error| {
        let field = error.details().into_iter().next().and_then(|detail| detail.field);
        (layout.place_of(record.place, field.as_deref()), error.to_string())
    })?;

    let Some(rules) = &of.keyed else { return Ok(()) };
    references(rules, &row.content).map_err(|error| here(&error))?;
    let edit = Edit::create(name.clone(), row.content.clone());
    let owner = row.owner.as_ref().unwrap_or(name);
    Moves::of_edit(rules, &edit, owner).map_err(|error| {
        let mut refusal = Objection {
            kind: error.kind().into(),
            detail: error.to_string(),
            errors: error.details(),
        };
        locate(rules, &row.content, &mut refusal);
        let field = refusal.errors.first().and_then(|detail| detail.field.as_deref());
        (layout.place_of(record.place, field), refusal.detail)
    })?;

    let key = edit.id(rules, owner).map_err(|error| here(&error))?.name();
    if let Some(other) = keys.get(&key) {
        return Err(here(&format!("{other} has the same key")));
    }
    keys.extend((keys.len() < MAX_KEYS).then_some((key, record.place)));

    // An exported record may have left its first state.
    if row.revision.is_none() {
        demands(&edit, of, rules, owner, RulesVersion::LATEST).map_err(|error| here(&error))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use clap::{Args as _, FromArgMatches as _};

    use super::*;

    const INVOICE: &str = "
schema:
  properties:
    id: {type: string}
    order: {type: string}
    status: {type: string}
    total: {type: number}
    lines: {type: array, items: {type: object, properties: {price: {type: number, minimum: 0}}}}
key: [id]
references: {order: order}
states: {field: status, first: [issued], steps: [{from: issued, to: paid}]}
checks:
  - {rule: 'self.total == self.lines.map(l, l.price).sum()', message: Wrong total.}
  - {rule: self.total <= refs.order.budget}
";

    fn command(directory: &Path, definition: &str) -> TypeCheck {
        let path = directory.join("invoice.yaml");
        fs::write(&path, definition).unwrap();
        let given = TypeCheck::augment_args(clap::Command::new("check"))
            .get_matches_from(["check", path.to_str().unwrap()]);
        TypeCheck::from_arg_matches(&given).unwrap()
    }

    #[test]
    fn ambiguous_check_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let definition = "{schema: {properties: {a: {type: string}, b: {type: string}}}, checks: \
                          [{rule: self.a < self.b}]}";
        assert!(command(directory.path(), definition).run().is_err());
    }

    #[test]
    fn type_is_checked_with_the_types_beside_it() {
        let directory = tempfile::tempdir().unwrap();
        command(directory.path(), INVOICE).run().unwrap();
        fs::write(
            directory.path().join("order.yaml"),
            "{schema: {properties: {id: {}, budget: {}}}, key: [id]}",
        )
        .unwrap();
        for (right, wrong, expected) in [
            ("order.budget", "order.budgte", "check 2: at position"),
            ("[id]", "[id, id]", "\"id\" twice"),
        ] {
            let failure =
                command(directory.path(), &INVOICE.replace(right, wrong)).run().unwrap_err();
            assert!(failure.code() == 2 && failure.to_string().contains(expected), "{failure}");
        }
    }

    #[test]
    fn en16931_invoice_needs_a_vat_total_only_if_it_has_vat() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("invoice.json");
        let definition = include_str!("../../../../samples/invoices/en16931.yaml");
        for (vat, gross, fits) in
            [(0, 100, true), (0, 119, false), (19, 100, false), (19, 119, false)]
        {
            let invoice = serde_json::json!({
                "number": "1",
                "currency": "EUR",
                "lines": [{"amount": 100}],
                "vat": [{"amount": vat}],
                "line_total": 100, "net": 100, "gross": gross, "payable": gross,
            });
            fs::write(&file, invoice.to_string()).unwrap();
            let checked =
                TypeCheck { file: Some(file.clone()), ..command(directory.path(), definition) }
                    .run();
            assert_eq!(checked.is_ok(), fits, "{invoice}");
        }
    }

    #[test]
    fn step_that_could_raise_an_issued_amount_is_named() {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("mass.yaml"), "{decimals: 0, assets: lot}").unwrap();
        let lot = "{schema: {type: object}, key: [id], moves: [{book: mass, to: Farm, amount: /kg}],
            amend: {organisation: Lab, role: admin},
            states: {field: status, first: [new], posted: [weighed], steps: [
                {from: new, to: weighed, fields: [kg], policy: {organisation_in: /at, role: submitter}}]}}";
        let said = command(directory.path(), lot).run().unwrap_err().to_string();
        assert!(
            said.contains("step new → weighed")
                && said.contains("'fields'")
                && !said.contains("amend"),
            "{said}"
        );
        command(directory.path(), &lot.replace("fields: [kg], ", "")).run().unwrap();
    }

    #[test]
    fn moves_are_checked_with_the_books_beside_the_type() {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("mass.yaml"), "{decimals: 0, assets: lot}").unwrap();
        let lot = "{schema: {type: object}, key: [id], fixed: [kg], moves: [{book: mass, to: Farm, \
                   amount: /kg}]}";
        let failure =
            command(directory.path(), &lot.replace("fixed: [kg], ", "")).run().unwrap_err();
        assert!(
            failure.to_string().ends_with(&DefinitionError::OpenAmount.to_string()),
            "{failure}"
        );
        for (kg, fits) in [(480, true), (-1, false)] {
            let file = directory.path().join("lots.jsonl");
            fs::write(&file, format!(r#"{{"id": "L-1", "kg": {kg}}}"#)).unwrap();
            assert_eq!(
                TypeCheck { file: Some(file), ..command(directory.path(), lot) }.run().is_ok(),
                fits
            );
        }
    }

    #[test]
    fn options_of_moves_are_checked() {
        let directory = tempfile::tempdir().unwrap();
        let freeze = "{schema: {type: object}, key: [id], freezes: [{book: cash, account: /firm, \
                      when: self.is_late}]}";
        let error_of =
            |definition: &str| command(directory.path(), definition).run().unwrap_err().to_string();
        assert!(error_of(&freeze.replace("self", "oldSelf")).contains("can read only self.FIELD"));
        fs::write(directory.path().join("cash.yaml"), "{decimals: 0, issue: {majority: admin}}")
            .unwrap();
        assert!(error_of(freeze).contains("need an 'authority'"));
        fs::write(
            directory.path().join("cash.yaml"),
            "{decimals: 0, authority: {majority: admin}}",
        )
        .unwrap();
        command(directory.path(), freeze).run().unwrap();
    }

    #[test]
    fn every_failing_row_is_named_by_its_line() {
        let directory = tempfile::tempdir().unwrap();
        let check = |name: &str, text: &str, expected: &[&str]| {
            let command = command(directory.path(), INVOICE);
            let path = directory.path().join(name);
            let mut errors = vec![];
            fs::write(&path, text).unwrap();
            let name: Name = "invoice".parse().unwrap();
            let of = load(&command.definition).unwrap();
            let outcome =
                command.check_file(&path, (&name, &of), |error| errors.push(error.to_string()));
            assert_eq!(errors.len(), expected.len(), "{errors:?}");
            errors
                .iter()
                .zip(expected)
                .for_each(|(error, part)| assert!(error.contains(*part), "{error}"));
            outcome.unwrap_err().to_string()
        };
        let rows = "id,status,total,lines.price\nA,issued,0.3,0.1\nA,,,0.2\nB,issued,9,1\n\
                    C,issued,0,1\nC,,,-1\nD,paid,1,1\n";
        let summary =
            check("a.csv", rows, &["line 4: Wrong total", "line 6: at /lines/1/price", "line 7: "]);
        assert!(summary.ends_with("3 of 4 records would be refused"), "{summary}");
        let row =
            "{\"id\": \"A\", \"status\": \"issued\", \"total\": 1, \"lines\": [{\"price\": 1}]}\n";
        check("a.jsonl", &row.repeat(31), &["line 1 has the same key"; 30]);
    }
}

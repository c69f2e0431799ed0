//! The warning that `addMonths` counts in UTC.

use super::Folder;

const FIELDS: &str = "{properties: {id: {type: string}, plan: {type: string}, text: {type: string},
  day: {type: string, format: date}, time: {type: string, format: date-time},
  days: {type: array, items: {type: string, format: date}},
  times: {type: array, items: {type: string, format: date-time}}}}";

fn test(part: &str) -> String {
    let folder = Folder::example("empty");
    folder.add_type("plan", &format!("schema: {FIELDS}\nkey: [id]"));
    let contract = format!("schema: {FIELDS}\nkey: [id]\nreferences: {{plan: plan}}\n{part}");
    folder.add_type("contract", &contract);
    folder.test()
}

fn with_check(rule: &str) -> String {
    test(&format!("checks: [{{rule: \"{rule}\"}}]"))
}

#[test]
fn date_time_gets_a_warning() {
    for rule in [
        "addMonths(self.time, 1) > self.day",
        "addMonths(timestamp(self.text), 1) > self.day",
        "addMonths(refs.plan.time + duration('1d'), 1) > self.day",
        "addMonths(has(self.day) ? self.day : self.time, 1) > self.day",
        "addMonths(self.times.min(), 1) > self.day",
        "self.times.all(time, addMonths(time, 1) > self.day)",
    ] {
        let printed = with_check(rule);
        assert!(printed.starts_with("warning: contract.yaml:7: "), "{rule}: {printed}");
        assert!(printed.contains("counts in UTC"), "{rule}: {printed}");
    }
}

#[test]
fn date_gets_none() {
    for rule in [
        "addMonths(self.day, 1) > self.time",
        "addMonths(refs.plan.day + duration('1d'), 1) > self.time",
        "addMonths(self.text == 'x' ? self.day : refs.plan.day, 1) > self.time",
        "self.days.all(day, addMonths(day, 1) > self.time)",
    ] {
        assert_eq!(with_check(rule), "", "{rule}");
    }
}

#[test]
fn formulas_and_checks_of_steps_get_it_too() {
    let step = "{from: a, to: b, checks: [{rule: 'now < addMonths(self.time, 1)'}]}";
    for part in [
        "computed: {time: 'addMonths(refs.plan.time, 1)'}".to_owned(),
        format!("states: {{field: text, first: [a], steps: [{step}]}}"),
    ] {
        let printed = test(&part);
        assert!(printed.starts_with("warning: contract.yaml:7: "), "{printed}");
    }
}

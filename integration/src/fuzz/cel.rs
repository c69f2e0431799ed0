//! Fuzz target `cel`: a rule, a schema and a record, each on one line.

use minidlt_cel::{FailureKind, Input, Record, Reference, Referenced, Rule, Shape, size};
use minidlt_protocol::{transaction::Content, types::Timestamp};

const SCHEMA: &str = r##"{"properties":{"n":{"format":"decimal"},"d":{"format":"date"},"t":{},"l":{"type":"array","maxItems":9,"items":{"$ref":"#"}}}}"##;
const RECORD: &str =
    r#"{"n":"12.50","d":"2026-03-31","t":"é","l":[{"n":0.1,"t":null},{"n":-3,"t":[true]}]}"#;
const NOW_MILLIS: u64 = 1_774_915_200_000;

pub fn seeds() -> Vec<Vec<u8>> {
    let rules = [
        "self.n == self.l.map(x, round(x.n * 1e3 / 7 % 0x10, 2)).sum()",
        "now - duration('1h30m') <= self.d && self.d < timestamp('2026-03-01T12:00:00.5+01:00')",
        "self.l.filter(x, has(x.t)).all(x, refs.t.l.exists_one(y, x == y) && x.n > 0)",
        r#"self.t + '\u00e9' in [r"a", string(-self.n)] ? oldSelf != self : {'a': 1}['a'] > max(size(self), 2)"#,
    ];
    rules
        .iter()
        .flat_map(|rule| [rule.to_string(), format!("{rule}\n{SCHEMA}\n{RECORD}")])
        .map(Vec::from)
        .collect()
}

pub fn run(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let mut lines = text.lines();
    let source = lines.next().unwrap_or_default();
    let [schema, record] = [SCHEMA, RECORD]
        .map(|usual| serde_json::from_str(lines.next().unwrap_or(usual)).unwrap_or_default());
    let shape = &Shape::of(&schema);
    let content = Content::from_json(&record);
    let refs = [Reference { field: "t", shape: Some(shape) }];
    let rule = match Rule::compile(source, shape, &refs, &mut |_| Err("no patterns".into())) {
        Ok(rule) => rule,
        Err(error) => return assert!(error.position <= source.chars().count() + 1, "{error}"),
    };
    let Ok(content) = content.in_place() else { return };
    let record = Record { content, shape };
    let now = Timestamp::from_millis(NOW_MILLIS);
    let input = Input { record, old: Some(content), refs: &[("t", Referenced::One(record))], now };
    let allowed = rule.fuel(3 * size(content)).min(1 << 20);
    let mut left = allowed;
    let outcome = rule.evaluate(&input, &mut left);
    assert!(outcome.stable.contains(&now));
    assert!(outcome.result.as_ref().err().is_none_or(|failure| failure.to_string().len() < 500));
    assert_eq!(
        rule.evaluate(&input, &mut (allowed - left)),
        outcome,
        "the fuel that it used is enough"
    );
    let starved = rule.evaluate(&input, &mut (allowed - left - 1));
    assert_eq!(starved.result.map_err(|failure| failure.kind), Err(FailureKind::Cost));
    for far in [NOW_MILLIS - 1_000_000_000, NOW_MILLIS + 1_000_000_000] {
        let now = Timestamp::from_millis(far).clamp(*outcome.stable.start(), *outcome.stable.end());
        let then = rule.evaluate(&Input { now, ..input }, &mut { allowed });
        let kinds =
            [&outcome, &then].map(|one| one.result.as_ref().err().map(|failure| failure.kind));
        assert!(kinds[0] == kinds[1] || kinds.contains(&Some(FailureKind::Overflow)), "{kinds:?}");
    }
}

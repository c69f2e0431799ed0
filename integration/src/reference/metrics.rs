//! `metrics.md`: the fields of `Metrics`, and the reasons.

use std::collections::BTreeMap;

use syn::{Expr, Field, Item, ItemEnum, ItemStruct, Pat};

use super::{
    capitalised,
    source::{Code, Source, comment, name_of, names_in, text},
    table,
};

const MARK: &str = "Counted in ";

pub fn page(code: &Code) -> String {
    let source = code.file("actors/services/src/metrics.rs");
    let metrics = source.file.items.iter().find_map(|item| match item {
        Item::Macro(call) if call.mac.path.is_ident("metrics") => {
            call.mac.parse_body::<ItemStruct>().ok()
        }
        _ => None,
    });
    let rows: Vec<_> =
        metrics.expect("the metrics").fields.iter().map(|field| metric(source, field)).collect();
    let mut page = format!(
        "# Metrics\n\nWhat `/metrics` shows on a node's [health \
         port](../operate/monitoring.md#health-port). Counters begin at 0 when the node starts.\n\n\
         {}\n## Reasons\n\nThose that the alert rules name are there from the start. Any other \
         appears only after it has happened once, so `increase()` misses the first time. If once \
         is too often, compare with `> 0`. Where there is no advice, do nothing unless the counter \
         grows without end. The kinds of problems have [a page of their own](problems.md).\n",
        table(["metric", "type", "meaning"], &rows)
    );
    for (counters, reasons) in reasons(code) {
        for counter in counters.split('`').skip(1).step_by(2) {
            let name = format!("`minidlt_{counter}_total{{reason}}`");
            assert!(rows.iter().any(|[metric, ..]| *metric == name), "there is no {name}");
        }
        for (at, [reason, _]) in reasons.iter().enumerate() {
            assert!(
                reasons[..at].iter().all(|[other, _]| other != reason),
                "{counters} has {reason} twice"
            );
        }
        page +=
            &format!("\n### {counters}\n\n{}", table(["reason", "meaning and advice"], &reasons));
    }
    page
}

fn metric(source: &Source, field: &Field) -> [String; 3] {
    let names = names_in(&field.ty);
    let (labels, kind) = match names.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["ByReason"] => (source.structure("Reason"), "counter".to_owned()),
        ["Family", labels, kind, ..] => (source.structure(labels), kind.to_lowercase()),
        _ => (None, names[0].to_lowercase()),
    };
    let labels =
        labels.map(|labels| labels.fields.iter().map(name_of).collect::<Vec<_>>().join(","));
    let labels = labels.map(|labels| format!("{{{labels}}}")).unwrap_or_default();
    let total = if kind == "counter" { "_total" } else { "" };
    [format!("`minidlt_{}{total}{labels}`", name_of(field)), kind, comment(&field.attrs)]
}

/// The reasons and their meanings, by the counters that their comments name.
fn reasons(code: &Code) -> BTreeMap<String, Vec<[String; 2]>> {
    let mut all: BTreeMap<String, Vec<[String; 2]>> = BTreeMap::new();
    for source in &code.0 {
        for item in &source.file.items {
            match item {
                Item::Const(constant) if comment(&constant.attrs).starts_with(MARK) => {
                    let prose = code.prose(source, &constant.attrs);
                    let (counters, meaning) =
                        prose[MARK.len()..].split_once(": ").expect("a colon after the counter");
                    let reason = text(&constant.expr).expect("a text");
                    all.entry(counters.to_owned())
                        .or_default()
                        .push([format!("`{reason}`"), capitalised(meaning)]);
                }
                Item::Enum(reasons) => {
                    if let Some((_, counters)) = comment(&reasons.attrs).split_once(MARK) {
                        let counters = counters.trim_end_matches('.').to_owned();
                        all.entry(counters).or_default().extend(variants(code, source, reasons));
                    }
                }
                _ => {}
            }
        }
    }
    all
}

/// Each arm that gives a text or `Some` text, with the comment on its first variant, unless that
/// says `Not counted`.
fn variants(code: &Code, source: &Source, reasons: &ItemEnum) -> Vec<[String; 2]> {
    let methods = source.methods(&reasons.ident.to_string());
    let arms = methods
        .iter()
        .flat_map(|(_, body)| if let Expr::Match(body) = body { &body.arms[..] } else { &[] });
    let rows = arms.filter_map(|arm| {
        let reason =
            text(if let Expr::Call(some) = &*arm.body { some.args.first()? } else { &arm.body })?;
        let variant = reasons
            .variants
            .iter()
            .find(|variant| is_about(&arm.pat, &variant.ident))
            .expect("a variant");
        let meaning = code.prose(source, &variant.attrs);
        assert!(!meaning.is_empty(), "{}: {} needs a comment", source.path, variant.ident);
        (!meaning.starts_with("Not counted")).then(|| [format!("`{reason}`"), meaning])
    });
    rows.collect()
}

fn is_about(pattern: &Pat, variant: &syn::Ident) -> bool {
    let path = match pattern {
        Pat::Or(any) => return is_about(&any.cases[0], variant),
        Pat::Path(one) => &one.path,
        Pat::Struct(one) => &one.path,
        Pat::TupleStruct(one) => &one.path,
        _ => return false,
    };
    path.segments.last().is_some_and(|last| last.ident == *variant)
}

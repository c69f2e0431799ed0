use serde_json::json;

use super::*;

fn ordered(text: &str) -> Value {
    with_order(serde_json::from_str(text).unwrap(), &mut serde_json::Deserializer::from_str(text))
        .unwrap()
}

#[test]
fn fields_keep_their_authors_order() {
    let schema = ordered(
        r##"{"allOf": [{"$ref": "#/$defs/a%20base"}, {"$ref": "#"}], "properties": {"to": {}, "kg": {}, "id": {}},
            "required": ["note"], "$defs": {"a base": {"properties": {"number": {}, "id": {}}}}}"##,
    );
    assert_eq!(Fields::of(&schema).names(), ["number", "id", "to", "kg", "note"]);
    assert_eq!(ordered(r#"{"properties": {"a": {}, "b": {}}}"#).get(ORDER), None);
    assert_eq!(ordered("true"), json!(true));
    let own = ordered(r#"{"properties": {"c": {}, "b": {}, "a": {}}, "x-order": ["b", "gone"]}"#);
    assert_eq!(Fields::of(&own).names(), ["b", "a", "c"]);
}

#[test]
fn lines_have_their_order_units_and_decimals() {
    let schema = ordered(
        r##"{"properties": {"lines": {"items": {"$ref": "#/$defs/line"}}},
            "$defs": {"line": {"properties": {"sku": {}, "price": {"multipleOf": 1e-7, "x-unit": "EUR"}}}}}"##,
    );
    let fields = Fields::of(&schema).items("lines");
    assert_eq!(fields.names(), ["sku", "price"]);
    let price = fields.get("price").shape;
    assert_eq!((price.unit.as_deref(), price.places), (Some("EUR"), Some(7)));
}

#[test]
fn shapes_follow_references_and_alternatives() {
    let day = json!({
        "$anchor": "day",
        "$id": "https://example.org/day.json",
        "type": "string",
        "format": "date",
    });
    let shape = |field: Value| {
        Fields::of(&json!({"properties": {"f": field}, "$defs": {"day": day}})).get("f").shape
    };
    for reference in ["#/$defs/day", "#day", "day.json"] {
        let found = shape(json!({"anyOf": [{"$ref": reference}, {"type": "null"}]}));
        assert_eq!(
            (found.types, found.moment, found.takes_null),
            (vec![Type::Text], Some(Moment::Date), true)
        );
    }
    assert_eq!(
        shape(json!({"type": ["string", "integer"], "allOf": [{"enum": [1, true]}]})).types,
        [Type::Number]
    );
    assert_eq!(shape(json!({"$ref": "#/nowhere"})).types.len(), 5);
    for (field, takes) in [
        (json!({}), true),
        (json!({"type": "string", "pattern": "^[A-Z]*$", "minLength": 0}), true),
        (json!({"enum": ["", "a"]}), true),
        (json!({"anyOf": [{"$ref": "#day"}, {"const": ""}]}), true),
        (json!({"pattern": "^L-"}), false),
        (json!({"minLength": 1}), false),
        (json!({"type": "string", "format": "decimal"}), false),
        (json!({"enum": ["a"]}), false),
        (json!({"$ref": "#day"}), false),
        (json!({"type": ["number", "boolean"]}), false),
    ] {
        assert_eq!(shape(field.clone()).takes_empty_text, takes, "{field}");
    }
}

fn with_fields(count: usize, definitions: &Value) -> Fields {
    let properties: Value =
        (0..count).map(|at| (format!("f{at:03}"), json!({"$ref": "#a"}))).collect();
    Fields::of(&json!({"properties": properties, "$defs": definitions}))
}

/// Following each of its eight million paths would take hours.
#[test]
fn nested_references_are_not_multiplied() {
    let definitions = json!({
        "a": {"$anchor": "a", "anyOf": vec![json!({"$ref": "#b"}); 200]},
        "b": {"$anchor": "b", "allOf": vec![json!({"$ref": "#c"}); 200]},
        "c": {"$anchor": "c", "type": "string", "pattern": "^\\p{L}+$", "required": ["x"]},
    });
    let fields = with_fields(200, &definitions);
    let shape = fields.get("f199").shape;
    assert_eq!((shape.types, shape.takes_empty_text), (vec![Type::Text], false));
    assert!(fields.check_path("f199.x").is_ok() && fields.check_path("f199.y").is_err());
}

#[test]
fn long_list_of_values_is_not_copied_for_every_field() {
    let fields =
        with_fields(1_000, &json!({"a": {"$anchor": "a", "enum": (0..5_000).collect::<Vec<_>>()}}));
    let [first, last] = ["f000", "f999"].map(|name| fields.get(name).shape);
    assert_eq!(
        (first.choices.len(), last.choices.len(), last.types),
        (5_000, 0, vec![Type::Number])
    );
}

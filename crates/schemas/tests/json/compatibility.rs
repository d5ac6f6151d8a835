//! The compatibility rules, one keyword at a time.

use serde_json::{Value, json};

use crate::support::*;

fn closed(properties: Value) -> Value {
    json!({"type": "object", "properties": properties, "additionalProperties": false})
}

fn modern(schema: Value) -> Value {
    with_draft(DRAFT_2020, schema)
}

#[test]
fn types_and_values_may_be_added() {
    assert_widens(&json!({"type": "integer"}), &json!({"type": "number"}), "TYPE_NARROWED");
    assert_widens(&json!({"type": "array"}), &json!({"type": ["null", "array"]}), "TYPE_NARROWED");
    assert_widens(&json!(false), &json!(true), "TYPE_CHANGED");
    assert_breaks(&json!({"type": "boolean"}), &json!({"type": "string"}), "TYPE_CHANGED");
    assert_widens(&json!({"const": "x"}), &json!({"enum": ["y", "x"]}), "ENUM_ARRAY_NARROWED");
    assert_widens(&json!({"enum": ["eur", "usd"]}), &json!({"pattern": "^[a-z]{3}$"}), "ENUM_ARRAY_NARROWED");
    assert_equivalent(&json!({"enum": [1.0, [2.0]]}), &json!({"enum": [[2], 1]}));
    assert_equivalent(&json!({"type": "boolean"}), &json!({"enum": [true, false]}));
}

#[test]
fn limits_may_be_relaxed() {
    for (keyword, narrow, wide, changed, added) in [
        ("minimum", 3, 2, "MINIMUM_INCREASED", "MINIMUM_ADDED"),
        ("exclusiveMaximum", 2, 3, "EXCLUSIVE_MAXIMUM_DECREASED", "EXCLUSIVE_MAXIMUM_ADDED"),
        ("multipleOf", 6, 3, "MULTIPLE_OF_EXPANDED", "MULTIPLE_OF_ADDED"),
        ("maxLength", 2, 3, "MAX_LENGTH_DECREASED", "MAX_LENGTH_ADDED"),
        ("minItems", 3, 2, "MIN_ITEMS_INCREASED", "MIN_ITEMS_ADDED"),
        ("maxProperties", 2, 3, "MAX_PROPERTIES_DECREASED", "MAX_PROPERTIES_ADDED"),
    ] {
        assert_widens(&json!({keyword: narrow}), &json!({keyword: wide}), changed);
        assert_widens(&json!({keyword: narrow}), &json!({}), added);
    }
    assert_breaks(&json!({"pattern": "^x"}), &json!({"pattern": "^y"}), "PATTERN_CHANGED");
}

#[test]
fn numbers_are_compared_exactly() {
    assert_equivalent(&json!({"type": "integer", "exclusiveMinimum": 0}), &json!({"type": "integer", "minimum": 0.5}));
    assert_widens(&json!({"multipleOf": 0.3}), &json!({"multipleOf": 0.1}), "MULTIPLE_OF_EXPANDED");
    assert_widens(&json!({"maximum": u64::MAX - 1}), &json!({"maximum": u64::MAX}), "MAXIMUM_DECREASED");
}

#[test]
fn the_content_model_decides_whether_properties_may_change() {
    let (one, two) = (json!({"id": {}}), json!({"id": {}, "note": {"type": "string"}}));
    assert_widens(&closed(one.clone()), &closed(two.clone()), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL");
    assert_widens(&json!({"properties": two}), &json!({"properties": one}), "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL");
    assert_widens(&closed(one.clone()), &json!({"properties": one}), "ADDITIONAL_PROPERTIES_REMOVED");
    let partial =
        |properties: &Value, rest: Value| json!({"properties": properties, "additionalProperties": {"type": rest}});
    assert_equivalent(&partial(&one, json!("string")), &partial(&two, json!("string")));
    let (old, new) = (partial(&one, json!("null")), partial(&two, json!("null")));
    assert_breaks(&old, &new, "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL");
    assert_breaks(&new, &old, "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL");
    assert_widens(&old, &partial(&one, json!(["null", "array"])), "ADDITIONAL_PROPERTIES_NARROWED");
}

#[test]
fn patterns_cover_properties() {
    let text = json!({"type": "string"});
    let old = json!({"patternProperties": {"^text_": text}, "additionalProperties": false});
    let mut new = old.clone();
    new["properties"] = json!({"text_title": text});
    assert_equivalent(&old, &new);
    new["patternProperties"]["^flag_"] = json!({"type": "boolean"});
    assert_widens(&old, &new, "ADDITIONAL_PROPERTIES_REMOVED");
    new["patternProperties"]["_id$"] = json!({"type": "integer"});
    assert_breaks(&old, &new, "PATTERN_PROPERTY_NARROWED");
}

#[test]
fn a_new_required_property_needs_a_usable_default() {
    let requiring = |property: Value| json!({"properties": {"size": property}, "required": ["size"]});
    let old = json!({"properties": {"size": {"type": "integer"}}, "maxProperties": 1});
    assert_breaks(&old, &requiring(json!({"type": "integer"})), "REQUIRED_ATTRIBUTE_ADDED");
    assert_breaks(&old, &requiring(json!({"type": "integer", "default": "none"})), "REQUIRED_ATTRIBUTE_ADDED");
    let mut new = requiring(json!({"type": "integer", "default": 0}));
    assert_eq!(incompatibilities(&old, &new), []);
    // Filling in the default could make two items equal, or exceed the number of properties.
    let set = |item: &Value| json!({"items": item, "uniqueItems": true});
    assert_breaks(&set(&old), &set(&new), "REQUIRED_ATTRIBUTE_ADDED");
    new["maxProperties"] = json!(1);
    assert_breaks(&old, &new, "REQUIRED_ATTRIBUTE_ADDED");
}

#[test]
fn dependencies_are_compared_in_every_spelling() {
    let old = json!({"dependencies": {"card": ["cvc", "name"], "gift": {"minProperties": 3}}});
    let new = json!({"dependentRequired": {"card": ["cvc"]}, "dependentSchemas": {"gift": {"minProperties": 2}}});
    assert_widens(&old, &modern(new.clone()), "DEPENDENCY_ARRAY_EXTENDED");
    assert_widens(&old, &modern(new), "DEPENDENCY_SCHEMA_CHANGED");
    let names = |max: u32| json!({"propertyNames": {"maxLength": max}});
    assert_widens(&names(2), &names(3), "PROPERTY_NAMES_NARROWED");
}

#[test]
fn tuples_have_content_models_too() {
    let (one, two) = (json!([{"type": "null"}]), json!([{"type": "null"}, {"type": "string"}]));
    let tuple = |items: &Value| json!({"items": items, "additionalItems": false});
    assert_widens(&tuple(&one), &tuple(&two), "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL");
    assert_widens(&json!({"items": two}), &json!({"items": one}), "ITEM_ADDED_TO_OPEN_CONTENT_MODEL");
    assert_widens(&tuple(&one), &json!({"items": one}), "ADDITIONAL_ITEMS_REMOVED");
    assert_equivalent(&tuple(&two), &modern(json!({"prefixItems": two, "items": false})));
    assert_widens(&json!({"uniqueItems": true}), &json!({}), "UNIQUE_ITEMS_ADDED");
    assert_widens(&json!({"contains": {"const": 1}}), &json!({"contains": {"type": "number"}}), "CONTAINS_NARROWED");
}

#[test]
fn unions_may_gain_branches() {
    let record = closed(json!({"id": {"type": "integer"}}));
    for union in ["anyOf", "oneOf"] {
        let nullable = json!({union: [{"type": "null"}, record]});
        assert_widens(&record, &nullable, "TYPE_CHANGED");
        assert_widens(&nullable, &json!({union: [record, {"type": "string"}, {"type": "null"}]}), "SUM_TYPE_NARROWED");
        assert_equivalent(&json!({"type": ["null", "array"]}), &json!({union: [{"type": "array"}, {"type": "null"}]}));
        assert_equivalent(&json!({"enum": [1, 2]}), &json!({union: [{"const": 2}, {"const": 1}]}));
    }
}

#[test]
fn a_new_branch_of_one_of_must_not_overlap() {
    let shapes = |branches: &[&str], required: &[&str]| {
        let branch = |kind| json!({"type": "object", "properties": {"kind": {"const": kind}}, "required": required});
        json!({"oneOf": branches.iter().map(branch).collect::<Value>()})
    };
    let kind = "COMBINED_TYPE_SUBSCHEMAS_CHANGED";
    assert_widens(&shapes(&["dot", "line"], &["kind"]), &shapes(&["arc", "dot", "line"], &["kind"]), kind);
    assert_widens(&shapes(&["dot"], &[]), &shapes(&["dot", "line"], &[]), kind);
    assert_breaks(&shapes(&["dot"], &[]), &shapes(&["dot", "dot"], &[]), kind);
    let (order, any) = (closed(json!({"id": {}})), json!({"type": "object"}));
    for overlapping in [any, closed(json!({"id": {}, "note": {}})), json!({"properties": {"note": {}}})] {
        assert_breaks(&json!({"oneOf": [order]}), &json!({"oneOf": [order, overlapping]}), kind);
    }
    let integer = json!({"type": "integer"});
    assert_breaks(&json!({"oneOf": [integer]}), &json!({"oneOf": [integer, {"type": "number"}]}), kind);
}

#[test]
fn a_tagged_union_can_gain_fields_and_event_types() {
    // The output of Pydantic for `Annotated[Union[...], Field(discriminator="kind")]`.
    let union = |events: &[(&str, &[&str])]| {
        let event = |(kind, optional): &(&str, &[&str])| {
            let mut event = closed(json!({"kind": {"const": kind, "default": kind}, "id": {"type": "integer"}}));
            event["required"] = json!(["id"]);
            for name in *optional {
                event["properties"][*name] = json!({"anyOf": [{"type": "string"}, {"type": "null"}], "default": null});
            }
            ((*kind).to_owned(), event)
        };
        let branches: Value = events.iter().map(|(kind, _)| json!({"$ref": format!("#/$defs/{kind}")})).collect();
        let event_field = json!({"oneOf": branches, "discriminator": {"propertyName": "kind"}});
        json!({"$defs": events.iter().map(event).collect::<Value>(), "properties": {"events": {"items": event_field}}})
    };
    let old = union(&[("paid", &[]), ("sent", &["note"])]);
    let kind = "COMBINED_TYPE_SUBSCHEMAS_CHANGED";
    assert_widens(&old, &union(&[("paid", &["note"]), ("sent", &["note"])]), kind);
    assert_widens(&old, &union(&[("lost", &[]), ("paid", &["a"]), ("sent", &["note", "b"])]), kind);
    let mut new = old.clone();
    new["$defs"]["sent"]["properties"]["note"]["anyOf"][0]["type"] = "integer".into();
    assert_breaks(&old, &new, kind);
    new = old.clone();
    new["$defs"]["paid"]["properties"]["by"] = json!({"type": "string"});
    new["$defs"]["paid"]["required"] = json!(["id", "by"]);
    assert_breaks(&old, &new, kind);
    new["$defs"]["paid"]["properties"]["by"]["default"] = "card".into();
    assert_eq!(incompatibilities(&old, &new), []);
}

#[test]
fn a_union_of_references_can_gain_a_type() {
    let names = ["customer", "product", "order"];
    for (is_closed, has_required) in [(false, true), (true, false), (true, true), (false, false)] {
        let types = names.map(|name| {
            let required = if has_required { json!(["id", name]) } else { json!([]) };
            let properties = json!({"id": {"type": "string"}, name: {"type": "string"}});
            (name, json!({"type": "object", "properties": properties, "required": required, "additionalProperties": !is_closed}))
        });
        let [old, new] = [2, 3].map(|count| {
            let branches: Value = names[..count].iter().map(|name| json!({"$ref": name})).collect();
            parse_with(&json!({"oneOf": branches}), &types[..count]).unwrap()
        });
        let budget = &mut schemas::limits::Budget::default();
        assert_eq!(new.incompatibilities(&old, budget).unwrap(), [], "{types:?}");
        assert_ne!(old.incompatibilities(&new, budget).unwrap(), [], "{types:?}");
    }
}

#[test]
fn negations_and_conditions_are_compared() {
    assert_widens(&json!({"not": {"enum": [1, 2]}}), &json!({"not": {"const": 1}}), "NOT_TYPE_EXTENDED");
    let limited = |max: u32| json!({"if": {"required": ["trial"]}, "then": {"maxProperties": max}});
    assert_widens(&limited(2), &limited(3), "CONDITION_CHANGED");
    assert_widens(&limited(2), &json!({}), "CONDITION_ADDED");
    assert_equivalent(&json!({"allOf": [{"minimum": 1}, {"maximum": 2}]}), &json!({"minimum": 1, "maximum": 2}));
}

#[test]
fn unevaluated_keywords_close_a_content_model() {
    let extended = |own: Value| {
        modern(json!({"allOf": [{"properties": {"id": {}}}], "properties": own, "unevaluatedProperties": false}))
    };
    let (old, new) = (extended(json!({})), extended(json!({"note": {"type": "string"}})));
    assert_widens(&old, &new, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL");
    let tuple = |items: Value| modern(json!({"allOf": [{"prefixItems": items}], "unevaluatedItems": false}));
    assert_widens(&tuple(json!([{}])), &tuple(json!([{}, {"type": "null"}])), "ADDITIONAL_ITEMS_NARROWED");
}

#[test]
fn recursive_schemas_are_compared() {
    let tree = |value: &str| closed(json!({"children": {"items": {"$ref": "#"}}, "value": {"type": value}}));
    assert_widens(&tree("integer"), &tree("number"), "TYPE_NARROWED");
}

#[test]
fn a_proof_that_rests_on_a_false_assumption_is_withdrawn() {
    // `wrapper` is first compared while `node` is assumed to be compatible. That failure is hidden by the union.
    let schema = |value: &str| {
        let (node, wrapper) = (json!({"$ref": "#/$defs/node"}), json!({"$ref": "#/$defs/wrapper"}));
        json!({
            "properties": {"a": node, "b": wrapper},
            "$defs": {"node": {"properties": {"next": wrapper, "value": {"type": value}}}, "wrapper": {"items": node}},
        })
    };
    let mut new = schema("integer");
    new["properties"]["a"] = json!({"anyOf": [{"$ref": "#/$defs/node"}, {}]});
    assert_breaks(&schema("number"), &new, "TYPE_NARROWED");
}

#[test]
fn an_incompatibility_names_the_property() {
    let order = |customer: Value| closed(json!({"customer": closed(customer)}));
    let found = incompatibilities(&order(json!({"age": {}, "city": {}})), &order(json!({"age": {"maximum": 9}})));
    let found: Vec<_> = found.iter().map(|one| (one.path.as_str(), one.description.as_str())).collect();
    assert_eq!(found.len(), 2);
    assert_eq!(found[0].0, "#/properties/customer/properties/age");
    assert_eq!(found[1].0, "#/properties/customer/properties/city");
    assert!(found[0].1.contains("/age") && found[1].1.contains("\"city\""), "{found:?}");
}

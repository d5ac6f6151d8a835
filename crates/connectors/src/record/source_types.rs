//! The types of a record's fields, which say how to read a number or a string.

use std::{collections::HashMap, sync::Arc};

use serde_json::Value;

use crate::layout::{Kind, MICROS, MILLIS, NANOS, Type};

/// [`Kind::Decimal`] stands for Base64, and [`Kind::Text`] for every value that means what it says.
#[derive(Default)]
pub(crate) struct SourceTypes {
    /// A field is missing if its type allows several readings.
    pub(crate) fields: HashMap<String, Type>,
    /// The fields of an envelope's rows.
    pub(crate) row: Option<Arc<SourceTypes>>,
    /// Of a key that has no fields.
    pub(crate) scalar: Option<Type>,
}

/// The named types of an Avro schema, by their full names.
#[derive(Default)]
struct AvroNames<'s>(HashMap<String, AvroType<'s>>);

/// A type with the namespace in which it appears.
#[derive(Clone, Copy)]
struct AvroType<'s>(&'s Value, &'s str);

impl SourceTypes {
    pub(crate) fn of_columns(columns: impl Iterator<Item = (String, Type)>) -> Self {
        Self { fields: columns.collect(), ..Self::default() }
    }

    pub(crate) fn of_connect(schema: &Value) -> Self {
        let fields = || list(&schema["fields"]).filter_map(|field| Some((field["field"].as_str()?, field)));
        let row = fields().find(|(name, _)| matches!(*name, "before" | "after"));
        Self {
            fields: fields().map(|(name, field)| (name.to_owned(), of_connect_type(field))).collect(),
            row: row.map(|(_, row)| Arc::new(Self::of_connect(row))),
            scalar: Some(of_connect_type(schema)),
        }
    }

    /// `schema` must include the schemas that it references.
    pub(crate) fn of_avro(schema: &Value) -> Self {
        let (mut names, root) = (AvroNames::default(), AvroType(schema, ""));
        names.collect(root);
        let row = names.fields(root).find(|(name, _)| matches!(*name, "before" | "after"));
        let of_record = |record| {
            Self::of_columns(
                names.fields(record).filter_map(|(name, field)| Some((name.to_owned(), names.type_of(field)?))),
            )
        };
        Self { row: row.map(|(_, row)| Arc::new(of_record(row))), scalar: names.type_of(root), ..of_record(root) }
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

impl<'s> AvroType<'s> {
    /// The namespace and the simple name of a definition or a reference.
    fn name(self) -> Option<(&'s str, &'s str)> {
        let name = self.0.as_str().or(self.0["name"].as_str())?;
        Some(name.rsplit_once('.').unwrap_or((self.0["namespace"].as_str().unwrap_or(self.1), name)))
    }

    fn inner(self, schema: &'s Value) -> Self {
        Self(schema, self.name().filter(|_| self.0["type"] == "record").map_or(self.1, |(namespace, _)| namespace))
    }
}

impl<'s> AvroNames<'s> {
    fn collect(&mut self, of: AvroType<'s>) {
        if let Some((namespace, name)) = of.name().filter(|_| of.0.is_object()) {
            self.0.entry(format!("{namespace}.{name}")).or_insert(of);
        }
        let fields = list(&of.0["fields"]).map(|field| &field["type"]);
        for inner in list(of.0).chain(fields).chain(of.0.get("items")).chain(of.0.get("values")) {
            self.collect(of.inner(inner));
        }
    }

    /// Follows a reference, and removes null from a union of two.
    fn resolve(&self, of: AvroType<'s>) -> AvroType<'s> {
        match (of.0.as_array().map(Vec::as_slice), of.name().filter(|_| of.0.is_string())) {
            (Some([null, other] | [other, null]), _) if null == "null" => self.resolve(of.inner(other)),
            (_, Some((namespace, name))) => {
                self.0.get(&format!("{namespace}.{name}")).or(self.0.get(&format!(".{name}"))).copied().unwrap_or(of)
            }
            _ => of,
        }
    }

    fn fields(&self, record: AvroType<'s>) -> impl Iterator<Item = (&'s str, AvroType<'s>)> + use<'s> {
        let record = self.resolve(record);
        list(&record.0["fields"]).filter_map(move |field| Some((field["name"].as_str()?, record.inner(&field["type"]))))
    }

    fn type_of(&self, of: AvroType<'s>) -> Option<Type> {
        let of = self.resolve(of);
        let schema = of.0;
        if schema.is_array() {
            let mut branches =
                list(schema).filter(|branch| *branch != "null").map(|branch| self.type_of(of.inner(branch)));
            let mut others = list(schema).filter(|branch| *branch != "null" && *branch != "string");
            // A string cannot be taken for the number of a time.
            if let (Some(only), None) = (others.next().and_then(|branch| self.type_of(of.inner(branch))), others.next())
                && only.kind.is_temporal()
            {
                return Some(only);
            }
            let first = branches.next()?;
            return first.filter(|_| branches.all(|other| other == first));
        }
        let base = schema.as_str().or(schema["type"].as_str()).unwrap_or_default();
        let is_decimal = schema["precision"]
            .as_u64()
            .is_some_and(|precision| precision >= schema["scale"].as_u64().unwrap_or(0).max(1));
        let kind = match (schema["logicalType"].as_str().unwrap_or_default().trim_start_matches("local-"), base) {
            (_, "array") => return Some(Type { is_array: true, ..self.type_of(of.inner(&schema["items"]))? }),
            ("decimal", "bytes" | "fixed") if is_decimal => Kind::Text,
            ("date", "int") => Kind::Date,
            ("time-millis", "int") => Kind::Time { per_second: MILLIS },
            ("time-micros", "long") => Kind::Time { per_second: MICROS },
            ("timestamp-millis", "long") => Kind::Timestamp { per_second: MILLIS },
            ("timestamp-micros", "long") => Kind::Timestamp { per_second: MICROS },
            ("timestamp-nanos", "long") => Kind::Timestamp { per_second: NANOS },
            ("uuid", _) => Kind::Uuid,
            _ => of_connect_name(&schema["connect.name"], &schema["connect.parameters"], base),
        };
        Some(kind.into())
    }
}

fn of_connect_type(schema: &Value) -> Type {
    match schema["type"].as_str().unwrap_or_default() {
        "array" => Type { is_array: true, ..of_connect_type(&schema["items"]) },
        base => of_connect_name(&schema["name"], &schema["parameters"], base).into(),
    }
}

fn of_connect_name(name: &Value, parameters: &Value, base: &str) -> Kind {
    let parameter = |name: &str| parameters[name].as_str()?.parse().ok();
    let name = name.as_str().unwrap_or_default();
    match (
        name.strip_prefix("org.apache.kafka.connect.").or(name.strip_prefix("io.debezium.")).unwrap_or_default(),
        base,
    ) {
        ("data.Decimal", _) => Kind::Decimal { precision: 0, scale: parameter("scale").unwrap_or(0) },
        ("data.VariableScaleDecimal", _) => Kind::Numeric,
        ("data.Date" | "time.Date", _) => Kind::Date,
        ("data.Time" | "time.Time", _) => Kind::Time { per_second: MILLIS },
        ("time.MicroTime", _) => Kind::Time { per_second: MICROS },
        ("time.NanoTime", _) => Kind::Time { per_second: NANOS },
        ("data.Timestamp" | "time.Timestamp", _) => Kind::Timestamp { per_second: MILLIS },
        ("time.MicroTimestamp", _) => Kind::Timestamp { per_second: MICROS },
        ("time.NanoTimestamp", _) => Kind::Timestamp { per_second: NANOS },
        ("time.ZonedTimestamp" | "time.IsoTimestamp", _) => Kind::TimestampTz,
        ("time.MicroDuration", _) => Kind::Interval,
        ("data.Json", _) => Kind::Json,
        ("data.Bits", _) => Kind::Bits { length: parameter("length"), is_varying: true },
        ("data.geometry.Point", _) => Kind::Point,
        (_, "bytes" | "fixed") => Kind::Bytes,
        _ => Kind::Text,
    }
}

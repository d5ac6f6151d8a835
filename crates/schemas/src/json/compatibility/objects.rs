//! The rules for objects and their open, closed and partially open content models.

use std::collections::BTreeSet;

use super::{
    Checker, Defaults, Goal, Result,
    case::Case,
    finding::{Detail, Findings},
    scalars,
    subschema::Subschema,
};
use crate::json::{
    keyword::{Keyword, Properties},
    pattern,
    types::Types,
    values::text_size,
};

/// The schemas that a writer applies to properties.
pub(super) struct PropertyRules<'a> {
    models: Vec<ContentModel<'a>>,
    /// The schemas of `propertyNames`.
    names: Vec<Subschema<'a>>,
}

/// `additional` applies to the properties that none of `declared` names or matches.
struct ContentModel<'a> {
    declared: Vec<(Subschema<'a>, &'a Properties)>,
    /// Whether the schemas in `declared` certainly apply. For `unevaluatedProperties`, they are only exemptions.
    is_binding: bool,
    additional: Subschema<'a>,
}

impl<'a> ContentModel<'a> {
    fn patterns(&self) -> impl Iterator<Item = (&'a String, Subschema<'a>)> {
        self.declared.iter().flat_map(move |(owner, properties)| {
            properties
                .patterns
                .iter()
                .map(move |(source, id)| (source, owner.at_or_any(self.is_binding.then_some(*id))))
        })
    }
}

impl<'a> Checker<'a, '_> {
    pub(super) fn property_rules(&mut self, case: &Case<'a>) -> Result<PropertyRules<'a>> {
        let mut rules = PropertyRules { models: Vec::new(), names: Vec::new() };
        for (owner, keyword) in case.keywords() {
            match keyword {
                Keyword::Properties(own) => {
                    let additional = owner.at_or_any(own.additional);
                    rules.models.push(ContentModel { declared: vec![(owner, own)], is_binding: true, additional });
                }
                Keyword::UnevaluatedProperties(id) => {
                    let declared = self.possibly_evaluated_properties(owner)?;
                    let model = |declared| ContentModel { declared, is_binding: false, additional: owner.at(*id) };
                    rules.models.extend(declared.map(model));
                }
                Keyword::PropertyNames(id) => rules.names.push(owner.at(*id)),
                _ => {}
            }
        }
        Ok(rules)
    }

    /// The names that the writer declares.
    pub(super) fn declared_names(&mut self, rules: &PropertyRules<'a>) -> Result<BTreeSet<&'a String>> {
        let mut names = BTreeSet::new();
        for name in rules.models.iter().flat_map(|model| &model.declared).flat_map(|(_, own)| own.named.keys()) {
            self.budget.spend(text_size(name))?;
            names.insert(name);
        }
        Ok(names)
    }

    /// The values that the writer allows for a property.
    pub(super) fn property_case(&mut self, rules: &PropertyRules<'a>, name: &str) -> Result<Case<'a>> {
        for schema in &rules.names {
            if self.accepts(*schema, &name.into())? == Some(false) {
                return Ok(Case::of_types(Types::NONE));
            }
        }
        let mut schemas = Vec::new();
        for model in &rules.models {
            let mut is_additional = true;
            for (owner, properties) in &model.declared {
                let declarations = self.declarations(*owner, properties, name)?;
                is_additional &= declarations.is_empty();
                let certain = declarations.into_iter().filter(|(_, is_certain)| *is_certain && model.is_binding);
                schemas.extend(certain.map(|(schema, _)| schema));
            }
            schemas.extend(is_additional.then_some(model.additional));
        }
        self.case(schemas)
    }

    /// The schemas in `properties` and `patternProperties` that may apply to a name, and whether each certainly does.
    pub(super) fn declarations(
        &mut self,
        owner: Subschema<'a>,
        properties: &Properties,
        name: &str,
    ) -> Result<Vec<(Subschema<'a>, bool)>> {
        self.budget.spend(text_size(name))?;
        let mut schemas = Vec::from_iter(properties.named.get(name).map(|id| (owner.at(*id), true)));
        for (source, id) in &properties.patterns {
            let matches = self.matches(owner, source, name)?;
            schemas.extend((matches != Some(false)).then_some((owner.at(*id), matches.is_some())));
        }
        Ok(schemas)
    }

    pub(super) fn check_properties(&mut self, goal: &Goal<'a>, properties: &'a Properties) -> Result<Findings<'a>> {
        let rules = self.property_rules(&goal.case)?;
        let written = self.declared_names(&rules)?;
        let mut findings = Findings::default();
        for name in
            properties.named.keys().chain(written.iter().copied().filter(|name| !properties.named.contains_key(*name)))
        {
            let case = self.property_case(&rules, name)?;
            let nested = self.check_property(goal, properties, name, &case)?;
            findings.merge(match (properties.named.contains_key(name), written.contains(name)) {
                _ if nested.is_empty() => nested,
                (true, true) => nested,
                (true, false) => added_property(goal.reader, name, &case),
                (false, _) => removed_property(goal.reader, name, goal.reader.at_or_any(properties.additional)),
            });
        }
        for (source, id) in &properties.patterns {
            let is_covered = self.includes_pattern(goal.reader.at(*id), source, &rules)?;
            let text = "The reader restricts the properties that match {} more than the writer";
            findings.merge(
                Findings::one("PATTERN_PROPERTY_NARROWED", goal.reader, text, Detail::Name(source)).unless(is_covered),
            );
        }
        let additional = goal.reader.at_or_any(properties.additional);
        let is_exempt = |source: &str| properties.patterns.contains_key(source);
        if !self.includes_undeclared(additional, &rules, is_exempt, goal.defaults)? {
            findings.merge(narrowed_additional(goal.reader, additional));
        }
        Ok(findings)
    }

    fn check_property(
        &mut self,
        goal: &Goal<'a>,
        properties: &Properties,
        name: &str,
        case: &Case<'a>,
    ) -> Result<Findings<'a>> {
        let mut schemas = self.declarations(goal.reader, properties, name)?;
        if !schemas.iter().any(|(_, is_certain)| *is_certain) {
            schemas.push((goal.reader.at_or_any(properties.additional), false));
        }
        let mut findings = Findings::default();
        for (schema, _) in schemas {
            findings.merge(self.check(schema, case, goal.defaults)?);
        }
        Ok(findings)
    }

    /// Whether `reader` accepts the undeclared properties whose names match a pattern.
    fn includes_pattern(&mut self, reader: Subschema<'a>, source: &str, rules: &PropertyRules<'a>) -> Result<bool> {
        for model in rules.models.iter().filter(|model| model.is_binding) {
            for (owner, properties) in &model.declared {
                self.budget.spend(text_size(source))?;
                if let Some(id) = properties.patterns.get(source) {
                    let case = self.case([owner.at(*id)])?;
                    if self.includes(reader, &case)? {
                        return Ok(true);
                    }
                }
            }
        }
        self.includes_undeclared(reader, rules, |other| pattern::are_disjoint(source, other), Defaults::Exact)
    }

    /// Whether `reader` accepts the properties that the writer does not name, except for exempt patterns.
    pub(super) fn includes_undeclared(
        &mut self,
        reader: Subschema<'a>,
        rules: &PropertyRules<'a>,
        is_exempt: impl Fn(&str) -> bool,
        defaults: Defaults,
    ) -> Result<bool> {
        'models: for model in &rules.models {
            let mut schemas = vec![model.additional];
            for (source, schema) in model.patterns() {
                self.budget.spend(1 + source.len() / 16)?;
                schemas.extend((!is_exempt(source)).then_some(schema));
            }
            for schema in schemas {
                let case = self.case([schema])?;
                if !self.check(reader, &case, defaults)?.is_empty() {
                    continue 'models;
                }
            }
            return Ok(true);
        }
        self.includes(reader, &Case::of_types(Types::ALL))
    }

    pub(super) fn check_required(&mut self, goal: &Goal<'a>, names: &'a BTreeSet<String>) -> Result<Findings<'a>> {
        let mut findings = Findings::default();
        for name in names {
            if goal.case.requires(name) || self.fills(goal, name)? {
                continue;
            }
            let is_declared = goal.case.properties().any(|(_, properties)| properties.named.contains_key(name));
            let is_closed = goal.case.properties().any(|(owner, own)| owner.at_or_any(own.additional).is_false());
            let kind = match is_closed && !is_declared {
                true => "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL",
                false => "REQUIRED_ATTRIBUTE_ADDED",
            };
            let text = "The reader requires the property {} and has no usable default, but the writer may omit it";
            findings.merge(Findings::one(kind, goal.reader, text, Detail::Property(name)));
        }
        Ok(findings)
    }

    pub(super) fn check_property_names(&mut self, reader: Subschema<'a>, case: &Case<'a>) -> Result<Findings<'a>> {
        let rules = self.property_rules(case)?;
        let names = self.case(rules.names.iter().copied())?.only(Types::STRING);
        let is_closed = |model: &ContentModel<'a>| model.additional.is_false() && model.patterns().next().is_none();
        let mut holds = self.includes(reader, &names)?;
        if !holds && rules.models.iter().any(is_closed) {
            holds = true;
            for name in self.declared_names(&rules)? {
                holds = holds && self.accepts(reader, &name.as_str().into())? == Some(true);
            }
        }
        let kinds = ("PROPERTY_NAMES_ADDED", "PROPERTY_NAMES_NARROWED");
        Ok(scalars::restricted(reader, "propertyNames", kinds, !rules.names.is_empty()).unless(holds))
    }
}

fn added_property<'a>(reader: Subschema<'a>, name: &'a str, written: &Case<'a>) -> Findings<'a> {
    let (kind, text) = if written.schemas.is_empty() {
        (
            "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
            "The reader restricts the property {}, for which the open content model of the writer allows any value",
        )
    } else {
        (
            "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
            "The property {} of the reader does not accept all values that the partially open content model of the \
             writer allows",
        )
    };
    Findings::one(kind, reader, text, Detail::Property(name))
}

pub(super) fn removed_property<'a>(reader: Subschema<'a>, name: &'a str, additional: Subschema<'a>) -> Findings<'a> {
    let (kind, text) = if additional.is_false() {
        (
            "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
            "The writer has the property {}, which the closed content model of the reader does not allow",
        )
    } else {
        (
            "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
            "The partially open content model of the reader does not accept all values of the writer's property {}",
        )
    };
    Findings::one(kind, reader, text, Detail::Property(name))
}

pub(super) fn narrowed_additional<'a>(reader: Subschema<'a>, additional: Subschema<'a>) -> Findings<'a> {
    let (kind, text) = if additional.is_false() {
        ("ADDITIONAL_PROPERTIES_REMOVED", "The writer allows additional properties, and the reader does not")
    } else {
        ("ADDITIONAL_PROPERTIES_NARROWED", "The reader restricts additional properties more than the writer")
    };
    Findings::one(kind, reader, text, Detail::None)
}

//! Validates a block's body against its schema, and decodes its attributes.

use std::ops::RangeInclusive;

use ::text::nearest;
use hcl_functions::{Node, Value};
use hcl_reader::{Block, Body, Kind};

use crate::context::{Context, Issue, Span};
use crate::decode::{Decode, mismatch};
use crate::diagnostic::Code;
use crate::expression::{Mode, evaluate, redact_literals};
use crate::schema::Schema;
use crate::suggest::{listed, quoted};

/// The attributes and blocks of one body, validated against its schema.
pub(crate) struct Fields<'a> {
    schema: &'static Schema,
    /// Describes the enclosing block in error messages.
    subject: String,
    /// The span at which missing attributes are reported.
    header: Span,
    pub(crate) attributes: Vec<(&'a str, Node)>,
    pub(crate) blocks: Vec<&'a Block<'a>>,
    /// The inherited blocks that one of `blocks` adds to instead of replacing, lowest precedence first.
    pub(crate) extended: Vec<&'a Block<'a>>,
    /// The types of blocks that are set to `null`, so that none is inherited.
    pub(crate) removed: Vec<&'static str>,
    /// Names already reported as misspelled or in the wrong form, which must not also be reported as missing.
    pub(crate) attempted: Vec<&'static str>,
}

impl<'a> Fields<'a> {
    /// Reports attributes and blocks that are not in `schema`, and evaluates the rest.
    pub(crate) fn read(
        body: &'a Body<'a>,
        subject: String,
        header: &Span,
        schema: &'static Schema,
        context: &mut Context<'_>,
    ) -> Self {
        Self::read_some(body, subject, header, schema, |_| true, context)
    }

    /// Like [`read`](Self::read), but evaluates only the attributes that are `wanted`. The others count as not set.
    pub(crate) fn read_some(
        body: &'a Body<'a>,
        subject: String,
        header: &Span,
        schema: &'static Schema,
        wanted: fn(&str) -> bool,
        context: &mut Context<'_>,
    ) -> Self {
        let header = header.clone();
        let (attributes, blocks, attempted) = (Vec::new(), Vec::new(), Vec::new());
        let mut fields = Self {
            schema,
            subject,
            header,
            attributes,
            blocks,
            extended: Vec::new(),
            removed: Vec::new(),
            attempted,
        };
        if context.scope.instance.is_some() {
            // Attributes that are not evaluated take time too.
            context.charge(body.attributes.len(), &fields.header);
        }
        // The parser has already reported duplicate attributes.
        for attribute in body.attributes.iter().filter(|attribute| !attribute.repeated) {
            let (name, span) = (attribute.name.as_str(), &attribute.name.span);
            if schema.attribute(name).is_some() {
                if wanted(name) {
                    fields.attributes.push((name, evaluate(&attribute.value, Mode::Setting, context)));
                }
            } else if let Some(block) = schema.block(name) {
                if attribute.value.kind == Kind::Null {
                    fields.removed.push(block.name);
                    continue;
                }
                redact_literals(&attribute.value, context);
                let message = format!("{} is a block, not an attribute", quoted(name));
                let help = format!("write `{}`, without `=`", block.example);
                context.report(Issue::error(Code::WrongForm, span, message).help(help));
                fields.attempted.push(block.name);
            } else {
                let may_be_secret = |known: &str| {
                    known.starts_with("sensitive_")
                        || known == "encryption_key" && (name.contains("crypt") || name.contains("key"))
                        || known == "secret_key"
                        || known == "database_url"
                            && ["base", "db", "postgres"].iter().any(|part| name.contains(part))
                };
                if schema.names().any(may_be_secret) {
                    // This may be a misspelled sensitive attribute.
                    context.hide(&attribute.value.span);
                } else if nearest(name, schema.names()) == Some("locals") {
                    redact_literals(&attribute.value, context);
                }
                fields.unknown(Code::UnknownAttribute, "attribute", name, span, context);
            }
        }
        for block in &body.blocks {
            let (name, span) = (block.kind.as_str(), &block.kind.span);
            if schema.block(name).is_some() {
                fields.blocks.push(block);
            } else if let Some(attribute) = schema.attribute(name) {
                let message = format!("{} is an attribute, not a block", quoted(name));
                let help = format!("write `{} = {}`", attribute.name, attribute.example);
                context.report(Issue::error(Code::WrongForm, span, message).help(help));
                fields.attempted.push(attribute.name);
            } else {
                // This may be a misspelled block that holds secrets.
                block.body.attributes.iter().for_each(|attribute| redact_literals(&attribute.value, context));
                fields.unknown(Code::UnknownBlock, "block", name, span, context);
            }
        }
        fields
    }

    fn unknown(&mut self, code: Code, kind: &str, name: &str, span: &Span, context: &mut Context<'_>) {
        let schema = self.schema;
        let mut help = String::new();
        if let Some(near) = nearest(name, schema.names()) {
            help = format!("did you mean {}? ", quoted(near));
            self.attempted.push(near);
        }
        let mut lists = Vec::new();
        for (kind, entries) in [("attribute", schema.attributes), ("block", schema.blocks)] {
            if !entries.is_empty() {
                let plural = if entries.len() == 1 { "its only" } else { "its" };
                let s = if entries.len() == 1 { "" } else { "s" };
                lists.push(format!(
                    "{plural} {kind}{s}: {}",
                    listed(entries.iter().map(|entry| entry.name), "and")
                ));
            }
        }
        let message = format!("{} has no {kind} {}", schema.description, quoted(name));
        let issue = Issue::error(code, span, message).label("not known here");
        context.report(issue.help(help + &lists.join("; ")));
    }

    /// Whether `name` was already reported as misspelled or in the wrong form.
    pub(crate) fn is_attempted(&self, name: &str) -> bool {
        self.attempted.contains(&name)
    }

    /// Returns the blocks of type `name`, in source order.
    pub(crate) fn blocks(&self, name: &str) -> impl Iterator<Item = &'a Block<'a>> {
        self.blocks.iter().copied().filter(move |block| block.kind.as_str() == name)
    }

    /// Redacts the attribute's value in diagnostics, and hides the files that it reads from runs.
    pub(crate) fn mark_secret(&self, name: &str, context: &mut Context<'_>) {
        if let Some(node) = self.node(name) {
            context.hide(&node.span);
            context.secret(&node.span);
        }
    }

    /// Returns the attribute's value, if set. As in Terraform, `null` means unset.
    pub(crate) fn node(&self, name: &str) -> Option<&Node> {
        debug_assert!(self.schema.attribute(name).is_some(), "`{name}` is missing in the schema");
        let (_, node) = self.attributes.iter().find(|(attribute, _)| *attribute == name)?;
        (!node.is_null()).then_some(node)
    }

    /// Decodes an optional attribute. Returns `None` if it is unset or invalid.
    pub(crate) fn optional<T: Decode>(&self, name: &str, context: &mut Context<'_>) -> Option<T> {
        T::decode(self.node(name)?, name, context)
    }

    /// Decodes a required attribute. Reports an error and returns `None` if it is unset or invalid.
    pub(crate) fn required<T: Decode>(&self, name: &str, context: &mut Context<'_>) -> Option<T> {
        let example = self.schema.attribute(name).map_or("…", |attribute| attribute.example);
        self.required_or(name, || format!("add `{name} = {example}`"), context)
    }

    /// Like [`required`](Self::required), with a custom help message.
    pub(crate) fn required_or<T: Decode>(
        &self,
        name: &str,
        help: impl FnOnce() -> String,
        context: &mut Context<'_>,
    ) -> Option<T> {
        if let Some(node) = self.node(name) {
            return T::decode(node, name, context);
        }
        if !self.is_attempted(name) {
            let message = format!("{} has no {}", self.subject, quoted(name));
            let issue = Issue::error(Code::Missing, &self.header, message);
            context.report(issue.label(format!("{} is missing", quoted(name))).help(help()));
        }
        None
    }

    /// Decodes an optional integer attribute that must be within `range`.
    pub(crate) fn integer(
        &self,
        name: &str,
        range: RangeInclusive<u64>,
        context: &mut Context<'_>,
    ) -> Option<u64> {
        let node = self.node(name)?;
        let Value::Number(number) = &node.value else { return mismatch(node, name, "a number", context) };
        let whole = number.as_u64().filter(|number| range.contains(number));
        if whole.is_none() {
            let value = context.quotable(node).map(|text| format!(" {}", quoted(text))).unwrap_or_default();
            let message = format!("invalid {}{value}: not within the limits", quoted(name));
            let help = format!("write a whole number from {} to {}", range.start(), range.end());
            context.report(Issue::error(Code::InvalidValue, &node.span, message).help(help));
        }
        whole
    }
}

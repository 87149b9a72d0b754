//! The syntax tree: blocks, attributes and expressions, with their spans.

use std::borrow::Cow;

use crate::error::Construct;
use crate::location::Span;
use crate::number::Number;

/// A parsed file.
#[derive(Debug, Clone, PartialEq)]
pub struct Document<'t> {
    /// The top-level attributes and blocks.
    pub body: Body<'t>,
    /// Duplicate attributes and map keys, in source order. They remain in the tree, marked as `repeated`.
    pub duplicates: Vec<Duplicate<'t>>,
}

/// A duplicate attribute name or map key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Duplicate<'t> {
    /// The name or the key.
    pub name: Cow<'t, str>,
    /// The span of the first occurrence.
    pub first: Span,
    /// The span of the duplicate.
    pub again: Span,
    /// Whether the duplicate is an attribute or a key.
    pub of: DuplicateOf,
}

/// The kind of a [`Duplicate`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DuplicateOf {
    /// `name = value`
    Attribute,
    /// `{ key = value }`
    Key,
}

/// The contents of a file or block.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Body<'t> {
    /// The attributes, in source order.
    pub attributes: Vec<Attribute<'t>>,
    /// The blocks, in source order.
    pub blocks: Vec<Block<'t>>,
}

impl<'t> Body<'t> {
    /// The first attribute of that name.
    pub fn attribute(&self, name: &str) -> Option<&Attribute<'t>> {
        self.attributes.iter().find(|attribute| attribute.name.text == name)
    }
}

/// An identifier or label, with its span.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word<'t> {
    /// The unquoted, unescaped text.
    pub text: Cow<'t, str>,
    /// The source span, including quotes.
    pub span: Span,
}

impl Word<'_> {
    /// The name.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

/// `name = value`
#[derive(Debug, Clone, PartialEq)]
pub struct Attribute<'t> {
    /// The name.
    pub name: Word<'t>,
    /// The value.
    pub value: Expression<'t>,
    /// Whether the body has an attribute of this name already.
    pub repeated: bool,
}

impl Attribute<'_> {
    /// The span from the name to the end of the value.
    pub fn span(&self) -> Span {
        self.name.span.start..self.value.span.end
    }
}

/// `kind "label" { … }`
#[derive(Debug, Clone, PartialEq)]
pub struct Block<'t> {
    /// The block type.
    pub kind: Word<'t>,
    /// The labels, quoted or bare.
    pub labels: Vec<Word<'t>>,
    /// The block's contents.
    pub body: Body<'t>,
}

impl Block<'_> {
    /// The span of the type and labels.
    pub fn header(&self) -> Span {
        self.kind.span.start..self.labels.last().unwrap_or(&self.kind).span.end
    }
}

/// An expression and its span.
#[derive(Debug, Clone, PartialEq)]
pub struct Expression<'t> {
    /// The kind of expression.
    pub kind: Kind<'t>,
    /// The source span. It includes enclosing parentheses only for map keys.
    pub span: Span,
}

/// The forms of an expression. The first six are literals, if all of their parts are.
#[derive(Debug, Clone, PartialEq)]
pub enum Kind<'t> {
    /// `null`
    Null,
    /// `true` or `false`
    Bool(bool),
    /// A number literal.
    Number(Number<'t>),
    /// A string in quotes or a heredoc, without `${…}` and `%{…}`.
    String(Cow<'t, str>),
    /// `[…, …]`
    List(Vec<Expression<'t>>),
    /// `{ key = value, … }`, in the order of the text.
    Map(Vec<Entry<'t>>),
    /// A string or a heredoc with `${…}` or `%{…}` in it.
    Template(Vec<Part<'t>>),
    /// `name(…)`
    Call(Box<Call<'t>>),
    /// `name`, optionally followed by `.attribute` or `[index]`.
    Variable(&'t str),
    /// Any other expression. It is only checked for balanced brackets and quotes.
    Computed(Computed<'t>),
    /// Replaces `Computed` in the result of [`parse_with_operations`](crate::parse_with_operations).
    Operation(Box<Operation<'t>>),
}

/// `key = value` or `key: value` in a map.
#[derive(Debug, Clone, PartialEq)]
pub struct Entry<'t> {
    /// The key. A bare identifier becomes a string.
    pub key: Expression<'t>,
    /// The value.
    pub value: Expression<'t>,
    /// Whether the map has this key already.
    pub repeated: bool,
}

/// A piece of a template.
#[derive(Debug, Clone, PartialEq)]
pub enum Part<'t> {
    /// Text.
    Text(Cow<'t, str>),
    /// An interpolation or directive.
    Value(Expression<'t>),
}

/// `name(argument, …)`
#[derive(Debug, Clone, PartialEq)]
pub struct Call<'t> {
    /// The function.
    pub name: Word<'t>,
    /// The arguments.
    pub arguments: Vec<Expression<'t>>,
    /// Whether `...` follows the last argument. Only [`parse_with_operations`](crate::parse_with_operations) sets it.
    pub expands: bool,
}

/// An expression that was skipped rather than parsed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Computed<'t> {
    /// The kind of construct.
    pub construct: Construct,
    /// The token that identifies the construct, such as an operator, `for` or `?`.
    pub sign: &'t str,
}

impl Kind<'_> {
    /// Describes the kind for error messages.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Bool(_) => "true or false",
            Self::Number(_) => "a number",
            Self::String(_) | Self::Template(_) => "a string",
            Self::List(_) => "a list",
            Self::Map(_) => "a map",
            Self::Call(_) => "a function",
            Self::Variable(_) => "a variable",
            Self::Computed(_) | Self::Operation(_) => "an expression",
        }
    }
}

/// An expression that must be evaluated. Sequences are flat, so the tree is only as deep as the nesting in the text.
#[derive(Debug, Clone, PartialEq)]
pub enum Operation<'t> {
    /// `!operand`
    Not(Expression<'t>),
    /// `-operand`
    Negate(Expression<'t>),
    /// `first OP operand OP operand …`, applied from left to right. Precedence is already resolved.
    Binary {
        /// The leftmost operand.
        first: Expression<'t>,
        /// Each operator with its right operand.
        rest: Vec<(Operator, Expression<'t>)>,
    },
    /// `condition ? then : otherwise`, or `%{ if }` in a template.
    Conditional {
        /// Selects the result.
        condition: Expression<'t>,
        /// The result if the condition is true.
        then: Expression<'t>,
        /// The result if the condition is false.
        otherwise: Expression<'t>,
    },
    /// `value.name[index][*]`
    Access {
        /// The value that is traversed.
        value: Expression<'t>,
        /// The steps, in order.
        steps: Vec<Step<'t>>,
    },
    /// `[for …]`, `{for …}`, or `%{ for }` in a template.
    For(Loop<'t>, Output<'t>),
}

impl Operation<'_> {
    pub(crate) const fn construct(&self) -> Construct {
        match self {
            Self::Not(_) | Self::Negate(_) | Self::Binary { .. } => Construct::Operator,
            Self::Conditional { .. } => Construct::Conditional,
            Self::Access { .. } => Construct::Access,
            Self::For(..) => Construct::For,
        }
    }
}

/// A binary operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operator {
    /// `||`
    Or,
    /// `&&`
    And,
    /// `==`
    Equal,
    /// `!=`
    NotEqual,
    /// `<`
    Less,
    /// `<=`
    LessOrEqual,
    /// `>`
    Greater,
    /// `>=`
    GreaterOrEqual,
    /// `+`, `-`, `*`, `/` or `%`
    Arithmetic(char),
}

impl Operator {
    /// The operator and its precedence. A higher one binds more tightly.
    pub(crate) fn parse(sign: &str) -> Option<(Self, u8)> {
        Some(match sign {
            "||" => (Self::Or, 0),
            "&&" => (Self::And, 1),
            "==" => (Self::Equal, 2),
            "!=" => (Self::NotEqual, 2),
            "<" => (Self::Less, 3),
            "<=" => (Self::LessOrEqual, 3),
            ">" => (Self::Greater, 3),
            ">=" => (Self::GreaterOrEqual, 3),
            "+" | "-" => (Self::Arithmetic(sign.chars().next()?), 4),
            "*" | "/" | "%" => (Self::Arithmetic(sign.chars().next()?), 5),
            _ => return None,
        })
    }
}

/// One step of an [`Operation::Access`].
#[derive(Debug, Clone, PartialEq)]
pub enum Step<'t> {
    /// `.name` or `.0`
    Attribute(&'t str),
    /// `[index]`
    Index(Expression<'t>),
    /// `.*`, which applies the attribute steps directly after it to each element.
    AttributeSplat,
    /// `[*]`, which applies all later steps to each element.
    Splat,
}

/// `for key, value in collection`, with its `if`.
#[derive(Debug, Clone, PartialEq)]
pub struct Loop<'t> {
    /// The name for each key or index.
    pub key: Option<Word<'t>>,
    /// The name for each value.
    pub value: Word<'t>,
    /// The list or map.
    pub collection: Expression<'t>,
    /// Elements for which this is false are skipped.
    pub filter: Option<Expression<'t>>,
}

/// The result of a `for` expression.
#[derive(Debug, Clone, PartialEq)]
pub enum Output<'t> {
    /// A list of these values.
    List(Expression<'t>),
    /// A map.
    Map {
        /// The key of each entry.
        key: Expression<'t>,
        /// The value of each entry.
        value: Expression<'t>,
        /// Whether `...` collects the values of each key in a list.
        grouped: bool,
    },
    /// The concatenation of these templates.
    Text(Expression<'t>),
}

//! What a text says: blocks, attributes, expressions, each with its place.

use std::borrow::Cow;

use crate::error::What;
use crate::number::Number;
use crate::place::Span;

/// A text that was read.
#[derive(Debug, Clone, PartialEq)]
pub struct Document<'t> {
    /// Its attributes and blocks.
    pub body: Body<'t>,
    /// Names of attributes and keys of maps that stand there again, in the order of the text. The tree has them too,
    /// marked with `repeated`.
    pub duplicates: Vec<Duplicate<'t>>,
}

/// The name of an attribute, or the key of a map, for the second time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Duplicate<'t> {
    /// The name or the key.
    pub name: Cow<'t, str>,
    /// Where it stands first.
    pub first: Span,
    /// Where it stands again.
    pub again: Span,
    /// The first one's kind, which is that of the other too.
    pub of: DuplicateOf,
}

/// What has names that stand in one body or map once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DuplicateOf {
    /// `name = value`
    Attribute,
    /// `{ key = value }`
    Key,
}

/// What stands in a file, or between the brackets of a block.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Body<'t> {
    /// `name = value`, in the order of the text.
    pub attributes: Vec<Attribute<'t>>,
    /// `name "label" { … }`, in the order of the text.
    pub blocks: Vec<Block<'t>>,
}

impl<'t> Body<'t> {
    /// The first attribute of that name.
    pub fn attribute(&self, name: &str) -> Option<&Attribute<'t>> {
        self.attributes.iter().find(|attribute| attribute.name.text == name)
    }
}

/// A name or a label, and its place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word<'t> {
    /// As it reads: without quotes and escapes.
    pub text: Cow<'t, str>,
    /// As it is written, with its quotes.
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
    /// From its name to the end of its value.
    pub fn span(&self) -> Span {
        self.name.span.start..self.value.span.end
    }
}

/// `kind "label" { … }`
#[derive(Debug, Clone, PartialEq)]
pub struct Block<'t> {
    /// Its type.
    pub kind: Word<'t>,
    /// Its labels, in quotes or not.
    pub labels: Vec<Word<'t>>,
    /// What is in it.
    pub body: Body<'t>,
}

impl Block<'_> {
    /// From its type to the last of its labels.
    pub fn header(&self) -> Span {
        self.kind.span.start..self.labels.last().unwrap_or(&self.kind).span.end
    }
}

/// What stands where a value belongs.
#[derive(Debug, Clone, PartialEq)]
pub struct Expression<'t> {
    /// What it is.
    pub kind: Kind<'t>,
    /// Where. Only the place of a key has the parentheses around it.
    pub span: Span,
}

/// The forms of an expression. The first six are literals, if all of their parts are.
#[derive(Debug, Clone, PartialEq)]
pub enum Kind<'t> {
    /// `null`
    Null,
    /// `true` or `false`
    Bool(bool),
    /// A number, as it is written.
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
    /// `name`, also with `.attribute` or `[index]` behind it.
    Variable(&'t str),
    /// Anything else that would have to be worked out. Only that its brackets and quotes end is known of it.
    Computed(Computed<'t>),
    /// Replaces `Computed` in the result of [`parse_with_operations`](crate::parse_with_operations).
    Operation(Box<Operation<'t>>),
}

/// `key = value` or `key: value` in a map.
#[derive(Debug, Clone, PartialEq)]
pub struct Entry<'t> {
    /// The key. One without quotes is a string too.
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
    /// `${…}`, or something else that would have to be worked out.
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

/// An expression that isn't taken apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Computed<'t> {
    /// What it is.
    pub what: What,
    /// The sign that says so: an operator, `for`, `?`, …
    pub sign: &'t str,
}

impl Kind<'_> {
    /// What it is, in the words of a message.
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
        /// The result if it is true.
        then: Expression<'t>,
        /// The result if it is false.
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
    pub(crate) const fn what(&self) -> What {
        match self {
            Self::Not(_) | Self::Negate(_) | Self::Binary { .. } => What::Operator,
            Self::Conditional { .. } => What::Conditional,
            Self::Access { .. } => What::Access,
            Self::For(..) => What::For,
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

/// What a loop builds.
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

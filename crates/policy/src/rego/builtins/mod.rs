//! OPA's built-in functions.
//!
//! A function of regorus is used only if [`Builtin::find`] lists it, because many of them differ from OPA's. An
//! argument that a function cannot handle is an error and never makes the call undefined.

mod arguments;
mod collections;
mod encoding;
mod float;
mod network;
mod patterns;
mod quantities;
mod spec;
mod sprintf;
mod strings;
mod time;

use std::{collections::BTreeMap, iter::once, sync::Arc};

use anyhow::{Result, anyhow, bail};
use regorus::{
    Value,
    unstable::{BUILTINS, Expr, Ref, Span},
};

use self::arguments::{members, string};
use super::{
    number::{Arithmetic, Operator},
    source::message_of,
    value::{child, compare, entries},
};

/// The state of built-in functions during one evaluation.
#[derive(Default)]
pub(super) struct State {
    arithmetic: Arithmetic,
    patterns: patterns::Cache,
    /// The cached results of functions that must be stable within an evaluation, such as `time.now_ns`.
    fixed: BTreeMap<(Arc<str>, Vec<Value>), Value>,
    /// The arguments of `trace`.
    pub(super) notes: Vec<String>,
}

#[derive(Clone, Copy)]
enum Implementation {
    Pure(fn(&[Value]) -> Result<Value>),
    Stateful(fn(&mut State, &[Value]) -> Result<Value>),
    /// A function that is undefined for some valid arguments.
    Partial(fn(&[Value]) -> Result<Option<Value>>),
    /// The function of the same name in regorus.
    Library,
    /// A regorus function whose first result for given arguments is reused throughout the evaluation.
    Fixed,
    /// Adapts the arguments or the result of functions in regorus.
    Adapted(fn(&[Value], &Span) -> Result<Value>),
    Walk,
    Unsupported,
}

#[derive(Clone)]
pub(super) struct Builtin {
    name: Arc<str>,
    pub(super) arity: usize,
    implementation: Implementation,
}

impl PartialEq for Builtin {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

/// The functions of regorus that agree with OPA's.
const LIBRARY: &str = "\
    abs array.concat array.reverse array.slice base64.encode base64url.encode base64url.encode_no_pad \
    bits.and bits.lsh bits.negate bits.or bits.rsh bits.xor concat contains endswith graph.reachable \
    hex.encode intersection is_array is_boolean is_null is_number is_object is_set is_string json.patch \
    net.cidr_expand numbers.range numbers.range_step object.filter object.get object.keys object.remove \
    object.union object.union_n replace round split startswith strings.any_prefix_match \
    strings.any_suffix_match strings.reverse time.clock time.date time.parse_duration_ns time.weekday trim \
    trim_left trim_prefix trim_right trim_space trim_suffix type_name union uuid.parse";

/// The functions of OPA that are not implemented, by their number of arguments.
const UNSUPPORTED: [&str; 4] = [
    "opa.runtime rego.metadata.chain",
    "crypto.parse_private_keys crypto.x509.parse_and_verify_certificates crypto.x509.parse_certificate_request \
     crypto.x509.parse_certificates crypto.x509.parse_rsa_private_key graphql.parse_query graphql.parse_schema \
     graphql.schema_is_valid io.jwt.decode json.verify_schema uri.is_valid uri.parse yaml.marshal",
    "crypto.hmac.md5 crypto.x509.parse_and_verify_certificates_with_options crypto.x509.parse_keypair \
     graph.reachable_paths graphql.is_valid graphql.parse graphql.parse_and_verify io.jwt.decode_verify \
     json.match_schema regex.globs_match rego.parse_module strings.render_template",
    "io.jwt.encode_sign io.jwt.encode_sign_raw providers.aws.sign_req",
];

/// The functions of OPA that use the network.
pub(super) const NETWORK_FUNCTIONS: [&str; 2] = ["http.send", "net.lookup_ip_addr"];

impl Builtin {
    pub(super) fn find(name: &str) -> Option<Self> {
        let lists = |names: &str| names.split_whitespace().any(|listed| listed == name);
        let families = [
            operator,
            collections::find,
            strings::find,
            patterns::find,
            encoding::find,
            network::find,
            quantities::find,
            time::find,
        ];
        let (arity, implementation) = families.iter().find_map(|find| find(name)).or_else(|| match name {
            "walk" => Some((1, Implementation::Walk)),
            "time.now_ns" => Some((0, Implementation::Fixed)),
            "uuid.rfc4122" => Some((1, Implementation::Fixed)),
            "rand.intn" => Some((2, Implementation::Fixed)),
            _ if lists(LIBRARY) => Some((BUILTINS.get(name)?.1.into(), Implementation::Library)),
            _ if NETWORK_FUNCTIONS.contains(&name) => Some((1, Implementation::Unsupported)),
            _ if name.starts_with("io.jwt.verify_") => Some((2, Implementation::Unsupported)),
            _ => Some((UNSUPPORTED.into_iter().position(lists)?, Implementation::Unsupported)),
        })?;
        Some(Self { name: name.into(), arity, implementation })
    }

    /// Whether this is `walk`, which has many results and is run by the evaluator.
    pub(super) const fn is_walk(&self) -> bool {
        matches!(self.implementation, Implementation::Walk)
    }

    /// Calls the function with exactly `arity` arguments.
    pub(super) fn call(
        &self,
        args: &[Value],
        state: &mut State,
        span: &Span,
    ) -> Result<Option<Value>, String> {
        let name = &*self.name;
        let result = match self.implementation {
            Implementation::Pure(function) => function(args).map(Some),
            Implementation::Stateful(function) => function(state, args).map(Some),
            Implementation::Partial(function) => function(args),
            Implementation::Adapted(function) => function(args, span).map(Some),
            Implementation::Library => library(name, args, span).map(Some),
            Implementation::Fixed => library(name, args, span).map(|value| {
                Some(state.fixed.entry((self.name.clone(), args.to_vec())).or_insert(value).clone())
            }),
            _ if NETWORK_FUNCTIONS.contains(&name) => {
                return Err(format!("{name} is not supported: policies reach no network here"));
            }
            Implementation::Walk | Implementation::Unsupported => {
                return Err(format!(
                    "the embedded engine does not support {name}; set `opa` in the policy_set block"
                ));
            }
        };
        result.map_err(|error| format!("{name}: {error}"))
    }
}

fn library(name: &str, args: &[Value], span: &Span) -> Result<Value> {
    let (function, _) =
        BUILTINS.get(name).ok_or_else(|| anyhow!("the function is missing from this build"))?;
    // regorus wants an expression for each argument, only to report its position.
    let position = Ref::new(Expr::Null { span: span.clone(), value: Value::Null, eidx: 0 });
    match function(span, &vec![position; args.len()], args, true) {
        Ok(Value::Undefined) => bail!("there is no result for these arguments"),
        Ok(value) => Ok(value),
        Err(error) => bail!(message_of(&error)),
    }
}

fn operator(name: &str) -> Option<(usize, Implementation)> {
    use Implementation::{Pure, Stateful};
    fn apply(operator: Operator, state: &mut State, args: &[Value]) -> Result<Value> {
        state.arithmetic.fold(operator, &args[0], once(&args[1]))
    }
    Some(match name {
        "equal" => (2, Pure(|args| Ok((args[0] == args[1]).into()))),
        "neq" => (2, Pure(|args| Ok((args[0] != args[1]).into()))),
        "lt" => (2, Pure(|args| Ok(compare(&args[0], &args[1]).is_lt().into()))),
        "lte" => (2, Pure(|args| Ok(compare(&args[0], &args[1]).is_le().into()))),
        "gt" => (2, Pure(|args| Ok(compare(&args[0], &args[1]).is_gt().into()))),
        "gte" => (2, Pure(|args| Ok(compare(&args[0], &args[1]).is_ge().into()))),
        "plus" => (2, Stateful(|state, args| apply(Operator::Add, state, args))),
        "mul" => (2, Stateful(|state, args| apply(Operator::Multiply, state, args))),
        "div" => (2, Stateful(|state, args| apply(Operator::Divide, state, args))),
        "minus" => (
            2,
            Stateful(|state, args| match args[0] {
                Value::Set(_) => collections::difference(args),
                _ => apply(Operator::Subtract, state, args),
            }),
        ),
        "rem" => (2, Pure(remainder)),
        "sum" => (
            1,
            Stateful(|state, args| {
                state.arithmetic.fold(Operator::Add, &0.into(), members(&args[0])?.into_iter())
            }),
        ),
        "product" => (
            1,
            Stateful(|state, args| {
                state.arithmetic.fold(Operator::Multiply, &1.into(), members(&args[0])?.into_iter())
            }),
        ),
        "internal.member_2" => (2, Pure(|args| Ok(is_member(&args[0], &args[1]).into()))),
        "internal.member_3" => (
            3,
            Pure(
                |args| Ok((args[2].as_set().is_err() && child(&args[2], &args[0]) == Some(&args[1])).into()),
            ),
        ),
        "trace" => (1, Stateful(trace)),
        _ => return None,
    })
}

fn remainder(args: &[Value]) -> Result<Value> {
    match (&args[0], &args[1]) {
        _ if args[1] == Value::from(0) => bail!("modulo by zero"),
        (Value::Number(left), Value::Number(right)) if left.is_integer() && right.is_integer() => {
            Ok(left.clone().modulo(right)?.into())
        }
        _ => bail!("expected two integers"),
    }
}

fn is_member(value: &Value, collection: &Value) -> bool {
    match collection {
        Value::Set(members) => members.contains(value),
        _ => entries(collection).any(|(_, member)| member == value),
    }
}

fn trace(state: &mut State, args: &[Value]) -> Result<Value> {
    state.notes.push(string(&args[0])?.to_owned());
    Ok(true.into())
}

//! Function calls.

use ::text::nearest;
use hcl_reader::{Call, Expression};

use super::collections::FUNCTIONS;
use super::{Evaluator, host_calls};
use crate::context::{Issue, Span};
use crate::diagnostic::Code;
use crate::node::{Node, Value};
use crate::suggest::{listed, quoted};

impl Evaluator<'_, '_> {
    pub(super) fn call(&mut self, call: &Call<'_>, span: &Span) -> Option<Node> {
        let name = call.name.as_str();
        if name == "lookup" {
            return match (call.arguments.as_slice(), call.expands) {
                ([map, key, default], false) => self.lookup(map, key, default, span),
                _ => self.misuse_of_lookup(span),
            };
        }
        let arguments = self.arguments(call, span);
        if matches!(name, "env" | "file") {
            return host_calls::call(name, &arguments?, span, self.is_metered(), self.context);
        }
        let Some(function) = FUNCTIONS.iter().find(|function| function.name == name) else {
            return self.fail(unknown_function(name, &call.name.span));
        };
        let (arguments, mut result) = (arguments?, None);
        if let Some(bytes) = (function.growth)(&arguments) {
            self.context.charge(bytes, span)?;
            result = (function.apply)(arguments, span);
        }
        result.or_else(|| self.misuse(name, function.takes, function.example, span))
    }

    fn arguments(&mut self, call: &Call<'_>, span: &Span) -> Option<Vec<Node>> {
        // Arguments after an invalid one are evaluated too, to report their errors.
        let arguments: Vec<_> = call.arguments.iter().map(|argument| self.valid(argument)).collect();
        let mut arguments: Vec<Node> = arguments.into_iter().collect::<Option<_>>()?;
        if call.expands {
            match arguments.pop().map(|last| last.value) {
                Some(Value::List(items) | Value::Set(items)) => arguments.extend(items),
                _ => return self.invalid(span, "`...` needs a list", "remove it, or pass a list"),
            }
        }
        Some(arguments)
    }

    /// Copies only the element, because the map may be large and shared by many workspaces.
    fn lookup(
        &mut self,
        map: &Expression<'_>,
        key: &Expression<'_>,
        default: &Expression<'_>,
        span: &Span,
    ) -> Option<Node> {
        let (key, default) = (self.valid(key), self.valid(default));
        self.borrow(map, &mut |this, map| match (&map.value, key.as_ref()?.to_text()) {
            (Value::Map(map), Some(key)) => match map.find(&key) {
                Some(found) => this.copy(found, span),
                None => default.clone(),
            },
            _ => this.misuse_of_lookup(span),
        })
    }

    fn misuse_of_lookup(&mut self, span: &Span) -> Option<Node> {
        self.misuse("lookup", "a map, a key and a default", "lookup(local.sizes, each.key, 1)", span)
    }

    fn misuse(&mut self, name: &str, takes: &str, example: &str, span: &Span) -> Option<Node> {
        let issue = Issue::error(Code::InvalidCall, span, format!("`{name}` takes {takes}"));
        self.fail(issue.help(format!("write it as `{example}`")))
    }
}

fn unknown_function(name: &str, span: &Span) -> Issue {
    let mut names = vec!["env", "file", "lookup"];
    names.extend(FUNCTIONS.iter().map(|function| function.name));
    names.sort_unstable();
    let functions = format!("the functions are {}", listed(names.iter().copied(), "and"));
    let help = match (name, nearest(name, names)) {
        ("try" | "can", _) => format!("for an optional key, use `lookup(map, key, default)`; {functions}"),
        (_, Some(near)) => format!("did you mean `{near}`? {functions}"),
        (_, None) => functions,
    };
    Issue::error(Code::UnknownFunction, span, format!("there is no function {}", quoted(name))).help(help)
}

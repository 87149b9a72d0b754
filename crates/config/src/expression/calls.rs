//! Function calls.

use ::text::nearest;
use hcl_functions::{Body, FUNCTIONS, Failure, Function, Outcome};
use hcl_functions::{Node, Value};
use hcl_reader::{Call, Expression};

use super::{Evaluator, host_calls};
use crate::context::{Issue, Span};
use crate::diagnostic::Code;
use crate::suggest::quoted;

impl Evaluator<'_, '_> {
    pub(super) fn call(&mut self, call: &Call<'_>, span: &Span) -> Option<Node> {
        match call.name.as_str() {
            "try" => self.first_valid(call, span),
            "can" => self.can(call, span),
            name @ ("env" | "file") => {
                let arguments = self.arguments(&call.arguments, call.expands, span)?;
                host_calls::call(name, &arguments, span, self.is_metered(), self.context)
            }
            name => match FUNCTIONS.iter().find(|function| function.name == name) {
                Some(function) => self.apply(function, call, span),
                None => {
                    self.arguments(&call.arguments, call.expands, span);
                    self.fail(unknown_function(name, &call.name.span))
                }
            },
        }
    }

    fn apply(&mut self, function: &Function, call: &Call<'_>, span: &Span) -> Option<Node> {
        if let (Body::Query(query), [first, rest @ ..], false) =
            (&function.body, &*call.arguments, call.expands)
        {
            let mut rest = self.arguments(rest, false, span);
            return self.borrow(first, &mut |this, first| {
                let mut call = hcl_functions::Call::new(&[], span, this.context.budget());
                let outcome = query(&mut call, first, rest.take()?);
                this.finish(function, call.spent(), outcome, span)
            });
        }
        let arguments = self.arguments(&call.arguments, call.expands, span)?;
        let mut call = hcl_functions::Call::new(&arguments, span, self.context.budget());
        let outcome = function.apply(&mut call, &mut self.context.patterns, arguments);
        self.finish(function, call.spent(), outcome, span)
    }

    /// Charges a call's cost to the budget even if it failed, because `try` may continue after it.
    fn finish(&mut self, function: &Function, spent: usize, outcome: Outcome, span: &Span) -> Option<Node> {
        self.context.charge(spent, span)?;
        let Function { name, takes, example, .. } = function;
        let failed = |problem| Issue::error(Code::InvalidCall, span, format!("`{name}` failed: {problem}"));
        let issue = match outcome {
            Ok(node) => return Some(node),
            Err(Failure::OverBudget) => return self.context.fail_silently(),
            Err(Failure::Misuse) => misuse(name, takes, example, span),
            Err(Failure::Invalid(problem)) => failed(problem).help(format!("pass {takes}")),
            Err(Failure::Unsupported(problem, fix)) => failed(problem).help(fix).uncatchable(),
        };
        self.fail(issue)
    }

    fn arguments(&mut self, arguments: &[Expression<'_>], expands: bool, span: &Span) -> Option<Vec<Node>> {
        // Arguments after an invalid one are evaluated too, to report their errors.
        let arguments: Vec<_> = arguments.iter().map(|argument| self.valid(argument)).collect();
        let mut arguments: Vec<Node> = arguments.into_iter().collect::<Option<_>>()?;
        if expands {
            match arguments.pop().map(|last| last.value) {
                Some(Value::List(items) | Value::Set(items)) => arguments.extend(items),
                _ => return self.invalid(span, "`...` needs a list", "remove it, or pass a list"),
            }
        }
        Some(arguments)
    }

    /// Evaluates `try`. If every argument fails, reports the last one's error.
    fn first_valid(&mut self, call: &Call<'_>, span: &Span) -> Option<Node> {
        let ([others @ .., last], false) = (&*call.arguments, call.expands) else {
            return self
                .fail(misuse("try", "one or more expressions", "each.value.size, 1", span).uncatchable());
        };
        for argument in others {
            if let Some(node) = self.attempt(argument)? {
                return Some(node);
            }
        }
        self.valid(last)
    }

    fn can(&mut self, call: &Call<'_>, span: &Span) -> Option<Node> {
        let ([argument], false) = (&*call.arguments, call.expands) else {
            return self.fail(misuse("can", "one expression", "each.value.size", span).uncatchable());
        };
        Some(Node::computed(Value::Bool(self.attempt(argument)?.is_some()), span))
    }

    /// `Some(None)` if the expression failed, and all its errors were caught.
    fn attempt(&mut self, expression: &Expression<'_>) -> Option<Option<Node>> {
        let errors = self.context.errors();
        let outer = self.context.caught.replace(0);
        let node = self.valid(expression);
        self.context.caught = outer;
        (self.context.errors() == errors).then_some(node)
    }
}

fn misuse(name: &str, takes: &str, example: &str, span: &Span) -> Issue {
    Issue::error(Code::InvalidCall, span, format!("`{name}` takes {takes}"))
        .help(format!("write it as `{name}({example})`"))
}

fn unknown_function(name: &str, span: &Span) -> Issue {
    let names =
        ["can", "env", "file", "try"].into_iter().chain(FUNCTIONS.iter().map(|function| function.name));
    let help = match (name, nearest(name, names)) {
        ("yamlencode", _) => "use `jsonencode`, whose result is valid YAML".to_owned(),
        (_, Some(near)) => format!("did you mean `{near}`?"),
        (_, None) => "see \"Config functions\" in the manual".to_owned(),
    };
    Issue::error(Code::UnknownFunction, span, format!("there is no function {}", quoted(name))).help(help)
}

//! Static analysis of expressions.

use hcl_reader::{Expression, Kind, Operation, Part, Parts, Step};

use crate::context::{Context, Span};

/// The `NAME` of `local.NAME` or `local["NAME"]`, given the steps after `local`.
pub(super) fn local_name<'e>(steps: &'e [Step<'_>]) -> Option<&'e str> {
    match steps.first()? {
        Step::Attribute(name) => Some(name),
        Step::Index(Expression { kind: Kind::String(name), .. }) => Some(name),
        _ => None,
    }
}

/// The expression, and all that it contains.
pub(super) fn descendants<'e, 's>(
    expression: &'e Expression<'s>,
) -> impl Iterator<Item = &'e Expression<'s>> {
    let mut pending = vec![expression];
    std::iter::from_fn(move || {
        let expression = pending.pop()?;
        let Parts { keys, values } = Parts::of(expression);
        pending.extend(keys.into_iter().chain(values));
        Some(expression)
    })
}

/// Returns the name and span of each reference to a local value.
pub(crate) fn local_references<'e>(expression: &'e Expression<'_>) -> Vec<(&'e str, &'e Span)> {
    let found = descendants(expression).filter_map(|expression| {
        let Kind::Operation(operation) = &expression.kind else { return None };
        let Operation::Access { value, steps } = &**operation else { return None };
        Some((local_name(steps).filter(|_| value.kind == Kind::Variable("local"))?, &expression.span))
    });
    found.collect()
}

/// Hides the literals of an expression whose value may be used as a secret elsewhere. Keys, references and the arguments
/// of `env` and `file` stay visible.
pub(crate) fn redact_literals(expression: &Expression<'_>, context: &mut Context<'_>) {
    let has_words =
        |part: &Part<'_>| matches!(part, Part::Text(text) if text.contains(char::is_alphanumeric));
    match &expression.kind {
        Kind::String(_) | Kind::Number(_) => context.hide(&expression.span),
        Kind::Template(parts) if parts.iter().any(has_words) => context.hide(&expression.span),
        Kind::Call(call) if matches!(call.name.as_str(), "env" | "file") => {}
        _ => Parts::of(expression).values.into_iter().for_each(|value| redact_literals(value, context)),
    }
}

//! What the code of a file uses, without evaluating it. Comments and strings do not count.

use hcl_reader::{Kind, Parts};

/// Whether a file reads `values`, which only a stack or `terragrunt.values.hcl` defines.
pub fn needs_values(text: &str) -> bool {
    text.contains("values") && has_expression(text, |kind| *kind == Kind::Variable("values"))
}

/// Whether a file calls a function.
pub fn calls(text: &str, function: &str) -> bool {
    text.contains(function)
        && has_expression(text, |kind| matches!(kind, Kind::Call(call) if call.name.as_str() == function))
}

fn has_expression(text: &str, test: impl Fn(&Kind<'_>) -> bool) -> bool {
    let Ok(document) = hcl_reader::parse_with_operations(text, text.len()) else { return false };
    let (mut bodies, mut pending) = (vec![&document.body], Vec::new());
    while let Some(body) = bodies.pop() {
        bodies.extend(body.blocks.iter().map(|block| &block.body));
        pending.extend(body.attributes.iter().map(|attribute| &attribute.value));
    }
    while let Some(expression) = pending.pop() {
        if test(&expression.kind) {
            return true;
        }
        let Parts { keys, values } = Parts::of(expression);
        pending.extend(keys.into_iter().chain(values));
    }
    false
}

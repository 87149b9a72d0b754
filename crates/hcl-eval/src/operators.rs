//! Binary operators.

use hcl_reader::Operator;

use crate::value::Value;

pub(crate) fn binary(left: &Value, operator: Operator, right: &Value) -> Value {
    let integers = left.as_integer().zip(right.as_integer());
    let truth = match operator {
        Operator::Or | Operator::And => {
            let (decisive, sides) = (operator == Operator::Or, [left.as_bool(), right.as_bool()]);
            if sides.contains(&Some(decisive)) { Some(decisive) } else { sides[0].and(sides[1]) }
        }
        _ if *left == Value::Error || *right == Value::Error => return Value::Error,
        Operator::Equal | Operator::NotEqual => {
            (left.is_known() && right.is_known()).then(|| (left == right) == (operator == Operator::Equal))
        }
        Operator::Less => integers.map(|(left, right)| left < right),
        Operator::LessOrEqual => integers.map(|(left, right)| left <= right),
        Operator::Greater => integers.map(|(left, right)| left > right),
        Operator::GreaterOrEqual => integers.map(|(left, right)| left >= right),
        Operator::Arithmetic(sign) => {
            let result = integers.and_then(|(left, right)| match sign {
                '+' => left.checked_add(right),
                '-' => left.checked_sub(right),
                '*' => left.checked_mul(right),
                '%' => left.checked_rem(right),
                _ => left.checked_div(right).filter(|quotient| quotient * right == left),
            });
            return result.map_or(Value::Unknown, Value::Integer);
        }
    };
    truth.map_or(Value::Unknown, Value::Bool)
}

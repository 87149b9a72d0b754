//! The ways in which policies print a number.

/// Shorter representations of a number are not masked, because they would match inside other numbers.
const MIN_NUMBER_LENGTH: usize = 6;

/// Formats a float as policies might: in decimal, in scientific notation, and with the six decimals of Sentinel's
/// `string`.
pub(super) fn other_spellings(float: f64) -> Vec<String> {
    if !float.is_finite() {
        return Vec::new();
    }
    let mut all = vec![format!("{float}"), format!("{float:e}"), format!("{float:.6}")];
    // Rego stores these integers exactly. Mask the prefix common to all integers that round to this float.
    if (I64_END..=U64_END).contains(&float.abs()) {
        let near = float.abs() as u64;
        let (low, high) = (near.saturating_sub(1024).to_string(), near.saturating_add(1024).to_string());
        all.push(low.chars().zip(high.chars()).take_while(|(a, b)| a == b).map(|(a, _)| a).collect());
    }
    all.retain(|text| match text.split_once('.') {
        Some((_, decimals)) if !text.contains('e') => {
            let zeros = decimals.len() - decimals.trim_end_matches('0').len();
            text.len() - zeros > MIN_NUMBER_LENGTH
        }
        _ => text.len() >= MIN_NUMBER_LENGTH,
    });
    all
}

/// The smallest positive integer that overflows `i64`.
const I64_END: f64 = (1u64 << 63) as f64;
const U64_END: f64 = u64::MAX as f64;

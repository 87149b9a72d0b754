//! Prevents bidirectional control characters in user input from reordering the surrounding text.

/// Escapes Unicode's directional embeddings, overrides and isolates. Right-to-left scripts need none of them.
pub(crate) fn neutralized(text: String) -> String {
    let is_control = |char| matches!(char, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    if !text.contains(is_control) {
        return text;
    }
    let mut shown = String::with_capacity(text.len());
    for char in text.chars() {
        if is_control(char) { shown.extend(char.escape_unicode()) } else { shown.push(char) }
    }
    shown
}

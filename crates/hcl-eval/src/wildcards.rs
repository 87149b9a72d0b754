//! Placeholders for unknown text within a string.

/// Stands for any text. A host may follow it with a control character to mark a particular unknown text.
pub const ANY: &str = "\u{1}";
/// Stands for text without a slash.
const NAME: &str = "\u{1}\u{3}";

/// Converts a glob to text with placeholders. The result may match more.
pub fn glob_pattern(glob: &str) -> String {
    let glob = glob.replace("**/", ANY).replace("**", ANY).replace(['*', '?'], NAME).replace('\\', "");
    match glob.find(['{', '[']).zip(glob.rfind(['}', ']'])).filter(|(start, end)| start < end) {
        Some((start, end)) => {
            let spans_directories = glob[start..end].replace(NAME, "").contains(['/', '\u{1}']);
            format!("{}{}{}", &glob[..start], if spans_directories { ANY } else { NAME }, &glob[end + 1..])
        }
        None => glob,
    }
}

/// Replaces placeholders with `**`, or with `*` where the text has no slash.
pub fn display(text: &str) -> String {
    text.replace(NAME, "*").replace(ANY, "**")
}

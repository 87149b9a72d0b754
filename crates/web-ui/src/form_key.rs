//! The hidden field by which a second click is told from a new request.

use std::sync::LazyLock;

/// The field's name.
pub(crate) const NAME: &str = "once";

/// Begins the keys that this process gives out.
static PROCESS: LazyLock<String> = LazyLock::new(|| format!("{:x}-", jiff::Timestamp::now().as_nanosecond()));

/// Whether another process made the form, so that this one cannot know whether it has been sent already.
pub(crate) fn is_foreign(key: &str) -> bool {
    !key.starts_with(&*PROCESS)
}

/// A new key.
pub(crate) fn generate() -> Result<String, getrandom::Error> {
    let mut key = [0; 16];
    getrandom::fill(&mut key)?;
    Ok(format!("{}{}", *PROCESS, hex::encode(key)))
}

/// Adds the field to each form of a page that is posted. Templates escape `<` and `>` in users' text.
pub(crate) fn added_to(page: &str) -> Result<String, getrandom::Error> {
    let field = format!(r#"<input type="hidden" name="{NAME}" value="{}">"#, generate()?);
    let mut parts = page.split("<form ");
    let mut keyed = String::with_capacity(page.len() + 8 * field.len());
    keyed.extend(parts.next());
    for part in parts {
        let (tag, rest) = part.split_at(part.find('>').map_or(part.len(), |end| end + 1));
        keyed.extend(["<form ", tag, if tag.contains(r#"method="post""#) { &field } else { "" }, rest]);
    }
    Ok(keyed)
}

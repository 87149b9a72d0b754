//! The hidden field by which a second click is told from a new request.

/// The field's name.
pub(crate) const NAME: &str = "once";

/// A random value.
pub(crate) fn generate() -> Result<String, getrandom::Error> {
    let mut key = [0; 16];
    getrandom::fill(&mut key)?;
    Ok(hex::encode(key))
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

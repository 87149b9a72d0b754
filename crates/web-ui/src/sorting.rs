//! Column headings that sort their table. An order is a key, with a leading `-` if it is descending.

use askama::Template;
use askama::filters::HtmlSafe;

#[derive(Template)]
#[template(
    source = r#"<th{% if let Some(direction) = direction %} aria-sort="{{ direction }}"{% endif %}><a href="{{ link }}">{{ label }}</a></th>"#,
    ext = "html"
)]
pub(crate) struct Heading<'a> {
    label: &'a str,
    link: String,
    direction: Option<&'static str>,
}

impl HtmlSafe for Heading<'_> {}

impl<'a> Heading<'a> {
    /// The first click selects `order`, and the next one reverses it.
    pub(crate) fn new(
        label: &'a str,
        order: &str,
        current: &str,
        link: impl FnOnce(String) -> String,
    ) -> Self {
        let reversed = order.strip_prefix('-').map_or_else(|| format!("-{order}"), str::to_owned);
        let direction = (current == order || current == reversed).then_some(if current.starts_with('-') {
            "descending"
        } else {
            "ascending"
        });
        Self { label, direction, link: link(if current == order { reversed } else { order.to_owned() }) }
    }
}

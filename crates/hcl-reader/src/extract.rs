//! Extracts blocks by matching brackets, without parsing them.

use crate::lexer::{Kind, Lexer};

/// A block, from its type to its closing bracket, or to the end of the text if that is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fragment<'t> {
    /// The block's source text.
    pub text: &'t str,
    /// The block's byte offset in the input.
    pub start: usize,
}

/// Extracts all unlabelled top-level blocks of type `kind`, even if [`parse`](crate::parse) would reject other parts of
/// the file. Bracket matching accounts for comments, strings, heredocs and interpolations.
pub fn extract_blocks<'t>(text: &'t str, kind: &str) -> Vec<Fragment<'t>> {
    find_blocks(text, kind, false)
}

/// Like [`extract_blocks`], for labelled blocks such as `variable` or `module`.
pub fn extract_labelled_blocks<'t>(text: &'t str, kind: &str) -> Vec<Fragment<'t>> {
    find_blocks(text, kind, true)
}

fn find_blocks<'t>(text: &'t str, kind: &str, has_labels: bool) -> Vec<Fragment<'t>> {
    let mut lexer = Lexer::new(text);
    let mut found = Vec::new();
    let mut fresh = true;
    let mut named = None;
    let mut begun = None;
    let mut fragment = |start: usize, end: usize| {
        if let Some(text) = text.get(start..end) {
            found.push(Fragment { text, start });
        }
    };
    loop {
        let outside = lexer.depth() == 0;
        let token = lexer.next();
        match (token.kind, begun) {
            (Kind::End, Some(start)) => fragment(start, text.len()),
            (Kind::Close(_), Some(start)) if lexer.depth() == 0 => {
                fragment(start, token.span.end);
                begun = None;
            }
            (Kind::Open(b'{'), None) => begun = named,
            _ => {}
        }
        if token.kind == Kind::End {
            return found;
        }
        let is_name = token.kind == Kind::Name && text.get(token.span.clone()) == Some(kind);
        let is_label =
            has_labels && matches!(token.kind, Kind::Name | Kind::Quote | Kind::Text | Kind::QuoteEnd);
        named = (outside && fresh && is_name).then_some(token.span.start).or(named.filter(|_| is_label));
        // A newline after an unterminated string also starts a new line.
        fresh = lexer.depth() == 0 && token.kind == Kind::Newline;
    }
}

//! Tokenizes Rego source for checks that need no parse tree.

use std::{
    num::{NonZeroU32, NonZeroUsize},
    ops::Range,
};

use regorus::{
    Source,
    unstable::{Lexer, TokenKind},
};

/// The maximum line length. Long messages exceed regorus' default of 1,024.
pub(super) const MAX_COLUMNS: NonZeroU32 = NonZeroU32::new(16_384).unwrap();
pub(super) const MAX_BYTES: NonZeroUsize = NonZeroUsize::new(4 * 1024 * 1024).unwrap();
pub(super) const MAX_LINES: NonZeroUsize = NonZeroUsize::new(200_000).unwrap();

/// The keywords that Rego v0 has only with an import.
pub(super) const KEYWORDS: [&str; 4] = ["contains", "if", "in", "every"];

/// A token of a Rego file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Token<'a> {
    /// The token's text, without the quotes of a string.
    pub(super) text: &'a str,
    pub(super) span: Range<usize>,
    pub(super) line: u32,
    /// Whether the token is an identifier or symbol, rather than a literal.
    pub(super) is_code: bool,
}

/// Tokenizes a file, stopping at the first lexer error.
pub(super) fn tokens<'a>(file: &str, text: &'a str) -> Vec<Token<'a>> {
    let source = Source::from_contents_with_limits(file.to_owned(), text.to_owned(), MAX_BYTES, MAX_LINES);
    let Ok(source) = source else { return Vec::new() };
    let mut lexer = Lexer::new(&source);
    lexer.set_max_col(MAX_COLUMNS);
    let mut tokens = Vec::new();
    while let Ok(token) = lexer.next_token() {
        let offset = |n: u32| usize::try_from(n).unwrap_or(usize::MAX);
        let span = offset(token.1.start)..offset(token.1.end);
        match (token.0, text.get(span.clone())) {
            (TokenKind::Eof, _) | (_, None) => break,
            (kind, Some(text)) => {
                let is_code = matches!(kind, TokenKind::Ident | TokenKind::Symbol);
                tokens.push(Token { text, span, line: token.1.line, is_code });
            }
        }
    }
    tokens
}

/// Finds the first future keyword that a v0 file uses without importing it. regorus would parse it as a variable,
/// changing the policy's meaning.
pub(super) fn keyword_without_import<'a>(tokens: &[Token<'a>]) -> Option<(&'a str, Range<usize>)> {
    let is = |index: usize, word: &str| tokens.get(index).is_some_and(|t| t.is_code && t.text == word);
    let mut imported = Vec::new();
    for index in 0..tokens.len() {
        if is(index, "import") && is(index + 1, "rego") && is(index + 3, "v1") {
            return None;
        }
        if is(index, "import") && is(index + 1, "future") && is(index + 3, "keywords") {
            match is(index + 4, ".") {
                true => imported.extend(tokens.get(index + 5).map(|t| t.text)),
                false => return None,
            }
        }
    }
    if imported.contains(&"every") {
        imported.push("in");
    }
    // A keyword is adjacent to an operand on its line, whereas an identifier is adjacent to an operator.
    let meant = |index: usize, token: &Token<'_>| {
        if !token.is_code || !KEYWORDS.contains(&token.text) || imported.contains(&token.text) {
            return false;
        }
        let neighbour = |index: Option<usize>| tokens.get(index?).filter(|other| other.line == token.line);
        let is_operand = |other: &Token<'_>| {
            let is_word = other.text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_');
            let is_keyword = ["not", "some", "with", "as", "default", "package"].contains(&other.text)
                || imported.contains(&other.text);
            !other.is_code || (is_word && !is_keyword)
        };
        let (before, after) = (neighbour(index.checked_sub(1)), neighbour(Some(index + 1)));
        let follows_operand =
            before.is_some_and(|other| is_operand(other) || matches!(other.text, ")" | "]" | "}"));
        match token.text {
            _ if index > 0 && is(index - 1, ".") => false,
            "every" => after.is_some_and(is_operand),
            "if" => follows_operand || is(index + 1, "{"),
            _ => follows_operand,
        }
    };
    tokens
        .iter()
        .enumerate()
        .find(|(index, token)| meant(*index, token))
        .map(|(_, token)| (token.text, token.span.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Option<&str> {
        keyword_without_import(&tokens("a.rego", text)).map(|(word, _)| word)
    }

    #[test]
    fn detects_unimported_future_keywords() {
        assert_eq!(found("package a\ndeny contains \"x\" if input.x"), Some("contains"));
        assert_eq!(
            found("package a\nimport future.keywords.contains\ndeny contains \"x\" if input.x"),
            Some("if")
        );
        assert_eq!(found("package a\ndeny[m] { some m in input.x }"), Some("in"));
        assert_eq!(found("package a\nimport future.keywords\ndeny contains \"x\" if input.x"), None);
        assert_eq!(found("package a\nimport rego.v1\ndeny contains \"x\" if input.x"), None);
        assert_eq!(found("package a\nimport future.keywords.every\nd { every x in y { x } }"), None);
        assert_eq!(found("package a\ndeny[\"if\"] { contains(input.in, \"in\") } # if"), None);
        assert_eq!(found("package a\nd { every x in y { x } }"), Some("every"));
        assert_eq!(found("package a\nevery(in) { some if; not in[if] }\nd { every := [in] }"), None);
    }
}

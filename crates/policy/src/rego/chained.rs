//! Parses a file that has a set rule with several bodies, `deny[message] { … } { … }`, which regorus refuses.

use anyhow::Result;
use regorus::{
    Source,
    unstable::{Module, Parser, Ref, Rule, RuleHead},
};

use super::tokens::{KEYWORDS, MAX_BYTES, MAX_COLUMNS, MAX_LINES, tokens};

/// Whether `error` is regorus rejecting a set rule with several bodies.
pub(super) fn is_chained_body_error(error: &anyhow::Error) -> bool {
    error.to_string().contains("error: else cannot be used with set rules")
}

/// Parses the package and the imports, then one rule at a time.
pub(super) fn parse(name: &str, text: &str, is_v1: bool) -> Result<Module> {
    let source = |text: &str| {
        Source::from_contents_with_limits(name.to_owned(), text.to_owned(), MAX_BYTES, MAX_LINES)
    };
    let tokens = tokens(name, text);
    let starts_rule =
        |index: &usize| tokens[*index].line != tokens[index - 1].line && tokens[*index].text != "import";
    let first_rule = (1..tokens.len()).find(starts_rule).unwrap_or(tokens.len());
    let header = source(&text[..tokens.get(first_rule).map_or(text.len(), |token| token.span.start)])?;
    let mut module = Parser::new(&header)?.parse()?;

    let source = source(text)?;
    let mut parser = Parser::new(&source)?;
    parser.set_max_col(MAX_COLUMNS);
    if is_v1 || module.rego_v1 {
        parser.enable_rego_v1()?;
    }
    for path in
        module.imports.iter().filter_map(|import| import.refr.span().text().strip_prefix("future.keywords"))
    {
        for keyword in KEYWORDS.into_iter().filter(|keyword| path.is_empty() || path.contains(keyword)) {
            parser.set_future_keyword(keyword, &None)?;
        }
    }
    (0..first_rule).try_for_each(|_| parser.next_token())?;
    // Only a string token and the end of the file have no text.
    let last = tokens.last().map_or(0, |token| token.span.start);
    while !parser.token_text().is_empty()
        || module.policy.last().is_none_or(|rule| (rule.span().end as usize) < last)
    {
        module.policy.push(Ref::new(rule(&mut parser)?));
    }
    Ok(module)
}

fn rule(parser: &mut Parser<'_>) -> Result<Rule> {
    let start = parser.clone();
    match parser.parse_rule() {
        Err(error) if is_chained_body_error(&error) => {
            *parser = start;
            let (head, bodies) = (parser.parse_rule_head()?, parser.parse_rule_bodies()?);
            let (RuleHead::Set { span, .. }, Some(body)) = (&head, bodies.last()) else { return Err(error) };
            let mut span = span.clone();
            span.end = body.span.end;
            Ok(Rule::Spec { span, head, bodies })
        }
        parsed => parsed,
    }
}

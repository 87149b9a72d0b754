//! Splits shell text into commands and words, without running it.

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::str::Chars;

/// A placeholder for text that is computed on the Atlantis server.
pub(super) const UNKNOWN: char = '\0';
/// The maximum length to which variables may expand a word.
const MAX_WORD: usize = 4096;

pub(super) type Variables = BTreeMap<String, String>;

/// The words of each command. `|` and `||` are the first word of the command after them, and a redirection is a word
/// that starts with `>`. `None` if a quote is not closed.
pub(super) fn commands(script: &str, variables: &Variables) -> Option<Vec<Vec<String>>> {
    let mut chars = script.chars().peekable();
    let (mut commands, mut words) = (Vec::new(), Vec::new());
    while let Some(&next) = chars.peek() {
        match next {
            '#' => while chars.next_if(|c| *c != '\n').is_some() {},
            '\n' | ';' | '&' | '|' => {
                chars.next();
                commands.push(std::mem::take(&mut words));
                if next == '|' {
                    words.push(if chars.next_if_eq(&'|').is_some() { "||" } else { "|" }.to_owned());
                }
            }
            '>' => {
                words.pop_if(|descriptor| descriptor == "1" || descriptor == "2");
                while chars.next_if(|c| ">& ".contains(*c)).is_some() {}
                words.push(format!(">{}", word(&mut chars, variables)?));
            }
            ' ' | '\t' | '\r' => drop(chars.next()),
            _ => words.extend(Some(word(&mut chars, variables)?).filter(|word| !word.is_empty())),
        }
    }
    commands.push(words);
    commands.retain(|words| !words.is_empty());
    Some(commands)
}

/// Splits one command into shell words. Returns `None` for several commands or an unclosed quote.
pub(super) fn words(text: &str, variables: &Variables) -> Option<Vec<String>> {
    commands(text, variables).filter(|commands| commands.len() < 2).map(|commands| commands.concat())
}

/// The names and other alphanumeric runs in a script.
pub(super) fn tokens(script: &str) -> impl Iterator<Item = &str> {
    script.split(|c: char| !is_name_character(&c)).filter(|token| !token.is_empty())
}

pub(super) fn is_name(text: &str) -> bool {
    text.starts_with(|c: char| !c.is_ascii_digit()) && text.chars().all(|c| is_name_character(&c))
}

fn is_name_character(c: &char) -> bool {
    c.is_ascii_alphanumeric() || *c == '_'
}

fn word(chars: &mut Peekable<Chars<'_>>, variables: &Variables) -> Option<String> {
    let (mut word, mut is_quoted) = (String::new(), false);
    while let Some(c) = chars.next_if(|c| is_quoted || !" \t\r\n;&|>".contains(*c)) {
        match c {
            '"' => is_quoted = !is_quoted,
            '\'' if !is_quoted => word += &until(chars, '\'')?,
            '\\' => match chars.next()? {
                '\n' => {}
                c if is_quoted && !"$`\"\\".contains(c) => word.extend(['\\', c]),
                c => word.push(c),
            },
            '`' => word.push(until(chars, '`').map(|_| UNKNOWN)?),
            '$' => {
                let name = match chars.next_if(|c| "{(".contains(*c)) {
                    Some('{') => until(chars, '}')?,
                    // Atlantis's manual unescapes a comment's arguments with `$(printf … $COMMENT_ARGS | …)`.
                    Some(_) if until(chars, ')')?.contains("$COMMENT_ARGS |") => continue,
                    Some(_) => String::new(),
                    None => std::iter::from_fn(|| chars.next_if(is_name_character)).collect(),
                };
                // Outside quotes, the shell would split a value at its spaces.
                let fits = |value: &&String| {
                    word.len() + value.len() < MAX_WORD && (is_quoted || !value.contains(' '))
                };
                match variables.get(&name).filter(fits) {
                    Some(value) => word += value,
                    None => word.push(UNKNOWN),
                }
            }
            c => word.push(c),
        }
    }
    (!is_quoted).then_some(word)
}

fn until(chars: &mut Peekable<Chars<'_>>, end: char) -> Option<String> {
    let text = std::iter::from_fn(|| chars.next_if(|c| *c != end)).collect();
    chars.next().map(|_| text)
}

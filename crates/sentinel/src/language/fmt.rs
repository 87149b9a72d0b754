//! The formatter. Indents with tabs, normalizes spacing and line endings, aligns map values, and preserves line breaks.
//!
//! The indentation rules are inferred from published policies that pass `sentinel fmt -check`. As in `gofmt`, brackets
//! add a level if an element starts a line, and so does a right operand that starts a line. Unlike in `gofmt`, the
//! top-level operators of a rule body add none.

use std::collections::HashMap;

use crate::error::Error;
use crate::language::syntax::lexer::Lexer;
use crate::language::syntax::token::{Kw, Op, Tok};
use crate::language::syntax::{Mark, Marks, marks};
use crate::source::{Source, Span};

/// Formats Sentinel source. Fails on a syntax error, which is reported against `name`.
///
/// ```
/// let text = sentinel::format("p.sentinel", "main=rule{\nx==1 and\n y==2\n}").unwrap();
/// assert_eq!(text, "main = rule {\n\tx == 1 and\n\ty == 2\n}\n");
/// ```
pub fn format(name: &str, text: &str) -> Result<String, Error> {
    // Strip all trailing carriage returns, so that formatting is idempotent.
    let lines_of_unix: Vec<&str> = text.split('\n').map(|line| line.trim_end_matches('\r')).collect();
    let source = Source::new(name, lines_of_unix.join("\n"));
    let marks = marks(&source)?;
    let pieces = pieces(&source, &marks)?;
    Ok(render(&lines(&pieces, &marks.operands)))
}

/// A token or a comment.
struct Piece<'s> {
    text: &'s str,
    tok: Option<Tok>,
    mark: Option<Mark>,
    /// The number of preceding line breaks.
    breaks: usize,
    span: Span,
}

impl Piece<'_> {
    fn is(&self, op: Op) -> bool {
        self.tok == Some(Tok::Op(op))
    }

    fn is_kw(&self, word: Kw) -> bool {
        self.tok == Some(Tok::Keyword(word))
    }

    fn is_line_comment(&self) -> bool {
        self.tok.is_none() && !self.text.starts_with("/*")
    }

    fn opens(&self) -> bool {
        self.is(Op::LParen) || self.is(Op::LBracket) || self.is(Op::LBrace)
    }

    fn closes(&self) -> bool {
        self.is(Op::RParen) || self.is(Op::RBracket) || self.is(Op::RBrace)
    }

    /// Whether an expression can't end with this.
    fn ends_open(&self) -> bool {
        match &self.tok {
            Some(Tok::Op(op)) => !matches!(op, Op::RParen | Op::RBracket | Op::RBrace | Op::Comma),
            Some(Tok::Keyword(word)) => !matches!(word, Kw::Empty | Kw::Break | Kw::Continue | Kw::Return),
            _ => false,
        }
    }

    /// Whether this token continues the statement on the next line. Binary operators are handled separately.
    fn continues_line(&self) -> bool {
        match &self.tok {
            Some(Tok::Op(
                Op::Assign
                | Op::PlusAssign
                | Op::MinusAssign
                | Op::StarAssign
                | Op::SlashAssign
                | Op::PercentAssign
                | Op::Dot,
            )) => true,
            Some(Tok::Op(Op::Colon)) => self.mark != Some(Mark::ClauseColon),
            Some(Tok::Keyword(Kw::When)) => self.mark.is_none(),
            _ => self.mark == Some(Mark::Unary),
        }
    }
}

fn pieces<'s>(source: &'s Source, marks: &Marks) -> Result<Vec<Piece<'s>>, Error> {
    let mut lexer = Lexer::new(source)?;
    let mut comments = Vec::new();
    let mut spans: Vec<(Span, Option<Tok>)> = Vec::new();
    loop {
        let token = lexer.next(Some(&mut comments))?;
        match token.tok {
            Tok::Eof => break,
            Tok::Semicolon { written: false } => {}
            tok => spans.push((token.span, Some(tok))),
        }
    }
    spans.extend(comments.iter().map(|comment| (comment.span, None)));
    spans.sort_by_key(|(span, _)| span.start);
    let text = source.text();
    let mut last = 0;
    let piece = |(span, tok): (Span, Option<Tok>)| {
        let between = &text[last..span.start as usize];
        last = span.end as usize;
        Piece {
            text: text[span.start as usize..span.end as usize].trim_end_matches([' ', '\t', '\r']),
            tok,
            mark: marks.tokens.get(&span.start).copied(),
            breaks: between.matches('\n').count(),
            span,
        }
    };
    let all: Vec<Piece<'s>> = spans.into_iter().map(piece).collect();
    let mut pieces: Vec<Piece<'s>> = Vec::with_capacity(all.len());
    for piece in all.into_iter().rev() {
        let semicolon = |piece: &Piece<'_>| matches!(piece.tok, Some(Tok::Semicolon { .. }));
        match pieces.last_mut() {
            _ if !semicolon(&piece) => pieces.push(piece),
            // Drop a semicolon at the end of a line or before another semicolon.
            None => {}
            Some(next) if next.breaks > 0 || next.is_line_comment() || semicolon(next) => {
                next.breaks = next.breaks.max(piece.breaks);
            }
            Some(_) => pieces.push(piece),
        }
    }
    pieces.reverse();
    Ok(pieces)
}

struct Line {
    indent: usize,
    blank_before: bool,
    text: String,
    /// The value's offset, if the line consists of a single map entry.
    value_at: Option<usize>,
}

/// An open bracket.
struct Open {
    /// Whether an element started a line, which indents the remaining contents.
    is_broken: bool,
    /// Whether the bracket contains `case` clauses, whose bodies get an extra indent.
    has_clauses: bool,
}

impl Open {
    fn indent(&self) -> usize {
        usize::from(self.is_broken) + usize::from(self.has_clauses)
    }
}

fn lines(pieces: &[Piece<'_>], operands: &HashMap<u32, u32>) -> Vec<Line> {
    let mut lines: Vec<Line> = Vec::new();
    let mut open: Vec<Open> = Vec::new();
    // The spans of right operands that started a line.
    let mut right_sides: Vec<(u32, u32)> = Vec::new();
    let code = code_of(pieces);
    let mut at = 0;
    let mut is_continued = false;
    // The last non-comment token on an earlier line.
    let mut before = None;
    while at < pieces.len() {
        let mut end = at + 1;
        while end < pieces.len() && pieces[end].breaks == 0 && !pieces[end - 1].is_line_comment() {
            end += 1;
        }
        let line = &pieces[at..end];
        // Consecutive closing brackets take the indentation of the first.
        let closes = line[0].closes();
        let inner = open.len().saturating_sub(usize::from(closes));
        // A comment is indented like the code that follows it.
        let first = code[at].map(|at| &pieces[at]);
        let starts = first.map_or(u32::MAX, |first| first.span.start);
        // Comments in an otherwise empty list or map align with its brackets.
        let is_in_empty =
            pieces[at].tok.is_none() && before.is_some_and(|at| holds_only_comments(pieces, &code, at));
        right_sides.retain(|(_, end)| *end > line[0].span.start);
        if let Some(end) = operands.get(&starts) {
            if !right_sides.contains(&(starts, *end)) {
                right_sides.push((starts, *end));
            }
        } else if !closes
            && !is_continued
            && !is_in_empty
            && !first.is_some_and(|first| first.is(Op::Dot))
            && let Some(open) = open.last_mut()
        {
            open.is_broken = true;
        }
        let is_clause = first.is_some_and(|first| first.mark == Some(Mark::Clause));
        if is_clause && let Some(open) = open.last_mut() {
            open.has_clauses = true;
        }
        let mut indent = open[..inner].iter().map(Open::indent).sum::<usize>() + right_sides.len();
        if is_clause {
            indent = indent.saturating_sub(1);
        } else if first.is_some_and(|first| first.is(Op::Dot)) || is_continued && !closes {
            indent += 1;
        }
        let last = (at..end).rev().find(|at| pieces[*at].tok.is_some());
        let is_whole = last.is_some_and(|at| holds_only_comments(pieces, &code, at));
        before = last.or(before);
        let value_at = entry_value(line, is_whole);
        lines.push(Line { indent, blank_before: line[0].breaks > 1, text: spaced(line), value_at });
        for piece in line {
            if piece.opens() {
                open.push(Open { is_broken: false, has_clauses: false });
            } else if piece.closes() {
                open.pop();
            }
        }
        is_continued =
            line.iter().rev().find(|piece| piece.tok.is_some()).map_or(is_continued, Piece::continues_line);
        at = end;
    }
    lines
}

/// Whether a piece opens a list or map that holds comments and nothing else.
fn holds_only_comments(pieces: &[Piece<'_>], code: &[Option<usize>], at: usize) -> bool {
    let opens = match pieces[at].mark {
        Some(Mark::MapBrace) => pieces[at].is(Op::LBrace),
        None => pieces[at].is(Op::LBracket),
        Some(_) => false,
    };
    opens && code.get(at + 1).copied().flatten().is_some_and(|next| next > at + 1 && pieces[next].closes())
}

/// Maps each piece to the index of the first non-comment piece at or after it.
fn code_of(pieces: &[Piece<'_>]) -> Vec<Option<usize>> {
    let mut code = vec![None; pieces.len()];
    let mut next = None;
    for (at, piece) in pieces.iter().enumerate().rev() {
        if piece.tok.is_some() {
            next = Some(at);
        }
        code[at] = next;
    }
    code
}

/// Joins a line's pieces with canonical spacing.
fn spaced(line: &[Piece<'_>]) -> String {
    let mut out = String::new();
    for (at, piece) in line.iter().enumerate() {
        if at > 0 && space_between(line, at) {
            out.push(' ');
        }
        // A `case` without a subject has two spaces before the brace.
        if at > 0 && line[at - 1].is_kw(Kw::Case) && piece.is(Op::LBrace) {
            out.push(' ');
        }
        out.push_str(piece.text);
    }
    out
}

fn space_between(line: &[Piece<'_>], at: usize) -> bool {
    let (left, right) = (&line[at - 1], &line[at]);
    if left.tok.is_none() || right.tok.is_none() {
        return true;
    }
    let map_brace = |piece: &Piece<'_>| piece.mark == Some(Mark::MapBrace);
    if left.is(Op::LParen) || left.is(Op::LBracket) || right.is(Op::RParen) || right.is(Op::RBracket) {
        return false;
    }
    if (left.is(Op::LBrace) && map_brace(left)) || (right.is(Op::RBrace) && map_brace(right)) {
        return false;
    }
    if left.is(Op::LBrace) && right.is(Op::RBrace) {
        return false;
    }
    if right.is(Op::Comma) || matches!(right.tok, Some(Tok::Semicolon { .. })) {
        return false;
    }
    if left.is(Op::Dot) || right.is(Op::Dot) {
        // Without the space, `0 .a` would lex as an invalid number.
        return right.is(Op::Dot) && matches!(left.tok, Some(Tok::Int(_)));
    }
    if left.mark == Some(Mark::WideSliceColon) || right.mark == Some(Mark::WideSliceColon) {
        return true;
    }
    if right.is(Op::Colon) || left.mark == Some(Mark::SliceColon) {
        return false;
    }
    if right.mark == Some(Mark::Postfix) {
        return false;
    }
    let sign = left.mark == Some(Mark::Unary) && !left.is_kw(Kw::Not);
    !sign
}

/// Returns the value's offset if the line is a single `key: value,` entry. `is_whole` also allows a value that only
/// opens on this line and contains nothing but comments.
fn entry_value(line: &[Piece<'_>], is_whole: bool) -> Option<usize> {
    let mut depth = 0i32;
    let mut colon = None;
    for (at, piece) in line.iter().enumerate() {
        if piece.opens() {
            depth += 1;
        } else if piece.closes() {
            depth -= 1;
        }
        if depth < 0 {
            return None;
        }
        if depth == 0 && piece.is(Op::Colon) && piece.mark.is_none() && colon.is_none() {
            colon = Some(at);
        }
    }
    let last = line.iter().rev().find(|piece| piece.tok.is_some())?;
    let is_whole = if is_whole { depth == 1 } else { depth == 0 && !last.ends_open() };
    let colon = colon.filter(|_| is_whole)?;
    Some(spaced(&line[..=colon]).len() + 1)
}

/// Keys up to this many characters are aligned with each other, however much they differ.
const SHORT_KEY: usize = 20;

/// Whether two consecutive entries align their values. Unless both keys are short, a fourfold difference in length
/// starts a new column.
fn aligned(first: &Line, second: &Line) -> bool {
    let (Some(_), Some(_)) = (first.value_at, second.value_at) else { return false };
    if first.indent != second.indent || second.blank_before {
        return false;
    }
    let (a, b) = (column(first) - 2, column(second) - 2);
    (a <= SHORT_KEY && b <= SHORT_KEY) || (a < 4 * b && b < 4 * a)
}

/// The column of the value of an entry, in characters.
fn column(line: &Line) -> usize {
    line.value_at.map_or(0, |value| line.text[..value].chars().count())
}

fn render(lines: &[Line]) -> String {
    let mut out = String::new();
    let mut at = 0;
    while at < lines.len() {
        // Group consecutive single-line map entries.
        let run = match lines[at].value_at {
            None => 1,
            Some(_) => 1 + lines[at..].windows(2).take_while(|pair| aligned(&pair[0], &pair[1])).count(),
        };
        let group = &lines[at..at + run];
        let width = group.iter().map(column).max().unwrap_or(0);
        for line in group {
            if line.blank_before && !out.is_empty() {
                out.push('\n');
            }
            out.extend(std::iter::repeat_n('\t', line.indent));
            match line.value_at {
                Some(value) => {
                    out.push_str(&line.text[..value]);
                    out.extend(std::iter::repeat_n(' ', width - column(line)));
                    out.push_str(&line.text[value..]);
                }
                None => out.push_str(&line.text),
            }
            out.push('\n');
        }
        at += run;
    }
    out
}

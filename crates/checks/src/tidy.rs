//! Makes a report fit to be stored: first its secrets are masked, and only then is it cut, so that no part of one remains.

use std::path::{Component, Path};

use crate::{Finding, Place, Report, Summary};

/// The most findings that one check keeps.
pub const MAX_FINDINGS: usize = 100;
const MAX_LINE_BYTES: usize = 300;
const MAX_RULE_BYTES: usize = 100;
const MAX_TEXT_BYTES: usize = 8_000;
const MAX_FINDING_TEXT_BYTES: usize = 2_000;
const MAX_ADDRESS_BYTES: usize = 500;

impl Report {
    /// A report that is only text. Its first line becomes the summary once it is [tidied](Self::tidied).
    pub fn of_text(text: String) -> Self {
        Self { summary: Summary { text, ..Summary::default() }, ..Self::default() }
    }

    /// Applies `mask` to every text, and removes each URL or place that it would change.
    pub fn mask(&mut self, mask: impl Fn(String) -> String) {
        let has_secret = |text: &str| mask(text.to_owned()) != text;
        let Summary { line, text, url } = &mut self.summary;
        url.take_if(|url| has_secret(url));
        let mut texts = vec![line, text];
        for Finding { level: _, place, rule, message, text, url } in &mut self.findings {
            place.take_if(|place| has_secret(&place.path));
            url.take_if(|url| has_secret(url));
            texts.extend([rule, message, text]);
        }
        for text in texts.into_iter().filter(|text| !text.is_empty()) {
            *text = mask(text::without_colours(text));
        }
    }

    /// Bounds the report, sorts its findings, and removes control characters and whatever is no safe link.
    #[must_use]
    pub fn tidied(self) -> Self {
        let (line, text) = headed(&self.summary.line, &self.summary.text, MAX_TEXT_BYTES);
        let mut findings = Vec::from_iter(self.findings.into_iter().map(tidied));
        findings.sort();
        findings.dedup();
        let more = self.more.saturating_add(findings.len().saturating_sub(MAX_FINDINGS));
        findings.truncate(MAX_FINDINGS);
        Self {
            summary: Summary { line, text, url: self.summary.url.filter(|url| is_page(url)) },
            findings,
            more,
        }
    }
}

fn tidied(finding: Finding) -> Finding {
    let (message, text) = headed(&finding.message, &finding.text, MAX_FINDING_TEXT_BYTES);
    Finding {
        level: finding.level,
        place: finding.place.filter(is_inside),
        rule: cut(&text::terminal::line(&plain(&finding.rule)), MAX_RULE_BYTES),
        message,
        text,
        url: finding.url.filter(|url| is_page(url)),
    }
}

/// Splits both texts into their first line and the rest. A line that has to be cut is also the start of the rest.
fn headed(head: &str, body: &str, limit: usize) -> (String, String) {
    let whole = plain(&format!("{}\n{body}", head.trim()));
    let whole = whole.trim();
    let (line, rest) = whole.split_once('\n').unwrap_or((whole, ""));
    let rest = if line.len() > MAX_LINE_BYTES { whole } else { rest.trim_start_matches('\n') };
    (cut(&text::terminal::line(line), MAX_LINE_BYTES), cut(rest, limit))
}

/// Also gives all masks one length, because theirs would tell secrets apart.
fn plain(text: &str) -> String {
    let text = text::terminal::text(text);
    let mut plain = String::with_capacity(text.len());
    for line in text.lines() {
        for char in line.trim_end().chars() {
            if char != '*' || !plain.ends_with("****") {
                plain.push(char);
            }
        }
        plain.push('\n');
    }
    plain
}

fn cut(text: &str, limit: usize) -> String {
    if text.len() <= limit {
        text.to_owned()
    } else {
        format!("{}…", &text[..text.floor_char_boundary(limit)])
    }
}

fn is_page(url: &str) -> bool {
    (url.starts_with("https://") || url.starts_with("http://"))
        && url.len() <= MAX_ADDRESS_BYTES
        && !url.contains(|char: char| char.is_whitespace() || text::is_control_or_bidi(char))
}

fn is_inside(Place { path, .. }: &Place) -> bool {
    (1..=MAX_ADDRESS_BYTES).contains(&path.len())
        && !path.contains(text::is_control_or_bidi)
        && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)))
}

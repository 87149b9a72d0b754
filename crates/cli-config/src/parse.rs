//! A parser for HCL 1 and its JSON form.
//!
//! HCL 2 parsers reject common CLI configurations: quoted attribute names, dots in names, commas between attributes.

use crate::tree::{Object, Value};

const MAX_DEPTH: usize = 32;

type Parsed<T> = Result<T, &'static str>;

pub(crate) fn parse(text: &str) -> Result<Object, String> {
    let text = text.replace("\r\n", "\n");
    let mut parser = Parser { rest: &text, json: text.trim_start().starts_with('{') };
    if !parser.json {
        files::text::check_line_endings(text.as_bytes()).map_err(|error| error.to_string())?;
    }
    parser.document().map_err(|problem| {
        let line = text[..text.len() - parser.rest.len()].matches('\n').count() + 1;
        format!("line {line}: {problem}")
    })
}

struct Parser<'t> {
    rest: &'t str,
    json: bool,
}

impl<'t> Parser<'t> {
    fn document(&mut self) -> Parsed<Object> {
        let object = if self.json && self.accept("{")? { self.object(0)? } else { self.items(0)? };
        self.skip_blanks()?;
        if self.rest.is_empty() { Ok(object) } else { Err("expected the end of the file") }
    }

    fn skip_blanks(&mut self) -> Parsed<()> {
        loop {
            self.rest = self.rest.trim_start();
            if self.rest.starts_with('#') || self.rest.starts_with("//") {
                self.line();
            } else if let Some(comment) = self.rest.strip_prefix("/*") {
                self.rest = comment.split_once("*/").ok_or("unterminated comment")?.1;
            } else {
                return Ok(());
            }
        }
    }

    fn line(&mut self) -> &'t str {
        let (line, rest) = self.rest.split_once('\n').unwrap_or((self.rest, ""));
        self.rest = rest;
        line
    }

    fn accept(&mut self, token: &str) -> Parsed<bool> {
        self.skip_blanks()?;
        Ok(self.rest.strip_prefix(token).map(|rest| self.rest = rest).is_some())
    }

    fn take(&mut self, bytes: usize) -> Parsed<&'t str> {
        let (taken, rest) = self.rest.split_at_checked(bytes).ok_or("invalid escape sequence")?;
        self.rest = rest;
        Ok(taken)
    }

    fn word(&mut self) -> Parsed<&'t str> {
        let end =
            self.rest.find(|character: char| !character.is_alphanumeric() && !"_-.".contains(character));
        self.take(end.unwrap_or(self.rest.len()))
    }

    fn key(&mut self, expected: &'static str) -> Parsed<String> {
        if self.rest.starts_with('"') {
            return self.string();
        }
        Some(self.word()?).filter(|word| !word.is_empty()).map(str::to_owned).ok_or(expected)
    }

    fn object(&mut self, depth: usize) -> Parsed<Object> {
        let object = self.items(depth)?;
        if self.accept("}")? { Ok(object) } else { Err("expected }") }
    }

    fn items(&mut self, depth: usize) -> Parsed<Object> {
        let mut object = Object::new();
        loop {
            self.skip_blanks()?;
            if self.rest.is_empty() || self.rest.starts_with('}') {
                return Ok(object);
            }
            let key = self.key("expected a setting name")?;
            let assigned = self.accept(if self.json { ":" } else { "=" })?;
            if !(self.json && self.accept("null")?) {
                match if assigned { self.value(depth)? } else { self.block(depth)? } {
                    // A list of objects is a repeated block.
                    Value::List(blocks) if matches!(blocks.first(), Some(Value::Object(_))) => {
                        if key.len() > 255 {
                            return Err("block name is longer than 255 bytes");
                        }
                        object.extend(blocks.into_iter().map(|block| (key.clone(), block)));
                    }
                    value => object.push((key, value)),
                }
            }
            self.accept(",")?;
        }
    }

    fn block(&mut self, depth: usize) -> Parsed<Value> {
        let depth = deeper(depth)?;
        if self.accept("{")? {
            return self.object(depth).map(Value::Object);
        }
        let label = self.key("expected an assignment or a block")?;
        Ok(Value::Object(vec![(label, self.block(depth)?)]))
    }

    fn value(&mut self, depth: usize) -> Parsed<Value> {
        let depth = deeper(depth)?;
        if self.accept("{")? {
            self.object(depth).map(Value::Object)
        } else if self.accept("[")? {
            let mut items = Vec::new();
            while !self.accept("]")? {
                items.push(self.value(depth)?);
                if !self.accept(",")? && !self.rest.starts_with(']') {
                    return Err("expected a comma or ]");
                }
            }
            Ok(Value::List(items))
        } else if self.accept("<<")? {
            self.heredoc().map(Value::String)
        } else if self.rest.starts_with('"') {
            self.string().map(Value::String)
        } else {
            let word = self.word()?;
            let scalar = matches!(word, "true" | "false") || word.parse().is_ok_and(f64::is_finite);
            scalar
                .then(|| Value::Scalar(word.to_owned()))
                .ok_or("expected a value; put strings in double quotes")
        }
    }

    fn heredoc(&mut self) -> Parsed<String> {
        let opening = self.line();
        let marker = opening.trim_start_matches('-');
        let mut lines: Vec<&str> = Vec::new();
        while !self.rest.is_empty() {
            let line = self.line();
            if let Some(indent) = line.strip_suffix(marker).filter(|indent| indent.trim().is_empty()) {
                let indented = opening != marker && lines.iter().all(|line| line.starts_with(indent));
                let start = if indented { indent.len() } else { 0 };
                return Ok(lines.iter().flat_map(|line| [&line[start..], "\n"]).collect());
            }
            lines.push(line);
        }
        Err("unterminated heredoc")
    }

    fn string(&mut self) -> Parsed<String> {
        if self.json {
            let mut stream = serde_json::Deserializer::from_str(self.rest).into_iter();
            let text = stream.next().and_then(Result::ok).ok_or("invalid string")?;
            self.take(stream.byte_offset())?;
            return Ok(text);
        }
        self.take(1)?;
        let mut text = String::new();
        // Text inside `${...}` is verbatim, including quotes and backslashes.
        let mut braces = 0_usize;
        loop {
            let next = self.rest.chars().next().filter(|next| *next != '\n' || braces > 0);
            let mut character = next.ok_or("unterminated string")?;
            self.take(character.len_utf8())?;
            match (character, braces) {
                ('"', 0) => return Ok(text),
                ('\\', 0) => character = self.escape()?,
                ('$', 0) if self.rest.starts_with('{') => {
                    self.take(1)?;
                    text.push('$');
                    (character, braces) = ('{', 1);
                }
                ('{', 1..) => braces += 1,
                ('}', 1..) => braces -= 1,
                _ => {}
            }
            text.push(character);
        }
    }

    fn escape(&mut self) -> Parsed<char> {
        let (digits, radix) = if self.rest.starts_with(|first: char| first.is_digit(8)) {
            (3, 8)
        } else {
            match self.take(1)? {
                "x" => (2, 16),
                "u" => (4, 16),
                "U" => (8, 16),
                letter => {
                    let index = "abfnrtv\\\"".find(letter).ok_or("invalid escape sequence")?;
                    return Ok(b"\x07\x08\x0c\n\r\t\x0b\\\""[index].into());
                }
            }
        };
        let code = u32::from_str_radix(self.take(digits)?, radix).ok();
        // The short forms denote bytes, which are characters only within ASCII.
        code.filter(|code| digits > 3 || *code < 0x80)
            .and_then(char::from_u32)
            .ok_or("invalid escape sequence")
    }
}

fn deeper(depth: usize) -> Parsed<usize> {
    if depth < MAX_DEPTH { Ok(depth + 1) } else { Err("blocks are nested too deeply") }
}

//! Shortens the error of a run.

/// What stands for the lines that are left out.
const GAP: &str = "…";

/// The size of an excerpt.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Size {
    lines: usize,
    line_bytes: usize,
}

impl Size {
    /// For the only error of a message.
    pub(crate) const FULL: Self = Self { lines: 9, line_bytes: 450 };
    /// For one of several.
    pub(crate) const BRIEF: Self = Self { lines: 4, line_bytes: 250 };

    /// Keeps the first line, which says what failed, and the last ones, where a script says why.
    pub(crate) fn cut(self, error: &str) -> String {
        let mut lines = Vec::from_iter(error.lines().map(str::trim_end).filter(|line| !line.is_empty()));
        if lines.len() > self.lines {
            let kept_from = lines.len() - (self.lines - 2);
            lines.splice(1..kept_from, [GAP]);
        }
        let short = |line: &str| match line.len() > self.line_bytes {
            true => format!("{}{GAP}", &line[..line.floor_char_boundary(self.line_bytes - GAP.len())]),
            false => line.to_owned(),
        };
        Vec::from_iter(lines.into_iter().map(short)).join("\n")
    }
}

/// The part of an error that a message can show. Mask it first: a secret that is cut in two is no longer recognized.
pub fn excerpt(error: &str) -> String {
    Size::FULL.cut(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_error_keeps_its_first_and_last_lines() {
        let error = String::from_iter((1..=30).map(|line| format!("line {line} \n\n")));
        assert_eq!(Size::BRIEF.cut(&error), "line 1\n…\nline 29\nline 30");
        assert_eq!(Size::BRIEF.cut(&excerpt(&error)), Size::BRIEF.cut(&error));
        assert_eq!(excerpt("one\ntwo"), "one\ntwo");
    }

    #[test]
    fn long_line_is_cut_once() {
        let short = excerpt(&"é".repeat(1000));
        assert_eq!(short, "é".repeat(223) + GAP);
        assert_eq!(excerpt(&short), short);
    }
}

//! Parses cron expressions, including the forms that cronie accepts and `cronexpr` does not.

use cronexpr::Crontab;

const MAX_BYTES: usize = 512;

const NICKNAMES: [(&str, &str); 7] = [
    ("@hourly", "0 * * * *"),
    ("@daily", "0 0 * * *"),
    ("@midnight", "0 0 * * *"),
    ("@weekly", "0 0 * * 0"),
    ("@monthly", "0 0 1 * *"),
    ("@yearly", "0 0 1 1 *"),
    ("@annually", "0 0 1 1 *"),
];

/// An error from parsing a cron expression.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SyntaxError {
    /// The expression is too long.
    #[error("longer than {MAX_BYTES} bytes")]
    TooLong,
    /// The expression has the wrong number of fields.
    #[error("a cron expression has five fields, not {0}")]
    FieldCount(usize),
    /// The expression starts with `@`, but is not a known nickname.
    #[error("not one of {}", NICKNAMES.map(|(name, _)| name).join(", "))]
    Nickname,
    /// One field is invalid.
    #[error("{item:?} is not a valid {field}; values are {values}, ranges ascend, and steps are positive")]
    Field {
        /// The field's name.
        field: &'static str,
        /// The invalid list item.
        item: String,
        /// The values that the field allows.
        values: &'static str,
    },
    /// Each field is valid, but their combination is not.
    #[error("not a cron expression")]
    Combination,
}

#[derive(PartialEq)]
struct Field {
    name: &'static str,
    min: u32,
    max: u32,
    values: &'static str,
}

const WEEKDAY: Field = Field { name: "weekday", min: 0, max: 7, values: "0-7 or SUN-SAT" };
const FIELDS: [Field; 5] = [
    Field { name: "minute", min: 0, max: 59, values: "0-59" },
    Field { name: "hour", min: 0, max: 23, values: "0-23" },
    Field { name: "day", min: 1, max: 31, values: "1-31" },
    Field { name: "month", min: 1, max: 12, values: "1-12 or JAN-DEC" },
    WEEKDAY,
];

/// The expression's crontab, in UTC.
pub(super) fn parse(cron: &str) -> Result<Crontab, SyntaxError> {
    if cron.len() > MAX_BYTES {
        return Err(SyntaxError::TooLong);
    }
    if cron.starts_with('@') {
        let known = NICKNAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(cron));
        return parse(known.ok_or(SyntaxError::Nickname)?.1);
    }
    let texts: Vec<&str> = cron.split_whitespace().collect();
    if texts.len() != FIELDS.len() {
        return Err(SyntaxError::FieldCount(texts.len()));
    }
    let mut fields = Vec::new();
    for (field, text) in FIELDS.iter().zip(texts) {
        fields.push(text.split(',').map(|item| field.read(item)).collect::<Result<Vec<_>, _>>()?.join(","));
    }
    crontab(&fields.join(" ")).ok_or(SyntaxError::Combination)
}

fn crontab(fields: &str) -> Option<Crontab> {
    cronexpr::parse_crontab(&format!("{fields} UTC")).ok()
}

impl Field {
    /// One item of the field's list, in a form that `cronexpr` accepts.
    fn read(&self, item: &str) -> Result<String, SyntaxError> {
        let accepted = if self.accepts(item) { Some(item.to_owned()) } else { self.rewrite(item) };
        accepted.filter(|item| self.accepts(item)).ok_or_else(|| SyntaxError::Field {
            field: self.name,
            item: item.to_owned(),
            values: self.values,
        })
    }

    fn accepts(&self, item: &str) -> bool {
        !item.is_empty()
            && crontab(&FIELDS.map(|field| if field == *self { item } else { "*" }).join(" ")).is_some()
    }

    /// Rewrites cronie's extensions: Sunday can end a range, and a step beyond the field's range selects only the first
    /// value.
    fn rewrite(&self, item: &str) -> Option<String> {
        let (range, step) = item.split_once('/').unwrap_or((item, "1"));
        let step: u32 = step.parse().ok()?;
        let (first, last) = range.split_once('-').unwrap_or((range, ""));
        let ends_on_sunday = *self == WEEKDAY && (last == "0" || last.eq_ignore_ascii_case("SUN"));
        let range = if ends_on_sunday { format!("{first}-7") } else { range.to_owned() };
        self.accepts(&range).then(|| match first {
            _ if step <= self.max => format!("{range}/{step}"),
            // The asterisk decides how the two day fields combine, so it must stay.
            "*" if self.min == 1 || *self == WEEKDAY => format!("*/{}", self.max),
            "*" => self.min.to_string(),
            _ => first.to_owned(),
        })
    }
}

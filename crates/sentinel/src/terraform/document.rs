//! Parses JSON documents: Terraform output and static imports.

use crate::data::Data;

/// An error from parsing a JSON document.
#[derive(Debug, thiserror::Error)]
pub enum DocumentError {
    /// The document is not valid JSON.
    #[error("{0}")]
    NotJson(#[source] serde_json::Error),
    /// A number overflows `f64`. The error omits the number, which may be sensitive.
    #[error(
        "the number at line {line} column {column} is too large for policies, whose numbers end at 1.8e308; \
         a string can hold it"
    )]
    NumberTooLarge {
        /// The 1-based line.
        line: usize,
        /// The 1-based byte column where the number starts.
        column: usize,
    },
}

/// Parses a JSON document, such as the output of `terraform show -json`.
///
/// # Errors
///
/// Fails if the JSON is invalid or a number overflows `f64`.
pub fn read_document(json: &[u8]) -> Result<Data, DocumentError> {
    serde_json::from_slice(json).map_err(|error| match too_large(json, &error) {
        Some(column) => DocumentError::NumberTooLarge { line: error.line(), column },
        None => DocumentError::NotJson(error),
    })
}

/// Returns the starting column of the overflowing number that caused `error`, if any.
fn too_large(json: &[u8], error: &serde_json::Error) -> Option<usize> {
    let line = json.split(|byte| *byte == b'\n').nth(error.line().checked_sub(1)?)?;
    let of_number = |byte: &u8| byte.is_ascii_digit() || b"+-.eE".contains(byte);
    // The error position may be inside the number or at its end.
    let (read, rest) = line.split_at_checked(error.column())?;
    let start = read.iter().rposition(|byte| !of_number(byte)).map_or(0, |before| before + 1);
    let end = error.column() + rest.iter().take_while(|byte| of_number(byte)).count();
    let number: f64 = std::str::from_utf8(&line[start..end]).ok()?.parse().ok()?;
    number.is_infinite().then_some(start + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_overflow_reports_position() {
        let digits = "9".repeat(400);
        for number in ["1e400", "-1e400", "1.5E+999", "123456e99999999999", digits.as_str()] {
            for after in ["}", ", \"b\": 1e5}", "\n}", " }"] {
                let json = format!("{{\n  \"é\": [1e5], \"a\": {number}{after}");
                let error = read_document(json.as_bytes()).unwrap_err();
                let DocumentError::NumberTooLarge { line, column } = error else {
                    panic!("{error} of {json}")
                };
                assert_eq!((line, column), (2, 21), "{json}");
            }
        }
        assert!(read_document(b"{\"a\": 1e-400}").is_ok());
    }

    #[test]
    fn rejects_invalid_json() {
        for json in ["", "{", "{\"a\": 1e5 nope}", "1e", "-"] {
            let error = read_document(json.as_bytes()).unwrap_err();
            assert!(matches!(error, DocumentError::NotJson(_)), "{error} of {json}");
        }
    }
}

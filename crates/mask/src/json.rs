//! Masks the values in a plan's JSON, preserving its validity and length.
//!
//! The plan is parsed first, so its own keys, types and actions stay as they are, whatever the secrets. A masked copy has the
//! length of the original, because a reader compares the two to tell which secrets differ.

use std::ops::Range;

use text::word;

/// What a part of a plan holds.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    /// Fields that Terraform has named.
    Fields,
    /// Such fields for each variable, output or module, by its name.
    ByName,
    /// A list of resources.
    Resources,
    /// The fields of one of them.
    Resource,
    /// One of Terraform's own words, or a name from the configuration.
    Name,
    /// An address, in which only the keys of instances are values.
    Address,
    /// The key of an instance.
    Index,
    /// Steps into a value, which must be masked like its keys.
    Path,
    /// A value of any depth, or its marks.
    Value,
}

impl Part {
    fn member(self, key: &[u8]) -> Self {
        match (self, str::from_utf8(key).unwrap_or_default()) {
            (Self::Value | Self::Path, _) => self,
            (Self::ByName, _) => Self::Fields,
            (_, "variables" | "outputs" | "output_changes" | "module_calls" | "provider_config") => {
                Self::ByName
            }
            (_, "resources") => Self::Resources,
            (Self::Resource, "values")
            | (
                _,
                "before" | "after" | "value" | "default" | "constant_value" | "expressions" | "config_values"
                | "identity" | "before_identity" | "after_identity" | "after_unknown" | "before_sensitive"
                | "after_sensitive" | "sensitive_values" | "config_sensitive" | "config_unknown",
            ) => Self::Value,
            (_, "replace_paths" | "attribute") => Self::Path,
            (_, "index" | "instance_key") => Self::Index,
            (
                _,
                "address"
                | "previous_address"
                | "module_address"
                | "module"
                | "resource"
                | "to_display"
                | "depends_on"
                | "references"
                | "triggering_resource_address",
            ) => Self::Address,
            (
                _,
                "action_reason"
                | "action_trigger_event"
                | "actions"
                | "alias"
                | "deposed"
                | "format_version"
                | "full_name"
                | "kind"
                | "mode"
                | "name"
                | "provider_config_key"
                | "provider_name"
                | "reason"
                | "status"
                | "terraform_version"
                | "timestamp"
                | "type"
                | "version_constraint",
            ) => Self::Name,
            _ => Self::Fields,
        }
    }

    const fn item(self) -> Self {
        if matches!(self, Self::Resources) { Self::Resource } else { self }
    }
}

/// Finds secrets in the source of a string or a number.
pub(crate) struct Finders<'f> {
    pub(crate) in_value: &'f dyn Fn(&[u8]) -> Vec<Range<usize>>,
    /// Leaves out ordinary words.
    pub(crate) in_key: &'f dyn Fn(&[u8]) -> Vec<Range<usize>>,
}

impl Finders<'_> {
    fn find(&self, part: Part, source: &[u8]) -> Vec<Range<usize>> {
        match part {
            Part::Name => Vec::new(),
            Part::Path if word::is_attribute_name(source) => Vec::new(),
            Part::Path | Part::Index => (self.in_key)(source),
            Part::Address => in_instance_keys(source, self.in_key),
            _ => (self.in_value)(source),
        }
    }
}

/// Masks the characters of strings that hold a secret, and replaces such numbers with `null`, or a string if that is too long. Returns whether there were any.
pub(crate) fn mask(json: &mut [u8], finders: &Finders<'_>) -> bool {
    // Each enclosing object or array, and whether it is an object.
    let (mut enclosing, mut part, mut is_key) = (Vec::new(), Part::Fields, false);
    let (mut at, mut is_masked) = (0, false);
    while let Some(&byte) = json.get(at) {
        at += 1;
        match byte {
            b'{' | b'[' => {
                is_key = byte == b'{';
                enclosing.push((part, is_key));
                part = if is_key { part } else { part.item() };
            }
            b'}' | b']' => drop(enclosing.pop()),
            b',' => {
                let (outer, is_object) = enclosing.last().copied().unwrap_or((Part::Fields, false));
                (part, is_key) = (if is_object { outer } else { outer.item() }, is_object);
            }
            b'"' => {
                let length = string_length(&json[at..]);
                let source = &mut json[at..at + length];
                let own = match (std::mem::take(&mut is_key), part) {
                    (false, _) => part,
                    (true, outer) => {
                        part = outer.member(source);
                        if outer == Part::Value { Part::Path } else { Part::Name }
                    }
                };
                let ranges = finders.find(own, source);
                is_masked |= !ranges.is_empty();
                mask_characters(source, &ranges);
                at += length + 1;
            }
            b'-' | b'0'..=b'9' => {
                let start = at - 1;
                at += json[at..]
                    .iter()
                    .take_while(|byte| byte.is_ascii_digit() || b"+-.eE".contains(byte))
                    .count();
                let source = &mut json[start..at];
                let stand_in =
                    [&b"null"[..], br#""*""#, br#""""#].into_iter().find(|one| one.len() <= source.len());
                // A short number elsewhere is one of Terraform's own, such as a schema's version.
                let stand_in = stand_in.filter(|_| part == Part::Value || source.len() >= 6);
                if let Some(stand_in) = stand_in.filter(|_| !finders.find(part, source).is_empty()) {
                    let (start, padding) = source.split_at_mut(stand_in.len());
                    start.copy_from_slice(stand_in);
                    padding.fill(b' ');
                    is_masked = true;
                }
            }
            _ => {}
        }
    }
    is_masked
}

/// The secrets between the first and the last quote of an address.
pub(crate) fn in_instance_keys(
    address: &[u8],
    find: &dyn Fn(&[u8]) -> Vec<Range<usize>>,
) -> Vec<Range<usize>> {
    let Some((first, last)) = memchr::memchr(b'"', address).zip(memchr::memrchr(b'"', address)) else {
        return Vec::new();
    };
    find(&address[first..last]).into_iter().map(|range| first + range.start..first + range.end).collect()
}

/// The length of a string's source up to its closing quote.
fn string_length(rest: &[u8]) -> usize {
    let mut at = 0;
    while let Some(next) = rest.get(at..).and_then(|rest| memchr::memchr2(b'"', b'\\', rest)) {
        if rest[at + next] == b'"' {
            return at + next;
        }
        at += next + 2;
    }
    rest.len()
}

/// Masks each character that overlaps `ranges`, which must be in order.
fn mask_characters(source: &mut [u8], mut ranges: &[Range<usize>]) {
    let mut at = 0;
    while let Some(range) = ranges.first().filter(|_| at < source.len()) {
        if range.end <= at {
            ranges = &ranges[1..];
            continue;
        }
        let end = source.len().min(at + character_length(&source[at..]));
        if range.start < end {
            source[at..end].fill(b'*');
        }
        at = end;
    }
}

/// The length of the first character of `rest`, which may be an escape sequence.
const fn character_length(rest: &[u8]) -> usize {
    match rest {
        [b'\\', b'u', ..] => 6,
        [b'\\' | 0xc0..=0xdf, ..] => 2,
        [0xe0..=0xef, ..] => 3,
        [0xf0..=0xf7, ..] => 4,
        _ => 1,
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::prelude::BASE64_STANDARD;
    use serde_json::{Value, json};

    use crate::Mask;

    fn masked(secrets: &[&str], plan: &str) -> String {
        let mut bytes = plan.as_bytes().to_vec();
        let mask = Mask::of(&Vec::from_iter(secrets.iter().map(|secret| (*secret).to_owned()))).unwrap();
        assert_eq!(mask.apply_to_plan(&mut bytes), Ok(bytes != plan.as_bytes()));
        serde_json::from_slice::<Value>(&bytes).unwrap();
        String::from_utf8(bytes).unwrap()
    }

    #[test]
    fn masked_json_stays_valid() {
        for (document, expected) in [
            (r#"{"after":{"a":"hunter2","hunter2":1}}"#, r#"{"after":{"a":"*******","*******":1}}"#),
            (r#"{"a":"xhunter2x\\"}"#, r#"{"a":"x*******x\\"}"#),
            (r#"["a\"b\u003cc\u003ed"]"#, r#"["******************"]"#),
            (
                r#"{"a":1234567,"b":-1234567.5e3 ,"c":"1234567"}"#,
                r#"{"a":null   ,"b":null         ,"c":"*******"}"#,
            ),
            (r#"{"a":7}"#, r#"{"a":7}"#),
            (r#"["é\nested"]"#, r#"["é*******"]"#),
        ] {
            assert_eq!(masked(&["hunter2", "a\"b<c>d", "1234567", "nested"], document), expected);
        }
    }

    #[test]
    fn only_values_are_masked() {
        let plan = |secret: &str| {
            let value =
                json!({ "delete": secret, "terraform_data": [secret], "name": secret, "type": "deleted" });
            let change = json!({ "actions": ["delete"], "before": value, "replace_paths": [["delete"]] });
            let (address, kind) = ("terraform_data.delete[\"delete\"]", "terraform_data");
            let resource = json!({ "address": address, "type": kind, "index": "delete", "values": value });
            json!({
                "output_changes": { "value": change },
                "prior_state": { "values": { "root_module": { "resources": [resource, resource] } } },
                "resource_changes": [{ "address": address, "change": change, "name": "delete", "type": kind }],
            })
            .to_string()
        };
        assert_eq!(masked(&["delete", "terraform_data"], &plan("delete")), plan("******"));
    }

    #[test]
    fn generated_secret_is_masked_in_the_key_of_an_instance() {
        let plan =
            |key: &str| json!({ "address": format!("a.hunter2[\"{key}\"]"), "index": key }).to_string();
        assert_eq!(masked(&["hunter2"], &plan("hunter2")), plan("*******"));
    }

    #[test]
    fn word_in_base64_is_masked_only_as_a_value() {
        for padding in ["", " ", "  "] {
            let plan = |line: &str| json!([BASE64_STANDARD.encode(format!("{padding}{line}\n"))]).to_string();
            assert!(!masked(&["postgres"], &plan("install postgresql")).contains('*'));
            assert!(masked(&["postgres"], &plan("USER=postgres")).contains("****"));
        }
    }
}

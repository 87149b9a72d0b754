use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use proptest::prelude::*;

use super::*;

fn mask(values: &[&str]) -> Mask {
    Mask::of(&values.iter().map(|value| (*value).to_owned()).collect::<Vec<_>>()).unwrap()
}

fn masked(values: &[&str], text: &str) -> String {
    mask(values).masked(text.to_owned())
}

#[test]
fn masks_all_terraform_quoting_styles() {
    let table = [
        ("hunter2", r#"var.a is "hunter2""#, r#"var.a is "*******""#),
        ("a\"b${c}d", r#"is "a\"b$${c}d""#, r#"is "**********""#),
        ("a\"b${c}d", r#"{"a": "a\"b${c}d"}"#, r#"{"a": "*********"}"#),
        ("line of a key 01\nline of a key 02", "  line of a key 02\n", "  ****************\n"),
        ("ada:pa55word1\nbob:hunter22", "+ ada:pa55word1\n+ bob:hunter22", "+ *************\n+ ************"),
        ("a<b>&c;d", r#"{"x":"a\u003cb\u003e\u0026c;d"}"#, r#"{"x":"***********************"}"#),
        (
            r#"{"user":"ada-ada","n":[1234567]}"#,
            "+ user = \"ada-ada\"\n+ 1234567,",
            "+ user = \"*******\"\n+ *******,",
        ),
        ("correct horse battery", "is correct horse\nbattery.", "is *************\n*******."),
        // Wrapped twice inside a diagnostic.
        (
            "correct horse battery",
            "\u{1b}[31m│\u{1b}[0m \u{1b}[0mis correct\n\u{1b}[31m│\u{1b}[0m \u{1b}[0mhorse\n│ battery",
            "\u{1b}[31m│\u{1b}[0m \u{1b}[0mis *******\n\u{1b}[31m│\u{1b}[0m \u{1b}[0m*****\n│ *******",
        ),
        // Short lines, in a plan and in provisioner output.
        (
            "ab1\ncd2\nef3",
            "  <<-EOT\n      + ab1\n      + cd2\n        ef3\n",
            "  <<-EOT\n      + ***\n      + ***\n        ***\n",
        ),
        (
            "ab1\ncd2",
            "a.b (local-exec): ab1\na.b (local-exec): cd2\nab1 cd",
            "a.b (local-exec): ***\na.b (local-exec): ***\nab1 cd",
        ),
        ("hunter2", "user: aHVudGVyMg==, dXNlcjpodW50ZXIyIQ==", "user: *********g==, dXNlcjp*********IQ=="),
        ("a/b c?d", "x=a%2Fb+c%3Fd&y=a%2Fb%20c%3Fd", "x=***********&y=*************"),
        ("ab1ab1", "ab1ab1ab1", "*********"),
        ("hunter2", "hunter", "hunter"),
    ];
    for (value, text, expected) in table {
        assert_eq!(masked(&[value], text), expected);
    }
}

#[test]
fn masks_the_lines_of_a_wrapped_phrase_when_a_diff_parts_them() {
    let secrets = ["correct horse battery staple 2026!x", "purple monkey dish washer"];
    let log = "\n - a: \"correct horse\n + a: \"purple monkey\n -  battery staple\n +  dish washer\"\n -  2026!x\"\n";
    let expected = "\n - a: \"*************\n + a: \"*************\n -  **************\n +  ***********\"\n -  ******\"\n";
    assert_eq!(masked(&secrets, log), expected);
    let prose = "\nthe correct\nanswer: a purple monkey is\n";
    assert_eq!(masked(&secrets, prose), prose);
    let alone = "\n + a: \"correct\n - b\n +  washer\"\n";
    assert_eq!(masked(&secrets, alone), "\n + a: \"*******\n - b\n +  ******\"\n");
    let other_values = "\n + animal = \"horse\"\n + \"monkey\",\n + battery {\n";
    assert_eq!(masked(&secrets, other_values), other_values);
}

#[test]
fn short_secrets_are_masked_as_values() {
    for (value, text, expected) in [
        ("ab1de", r#"var.a is "ab1de", not ab1def"#, r#"var.a is "*****", not ab1def"#),
        ("ab1de", "db://app:ab1de@host", "db://app:*****@host"),
        ("4711", "~ pin = 4711 -> 14711", "~ pin = **** -> 14711"),
        (
            "a",
            "+ a = \"a\"\nx.a[\"a\"]: a plan\nx.y (local-exec): a\n",
            "+ a = \"*\"\nx.a[\"a\"]: a plan\nx.y (local-exec): *\n",
        ),
        ("1", "Plan: 1 to add\n+ pin = 1\n", "Plan: 1 to add\n+ pin = *\n"),
    ] {
        assert_eq!(masked(&[value], text), expected);
    }
    let mut plan = br#"{"after": ["123", 123, 1234, "x123"]}"#.to_vec();
    mask(&["123"]).apply_to_plan(&mut plan).unwrap();
    assert_eq!(plan, br#"{"after": ["***", "*", 1234, "x123"]}"#);
}

#[test]
fn collects_leaves_and_skips_keywords() {
    let mut texts = Vec::new();
    leaves(&serde_json::json!({ "pin": 123_456, "on": true, "list": ["secret-1", null, "no"] }), &mut texts);
    assert_eq!(texts, ["secret-1", "123456"]);
    assert!(Mask::of(&["true".to_owned(), String::new()]).is_none());
}

#[test]
fn holds_back_partial_matches() {
    let mask = mask(&["hunter2", "two words"]);
    for (tail, held) in [
        ("is hunt", 7),
        ("is hunter2\n", 0),
        ("done\nis aHVudG", 9),
        ("is two\n", 4),
        ("is %74wo\n  w", 9),
        ("is two wolves\n", 0),
        ("", 0),
    ] {
        assert_eq!(mask.unfinished(tail.as_bytes()), held, "{tail}");
    }
}

#[test]
fn ordinary_word_is_masked_only_as_a_value() {
    let log =
        "# terraform_data.postgres will be destroyed\n- user = \"postgres\"\n- engine = \"postgresql\"\n";
    assert_eq!(masked(&["postgres", "terraform"], log), log.replace("\"postgres\"", "\"********\""));
    let mask = mask(&["postgres"]);
    let whole = mask.masked(log.to_owned());
    for end in 0..log.len() {
        let released = end - mask.unfinished(&log.as_bytes()[..end]);
        assert_eq!(mask.masked(log[..end].to_owned())[..released], whole[..released]);
    }
}

#[test]
fn debug_output_omits_secrets() {
    let shown = format!("{:?}", mask(&["hunter2"]));
    assert!(shown.starts_with("Mask") && !shown.contains("hunter2"), "{shown}");
}

/// Each row is the worst case of a simpler algorithm.
#[test]
fn masks_large_and_repetitive_secrets() {
    let lines = |line: fn(usize) -> String| Vec::from_iter((0..2_000).map(line));
    let table = [
        vec!["a".repeat(70_000)],
        vec!["abc".repeat(25_000)],
        vec!["7".repeat(70_000)],
        vec!["ab ".repeat(3_000)],
        vec!["a\n".repeat(3_000)],
        vec!["}\n".repeat(3_000)],
        vec!["-\n".repeat(3_000)],
        vec![format!("- {}x", "-".repeat(4_000))],
        vec![lines(|number| format!("export KEY={number}")).join("\n")],
        lines(|number| format!("token {number:04}")),
        (6..300).chain([70_000]).map(|length| "a".repeat(length)).collect(),
    ];
    for (row, secrets) in table.into_iter().enumerate() {
        let mask = Mask::of(&secrets).unwrap();
        let text = format!("<{}>", secrets.concat().repeat(2));
        let masked = mask.masked(text.clone());
        let inside = &masked[1..masked.len() - 1];
        assert!(masked.starts_with('<') && inside.chars().all(|c| "* \n".contains(c)), "{row}");
        assert!(mask.cut_off(&text.as_bytes()[..5]) == 4, "{row}");
        let mut json = serde_json::to_vec(&[&text]).unwrap();
        assert!(Mask::occurring(secrets.clone(), &json).unwrap() == secrets, "{row}");
        assert_eq!(mask.apply_to_plan(&mut json), Ok(true), "{row}");
        serde_json::from_slice::<[String; 1]>(&json).unwrap();
    }
}

#[test]
fn undecided_matches_are_masked() {
    let text = format!("before {} {}after", "-".repeat(4_000), "=".repeat(2_000));
    let masked = masked(&["- hunter2"], &text);
    assert!(masked.starts_with("before ---") && masked.contains("***") && masked.ends_with("==after"));
}

#[test]
fn oversized_secrets_withhold_all_text() {
    let secrets = vec!["a".repeat(MAX_PATTERN_BYTES + 1)];
    let mask = Mask::of(&secrets).unwrap();
    assert_eq!(mask.masked("any\ntext".to_owned()), "***\n****");
    assert!(mask.is_in("text"));
    assert_eq!(mask.apply_to_plan(&mut b"1".to_owned()), Err(TooLarge));
    assert_eq!(Mask::occurring(secrets, b"text"), Err(TooLarge));
}

#[test]
fn finds_occurring_secrets() {
    let texts = ["hunter2", "my-hunter2", "two words", "hunter3", "two wolves"].map(str::to_owned);
    assert_eq!(Mask::occurring(texts.to_vec(), b"my-hunter2, two\nwords").unwrap(), texts[..3]);
}

/// Embeds `text` in a document, as the function with this index does.
fn encode(function: usize, text: &str) -> String {
    const IN_URLS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    let json = serde_json::Value::from(text).to_string();
    match function {
        0 => format!("{{\"a\":{}}}", json.replace('&', r"\u0026").replace('<', r"\u003c")),
        1 => format!("\"a\": {}\n", json.replacen(' ', "\n  ", 1)),
        2 => format!("a: '{}'\n", text.replace('\'', "''")),
        3 => format!("a = {}", json.replace("${", "$${").replace("%{", "%%{")),
        4 => format!("https://host/{}", BASE64_STANDARD.encode(text)),
        _ => format!("?a={}&b", utf8_percent_encode(text, IN_URLS).to_string().replace("%20", "+")),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    /// Two secrets that differ only in a letter give the same masked text.
    #[test]
    fn masks_nested_encodings(
        ends in ["[nfbuC45\\\\\"'%${&<é+]{1,4}", "[nfbuC45\\\\\"'%${&<é+ \n]{0,4}"],
        neighbours in ["[a \\\\%']?", "[a 4\\\\{]{0,2}"],
        functions in prop::collection::vec(0_usize..6, 0..=3),
    ) {
        let [one, other] = ["-Q7-G-H-J7-", "-Q7-G-L-J7-"].map(|middle| {
            let secret = ends.join(middle);
            let text = functions.iter().fold(neighbours.join(&secret), |text, at| encode(*at, &text));
            masked(&[&secret], &text)
        });
        prop_assert_eq!(one, other);
    }

    /// Each line of a wrapped phrase is masked, whatever lies between the lines.
    #[test]
    fn masks_parted_lines(
        words in prop::collection::vec(("[\\\\\"'%$&é+ \t]{0,3}", "[nfbrtua]", "[\\\\\"'%${&é+ ]{0,3}", any::<bool>()), 2..8),
        layers in 1_usize..4,
    ) {
        let each = words.iter().enumerate().map(|(at, (before, first, after, _))| format!("{before}{first}-QQQQ-{at}{after}"));
        let each = Vec::from_iter(each);
        let quoted = |text: &String| (0..layers).fold(text.clone(), |text, _| pattern::quoted(&text));
        let mut log = "\n + \"value\": \"public=".to_owned();
        for (word, (.., wraps)) in each.iter().zip(&words) {
            log += &(quoted(word) + if *wraps { "\\\n - other\n +   \\ " } else { " " });
        }
        let masked = masked(&[&each.join(" ")], &(log + "\"\n"));
        prop_assert!(!masked.contains('Q'), "{}", masked);
    }
}

proptest! {
    /// Every occurrence is masked, and what a growing log has released never changes.
    #[test]
    fn masks_every_occurrence(
        text in "[7b \n-]{0,60}",
        values in prop::collection::vec("[7b-]{1,3}[7b \n-]{0,3}[7b]{5}", 1..4),
        at in 0_usize..60,
    ) {
        let values: Vec<&str> = values.iter().map(String::as_str).collect();
        let mask = mask(&values);
        let (before, after) = text.split_at(at.min(text.len()));
        let text = [before, values[0], after].concat();
        let whole = mask.masked(text.clone());
        for value in &values {
            for start in (0..text.len()).filter(|start| text[*start..].starts_with(value)) {
                prop_assert!(!whole[start..start + value.len()].contains(['7', 'b']), "{}", whole);
            }
        }
        for end in 0..text.len() {
            let released = end - mask.unfinished(&text.as_bytes()[..end]);
            prop_assert_eq!(&mask.masked(text[..end].to_owned())[..released], &whole[..released]);
        }
    }

    /// Masking in chunks is equivalent to masking the whole log.
    #[test]
    fn matches_across_chunk_boundaries(
        text in "[abc \n+]{0,80}",
        values in prop::collection::vec("[abc]{3,5}[abc \n]{1,3}[abc]{3}", 1..4),
        size in 1_usize..20,
    ) {
        let values: Vec<&str> = values.iter().map(String::as_str).collect();
        let mask = mask(&values);
        let mut whole = text.clone().into_bytes();
        mask.apply(&mut whole);
        let bytes = text.as_bytes();
        let mut pieces = Vec::new();
        for start in (0..bytes.len()).step_by(size) {
            let end = (start + size).min(bytes.len());
            let (from, to) = (start.saturating_sub(mask.margin()), (end + mask.margin()).min(bytes.len()));
            let mut window = bytes[from..to].to_vec();
            mask.apply(&mut window);
            pieces.extend_from_slice(&window[start - from..end - from]);
        }
        prop_assert_eq!(&pieces, &whole);
    }
}

//! Fuzzes the HCL parser and the block extractor, and checks that a written literal parses to the same value.

#![no_main]

use libfuzzer_sys::fuzz_target;

const MAX_BYTES: usize = 1 << 24;

fuzz_target!(|text: &str| {
    for parse in [hcl_reader::parse, hcl_reader::parse_with_operations] {
        match parse(text, MAX_BYTES) {
            Ok(document) => document.body.attributes.iter().for_each(|one| drop(one.value.to_json())),
            Err(failure) => assert!(text.get(failure.error.span.clone()).is_some(), "{}", failure.error),
        }
    }
    hcl_reader::extract_blocks(text, "terraform");
    hcl_reader::extract_labelled_blocks(text, "module");
    drop(hcl_reader::expression(text, MAX_BYTES));
    for value in hcl_reader::literal(text, MAX_BYTES).into_iter().chain([text.into()]) {
        assert_eq!(hcl_reader::literal(&hcl_reader::literal_of(&value), MAX_BYTES).ok(), Some(value));
    }
});

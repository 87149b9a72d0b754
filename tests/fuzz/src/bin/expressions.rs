//! Fuzzes the static HCL evaluator, with the functions that it shares with the config file.

#![no_main]

use hcl_eval::{Budget, Evaluator, constants, glob_pattern};
use hcl_reader::Body;
use libfuzzer_sys::fuzz_target;

fn evaluate<'a>(body: &'a Body<'a>, evaluator: &mut Evaluator<'a, Budget>) {
    for attribute in &body.attributes {
        let value = evaluator.value(&attribute.value);
        drop(value.to_json());
        value.choices().iter().for_each(|text| drop(glob_pattern(text)));
    }
    body.blocks.iter().for_each(|block| evaluate(&block.body, evaluator));
}

fuzz_target!(|text: &str| {
    if let Ok(document) = hcl_reader::parse_with_operations(text, text.len()) {
        let mut evaluator = Evaluator::new(Budget::default());
        evaluator.define_locals(&document.body);
        evaluate(&document.body, &mut evaluator);
        assert_eq!(evaluator.host.depth, 0);
        drop(constants(&document.body));
    }
});

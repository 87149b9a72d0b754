//! Three-valued logic: `and`, `or`, `xor`, `not`, `else`, tests, conditions.

use crate::spec;

spec! {
    undefined_or_true_is_true: "undefined or true" => "true";
    undefined_or_false_is_undefined: "undefined or false" => "undefined";
    undefined_or_undefined_is_undefined: "undefined or undefined" => "undefined";
    undefined_and_true_is_undefined: "undefined and true" => "undefined";
    undefined_and_false_is_undefined: "undefined and false" => "undefined";
    undefined_and_undefined_is_undefined: "undefined and undefined" => "undefined";
    undefined_xor_true_is_undefined: "undefined xor true" => "undefined";
    undefined_xor_false_is_undefined: "undefined xor false" => "undefined";
    true_xor_undefined_is_undefined: "true xor undefined" => "undefined";
    false_and_undefined_is_false: "false and undefined" => "false";
    true_and_undefined_is_undefined: "true and undefined" => "undefined";
    true_or_undefined_is_true: "true or undefined" => "true";
    false_or_undefined_is_undefined: "false or undefined" => "undefined";
    or_chain_with_true_before_undefined: "false or true or undefined" => "true";
    or_chain_with_true_after_undefined: "false or undefined or true" => "true";
    and_chain_with_false_before_undefined: "true and false and undefined" => "false";
    and_chain_with_undefined_before_false: "true and undefined and false" => "undefined";
    not_undefined_is_undefined: "not undefined" => "undefined";
    bang_undefined_is_undefined: "!undefined" => "undefined";
    minus_undefined_is_undefined: "-undefined" => "undefined";
    not_true_is_false: "not true" => "false";
    bang_is_not: "!false" => "true";
    xor_of_different_is_true: "true xor false" => "true";
    xor_of_equal_is_false: "true xor true" => "false";
    xor_of_false_and_true_is_true: "false xor true" => "true";
    and_short_circuits_on_false:
        "called = []\nf = func() { append(called, 1)\nreturn true }\nx = false and f() ;; called" => "[]";
    or_short_circuits_on_true:
        "called = []\nf = func() { append(called, 1)\nreturn true }\nx = true or f() ;; called" => "[]";
    or_evaluates_its_right_side_after_undefined:
        "called = []\nf = func() { append(called, 1)\nreturn true }\nx = undefined or f() ;; called" => "[1]";
    and_short_circuits_on_undefined:
        "called = []\nf = func() { append(called, 1)\nreturn true }\nx = undefined and f() ;; called" => "[]";

    /// Logical operators "apply to boolean values". Coercing other types could let a policy pass by accident.
    and_of_number_is_error: "1 and true" => "error: `and` needs a bool on both sides, not int";
    or_of_string_is_error: "false or \"yes\"" => "error: `or` needs a bool on both sides, not string";
    xor_of_null_is_error: "null xor true" => "error: `xor` needs a bool on both sides, not null";
    not_of_string_is_error: "not \"x\"" => "error: `not` needs a bool, not string";
    not_of_null_is_error: "not null" => "error: `not` needs a bool, not null";

    else_replaces_undefined: "undefined else 42" => "42";
    else_keeps_null: "null else 42" => "null";
    else_keeps_false: "false else true" => "false";
    else_keeps_zero_and_empty_string: "[0 else 1, \"\" else \"x\"]" => "[0, \"\"]";
    else_is_undefined_when_both_sides_are: "undefined else undefined" => "undefined";
    else_chains_from_left_to_right: "undefined else undefined else 3" => "3";
    else_short_circuits:
        "called = []\nf = func() { append(called, 1)\nreturn 1 }\nx = 2 else f() ;; called" => "[]";

    is_defined_of_undefined_is_false: "undefined is defined" => "false";
    is_defined_of_null_is_true: "null is defined" => "true";
    is_not_defined_of_undefined_is_true: "undefined is not defined" => "true";
    is_not_defined_of_value_is_false: "false is not defined" => "false";
    is_defined_of_missing_key_is_false: "m = {\"a\": 1} ;; m.b is defined" => "false";
    is_empty_of_undefined_is_undefined: "undefined is empty" => "undefined";
    is_not_empty_of_undefined_is_undefined: "undefined is not empty" => "undefined";
    is_empty_of_empty_string_list_and_map: "[\"\" is empty, [] is empty, {} is empty]" => "[true, true, true]";
    is_empty_of_non_empty: "[\"a\" is empty, [1] is empty, {\"a\": 1} is empty]" => "[false, false, false]";
    is_not_empty_of_non_empty: "[\"a\" is not empty, [1] is not empty]" => "[true, true]";
    is_empty_of_null_is_error: "null is empty" => "error: null has no length";
    is_empty_of_number_is_error: "0 is empty" => "error: int has no length";

    undefined_condition_takes_else_branch:
        "if undefined { x = 1 } else { x = 2 } ;; x" => "2";
    /// Per the specification, in a boolean expression "any other value type becomes the undefined value".
    non_bool_condition_is_undefined: "if 1 { x = 1 } else { x = 2 } ;; x" => "2";
    undefined_condition_falls_to_else_if:
        "if undefined { x = 1 } else if true { x = 2 } else { x = 3 } ;; x" => "2";
}

//! Equality, order, inclusion.

use crate::spec;

spec! {
    equal_numbers: "[1 == 1, 1 == 2, 1.5 == 1.5]" => "[true, false, true]";
    int_equals_float_of_its_value: "[1 == 1.0, 1.0 is 1, 1 == 1.5]" => "[true, true, false]";
    is_operator_tests_equality: "[1 is 1, 1 is not 1, 1 is not 2]" => "[true, false, true]";
    strings_are_equal_by_bytes: "[\"a\" == \"a\", \"a\" == \"A\"]" => "[true, false]";
    null_equals_null_only: "[null == null, null == 0, null == \"\", null == false]" => "[true, false, false, false]";
    /// The specification's text says undefined, but the release note of 0.11 says false, and published
    /// tests need false.
    different_types_are_not_equal: "[1 == \"1\", true == 1, [] == {}, null == []]" => "[false, false, false, false]";
    different_types_are_unequal: "1 is not \"1\"" => "true";
    equality_with_undefined_is_undefined: "undefined == 1" => "undefined";
    equality_of_two_undefined_is_undefined: "undefined == undefined" => "undefined";
    inequality_with_undefined_is_undefined: "1 is not undefined" => "undefined";
    lists_are_equal_elementwise: "[[1, 2] == [1, 2], [1, 2] == [1, 2, 3]]" => "[true, false]";
    order_of_list_matters: "[1, 2] == [2, 1]" => "false";
    lists_compare_numbers_across_types: "[1, 2] == [1.0, 2.0]" => "true";
    nested_lists_compare: "[[1], [2, [3]]] == [[1], [2, [3]]]" => "true";
    maps_are_equal_by_keys_and_values:
        "[{\"a\": 1, \"b\": 2} == {\"b\": 2, \"a\": 1}, {\"a\": 1} == {\"a\": 2}, {\"a\": 1} == {\"b\": 1}]"
            => "[true, false, false]";
    list_with_undefined_compares_undefined: "[1, undefined] == [1, 2]" => "undefined";
    list_mismatch_overrides_undefined: "[undefined, 1] == [1, 2]" => "false";
    functions_are_not_equal: "f = func() { return 1 } ;; f == f" => "false";

    numbers_are_ordered: "[1 < 2, 2 <= 2, 3 > 2, 2 >= 3]" => "[true, true, true, false]";
    numbers_are_ordered_across_types: "[1 < 1.5, 2.5 > 2, 2 <= 2.0]" => "[true, true, true]";
    strings_order_bytewise: "[\"a\" < \"b\", \"B\" < \"a\", \"a\" < \"aa\", \"10\" < \"9\"]"
        => "[true, true, true, true]";
    order_with_undefined_is_undefined: "undefined < 1" => "undefined";
    order_with_undefined_on_right_is_undefined: "1 >= undefined" => "undefined";
    /// Follows the specification. The 0.11 release notes state that incomparable values "will now return false", but
    /// then `not (null > 100)` would pass. Published tests rely on that only for `==`.
    order_of_different_types_is_undefined: "[1 < \"2\", 1 <= \"1\", \"2\" > 1, \"1\" >= 1]"
        => "[undefined, undefined, undefined, undefined]";
    order_of_null_is_undefined: "[null > 1, null < 1, null <= null, 1 >= null]" => "[undefined, undefined, undefined, undefined]";
    order_of_lists_and_maps_is_undefined: "[[1] < [2], [1] >= [1], {} <= {}, [] > {}]"
        => "[undefined, undefined, undefined, undefined]";
    order_of_bools_is_undefined: "[false < true, true >= true]" => "[undefined, undefined]";
    order_of_functions_is_undefined: "f = func() { return 1 } ;; [f < 1, f >= f]" => "[undefined, undefined]";
    negated_unordered_comparison_is_undefined: "[null > 100 or false, not (null > 100) or false]" => "[undefined, undefined]";
    /// `undefined` propagates regardless of the other operand's type.
    ordering_null_and_undefined_is_undefined: "null < undefined" => "undefined";

    list_contains_element: "[[1, 2, 3] contains 2, [1, 2, 3] contains 5]" => "[true, false]";
    contains_is_false_for_other_type: "[1, 2, 3] contains \"value\"" => "false";
    list_contains_int_as_float: "[1, 2] contains 2.0" => "true";
    list_contains_null: "[1, null] contains null" => "true";
    list_contains_list: "[[1], [2]] contains [2]" => "true";
    not_contains_negates: "[1, 2, 3] not contains \"value\"" => "true";
    map_contains_keys_not_values:
        "[{\"a\": 1} contains \"a\", {\"a\": 1} contains 1, {1: \"x\"} contains 1]" => "[true, false, true]";
    string_contains_substring: "[\"test\" contains \"est\", \"test\" contains \"best\"]" => "[true, false]";
    string_contains_empty_string: "\"a\" contains \"\"" => "true";
    in_mirrors_contains: "[\"a\" in [\"a\"], \"b\" not in [\"a\"], \"test\" in \"testing\"]"
        => "[true, true, true]";
    in_checks_map_keys: "m = {\"a\": \"b\"} ;; [\"a\" in m, \"b\" in m]" => "[true, false]";
    contains_of_undefined_is_undefined: "undefined contains 1" => "undefined";
    in_undefined_is_undefined: "1 in undefined" => "undefined";
    not_in_undefined_is_undefined: "1 not in undefined" => "undefined";
    /// Release note of 0.16.1: "any instance of undefined would correctly result in undefined".
    undefined_item_makes_contains_undefined: "[1, 2] contains undefined" => "undefined";
    contains_match_overrides_undefined_element: "[undefined, 1] contains 1" => "true";
    undefined_element_makes_missing_item_undefined: "[undefined, 1] contains 2" => "undefined";
    contains_of_null_is_error: "null contains 1" => "error: null cannot contain anything";
    in_number_is_error: "1 in 12" => "error: int cannot contain anything";
    number_in_string_is_error: "1 in \"12\"" => "error: a string can only contain a string, not int";
}

//! `any`, `all`, `filter`, `map`.

use crate::spec;

spec! {
    any_is_true_with_match: "any [1, 2, 3] as x { x > 2 }" => "true";
    any_is_false_without_match: "any [1, 2, 3] as x { x > 3 }" => "false";
    all_is_true_when_all_match: "all [1, 2, 3] as x { x > 0 }" => "true";
    all_is_false_on_mismatch: "all [1, 2, 3] as x { x > 1 }" => "false";
    any_of_empty_is_false: "[any [] as x { true }, any {} as k { true }]" => "[false, false]";
    all_of_empty_is_true: "[all [] as x { false }, all {} as k { false }]" => "[true, true]";
    any_prefers_true_over_undefined: "any [undefined, true] as x { x }" => "true";
    any_prefers_undefined_over_false: "any [undefined, false] as x { x }" => "undefined";
    all_stops_at_undefined: "all [true, undefined, false] as x { x }" => "undefined";
    all_short_circuits_before_undefined: "all [false, undefined] as x { x }" => "false";
    any_stops_at_first_true:
        "seen = []\nf = func(x) { append(seen, x)\nreturn x > 1 }\nr = any [1, 2, 3] as x { f(x) } ;; seen" => "[1, 2]";
    all_stops_at_first_false:
        "seen = []\nf = func(x) { append(seen, x)\nreturn x < 2 }\nr = all [1, 2, 3] as x { f(x) } ;; seen" => "[1, 2]";
    filter_of_list_is_list: "filter [1, 2, 3, 4] as x { x % 2 is 0 }" => "[2, 4]";
    filter_of_map_is_map: "filter {\"a\": 1, \"b\": 2} as k, v { v > 1 }" => "{\"b\": 2}";
    filter_of_empty_is_empty: "[filter [] as x { true }, filter {} as k { true }]" => "[[], {}]";
    filter_propagates_undefined_body: "filter [1, 2] as x { x is 1 or undefined }" => "undefined";
    filter_stops_at_first_undefined:
        "seen = []\nf = func(x) { append(seen, x)\nreturn undefined }\nr = filter [1, 2] as x { f(x) } ;; seen" => "[1]";
    map_of_list: "map [1, 2, 3] as x { x * 2 }" => "[2, 4, 6]";
    map_of_map_is_list: "map {\"b\": 2, \"a\": 1} as k, v { k + string(v) }" => "[\"a1\", \"b2\"]";
    map_retains_undefined_results: "map [{}, {\"a\": 1}] as x { x.a }" => "[undefined, 1]";
    map_can_return_maps: "map [\"a\"] as id { { \"id\": id } }" => "[{\"id\": \"a\"}]";
    single_variable_binds_value_of_list: "map [\"x\", \"y\"] as v { v }" => "[\"x\", \"y\"]";
    single_variable_binds_key_of_map: "map {\"x\": 1, \"y\": 2} as k { k }" => "[\"x\", \"y\"]";
    single_variable_binds_key_of_map_in_any: "any {\"x\": 1} as k { k is \"x\" }" => "true";
    single_variable_binds_key_of_map_in_filter: "filter {\"x\": 1, \"y\": 2} as k { k is \"x\" }" => "{\"x\": 1}";
    two_variables_bind_index_and_value_of_list: "map [\"x\", \"y\"] as i, v { [i, v] }" => "[[0, \"x\"], [1, \"y\"]]";
    two_variables_bind_key_and_value_of_map: "map {\"x\": 1} as k, v { [k, v] }" => "[[\"x\", 1]]";
    quantifiers_of_undefined_are_undefined:
        "[any undefined as x { true }, all undefined as x { true }, filter undefined as x { true }, map undefined as x { x }]"
            => "[undefined, undefined, undefined, undefined]";
    /// The specification allows only lists, maps and `undefined`.
    quantifier_of_null_is_error: "any null as x { true }" => "error: `any` needs a list or a map, not null";
    quantifier_of_string_is_error: "all \"abc\" as x { true }" => "error: `all` needs a list or a map, not string";
    filter_of_number_is_error: "filter 5 as x { true }" => "error: `filter` needs a list or a map, not int";
    map_of_null_is_error: "map null as x { x }" => "error: `map` needs a list or a map, not null";
    /// A body is a boolean expression, and "any other value type becomes the undefined value".
    non_bool_all_body_is_undefined: "all [1] as x { x }" => "undefined";
    non_bool_filter_body_is_undefined: "filter [1] as x { x }" => "undefined";
    quantifiers_nest: "all [[1, 2], [3]] as l { any l as x { x > 1 } }" => "true";
    quantifier_over_quantifier: "all filter [1, 2, 3] as x { x > 1 } as y { y > 1 }" => "true";
    variables_are_scoped_to_quantifier: "r = any [1] as qx { true } ;; qx" => "error: unknown identifier `qx`";
    variables_shadow_outer_scope: "x = 5\nr = map [1, 2] as x { x } ;; [r, x]" => "[[1, 2], 5]";
    closures_capture_each_element:
        "fs = map [1, 2, 3] as x { func() { return x } } ;; [fs[0](), fs[2]()]" => "[1, 3]";
    quantifier_combines_with_or: "any [\"a\"] as c { c is \"b\" } or true" => "true";
    body_may_end_with_newline: "any [1] as x {\n\tx is 1\n}" => "true";
    unordered_comparison_makes_filter_undefined: "filter [{\"n\": null}, {\"n\": 5}, {\"n\": \"9\"}, {\"n\": 20}] as s { s.n > 10 }" => "undefined";
}

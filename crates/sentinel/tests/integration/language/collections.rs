//! Lists and maps: indexes, slices, assignments, references.

use crate::spec;

spec! {
    list_is_indexed_from_zero: "l = [10, 20, 30] ;; [l[0], l[2]]" => "[10, 30]";
    negative_index_counts_from_end: "l = [10, 20, 30] ;; [l[-1], l[-3]]" => "[30, 10]";
    index_past_end_is_undefined: "l = [1] ;; [l[1], l[-2]]" => "[undefined, undefined]";
    index_of_empty_list_is_undefined: "[][0]" => "undefined";
    index_of_list_is_int: "[1][\"0\"]" => "error: the index of a list is an int, not string";
    rejects_float_index: "[1][0.0]" => "error: the index of a list is an int, not float";
    undefined_index_is_undefined: "[1][undefined]" => "undefined";
    key_of_map: "m = {\"a\": 1, 2: \"b\", true: \"c\"} ;; [m[\"a\"], m[2], m[true]]" => "[1, \"b\", \"c\"]";
    missing_key_is_undefined: "{\"a\": 1}[\"b\"]" => "undefined";
    /// `1 == 1.0`, so they are the same key.
    equal_int_and_float_are_same_key: "m = {1: \"a\"} ;; m[1.0]" => "\"a\"";
    string_and_number_are_different_keys: "m = {1: \"a\"} ;; m[\"1\"]" => "undefined";
    invalid_key_lookup_is_undefined: "{\"a\": 1}[[1]]" => "undefined";
    index_of_null_is_undefined: "null[0]" => "undefined";
    index_of_undefined_is_undefined: "undefined[0]" => "undefined";
    index_of_number_is_error: "x = 1 ;; x[0]" => "error: int cannot be indexed";
    string_is_indexed_by_byte: "s = \"abc\" ;; [s[0], s[-1], s[3]]" => "[\"a\", \"c\", undefined]";
    selector_is_index_by_string: "m = {\"a\": {\"b\": 2}} ;; [m.a.b, m[\"a\"].b]" => "[2, 2]";
    selector_of_missing_key_is_undefined: "m = {} ;; m.a" => "undefined";
    selector_of_undefined_is_undefined: "m = {} ;; m.a.b.c" => "undefined";
    selector_of_null_is_undefined: "m = {\"a\": null} ;; m.a.b" => "undefined";
    selector_of_string_is_error: "s = \"a\" ;; s.b" => "error: string has no members, so none named `b`";
    selector_of_list_is_error: "l = [1] ;; l.first" => "error: list has no members";

    slices_of_list: "a = [1, 2, 3, 4, 5] ;; [a[1:4], a[2:], a[:3], a[:]]"
        => "[[2, 3, 4], [3, 4, 5], [1, 2, 3], [1, 2, 3, 4, 5]]";
    slices_of_string: "s = \"hello\" ;; [s[1:3], s[3:], s[:0]]" => "[\"el\", \"lo\", \"\"]";
    slice_past_end_is_undefined_not_shorter: "a = [1, 2] ;; [a[0:3], a[3:]]" => "[undefined, undefined]";
    slice_with_negative_bound_is_undefined: "[1, 2, 3][-2:]" => "undefined";
    reversed_slice_is_undefined: "[1, 2, 3][2:1]" => "undefined";
    slice_at_end_is_empty: "[1, 2][2:]" => "[]";
    slice_of_null_is_undefined: "null[1:]" => "undefined";
    slice_of_undefined_is_undefined: "undefined[1:]" => "undefined";
    slice_with_undefined_bound_is_undefined: "[1, 2][undefined:]" => "undefined";
    slice_of_map_is_error: "m = {} ;; m[0:1]" => "error: map cannot be sliced";
    slice_of_number_is_error: "x = 5 ;; x[0:1]" => "error: int cannot be sliced";
    bound_of_slice_is_int: "[1][\"0\":]" => "error: the bound of a slice is an int, not string";
    slice_is_new_list: "a = [1, 2]\nb = a[:]\nb[0] = 9 ;; [a, b]" => "[[1, 2], [9, 2]]";

    element_can_be_assigned: "l = [1, 2]\nl[0] = 9\nl[-1] = 8 ;; l" => "[9, 8]";
    element_past_end_cannot_be_assigned: "l = [1]\nl[1] = 2 ;; l" => "error: the index 1 is out of range of a list with 1 elements";
    element_before_start_cannot_be_assigned: "l = [1]\nl[-2] = 2 ;; l" => "error: the index -2 is out of range";
    assignment_inserts_or_updates_key: "m = {\"a\": 1}\nm[\"a\"] = 2\nm[\"b\"] = 3\nm[4] = 5 ;; m" => "{4: 5, \"a\": 2, \"b\": 3}";
    list_cannot_be_assigned_by_string: "l = [1]\nl[\"a\"] = 2 ;; l" => "error: the index of a list is an int, not string";
    assignment_rejects_list_key: "m = {}\nm[[1]] = 2 ;; m" => "error: list cannot be a key of a map";
    unknown_variable_cannot_be_assigned_into: "x[0] = 1 ;; 1" => "error: unknown identifier `x`";
    string_cannot_be_assigned_into: "s = \"abc\"\ns[0] = \"x\" ;; s" => "error: only an element of a list or a map can be assigned, not of string";
    undefined_cannot_be_assigned_into: "u = undefined\nu[\"a\"] = 1 ;; u" => "error: only an element of a list or a map can be assigned, not of undefined";
    compound_assignment_to_element: "l = [1, 2]\nl[1] += 5\nm = {\"n\": 3}\nm[\"n\"] *= 2 ;; [l, m]" => "[[1, 7], {\"n\": 6}]";
    compound_assignment_to_missing_key_is_undefined: "m = {}\nm[\"n\"] += 1 ;; m" => "{\"n\": undefined}";
    nested_element_can_be_assigned: "m = {\"a\": [{\"b\": 1}]}\nm[\"a\"][0][\"b\"] = 2 ;; m" => "{\"a\": [{\"b\": 2}]}";
    assignment_through_selector: "m = {\"a\": {}}\nm.a[\"b\"] = 1 ;; m" => "{\"a\": {\"b\": 1}}";
    right_side_is_evaluated_before_left:
        "order = []\nf = func(n, v) { append(order, n)\nreturn v }\nm = {}\nm[f(\"left\", \"k\")] = f(\"right\", 1) ;; order"
            => "[\"right\", \"left\"]";

    lists_alias: "a = [1]\nb = a\nappend(b, 2) ;; [a, b]" => "[[1, 2], [1, 2]]";
    maps_alias: "a = {}\nb = a\nb[\"k\"] = 1 ;; a" => "{\"k\": 1}";
    rebinding_does_not_affect_alias: "a = [1]\nb = a\nb = [2] ;; a" => "[1]";
    function_changes_its_callers_list: "f = func(l) { append(l, 1)\nreturn undefined }\na = []\nf(a) ;; a" => "[1]";
    function_changes_its_callers_map: "f = func(m) { m[\"x\"] = 1\nreturn undefined }\na = {}\nf(a) ;; a" => "{\"x\": 1}";
    function_cannot_change_its_callers_variable: "f = func(x) { x = \"value\"\nreturn x }\nx = \"outside\"\nf(x) ;; x" => "\"outside\"";
    nested_collection_is_shared: "m = {\"l\": [1]}\nl = m[\"l\"]\nappend(l, 2) ;; m" => "{\"l\": [1, 2]}";
    repeated_reads_alias_nested_collection: "m = {\"l\": [1]}\na = m.l\nb = m.l\nappend(a, 2) ;; b" => "[1, 2]";
    loop_variable_shares_its_element: "ms = [{\"n\": 1}, {\"n\": 2}]\nfor ms as m { m[\"n\"] = 0 } ;; ms" => "[{\"n\": 0}, {\"n\": 0}]";
    filtered_element_is_shared: "ms = [{\"n\": 1}]\nfs = filter ms as m { true }\nfs[0][\"n\"] = 5 ;; ms" => "[{\"n\": 5}]";
    element_of_slice_is_shared: "ms = [{\"n\": 1}]\ns = ms[:]\ns[0][\"n\"] = 5 ;; ms" => "[{\"n\": 5}]";
    literal_is_fresh_per_call: "f = func() { l = []\nappend(l, 1)\nreturn l }\nf() ;; f()" => "[1]";
    literal_is_fresh_per_iteration: "r = []\nfor [1, 2] as x { l = [0]\nappend(l, x)\nappend(r, l) } ;; r" => "[[0, 1], [0, 2]]";
    list_may_contain_itself: "l = [1]\nappend(l, l) ;; length(l)" => "2";
    list_that_contains_itself_cannot_be_compared: "l = []\nappend(l, l)\nk = []\nappend(k, k) ;; l == k"
        => "error: nested more than 500 deep or contains itself";
    maps_iterate_in_key_order: "keys({\"b\": 1, \"a\": 2, 10: 3, 9: 4, true: 5})" => "[true, 9, 10, \"a\", \"b\"]";
}

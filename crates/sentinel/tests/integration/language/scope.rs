//! Scopes.

use crate::spec;

spec! {
    if_creates_no_scope: "if true { x = 1 } ;; x" => "1";
    else_creates_no_scope: "if false { x = 1 } else { x = 2 } ;; x" => "2";
    case_creates_no_scope: "case 1 {\nwhen 1:\n  x = 5\n} ;; x" => "5";
    for_creates_scope: "for [1] as v { y = v } ;; y" => "error: unknown identifier `y`";
    function_creates_scope: "f = func() { y = 1\nreturn y }\nf() ;; y" => "error: unknown identifier `y`";
    loop_variable_ends_with_its_loop: "for [1] as v { } ;; v" => "error: unknown identifier `v`";
    loop_variable_shadows_outer_variable: "v = 5\nfor [1] as v { v = 2 } ;; v" => "5";
    assignment_in_loop_changes_outer_variable: "count = 0\nfor [1, 2, 3] as v { count += v } ;; count" => "6";
    assignment_in_function_changes_outer_variable: "a = 1\nf = func() { a = 12\nreturn undefined }\nf() ;; a" => "12";
    assignment_before_outer_variable_exists_is_local:
        "f = func() { a = 12\nreturn undefined }\nf()\na = 1 ;; a" => "1";
    assignment_updates_existing_outer_variable:
        "f = func() { a = 12\nreturn undefined }\na = 1\nf() ;; a" => "12";
    assignment_in_if_uses_loop_scope: "for [1] as v { if true { z = v }\nw = z } ;; z" => "error: unknown identifier `z`";
    variable_of_loop_is_fresh_in_each_iteration:
        "r = []\nfor [1, 2] as v { if v is 1 { t = 7 }\nappend(r, t else 0) } ;; r" => "error: unknown identifier `t`";
    function_reads_variable_defined_later: "f = func() { return later }\nlater = 3 ;; f()" => "3";
    unknown_name_is_error: "nowhere + 1" => "error: unknown identifier `nowhere`";
    /// The scope documentation shows an unknown name printing "undefined", but the specification makes it an error.
    unknown_name_is_not_undefined: "nowhere else 1" => "error: unknown identifier `nowhere`";
    closures_capture_by_reference: "a = 1\nf = func() { return a }\na = 2 ;; f()" => "2";
    closures_keep_their_scope: "f = func() { a = 42\nreturn func() { return a * 2 } }\ng = f() ;; g()" => "84";
    closures_of_one_call_share_scope:
        "f = func() { n = 0\nreturn {\"inc\": func() { n += 1\nreturn n }, \"get\": func() { return n }} }\nc = f()\nc.inc()\nc.inc() ;; c.get()" => "2";
    separate_calls_have_separate_scopes:
        "f = func() { n = 0\nreturn func() { n += 1\nreturn n } }\na = f()\nb = f()\na() ;; [a(), b()]" => "[2, 1]";
    closures_capture_each_iteration:
        "fs = []\nfor [1, 2, 3] as v { append(fs, func() { return v }) } ;; [fs[0](), fs[1](), fs[2]()]" => "[1, 2, 3]";
    parameter_shadows_outer_variable: "a = 1\nf = func(a) { a = 5\nreturn a }\nx = f(2) ;; [a, x]" => "[1, 5]";
    nested_function_changes_its_outer_functions_variable:
        "f = func() { a = 1\ng = func() { a = 2\nreturn undefined }\ng()\nreturn a } ;; f()" => "2";
    builtin_shadowing_is_local:
        "f = func() { length = 5\nreturn length } ;; [f(), length(\"ab\")]" => "[5, 2]";
    named_function_is_always_local: "g = 1\nf = func() { func g() { return 2 }\nreturn g() } ;; [f(), g]" => "[2, 1]";
}

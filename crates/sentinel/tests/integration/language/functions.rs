//! Functions.

use crate::spec;

spec! {
    function_is_called: "double = func(x) { return x * 2 } ;; double(12)" => "24";
    named_function: "func double(x) { return x * 2 }\n ;; double(12)" => "24";
    function_without_parameters: "f = func() { return 1 } ;; f()" => "1";
    arguments_are_evaluated_from_left_to_right:
        "o = []\nf = func(x) { append(o, x)\nreturn x }\ng = func(a, b, c) { return undefined }\ng(f(1), f(2), f(3)) ;; o" => "[1, 2, 3]";
    too_few_arguments: "f = func(a, b) { return a }\n ;; f(1)" => "error: the function takes 2 arguments, not 1";
    too_many_arguments: "f = func(a) { return a } ;; f(1, 2)" => "error: the function takes 1 argument, not 2";
    function_must_return: "f = func() { x = 1 } ;; f()" => "error: the function ends without `return`";
    missing_return_in_branch_is_error: "f = func(x) { if x { return 1 } } ;; f(false)" => "error: the function ends without `return`";
    returns_from_every_branch: "f = func(x) { if x { return 1 } else { return 2 } } ;; [f(true), f(false)]" => "[1, 2]";
    return_without_value_is_undefined: "f = func() { return } ;; f()" => "undefined";
    return_leaves_loops: "f = func() { for [1, 2, 3] as x { for [1, 2] as y { if x is 2 { return x * 10 + y } } }\nreturn 0 } ;; f()" => "21";
    calling_undefined_is_undefined: "u = undefined ;; u(1, 2)" => "undefined";
    calling_missing_member_is_undefined: "m = {} ;; m.f(1)" => "undefined";
    /// The call does not take place, so its arguments have no effect.
    calling_undefined_skips_arguments:
        "o = []\nf = func() { append(o, 1)\nreturn 1 }\nu = undefined\nx = u(f()) ;; o" => "[]";
    calling_number_is_error: "x = 1 ;; x()" => "error: int cannot be called";
    calling_null_is_error: "x = null ;; x()" => "error: null cannot be called";
    recursion: "fact = func(n) { if n <= 1 { return 1 }\nreturn n * fact(n - 1) } ;; fact(10)" => "3628800";
    mutual_recursion:
        "even = func(n) { if n is 0 { return true }\nreturn odd(n - 1) }\nodd = func(n) { if n is 0 { return false }\nreturn even(n - 1) } ;; even(10)" => "true";
    function_is_value: "apply = func(f, x) { return f(x) } ;; apply(func(x) { return x + 1 }, 1)" => "2";
    function_in_map: "m = {\"f\": func(x) { return x + 1 }} ;; [m.f(1), m[\"f\"](2)]" => "[2, 3]";
    function_in_list: "l = [func() { return 5 }] ;; l[0]()" => "5";
    builtin_is_value: "f = length ;; f(\"abc\")" => "3";
    function_without_statements_does_not_return: "f = func() {} ;; f()" => "error: the function ends without `return`";
    trailing_comma_after_parameters: "f = func(a, b,) { return a + b } ;; f(1, 2)" => "3";
    infinite_recursion_is_error: "f = func() { return f() } ;; f()" => "error: calls are nested more than 2000 deep";
    /// The in-place optimization of `x = x + a` must not be observable.
    add_reads_variable_before_call: "x = \"a\"\nf = func() { x = \"b\"\nreturn \"c\" }\nx = x + f() ;; x" => "\"ac\"";
    add_reads_variable_before_shadowed_builtin: "x = \"a\"\nstring = func(v) { x = \"b\"\nreturn \"c\" }\nx = x + string(1) ;; x" => "\"ac\"";
    add_reads_variable_before_rule: "x = \"a\"\nf = func() { x = \"b\"\nreturn \"c\" }\nr = rule { f() }\nx = x + r ;; x" => "\"ac\"";
    add_observes_append_by_operand: "x = [1]\nf = func() { append(x, 2)\nreturn 3 }\nx = x + [f()] ;; x" => "[1, 2, 3]";
    list_may_be_added_to_itself: "x = [1]\ny = x\nx = x + x + [x] ;; [x, y]" => "[[1, 1, [1]], [1]]";
    add_reads_variable_before_list_literal: "x = [1]\nf = func() { x = [2]\nreturn 3 }\nx = x + [f()] ;; x" => "[1, 3]";
    add_reads_variable_before_map_literal: "x = [1]\nf = func() { x = [2]\nreturn 3 }\nx = x + [{\"a\": f()}, {string(f()): 4}] ;; x" => "[1, {\"a\": 3}, {\"3\": 4}]";
    add_reads_variable_before_index: "x = [1]\nl = [5, 6]\nf = func() { x = [2]\nreturn 1 }\nx = x + [l[f()]] ;; x" => "[1, 6]";
}

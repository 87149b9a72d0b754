//! Arithmetic.

use crate::spec;

spec! {
    ints_add_subtract_multiply: "[1 + 2, 5 - 7, 3 * 4]" => "[3, -2, 12]";
    int_division_truncates: "[5 / 3, -5 / 3, 5 / -3, -5 / -3]" => "[1, -1, -1, 1]";
    remainder_has_sign_of_dividend: "[5 % 3, -5 % 3, 5 % -3, -5 % -3]" => "[2, -2, 2, -2]";
    ints_wrap_around: "9223372036854775807 + 1" => "-9223372036854775808";
    ints_wrap_around_when_multiplied: "9223372036854775807 * 2" => "-2";
    smallest_int_divided_by_minus_one_is_itself: "-9223372036854775808 / -1" => "-9223372036854775808";
    min_int_mod_minus_one_is_zero: "-9223372036854775808 % -1" => "0";
    division_by_zero_is_error: "1 / 0" => "error: division by zero";
    remainder_by_zero_is_error: "1 % 0" => "error: division by zero";
    float_division_by_zero_is_infinite: "1.0 / 0.0" => "+Inf";
    floats_divide: "7.0 / 2.0" => "3.5";
    mixed_arithmetic_promotes_to_float: "[1 + 0.5, 3 / 2.0, 2.5 * 2]" => "[1.5, 1.5, 5]";
    mixed_result_is_float: "import \"types\"\nx = 1 + 1.0 ;; types.type_of(x)" => "\"float\"";
    floats_have_remainders: "[7.5 % 2.0, 7.5 % 2]" => "[1.5, 1.5]";
    unary_minus_and_plus: "x = 3 ;; [-x, +x, -1.5]" => "[-3, 3, -1.5]";
    minus_of_string_is_error: "x = \"a\" ;; -x" => "error: `-` needs a number, not string";
    strings_concatenate: "\"hi\" + \", \" + \"hello\"" => "\"hi, hello\"";
    lists_concatenate: "[1, 2] + [2, 3]" => "[1, 2, 2, 3]";
    concatenation_returns_new_list: "a = [1]\nb = a + [2]\nappend(b, 3) ;; [a, b]" => "[[1], [1, 2, 3]]";
    string_and_number_do_not_add: "\"a\" + 1" => "error: `+` is not defined for string and int";
    number_and_string_do_not_add: "1 + \"a\"" => "error: `+` is not defined for int and string";
    list_and_element_do_not_add: "[1] + 2" => "error: `+` is not defined for list and int";
    strings_do_not_subtract: "\"a\" - \"b\"" => "error: `-` is not defined for string and string";
    maps_do_not_add: "{} + {}" => "error: `+` is not defined for map and map";
    null_does_not_add: "null + 1" => "error: `+` is not defined for null and int";
    undefined_plus_number_is_undefined: "undefined + 5" => "undefined";
    string_plus_undefined_is_undefined: "\"a\" + undefined" => "undefined";
    undefined_plus_null_is_undefined: "undefined + null" => "undefined";
    self_referential_assignment: "a = 5\nb = 5\nc = 5\nd = [1]\ne = d\na = a - 1\nb = b + 4 - 2\nc = c + 1 + 2\nd = e + [2] ;; [a, b, c, d, e]" => "[4, 7, 8, [1, 2], [1]]";
    compound_assignments: "a = 7\na += 3\na -= 2\na *= 3\na /= 10\na %= 3 ;; a" => "2";
    negates_float_variable: "x = 1.5 ;; [-x, +x, - -x]" => "[-1.5, 1.5, 1.5]";
    compound_assignment_groups_its_right_side: "a = 2\na *= 3 + 4 ;; a" => "14";
    plus_assign_on_strings_and_lists: "s = \"a\"\ns += \"b\"\nl = [1]\nl += [2] ;; [s, l]" => "[\"ab\", [1, 2]]";
    plus_assign_returns_new_list: "a = [1]\nb = a\na += [2] ;; [a, b]" => "[[1, 2], [1]]";
    plus_assign_with_undefined_is_undefined: "a = 1\na += undefined ;; a" => "undefined";
    compound_assignment_requires_value: "a += 1 ;; a" => "error: `a` has no value yet";
}

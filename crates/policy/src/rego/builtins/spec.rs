//! The flags and padding of a `sprintf` directive.

/// Flags, width and precision of one directive.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct Spec {
    pub(super) plus: bool,
    pub(super) minus: bool,
    pub(super) sharp: bool,
    pub(super) space: bool,
    pub(super) zero: bool,
    pub(super) width: Option<usize>,
    pub(super) precision: Option<usize>,
}

impl Spec {
    /// Pads `text` to the width.
    pub(super) fn pad(&self, text: &str) -> String {
        // Pad manually, because Go allows larger widths than `format!`.
        let fill = if self.zero && !self.minus { "0" } else { " " };
        let fill = fill.repeat(self.width.unwrap_or(0).saturating_sub(text.chars().count()));
        match self.minus {
            true => format!("{text}{fill}"),
            false => format!("{fill}{text}"),
        }
    }

    /// Prepends the sign and prefix, and pads to the width. With `zeros`, pads between the prefix and the digits.
    pub(super) fn pad_number(&self, negative: bool, prefix: &str, digits: &str, zeros: bool) -> String {
        let sign = match (negative, self.plus, self.space) {
            (true, ..) => "-",
            (_, true, _) => "+",
            (_, _, true) => " ",
            _ => "",
        };
        let taken = sign.len() + prefix.len() + digits.len();
        let fill = match zeros && !self.minus {
            true => "0".repeat(self.width.unwrap_or(0).saturating_sub(taken)),
            false => String::new(),
        };
        Self { zero: false, ..*self }.pad(&format!("{sign}{prefix}{fill}{digits}"))
    }
}

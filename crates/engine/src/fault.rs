//! Fault injection for tests (feature `fault-injection`).
//!
//! A test arms a fault point by creating a file with its name in `<data_dir>/faults`. Exactly one task that reaches the
//! point claims the file and panics. A number in the file repeats the fault that many times.

use std::path::Path;

/// Panics if this fault point is armed. A no-op without the `fault-injection` feature.
#[inline]
pub(crate) fn point(data_dir: &Path, name: &str) {
    #[cfg(feature = "fault-injection")]
    panic_if_armed(data_dir, name);
    #[cfg(not(feature = "fault-injection"))]
    let _ = (data_dir, name);
}

#[cfg(feature = "fault-injection")]
#[expect(clippy::panic, reason = "panicking is what this is for")]
fn panic_if_armed(data_dir: &Path, name: &str) {
    let armed = data_dir.join("faults").join(name);
    let taken = armed.with_extension("taken");
    // The rename is atomic, so only one task claims the fault.
    if std::fs::rename(&armed, &taken).is_ok() {
        let left = std::fs::read_to_string(&taken).ok().and_then(|text| text.trim().parse::<u32>().ok());
        if let Some(left) = left.filter(|left| *left > 1) {
            let _ = std::fs::write(&taken, (left - 1).to_string());
            let _ = std::fs::rename(&taken, &armed);
        }
        panic!("fault injected at {name}");
    }
}

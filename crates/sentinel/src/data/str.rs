//! Shared, immutable byte strings.

use std::borrow::Borrow;
use std::cell::RefCell;
use std::cmp::Ordering;
use std::collections::HashSet;
use std::fmt;
use std::hash::{Hash, Hasher};

use triomphe::{Arc, ThinArc};

use crate::memory::Counted;

/// A Sentinel string: any bytes, usually UTF-8 (the specification's "sequence of bytes").
#[derive(Clone)]
pub struct Str(ThinArc<Head, u8>);

/// The header of a string allocation, which may have spare capacity beyond `length`.
struct Head {
    length: usize,
    _counted: Counted,
}

/// The spare capacity to reserve when concatenating strings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Spare {
    None,
    /// Doubles the capacity, so that repeated appends take amortized linear time.
    Double,
}

/// The memory overhead of a string, in bytes.
pub(crate) const STRING_OVERHEAD: usize = 32;

thread_local! {
    static INTERNED: RefCell<HashSet<Str>> = RefCell::default();
}

/// The maximum length of an interned string.
const MAX_INTERNED_LENGTH: usize = 32;
const MAX_INTERNED_COUNT: usize = 4096;

impl Str {
    /// Interns short strings per thread. Documents repeat a few names thousands of times, so sharing them improves
    /// cache use and speeds up comparisons.
    pub(crate) fn shared(bytes: &[u8]) -> Str {
        if bytes.len() > MAX_INTERNED_LENGTH {
            return Str::from(bytes);
        }
        INTERNED.with(|known| {
            let mut known = known.borrow_mut();
            if let Some(found) = known.get(bytes) {
                return found.clone();
            }
            if known.len() >= MAX_INTERNED_COUNT {
                known.clear();
            }
            let created = Str::from(bytes);
            known.insert(created.clone());
            created
        })
    }

    fn new(bytes: &[u8], length: usize) -> Str {
        let head = Head { length, _counted: Counted::new(STRING_OVERHEAD + bytes.len()) };
        Str(ThinArc::from_header_and_slice(head, bytes))
    }

    /// Appends `more`, in place if the string is uniquely owned and has enough capacity.
    /// Otherwise, calls `charge` with the new capacity before allocating.
    pub(crate) fn concat<E>(
        mut self,
        more: &[u8],
        spare: Spare,
        charge: impl FnOnce(usize) -> Result<(), E>,
    ) -> Result<Str, E> {
        let length = self.len();
        let whole = length + more.len();
        let (is_own, is_written) = self.0.with_arc_mut(|text| match Arc::get_mut(text) {
            None => (false, false),
            Some(own) if own.slice().len() < whole => (true, false),
            Some(own) => {
                own.slice_mut()[length..whole].copy_from_slice(more);
                own.header_mut().length = whole;
                (true, true)
            }
        });
        if is_written {
            return Ok(self);
        }
        let room = match spare {
            Spare::Double if is_own => whole.saturating_mul(2),
            _ => whole,
        };
        charge(room)?;
        let mut bytes = Vec::with_capacity(room);
        bytes.extend_from_slice(self.as_bytes());
        bytes.extend_from_slice(more);
        bytes.resize(room, 0);
        Ok(Str::new(&bytes, whole))
    }

    /// Whether both strings share an allocation.
    pub(crate) fn is_same(&self, other: &Str) -> bool {
        std::ptr::eq(&*self.0, &*other.0)
    }

    /// The bytes.
    #[inline]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0.slice[..self.0.header.header.length]
    }

    /// The text, with bytes that are not UTF-8 replaced.
    pub fn to_text(&self) -> std::borrow::Cow<'_, str> {
        String::from_utf8_lossy(self.as_bytes())
    }

    /// Lossily decodes at most the first `bytes` bytes.
    pub(crate) fn to_text_within(&self, bytes: usize) -> std::borrow::Cow<'_, str> {
        String::from_utf8_lossy(&self.as_bytes()[..bytes.min(self.len())])
    }

    /// The text when it is UTF-8.
    pub fn as_str(&self) -> Option<&str> {
        std::str::from_utf8(self.as_bytes()).ok()
    }

    /// Length in bytes.
    pub fn len(&self) -> usize {
        self.0.header.header.length
    }

    /// Whether there are no bytes.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl PartialEq for Str {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.as_bytes() == other.as_bytes()
    }
}

impl Eq for Str {}

impl PartialOrd for Str {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Str {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.as_bytes().cmp(other.as_bytes())
    }
}

impl Hash for Str {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.as_bytes().hash(state);
    }
}

impl From<&[u8]> for Str {
    fn from(bytes: &[u8]) -> Self {
        Str::new(bytes, bytes.len())
    }
}

impl From<&str> for Str {
    fn from(text: &str) -> Self {
        Str::from(text.as_bytes())
    }
}

impl From<String> for Str {
    fn from(text: String) -> Self {
        Str::from(text.as_bytes())
    }
}

impl From<Vec<u8>> for Str {
    fn from(bytes: Vec<u8>) -> Self {
        Str::from(bytes.as_slice())
    }
}

impl Borrow<[u8]> for Str {
    fn borrow(&self) -> &[u8] {
        self.as_bytes()
    }
}

impl fmt::Debug for Str {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.to_text())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::{Limits, Meter};
    use crate::memory::live;

    #[test]
    fn unshared_string_is_appended_in_place() {
        let meter = Meter::new(Limits::default());
        let mut text = Str::from("a");
        let mut places = HashSet::new();
        for _ in 0..10_000 {
            text = text.concat(b"b", Spare::Double, |bytes| meter.text(bytes)).unwrap();
            places.insert(text.as_bytes().as_ptr());
        }
        assert_eq!(text.len(), 10_001);
        assert!(places.len() < 20, "it was copied {} times", places.len());
        let held = text.clone();
        let longer = text.concat(b"c", Spare::Double, |bytes| meter.text(bytes)).unwrap();
        assert_eq!((held.len(), longer.len()), (10_001, 10_002), "who holds it sees it as it was");
    }

    #[test]
    fn string_memory_is_counted_until_drop() {
        let before = live();
        let text = Str::from("0123456789");
        assert!(live() - before >= text.len());
        drop(text);
        assert_eq!(live(), before);
    }
}

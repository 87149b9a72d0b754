//! Decides whether one state may follow another.

use std::cmp::Ordering;

use crate::{Digest, StateConflict, StateMeta};

/// How a new state relates to the current one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Succession {
    /// The states are identical.
    Same,
    /// The new state succeeds the current one.
    Next,
}

/// Validates a forced push. It may change the lineage or reuse the serial, but never lower it (docs/reference/api.md,
/// "State versions").
pub(crate) fn forced_succession(
    current: (&StateMeta, Digest),
    given: (&StateMeta, Digest),
) -> Result<Succession, StateConflict> {
    match succession(current, given) {
        Err(StateConflict::OtherLineage { .. } | StateConflict::OtherContent { .. }) => {
            let (current, given) = (current.0.serial, given.0.serial);
            if given < current {
                return Err(StateConflict::OlderSerial { current, given });
            }
            Ok(Succession::Next)
        }
        other => other,
    }
}

/// Whether the state that an apply wrote may become the current one. OpenTofu encrypts an unchanged state again, possibly with
/// a new key, and keeps its serial.
pub(crate) fn applied_succession(
    current: (&StateMeta, Digest),
    given: (&StateMeta, Digest),
) -> Result<Succession, StateConflict> {
    match succession(current, given) {
        Err(StateConflict::OtherContent { .. }) if given.0.is_encrypted() => Ok(Succession::Next),
        other => other,
    }
}

/// Validates the declared lineage and serial of a pending upload against the current state.
pub(crate) fn announced_succession(
    current: &StateMeta,
    lineage: Option<&str>,
    serial: Option<u64>,
    force: bool,
) -> Result<(), StateConflict> {
    if let Some(given) = lineage.filter(|given| !given.is_empty() && *given != current.lineage)
        && !force
    {
        let (current, given) = (current.lineage.clone(), given.to_owned());
        return Err(StateConflict::OtherLineage { current, given });
    }
    match serial {
        // A forced push is assigned a higher serial.
        Some(given) if given < current.serial && !force => {
            Err(StateConflict::OlderSerial { current: current.serial, given })
        }
        _ => Ok(()),
    }
}

/// Whether a state may become the current one.
pub(crate) fn succession(
    (current, current_digest): (&StateMeta, Digest),
    (given, given_digest): (&StateMeta, Digest),
) -> Result<Succession, StateConflict> {
    if current.lineage != given.lineage {
        let (current, given) = (current.lineage.clone(), given.lineage.clone());
        return Err(StateConflict::OtherLineage { current, given });
    }
    match given.serial.cmp(&current.serial) {
        Ordering::Less => Err(StateConflict::OlderSerial { current: current.serial, given: given.serial }),
        Ordering::Equal if current_digest == given_digest => Ok(Succession::Same),
        // a newer terraform writes the state in its own format and leaves the serial as it is
        Ordering::Equal if current.terraform_version != given.terraform_version => Ok(Succession::Next),
        Ordering::Equal => Err(StateConflict::OtherContent { serial: given.serial }),
        Ordering::Greater => Ok(Succession::Next),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn successor_needs_same_lineage_and_higher_serial() {
        let meta = |serial, lineage: &str| StateMeta {
            serial,
            lineage: lineage.to_owned(),
            terraform_version: "1.11.4".to_owned(),
        };
        let (one, other) = (Digest::of(b"one"), Digest::of(b"other"));
        let current = meta(5, "a");
        let follows = |meta: &StateMeta, digest| succession((&current, one), (meta, digest));
        assert_eq!(follows(&meta(6, "a"), other), Ok(Succession::Next));
        assert_eq!(follows(&meta(9, "a"), one), Ok(Succession::Next));
        assert_eq!(follows(&meta(5, "a"), one), Ok(Succession::Same));
        assert_eq!(follows(&meta(5, "a"), other), Err(StateConflict::OtherContent { serial: 5 }));
        assert_eq!(follows(&meta(4, "a"), one), Err(StateConflict::OlderSerial { current: 5, given: 4 }));
        let lineages = StateConflict::OtherLineage { current: "a".into(), given: "b".into() };
        assert_eq!(follows(&meta(6, "b"), other), Err(lineages));
    }
}

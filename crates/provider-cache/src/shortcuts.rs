//! The shortcuts that rely on an engine's undocumented behaviour, and the stored verdict on which of them it may take.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use files::Replacement;
use schema_cache::Stamp;
use serde::{Deserialize, Serialize};

use crate::cache;

/// How long a provisional verdict stands at first. The time doubles whenever a test repeats the verdict.
const RETEST_AFTER: Duration = Duration::from_hours(1);

/// A way to save the engine work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Shortcut {
    /// `init` and `state pull` do not hash the cached providers.
    FastInit,
    /// `show` does not hash them.
    FastShow,
    /// The engine gets their schemas from [`schema_cache`].
    SchemaCache,
}

impl Shortcut {
    /// Every shortcut.
    pub const ALL: [Self; 3] = [Self::FastInit, Self::FastShow, Self::SchemaCache];

    /// Its name in messages.
    pub const fn name(self) -> &'static str {
        match self {
            Self::FastInit => "fast init",
            Self::FastShow => "fast show",
            Self::SchemaCache => "the schema cache",
        }
    }
}

/// The result of an engine's self-test.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// The shortcuts that it may not take, and why.
    pub refusals: BTreeMap<Shortcut, String>,
}

impl Verdict {
    /// Refuses all other shortcuts, for one reason.
    pub(crate) fn only(allowed: &[Shortcut], reason: &str) -> Self {
        let others = Shortcut::ALL.into_iter().filter(|shortcut| !allowed.contains(shortcut));
        Self { refusals: others.map(|shortcut| (shortcut, reason.to_owned())).collect() }
    }

    /// The shortcuts that the engine may take.
    pub fn allowed(&self) -> Vec<Shortcut> {
        Shortcut::ALL.into_iter().filter(|shortcut| !self.refusals.contains_key(shortcut)).collect()
    }
}

/// A verdict, and whether another test could give another.
#[derive(Debug, Clone)]
pub(crate) enum Finding {
    Final(Verdict),
    /// A refusal's cause may be temporary, such as a full disk.
    Provisional(Verdict),
}

impl Finding {
    pub(crate) fn verdict(self) -> Verdict {
        let (Self::Final(verdict) | Self::Provisional(verdict)) = self;
        verdict
    }
}

/// What a verdict is about.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    /// The engine's binary.
    pub engine: PathBuf,
    /// Its version. A version manager's shim changes that without being modified.
    pub version: Option<String>,
    /// Whether runs are isolated, in which case a plan also skips a hash.
    pub is_isolated: bool,
}

#[derive(PartialEq, Eq, Serialize, Deserialize)]
struct Fingerprint {
    subject: Subject,
    /// The engine's, and Signalbox's own: another release may have other shortcuts.
    binaries: [Stamp; 2],
}

impl Fingerprint {
    fn of(subject: &Subject) -> io::Result<Self> {
        let binaries = [subject.engine.metadata()?.into(), fs::metadata("/proc/self/exe")?.into()];
        Ok(Self { subject: subject.clone(), binaries })
    }
}

#[derive(Serialize, Deserialize)]
struct Record {
    fingerprint: Fingerprint,
    tested_at: SystemTime,
    /// `None` for a final verdict.
    stands_for: Option<Duration>,
    verdict: Verdict,
}

impl Record {
    fn read(cache_dir: &Path, subject: &Subject) -> Option<Self> {
        let json = fs::read(cache::verdict_file(cache_dir, &subject.engine)).ok()?;
        let fingerprint = Fingerprint::of(subject).ok()?;
        serde_json::from_slice(&json).ok().filter(|record: &Self| record.fingerprint == fingerprint)
    }

    fn write(&self, cache_dir: &Path) -> io::Result<()> {
        let path = cache::verdict_file(cache_dir, &self.fingerprint.subject.engine);
        let mut replacement = Replacement::begin(&path)?;
        replacement.file().write_all(&serde_json::to_vec(self)?)?;
        replacement.commit()
    }

    fn stands(&self) -> bool {
        self.stands_for.is_none_or(|limit| self.tested_at.elapsed().is_ok_and(|age| age < limit))
    }

    /// How long this verdict stands, if a test has just found it again.
    fn stands_again_for(&self, verdict: &Verdict) -> Option<Duration> {
        self.stands_for.filter(|_| self.verdict == *verdict).map(|limit| limit.saturating_mul(2))
    }
}

/// Returns the latest verdict on an engine, or `None` if no run has tested it.
pub fn stored_verdict(cache_dir: &Path, subject: &Subject) -> Option<Verdict> {
    Record::read(cache_dir, subject).map(|record| record.verdict)
}

/// Returns the verdict that stands, or calls `test`. Other installations wait only for an engine's first test.
pub(crate) fn remembered(cache_dir: &Path, subject: &Subject, test: impl FnOnce() -> Finding) -> Verdict {
    let standing = || Record::read(cache_dir, subject).filter(Record::stands).map(|record| record.verdict);
    let test_once = || {
        let lock = cache::lock_verdicts(cache_dir)?;
        let earlier = match Record::read(cache_dir, subject) {
            Some(record) if record.stands() => return Ok(record.verdict),
            expired => expired.map(|record| Record { tested_at: SystemTime::now(), ..record }),
        };
        // Other installations use the renewed verdict meanwhile.
        if let Some(renewed) = &earlier {
            renewed.write(cache_dir)?;
            drop(lock);
        }
        let fingerprint = Fingerprint::of(subject)?;
        let finding = test();
        let stands_for = match &finding {
            Finding::Final(_) => None,
            Finding::Provisional(verdict) => {
                Some(earlier.and_then(|earlier| earlier.stands_again_for(verdict)).unwrap_or(RETEST_AFTER))
            }
        };
        let record =
            Record { fingerprint, tested_at: SystemTime::now(), stands_for, verdict: finding.verdict() };
        record.write(cache_dir).map(|()| record.verdict)
    };
    standing()
        .map_or_else(test_once, Ok)
        .unwrap_or_else(|error: io::Error| Verdict::only(&[], &error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Fixture {
        cache: tempfile::TempDir,
        subject: Subject,
    }

    impl Fixture {
        fn new() -> Self {
            let cache = tempfile::tempdir().unwrap();
            let engine = cache.path().join("engine");
            fs::write(&engine, "1").unwrap();
            Self { cache, subject: Subject { engine, version: None, is_isolated: true } }
        }

        fn is_tested(&self, finding: &Finding) -> bool {
            let mut is_tested = false;
            let found = remembered(self.cache.path(), &self.subject, || {
                is_tested = true;
                finding.clone()
            });
            assert_eq!(found, finding.clone().verdict());
            is_tested
        }

        fn age(&self, by: Duration) {
            let record = Record::read(self.cache.path(), &self.subject).unwrap();
            Record { tested_at: record.tested_at - by, ..record }.write(self.cache.path()).unwrap();
        }
    }

    #[test]
    fn a_final_verdict_stands_until_the_engine_changes() {
        for verdict in [Verdict::default(), Verdict::only(&[], "its plan differs")] {
            let mut fixture = Fixture::new();
            let finding = Finding::Final(verdict);
            assert!(fixture.is_tested(&finding));
            fixture.age(RETEST_AFTER * 1000);
            assert!(!fixture.is_tested(&finding));
            fixture.subject.version = Some("2.0.0".to_owned());
            assert!(fixture.is_tested(&finding));
            fs::write(&fixture.subject.engine, "22").unwrap();
            assert_eq!(stored_verdict(fixture.cache.path(), &fixture.subject), None);
        }
    }

    #[test]
    fn a_provisional_verdict_is_tested_again_ever_more_rarely() {
        let fixture = Fixture::new();
        let refused = Finding::Provisional(Verdict::only(&[], "the disk is full"));
        assert!(fixture.is_tested(&refused) && !fixture.is_tested(&refused));
        fixture.age(RETEST_AFTER);
        assert!(fixture.is_tested(&refused));
        fixture.age(RETEST_AFTER);
        assert!(!fixture.is_tested(&refused));
        fixture.age(RETEST_AFTER);
        assert!(fixture.is_tested(&Finding::Final(Verdict::default())));
    }

    #[test]
    fn no_installation_waits_for_a_repeated_test() {
        let fixture = Fixture::new();
        let refused = Finding::Provisional(Verdict::only(&[], "the disk is full"));
        fixture.is_tested(&refused);
        fixture.age(RETEST_AFTER);
        remembered(fixture.cache.path(), &fixture.subject, || {
            assert!(Record::read(fixture.cache.path(), &fixture.subject).unwrap().stands());
            assert!(!fixture.is_tested(&refused));
            refused.clone()
        });
    }
}

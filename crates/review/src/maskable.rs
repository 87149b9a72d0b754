//! Selects the credentials of a plan and a state that can be masked in text, such as a log.

use std::collections::BTreeSet;

use mask::Mask;

use crate::state::State;
use crate::{PlanMarks, PlanSecrets};

/// The longest values beyond this total are left out, because a mask that is too large withholds the whole log.
const MAX_BYTES: usize = 1 << 20;

/// Credentials that Terraform marks as sensitive. It prints their unmarked copies.
#[derive(Debug, Default)]
pub struct Maskable {
    /// Those of the plan and of the state.
    pub all: Vec<String>,
    /// Those that only the state marks, such as the last value of a data source. A review of the plan cannot know them.
    pub former: Vec<String>,
    /// Those that only the plan marks. After its apply, the state may still hold their copies.
    pub planned: Vec<String>,
    /// The values of the plan's sensitive variables. They are secrets whether or not they look like credentials.
    pub variables: Vec<String>,
    /// Whether the plan's apply generates further ones.
    pub generates: bool,
}

impl Maskable {
    /// Reads the JSON of a plan, and a state file. Either may be empty or invalid.
    #[must_use]
    pub fn of(plan: &[u8], state: &[u8]) -> Self {
        let mut state = State::parse(state).unwrap_or_default();
        let mut marks = PlanMarks::default();
        if state.lacks_marks() && marks.add(plan).is_ok() {
            state.add_marks(&marks);
        }
        let mut addresses = Vec::from_iter(state.addresses().cloned());
        let mut json = serde_json::Deserializer::from_slice(plan);
        let planned = PlanSecrets::scan(&mut json, &mut |_, (address, _), _| addresses.push(address));
        let PlanSecrets { texts: planned, variables, generates, .. } = planned.unwrap_or_default();
        let stored = state.credentials();
        let mut texts: BTreeSet<_> = &stored | &planned;
        // Addresses are public, and the progress of an apply is read from those in its log.
        let mask = Mask::of(&texts);
        let in_addresses = addresses.iter().flat_map(|address| {
            mask.iter().flat_map(|mask| mask.find_in_value(address)).filter_map(|range| address.get(range))
        });
        // A mask spares an ordinary word there in any case.
        for text in in_addresses.filter(|text| !text::word::is_ordinary(text.as_bytes())) {
            texts.remove(text);
        }
        let (mut all, mut bytes) = (Vec::from_iter(texts), 0);
        all.sort_by_key(String::len);
        all.retain(|text| {
            bytes += text.len();
            bytes <= MAX_BYTES
        });
        let except =
            |others: &BTreeSet<_>| all.iter().filter(|text| !others.contains(*text)).cloned().collect();
        Self { former: except(&planned), planned: except(&stored), variables, generates, all }
    }
}

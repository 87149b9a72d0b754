//! Selects the marked values of a plan and a state that can be masked in text, such as a log.

use std::collections::BTreeSet;

use crate::finder::Finder;
use crate::secrets::MIN_SHARED_LEN;
use crate::state::State;
use crate::{PlanSecrets, document};

/// The longest values beyond this total are left out, because a mask that is too large withholds the whole log.
const MAX_BYTES: usize = 1 << 20;

/// Values that Terraform marks as sensitive. It prints their unmarked copies.
#[derive(Debug, Default)]
pub struct Maskable {
    /// Those of the plan and of the state.
    pub all: Vec<String>,
    /// Those that only the state marks, such as the last value of a data source. A review of the plan cannot know them.
    pub former: Vec<String>,
}

impl Maskable {
    /// Reads the JSON of a plan, and a state file. Either may be empty or invalid.
    #[must_use]
    pub fn of(plan: &[u8], state: &[u8]) -> Self {
        let state = State::parse(state).unwrap_or_default();
        let mut addresses = Vec::from_iter(state.addresses().cloned());
        let mut json = serde_json::Deserializer::from_slice(plan);
        let planned = PlanSecrets::scan(&mut json, &mut |_, (address, _), _| addresses.push(address));
        let planned = planned.unwrap_or_default().texts;
        let mut texts: BTreeSet<_> =
            state.marked().union(&planned).filter(|text| can_be_masked(text)).cloned().collect();
        // Addresses are public, and the progress of an apply is read from those in its log.
        let finder = Finder::new(&texts);
        for address in &addresses {
            for range in finder.matches(address) {
                texts.remove(&address[range]);
            }
        }
        let (mut all, mut bytes) = (Vec::from_iter(texts), 0);
        all.sort_by_key(String::len);
        all.retain(|text| {
            bytes += text.len();
            bytes <= MAX_BYTES
        });
        // A plain word could be a part of the plan's own structure, such as an action.
        let is_word = |text: &str| text.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
        let former = all.iter().filter(|text| !planned.contains(*text) && !is_word(text)).cloned().collect();
        Self { all, former }
    }
}

/// A mask also hides each line and each value of a document, and most of those are harmless. Private keys are the exception.
fn can_be_masked(text: &str) -> bool {
    let is_document = text.contains('\n') || document::json(text).is_some();
    text.len() >= MIN_SHARED_LEN && (!is_document || text.starts_with("-----BEGIN "))
}

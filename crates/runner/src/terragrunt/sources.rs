//! Generates the stacks of a unit and of its direct and indirect dependencies, and makes their sources fit for copying.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use terragrunt::Overrides;

use super::error::Error;
use super::session::Session;
use super::withheld::Hidden;

pub(super) struct Sources {
    pub(super) hidden: Hidden,
    /// The stacks that were generated.
    pub(super) stacks: BTreeSet<PathBuf>,
}

impl Sources {
    pub(super) fn prepare(session: &mut Session, work: &Path, directory: &Path) -> Result<Self, Error> {
        let (mut hidden, mut stacks, mut needs_store) = (Hidden::default(), BTreeSet::new(), false);
        let (mut pending, mut seen) = (vec![directory.to_owned()], BTreeSet::new());
        while let Some(unit) = pending.pop() {
            let mut found = source_fetch::read_unit(work, &unit, Overrides::None);
            if let Some(stack) = source_fetch::stack_of(work, &unit) {
                if let Some(predicted) = found.filter(|predicted| predicted.needs_store) {
                    // The store copies the source while the stack is generated.
                    hidden.add(work, &predicted)?;
                    session.enable_store();
                }
                session.generate(&work.join(stack))?;
                stacks.insert(work.join(stack));
                found = source_fetch::read_unit(work, &unit, Overrides::None);
            }
            match found {
                Some(found) => {
                    hidden.add(work, &found)?;
                    needs_store |= found.needs_store;
                    let dependencies = found.dependencies.into_iter();
                    pending.extend(dependencies.filter(|other| seen.insert(other.clone())).map(Into::into));
                }
                None if unit == directory => return Err(Error::NotGenerated),
                None => {}
            }
        }
        // Terragrunt 1.0 generates such a unit without the store, and leaves its source unusable.
        if needs_store && session.enable_store() {
            stacks.iter().try_for_each(|stack| session.generate(stack))?;
        }
        Ok(Self { hidden, stacks })
    }
}

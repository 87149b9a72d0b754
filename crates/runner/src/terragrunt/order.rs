//! Refuses a unit whose stack declares an order that the daemon could not read from the repository.

use terragrunt::Unit;

use super::error::Error;

/// Checks the unit as the daemon reads it, before any stack is generated.
pub(super) fn check_predicted(predicted: &Unit) -> Result<(), Error> {
    predicted.unordered.first().map_or(Ok(()), |reason| Err(Error::Refused(reason.clone())))
}

/// Compares it with what Terragrunt has generated. Returns the other dependencies that did not order the run.
pub(super) fn check_generated<'u>(predicted: &Unit, generated: &'u Unit) -> Result<Vec<&'u str>, Error> {
    check_predicted(generated)?;
    let is_unread = |directory: &&String| !predicted.dependencies.contains(directory);
    if let Some(directory) = generated.stack_dependencies.iter().find(is_unread) {
        return Err(Error::Unordered(directory.clone()));
    }
    Ok(generated.dependencies.iter().filter(is_unread).map(String::as_str).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unit(dependencies: &[&str], of_stack: &[&str]) -> Unit {
        let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        Unit { dependencies: owned(dependencies), stack_dependencies: owned(of_stack), ..Unit::default() }
    }

    #[test]
    fn a_stack_may_generate_only_dependencies_that_were_read() {
        let generated = unit(&["db", "net"], &["net"]);
        assert_eq!(check_generated(&unit(&["net"], &[]), &generated).unwrap(), ["db"]);
        let error = check_generated(&unit(&["db"], &["db"]), &generated).unwrap_err();
        assert!(error.to_string().contains("depend on net"), "{error}");
    }
}

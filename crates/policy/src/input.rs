//! The input of a policy check: the plan and the run.

use std::{
    fmt,
    sync::{Arc, OnceLock},
};

use ::sentinel::terraform::{Documents, read_document};
use ::sentinel::{Data, Import, Secrets};
use serde::de::IgnoredAny;

/// A Sentinel import and its name.
pub(crate) type NamedImport = (String, Arc<dyn Import>);

/// The input of a check, `{"plan": …, "run": …}`, read once and shared by every policy of every set.
pub struct Input {
    plan_json: String,
    run: serde_json::Value,
    #[cfg(feature = "rego")]
    rego: OnceLock<Result<regorus::Value, String>>,
    plan: OnceLock<Result<Data, String>>,
    further_secrets: Vec<String>,
    secrets: OnceLock<Secrets>,
    sentinel: OnceLock<Result<Vec<NamedImport>, String>>,
}

/// The plan is not valid output of `terraform show -json`.
#[derive(Debug, thiserror::Error)]
pub enum InputError {
    /// The plan is not valid JSON.
    #[error("the plan is not JSON: {0}")]
    NotJson(#[source] serde_json::Error),
    /// The plan is not a JSON object.
    #[error("the plan is not a JSON object; use the output of terraform show -json")]
    NotAnObject,
}

impl Input {
    /// Creates the input from the output of `terraform show -json PLAN` and the run's metadata.
    ///
    /// # Errors
    ///
    /// If the plan is not a JSON object.
    pub fn new(plan_json: String, run: serde_json::Value) -> Result<Self, InputError> {
        serde_json::from_str::<IgnoredAny>(&plan_json).map_err(InputError::NotJson)?;
        if !plan_json.trim_start().starts_with('{') {
            return Err(InputError::NotAnObject);
        }
        Ok(Self {
            plan_json,
            run,
            #[cfg(feature = "rego")]
            rego: OnceLock::new(),
            plan: OnceLock::new(),
            further_secrets: Vec::new(),
            secrets: OnceLock::new(),
            sentinel: OnceLock::new(),
        })
    }

    /// Sets the secrets of the run, of which the plan can have unmarked copies.
    #[must_use]
    pub fn with_secrets(self, further_secrets: Vec<String>) -> Self {
        Self { further_secrets, ..self }
    }

    /// Returns the raw plan JSON.
    pub fn plan_json(&self) -> &str {
        &self.plan_json
    }

    /// Returns the run's metadata.
    pub const fn run(&self) -> &serde_json::Value {
        &self.run
    }

    /// Returns the input as a Rego value, converting it on first use.
    #[cfg(feature = "rego")]
    pub(crate) fn rego(
        &self,
        read: fn(&str, &serde_json::Value) -> Result<regorus::Value, String>,
    ) -> Result<&regorus::Value, &str> {
        let read = || read(&self.plan_json, &self.run);
        self.rego.get_or_init(read).as_ref().map_err(String::as_str)
    }

    /// Returns the plan as Sentinel data, parsing it on first use.
    fn plan(&self) -> Result<&Data, &str> {
        let read = || {
            read_document(self.plan_json.as_bytes())
                .map_err(|e| format!("the plan cannot be read as Sentinel's input: {e}"))
        };
        self.plan.get_or_init(read).as_ref().map_err(String::as_str)
    }

    /// Returns the values to mask in policy output: those that the plan marks as sensitive, and the run's sensitive
    /// variables and other secrets, which the Terraform configuration may not have marked.
    pub(crate) fn secrets(&self) -> &Secrets {
        self.secrets.get_or_init(|| {
            // Policies never see a plan that cannot be parsed.
            let Ok(plan) = self.plan() else { return Secrets::default() };
            let mut texts = ::sentinel::terraform::secrets(plan);
            let variables = self.run.get("variables").and_then(serde_json::Value::as_object);
            for (name, variable) in variables.into_iter().flatten() {
                let value = || plan.get("variables")?.get(name)?.get("value");
                if let (Some(true), Some(value)) = (variable["sensitive"].as_bool(), value()) {
                    Secrets::collect(value, &mut texts);
                }
            }
            Secrets::new(texts.into_iter().chain(self.further_secrets.iter().cloned()))
        })
    }

    /// Returns Sentinel's Terraform imports. Each is computed on first use.
    pub(crate) fn sentinel(&self) -> Result<&[NamedImport], &str> {
        let make = || {
            let run = Some(Data::from(&self.run));
            let plan = self.plan().map_err(str::to_owned)?.clone();
            Ok(::sentinel::terraform::imports(&Documents { plan, schemas: None, run }))
        };
        self.sentinel.get_or_init(make).as_deref().map_err(String::as_str)
    }
}

impl fmt::Debug for Input {
    /// Omits the plan, which may be large and contain secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Input").field("run", &self.run).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn invalid_plan_json_is_rejected() {
        let error = Input::new("{\n  \"a\": nope}".into(), json!({})).unwrap_err();
        assert!(error.to_string().contains("line 2 column"), "{error}");
        assert!(matches!(Input::new("[1]".into(), json!({})), Err(InputError::NotAnObject)));
    }

    #[test]
    fn oversized_number_error_has_location() {
        let input = Input::new("{\n  \"a\": 1e400}".into(), json!({})).unwrap();
        let errors = [
            input.sentinel().err().unwrap(),
            #[cfg(feature = "rego")]
            input.rego(crate::rego::input).unwrap_err(),
        ];
        for error in errors {
            assert!(error.contains("the number at line 2 column 8 is too large"), "{error}");
        }
    }
}

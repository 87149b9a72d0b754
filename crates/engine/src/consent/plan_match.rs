//! Whether consent to one plan can cover another.

use lifecycle::hook::{Hook, HookPoint};
use review::{Fingerprint, Json};
use serde::Deserialize;
use store::{Digest, PlanSummary, Run};

use crate::context::Context;
use crate::run_data::stored_plan;

/// What two plans were made from differs in.
#[derive(Clone, Copy)]
pub(super) enum Differs {
    Nothing,
    Code,
    /// Variables or settings, and perhaps the code too.
    Inputs {
        has_apply_hooks: bool,
        /// The environment can select another account or region. Without resources to refresh, the changes do not show that.
        has_resources: bool,
    },
}

impl Differs {
    /// How this plan differs from one with other inputs.
    pub(super) async fn inputs(
        context: &Context,
        run: &Run,
        plan: &PlanSummary,
    ) -> Result<Self, store::Error> {
        let hooks = context.settings.of_run(run).await?.map(|settings| settings.hooks).unwrap_or_default();
        let is_of_apply = |hook: &Hook| matches!(hook.when, HookPoint::BeforeApply | HookPoint::AfterApply);
        let has_resources = plan.basis.as_ref().is_some_and(|basis| basis.state.has_resources);
        Ok(Self::Inputs { has_apply_hooks: hooks.iter().any(is_of_apply), has_resources })
    }
}

/// A plan of other code or inputs matches only if they cannot do anything that the changes do not show.
pub(super) async fn has_plan(
    context: &Context,
    earlier: &Run,
    plan: Digest,
    differs: Differs,
) -> Result<bool, store::Error> {
    let Some(json) = earlier.plan.as_ref().and_then(|plan| plan.plan_json) else { return Ok(false) };
    let changes = |json| stored_plan::read(&context.store, json, |json| Fingerprint::read(json));
    let compare = async {
        Ok::<_, store::Error>(
            changes(json).await? == changes(plan).await? && acts_like(context, plan, json, differs).await?,
        )
    };
    Ok(store::unless_lost(compare.await)?.unwrap_or(false))
}

/// Whether two plans can differ in nothing but their changes.
pub(super) async fn acts_like(
    context: &Context,
    plan: Digest,
    other: Digest,
    differs: Differs,
) -> Result<bool, store::Error> {
    let code =
        |json| stored_plan::read(&context.store, json, |json| serde_json::from_reader::<_, PlanCode>(json));
    Ok(matches!(differs, Differs::Nothing) || code(plan).await?.acts_like(&code(other).await?, differs))
}

#[derive(Deserialize)]
struct PlanCode {
    #[serde(default)]
    configuration: Json,
}

impl PlanCode {
    fn acts_like(&self, other: &Self, differs: Differs) -> bool {
        let providers = self.configuration.member("provider_config");
        let uses_inputs = match differs {
            Differs::Inputs { has_apply_hooks, has_resources } => {
                has_apply_hooks || has_references(providers) || !has_resources && has_plugin(providers)
            }
            Differs::Nothing | Differs::Code => false,
        };
        !uses_inputs
            && providers == other.configuration.member("provider_config")
            && !has_provisioner(self.configuration.member("root_module"))
            && !has_provisioner(other.configuration.member("root_module"))
    }
}

/// Whether there is a provider besides the built-in one, which has no account.
fn has_plugin(providers: &Json) -> bool {
    let mut all = providers.as_object().into_iter().flat_map(|providers| providers.values());
    all.any(|provider| provider.member("full_name").as_text() != Some("terraform.io/builtin/terraform"))
}

/// Whether any expression refers to something, such as a variable.
fn has_references(json: &Json) -> bool {
    let mut members = json.as_object().into_iter().flat_map(|members| members.values()).chain(json.items());
    !json.member("references").items().is_empty() || members.any(has_references)
}

fn has_provisioner(module: &Json) -> bool {
    let mut calls = module.member("module_calls").as_object().into_iter().flat_map(|calls| calls.values());
    module
        .member("resources")
        .items()
        .iter()
        .any(|resource| !resource.member("provisioners").items().is_empty())
        || calls.any(|call| has_provisioner(call.member("module")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_provider_or_any_provisioner_is_no_match() {
        let code = |region: &str, resource: &str| -> PlanCode {
            let module =
                format!(r#"{{"module_calls": {{"a": {{"module": {{"resources": [{resource}]}}}}}}}}"#);
            let json = format!(
                r#"{{"configuration": {{"provider_config": {{"aws": "{region}"}}, "root_module": {module}}}}}"#
            );
            serde_json::from_str(&json).unwrap()
        };
        let earlier = code("east", "{}");

        let later =
            [code("east", r#"{"name": "b"}"#), code("west", "{}"), code("east", r#"{"provisioners": [{}]}"#)];

        assert_eq!(later.map(|one| one.acts_like(&earlier, Differs::Code)), [true, false, false]);
    }

    #[test]
    fn other_inputs_are_no_match_if_a_provider_or_a_hook_can_use_them() {
        let matches = |region: &str, has_apply_hooks| {
            let json = format!(
                r#"{{"configuration": {{"provider_config": {{"aws": {{"expressions": {region}}}}}}}}}"#
            );
            let code: PlanCode = serde_json::from_str(&json).unwrap();
            code.acts_like(&code, Differs::Inputs { has_apply_hooks, has_resources: true })
        };
        let fixed = r#"{"region": {"constant_value": "east"}}"#;

        assert!(matches(fixed, false));
        assert!(!matches(fixed, true));
        assert!(!matches(r#"{"assume_role": [{"role_arn": {"references": ["var.role"]}}]}"#, false));
    }

    #[test]
    fn other_inputs_are_no_match_if_no_resource_proves_the_account() {
        let matches = |provider: &str| {
            let json = format!(
                r#"{{"configuration": {{"provider_config": {{"a": {{"full_name": "{provider}"}}}}}}}}"#
            );
            let code: PlanCode = serde_json::from_str(&json).unwrap();
            code.acts_like(&code, Differs::Inputs { has_apply_hooks: false, has_resources: false })
        };

        assert!(matches("terraform.io/builtin/terraform"));
        assert!(!matches("registry.terraform.io/hashicorp/aws"));
    }
}

//! The single declaration of each workspace option (docs/internals/extending.md, "Add a workspace setting").

/// Passes the table of workspace options to the macro `$consumer`, after any further arguments.
///
/// A row has a one-line description, the option's name, its [kind](crate::option_kinds), an example in HCL and its default
/// in Markdown. The stored field, the config file attribute, its diff, its reference entry and the API attribute all derive
/// from it.
#[macro_export]
macro_rules! workspace_options {
    ($consumer:ident $($argument:tt)*) => {
        $consumer! {
            $($argument)*
            /// Variable files, relative to the working directory. Later files take precedence.
            var_files: Files { example: "[\"env/prod.tfvars\"]", default: "`[]`" }
            /// Backend configuration files, relative to the working directory. Later files take precedence.
            backend_config_files: Files { example: "[\"env/prod.s3.tfbackend\"]", default: "`[]`" }
            /// The Terraform CLI workspace, which is the value of `terraform.workspace`.
            terraform_workspace: WorkspaceName {
                example: "\"prod\"",
                default: "[derived](../guides/backends.md#terraform-cli-workspaces)"
            }
            /// `-parallelism` for plan and apply, from 1 to 256.
            parallelism: Parallelism { example: "10", default: "the engine's" }
            /// `-lock-timeout` for plan and apply, such as `30s`.
            lock_timeout: Timeout { example: "\"30s\"", default: "the engine's" }
            /// Whether nothing is auto-applied until one plan was empty or confirmed.
            confirm_first_plan: Choice { example: "true", default: "only pushes, triggers and schedules wait, unless their plan matches a merged pull request's" }
            /// Address patterns of the resources that a push, trigger or schedule may delete or replace without a review.
            auto_apply_deletes: Addresses { example: "[\"aws_ecs_task_definition.*\"]", default: "[none](../guides/auto-apply.md)" }
        }
    };
}

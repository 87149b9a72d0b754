//! Discovery of Terragrunt units.

use crate::support::{Checkout, PARTIAL, RESOURCE};

const INCLUDE: &str = "include { path = find_in_parent_folders() }\n";

fn live(further: &[(&str, &str)]) -> Checkout {
    let vpc = format!("{INCLUDE}terraform {{ source = \"../../aws//vpc\" }}");
    let app = format!("{INCLUDE}dependency \"vpc\" {{ config_path = \"../vpc\" }}\niam_role = \"r\"");
    let files = [
        ("terragrunt.hcl", "remote_state {\n backend = \"s3\"\n config = {}\n}"),
        ("aws/vpc/main.tf", PARTIAL),
        ("prod/vpc/terragrunt.hcl", &vpc),
        ("prod/app/terragrunt.hcl", &app),
        ("prod/app/main.tf", RESOURCE),
    ];
    Checkout::new(&[&files, further].concat())
}

#[test]
fn only_units_become_workspaces() {
    live(&[]).propose("").sets("prod", r#"discover = ["prod/**"] engine = "tofu""#);
    let found = live(&[]).propose_with("", discovery::Source::Git);
    assert_eq!(found.names(), ["prod-app", "prod-vpc"]);
    found.sets("", r#"terragrunt = true engine = "tofu""#);
    found.sets("", "run_on_changed_outputs = true");
    found.omits("depends_on");
    found.warns("prod/app", "OpenTofu is assumed");
    found.omits("iam_role");
    found.leaves_out("aws/vpc");
    found.leaves_out("terragrunt.hcl");
}

#[test]
fn subdirectory_resolves_parent_includes() {
    let found = live(&[]).propose("prod");
    found.sets("app", r#"working_directory = "prod/app""#);
    found.omits("external backend");
}

#[test]
fn lock_files_and_pins_select_engine() {
    live(&[(".terraform-version", "1.9.0")]).propose("").omits("tofu");
    let lock = "provider \"registry.terraform.io/hashicorp/aws\" {}";
    live(&[("prod/vpc/.terraform.lock.hcl", lock)]).propose("").omits("tofu");
}

#[test]
fn atlantis_workflows_run_units() {
    let yaml = r#"
projects:
- { name: app, dir: prod/app, workspace: prod_app, workflow: tg, autoplan: { when_modified: [../../*.hcl] } }
workflows:
  tg:
    plan:
      steps:
      - env: { name: TG_TF_PATH, command: 'echo "terraform${ATLANTIS_TERRAFORM_VERSION}"' }
      - run: { command: terragrunt plan -input=false -out=$PLANFILE, output: strip_refreshing }
      - run: terragrunt show -json $PLANFILE > $SHOWFILE
    apply:
      steps: [run: terragrunt apply $PLANFILE]
"#;
    let found = live(&[("atlantis.yaml", yaml)]).propose("");
    found.warns("prod/app", "`default` is assumed");
    for text in ["terraform_workspace", "paths =", "tofu", "workflow step", "hook"] {
        found.omits(text);
    }
}

#[test]
fn computed_source_is_not_root_module() {
    let unit = "terraform {\n source = get_env(\"CI\") == \"\" ? \"../../lib//db\" : \"../../v2\"\n}";
    live(&[("prod/db/terragrunt.hcl", unit), ("lib/db/main.tf", RESOURCE)]).propose("").leaves_out("lib/db");
}

#[test]
fn whatever_will_fail_is_listed() {
    let found = live(&[
        ("prod/old/terragrunt.hcl", &format!("{INCLUDE}skip = true")),
        ("prod/mac/terragrunt.hcl", &format!("# db\r{}", INCLUDE.replace('\n', "\r"))),
    ])
    .propose("");
    found.lists("prod/old", "rejects `skip`");
    assert!(format!("{:?}", found.proposal.notes).contains("line endings"), "{:#?}", found.proposal.notes);
}

#[test]
fn inputs_of_state_keys_are_named() {
    let unit = |key: &str| format!("remote_state {{\n backend = \"s3\"\n config = {{ key = {key} }}\n}}");
    let found = live(&[
        ("prod/a/terragrunt.hcl", &unit("get_env(\"STAGE\", \"dev\")")),
        ("prod/b/terragrunt.hcl", &unit("run_cmd(\"git\", \"rev-parse\", \"--show-toplevel\")")),
    ])
    .propose("");
    found.warns("prod/a", "STAGE");
    found.warns("prod/b", "the name of the clone");
}

#[test]
fn parent_without_children_is_no_unit() {
    let parent = "remote_state {\n backend = \"s3\"\n config = { key = path_relative_to_include() }\n}";
    let found = live(&[("old/terragrunt.hcl", parent)]).propose("");
    assert_eq!(found.names(), ["prod-app", "prod-vpc"]);
    found.leaves_out("old/terragrunt.hcl");
}

#[test]
fn refused_extra_arguments_are_listed() {
    let with = |commands: &str, setting: &str| {
        let block =
            format!("terraform {{\n extra_arguments \"a\" {{\n commands = {commands}\n {setting}\n }}\n}}");
        live(&[("prod/app/terragrunt.hcl", &format!("{INCLUDE}{block}"))]).propose("")
    };
    let usual = "get_terraform_commands_that_need_vars()";
    for (commands, setting, expected) in [
        (usual, r#"env_vars = { TF_WORKSPACE = get_env("STAGE", "") }"#, "`terraform_workspace`"),
        (r#"["init"]"#, r#"env_vars = { TF_DATA_DIR = "x" }"#, "TF_DATA_DIR"),
        (usual, r#"env_vars = { TF_CLI_ARGS_plan = "x" }"#, "use `arguments`"),
        (usual, r#"arguments = ["-refresh=false"]"#, "-refresh for `plan`"),
        (usual, r#"arguments = ["-target", get_env("A", "")]"#, "-target for `plan`"),
        (r#"["apply"]"#, r#"arguments = ["-var=a=b"]"#, "`apply` alone"),
    ] {
        with(commands, setting).lists("prod/app", expected);
    }
    for (commands, setting) in [
        (r#"["console"]"#, r#"env_vars = { TF_WORKSPACE = "prod" }"#),
        (usual, r#"env_vars = { TF_VAR_a = "b", TF_INPUT = "0" }"#),
        (usual, r#"arguments = ["-var", "a=b", "-lock-timeout", "5m", "-parallelism=${run_cmd("nproc")}"]"#),
        (r#"["init"]"#, r#"arguments = ["-backend-config=a=b", "-upgrade"]"#),
    ] {
        with(commands, setting).omits("runs refuse");
    }
}

//! The Terraform CLI as a client of the daemon, through a `cloud` block or `backend "remote"`.
//!
//! Each test lists the commands that it covers. A test (tests/docs.rs) checks the table in
//! docs/reference/terraform-commands.md against these lists.

mod approvals;
mod prompts;
mod runs;
mod states;
mod workspaces;

use crate::support::{Block, TerraformClient};

/// Generates one test per block type, and lists the commands covered: `[Cloud Remote] test: "terraform plan", …;`.
macro_rules! shows {
    ($([$($block:ident)+] $test:ident: $($command:literal),+;)+) => {
        $(mod $test {
            $(
                #[tokio::test]
                #[expect(non_snake_case, reason = "the name of the block, as the table has it")]
                async fn $block() {
                    super::$test(super::Block::$block).await;
                }
            )+
        })+
    };
}
use shows;

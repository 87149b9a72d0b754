//! How long it takes to load workspaces that `for_each` generates, compared with the same ones written out.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::ensure;
use config::{Config, Diagnostics, SystemHost};

use crate::measure::{Rows, directory, median, milliseconds};

const ROUNDS: usize = 5;

const HEAD: &str = "organization = \"acme\"\nteam \"platform\" { members = [] }\n";

/// Typical settings. `KEY` stands for the workspace's key.
const SETTINGS: &str = r#"
  source "git" {
    url  = "https://git.example.com/infra.git"
    ref  = "main"
    path = "network/KEY"
  }
  auto_apply          = true
  variables           = { region = "eu-west-1", name = "KEY" }
  sensitive_variables = { password = "secret-KEY" }
  environment         = { AWS_PROFILE = "prod" }
  access              = { platform = "write" }
"#;

fn written(thousands: usize) -> String {
    let keys = (0..thousands).flat_map(|outer| (0..1_000).map(move |inner| format!("{outer}-{inner}")));
    let blocks =
        keys.map(|key| format!("workspace \"network-{key}\" {{{}}}\n", SETTINGS.replace("KEY", &key)));
    format!("{HEAD}{}", blocks.collect::<String>())
}

fn generated(thousands: usize) -> String {
    let [outer, inner] = [thousands, 1_000].map(|count| (0..count).collect::<Vec<_>>());
    format!(
        "{HEAD}locals {{ inner = {inner:?} }}\nworkspace \"network\" {{\n  \
         for_each = toset(flatten([for a in {outer:?} : [for b in local.inner : \"${{a}}-${{b}}\"]])){}}}\n",
        SETTINGS.replace("KEY", "${each.key}")
    )
}

fn load(file: &Path, text: &str) -> anyhow::Result<(Duration, Result<Config, Diagnostics>)> {
    std::fs::write(file, text)?;
    let started = Instant::now();
    let loaded = Config::load(file, &SystemHost);
    Ok((started.elapsed(), loaded.map(|loaded| loaded.config)))
}

pub(crate) fn measure(rows: &mut Rows) -> anyhow::Result<()> {
    let dir = directory()?;
    let file = dir.path().join("signalbox.hcl");
    let texts = [written(10), generated(10), generated(100), generated(101)];
    ensure!(load(&file, &texts[0])?.1? == load(&file, &texts[1])?.1?, "the two forms differ");
    let mut times = [const { Vec::new() }; 4];
    for _ in 0..ROUNDS {
        for ((text, times), expected) in
            texts.iter().zip(&mut times).zip([Some(10_000), Some(10_000), Some(100_000), None])
        {
            let (time, config) = load(&file, text)?;
            let count = config.ok().map(|config| config.workspaces.len());
            ensure!(count == expected, "loaded {count:?} workspaces instead of {expected:?}");
            times.push(time);
        }
    }
    let [written, generated, max, refused] = times.map(median);
    let build = if cfg!(debug_assertions) { "debug" } else { "release" };
    rows.extend([
        (
            format!("loading 10,000 written workspaces ({build} build, median of {ROUNDS})"),
            milliseconds(written),
        ),
        ("  10,000 generated".into(), milliseconds(generated)),
        ("  ratio".into(), format!("{:.2}", generated.div_duration_f64(written))),
        ("  100,000 generated".into(), milliseconds(max)),
        (
            "  ratio to 10,000 generated (linear is 10)".into(),
            format!("{:.1}", max.div_duration_f64(generated)),
        ),
        ("  refusing 101,000".into(), milliseconds(refused)),
    ]);
    Ok(())
}

//! `signalbox login-config`: the Terraform CLI configuration for a daemon.

use cli_config::login::{aliases, cli_config, host, services_at};
use client::Client;
use hcl_reader::quoted;
use serde_json::json;
use url::Url;

use super::args::Global;
use super::context::daemon;
use super::failure::Failure;
use super::output::Output;

/// Prints the configuration in `.terraformrc` format.
pub(crate) async fn run(global: &Global, output: Output) -> Result<(), Failure> {
    let (address, token) = daemon(global)?;
    let client = Client::new(&address, &token)?;
    let organization = client.organization().await?;
    let url = Url::parse(&address)
        .map_err(|error| Failure::usage(format!("{address}: {error}"), "name it as https://HOST"))?;
    let host = host(&url);
    let configured = client.hostname_aliases().await?;
    let aliases = aliases(&url, &configured);
    if output.json {
        let document = json!({
            "host": host,
            "aliases": aliases,
            "organization": organization,
            "services": services_at(&url),
            "token": token,
        });
        return output.document(&document, false);
    }
    output.print(&cli_config(&url, &aliases, &token))?;
    if !configured.is_empty() {
        output.note(&format!(
            "\nThis redirects {} to Signalbox. Remove older tokens for these hosts from\n\
             ~/.terraform.d/credentials.tfrc.json and TF_TOKEN_* variables, which take precedence.",
            text::escaped(&configured.join(", ")),
        ));
    }
    output.note(&format!(
        "\nterraform reads that from ~/.terraformrc. A configuration names the daemon and a workspace like this:\n\n\
         terraform {{\n  cloud {{\n    hostname     = {}\n    organization = {}\n    workspaces {{\n      name = \"…\"\n    }}\n  }}\n}}\n\n\
         If a configuration has its own backend, such as s3, keep that instead, and start its runs with `signalbox run start`.",
        quoted(&host),
        quoted(organization),
    ));
    Ok(())
}

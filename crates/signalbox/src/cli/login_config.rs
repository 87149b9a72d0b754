//! `signalbox login-config`: what the `terraform` command needs to know of a daemon.

use cli_config::login::{SERVICES, cli_config, host, services_at};
use client::Client;
use hcl_reader::quoted;
use serde_json::json;
use url::Url;

use super::args::Global;
use super::context::daemon;
use super::failure::Failure;
use super::output::Output;

/// Prints it as a CLI configuration file has it.
pub(crate) async fn run(global: &Global, output: Output) -> Result<(), Failure> {
    let (address, token) = daemon(global)?;
    let client = Client::new(&address, &token)?;
    let organization = client.organization().await?;
    let url = Url::parse(&address)
        .map_err(|error| Failure::usage(format!("{address}: {error}"), "name it as https://HOST"))?;
    let host = host(&url);
    if output.json {
        let services = services_at(&url).map(|api| {
            SERVICES
                .map(|service| (service, api.clone()))
                .into_iter()
                .collect::<std::collections::BTreeMap<_, _>>()
        });
        return output.document(
            &json!({ "host": host, "organization": organization, "services": services, "token": token }),
            false,
        );
    }
    output.print(&cli_config(&url, &token))?;
    output.note(&format!(
        "\nterraform reads that from ~/.terraformrc. A configuration names the daemon and a workspace like this:\n\n\
         terraform {{\n  cloud {{\n    hostname     = {}\n    organization = {}\n    workspaces {{\n      name = \"…\"\n    }}\n  }}\n}}",
        quoted(&host),
        quoted(organization),
    ));
    Ok(())
}

//! Workload identity tokens, which authenticate runs to cloud providers and Vault.

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64_URL;
use lifecycle::Stage;
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents};
use serde_json::Value;

use crate::support::{Setup, World, auto_apply, http, terraform};

async fn read(url: &str) -> Value {
    let answer = http().build().unwrap().get(url).send().await.unwrap();
    serde_json::from_str(&answer.text().await.unwrap()).unwrap()
}

/// Verifies `token` through the daemon's OIDC discovery endpoint, and returns its claims.
async fn claims(world: &World, token: &str) -> Value {
    let provider = read(&format!("{}/.well-known/openid-configuration", world.daemon().address)).await;
    assert_eq!(provider["issuer"], *world.daemon().address);
    let keys = read(provider["jwks_uri"].as_str().unwrap()).await;
    let decoded = |text: &str| BASE64_URL.decode(text).unwrap();
    let (signed, signature) = token.rsplit_once('.').unwrap();
    let (header, claims) = signed.split_once('.').unwrap();
    let header: Value = serde_json::from_slice(&decoded(header)).unwrap();
    let key = keys["keys"].as_array().unwrap().iter().find(|key| key["kid"] == header["kid"]).unwrap();
    let number = |name: &str| decoded(key[name].as_str().unwrap());
    let key = RsaPublicKeyComponents { n: number("n"), e: number("e") };
    key.verify(&RSA_PKCS1_2048_8192_SHA256, signed.as_bytes(), &decoded(signature)).unwrap();
    serde_json::from_slice(&decoded(claims)).unwrap()
}

#[tokio::test]
async fn identity_token_is_verifiable_and_masked() {
    let mut world = Setup::new()
        .workspace_with("net", terraform::SIMPLE, |workspace| {
            workspace.with(
                "environment = {\n  TFC_WORKLOAD_IDENTITY_AUDIENCE = \"vault\"\n  TFC_AWS_PROVIDER_AUTH = \"true\"\n  \
                 TFC_AWS_RUN_ROLE_ARN = \"arn:aws:iam::1:role/net\"\n}",
            )
        })
        .start();
    let tell = |name: &str| {
        let file = world.path().join("shared").join(name);
        let file = file.display();
        format!(
            "resource \"terraform_data\" \"{name}\" {{\n  provisioner \"local-exec\" {{\n    command = \"echo said $TFC_WORKLOAD_IDENTITY_TOKEN; \
             printf '%s %s %s' $TFC_WORKLOAD_IDENTITY_TOKEN $AWS_ROLE_ARN $(cat $AWS_WEB_IDENTITY_TOKEN_FILE) > {file}\"\n  }}\n}}\n"
        )
    };
    std::fs::write(world.source("net").join("main.tf"), tell("first")).unwrap();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    let told = std::fs::read_to_string(world.path().join("shared/first")).unwrap();
    let [token, role, for_aws] = *told.split(' ').collect::<Vec<_>>() else { panic!("{told}") };
    assert_eq!(role, "arn:aws:iam::1:role/net");
    let said = claims(&world, token).await;
    assert_eq!(said["aud"], "vault");
    assert_eq!(said["terraform_run_id"], *run.id);
    let subject = said["sub"].as_str().unwrap();
    assert!(subject.ends_with(":workspace:net:run_phase:apply"), "{subject}");
    assert_eq!(claims(&world, for_aws).await["aud"], "aws.workload.identity");
    let log = world.log(&run, Stage::Apply).await;
    assert!(log.contains("said ***") && !log.contains(token), "{log}");
    world.assert_no_leaked_processes();

    // The signing key survives a restart.
    world.kill_daemon();
    world.start_daemon();
    assert_eq!(claims(&world, token).await, said);
}

//! The `kubernetes` block of an agent pool.

use std::path::Path;
use std::time::Duration;

use hcl_reader::Block;
use url::Url;

use super::pass_env::pass_env;
use crate::context::{Context, Issue, Span};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::identities::KubernetesConfig;
use crate::schema::KUBERNETES;
use crate::sensitive::Sensitive;
use crate::text::{FromText, LocalPath, ValueError};

/// Where Kubernetes mounts the credentials of a pod.
const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const MAX_TEMPLATE_BYTES: usize = 256 << 10;

pub(super) fn kubernetes(
    block: &Block<'_>,
    span: &Span,
    context: &mut Context<'_>,
) -> Option<KubernetesConfig> {
    let fields = Fields::read(&block.body, "`kubernetes`".into(), span, &KUBERNETES, context);
    let namespace = fields.required("namespace", context).map(|Namespace(name)| name);
    let pod_template = pod_template(&fields, context);
    let address = fields.required("address", context).map(|Address(url)| url);
    let max_jobs = fields.integer("max_jobs", 1..=1000, context).and_then(|limit| limit.try_into().ok());
    let start_time_limit = fields.optional("start_time_limit", context);
    let kubeconfig = fields.optional("kubeconfig", context).map(|LocalPath(path)| path);
    // Credentials that can create Jobs can read every pod's token, so hide them from local runs.
    context.secret(span);
    context.record_file_read(span, kubeconfig.clone().unwrap_or_else(|| SERVICE_ACCOUNT.into()));
    Some(KubernetesConfig {
        pass_env: pass_env(&fields, context),
        namespace: namespace?,
        pod_template: Sensitive::new(pod_template?),
        address: address?,
        max_jobs: max_jobs.unwrap_or(10),
        start_time_limit: start_time_limit.unwrap_or(Duration::from_secs(15 * 60)),
        kubeconfig,
    })
}

fn pod_template(fields: &Fields<'_>, context: &mut Context<'_>) -> Option<String> {
    let LocalPath(path) = fields.required("pod_template", context)?;
    let span = &fields.node("pod_template")?.span;
    context.secret(span);
    context.record_file_read(span, path.clone());
    let problem = match context.host.read_file(&path) {
        Ok(bytes) if bytes.len() > MAX_TEMPLATE_BYTES => "larger than 256 KiB".to_owned(),
        Ok(bytes) => match files::text::decode(&bytes) {
            Ok(text) => return Some(text.to_owned()),
            Err(_) => "not UTF-8".to_owned(),
        },
        Err(error) => error.to_string(),
    };
    let issue = Issue::error(Code::UnreadableFile, span, format!("cannot read `pod_template`: {problem}"));
    context.report(issue.help("write the path of a YAML file that the daemon can read"));
    None
}

struct Namespace(String);

impl FromText for Namespace {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        if (1..=63).contains(&text.len()) && text.bytes().all(is_allowed) && text.trim_matches('-') == text {
            return Ok(Self(text.to_owned()));
        }
        Err(ValueError::new(
            "not a Kubernetes namespace",
            "use up to 63 lowercase letters, digits and inner hyphens",
        ))
    }
}

struct Address(String);

impl FromText for Address {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        const HELP: &str =
            "write the URL at which pods reach the daemon, such as \"https://signalbox.example.com\"";
        let url = Url::parse(text).ok().filter(|url| ["http", "https"].contains(&url.scheme()));
        let url = url.ok_or_else(|| ValueError::new("not an HTTP or HTTPS URL", HELP))?;
        if !url.username().is_empty() || url.password().or(url.query()).or(url.fragment()).is_some() {
            return Err(ValueError::new("it has credentials, a query or a fragment", HELP));
        }
        Ok(Self(url.as_str().trim_end_matches('/').to_owned()))
    }
}

//! Services that the host application provides to policies: a clock, optional HTTP and custom imports.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use crate::data::Data;

/// An error from the host application; strings convert with `.into()`. Its message is included in the
/// [`Error`](crate::Error) that ends the policy.
pub type HostError = Box<dyn std::error::Error + Send + Sync>;

/// Provides the clock and network. The evaluator performs no I/O itself.
pub trait Host: Send + Sync {
    /// Returns the current time in nanoseconds since the Unix epoch. Called at most once per evaluation.
    fn now(&self) -> i128;

    /// Sends a request for the `http` import. The default rejects all requests: policies are untrusted, so the
    /// application must allow each host.
    ///
    /// Implementations follow up to ten redirects, and apply the request's retries and timeout.
    fn http(&self, request: &HttpRequest) -> Result<HttpResponse, HostError> {
        Err(format!("requests to {} are not allowed: http is off for this policy set", request.url).into())
    }
}

/// A request sent by the `http` import.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpRequest {
    /// `GET` or `POST`.
    pub method: String,
    /// The URL.
    pub url: String,
    /// Headers by name.
    pub headers: BTreeMap<String, String>,
    /// The body, if one is set.
    pub body: Option<String>,
    /// The timeout per attempt in seconds, at most 30.
    pub timeout: u64,
    /// The number of retries after a timeout or a 5xx status other than 501, at most 10.
    pub retries: u64,
    /// Whether the certificate is verified.
    pub verify_certificate: bool,
    /// `proxy_address` of the import's configuration.
    pub proxy: Option<String>,
}

/// The response to an [`HttpRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct HttpResponse {
    /// The final status code, after redirects.
    pub status: u16,
    /// Headers by name, in any case. Repeated values are joined with `, `.
    pub headers: BTreeMap<String, String>,
    /// The body.
    pub body: Vec<u8>,
}

/// A custom import, with data and functions supplied by the application.
pub trait Import: Send + Sync {
    /// Returns the import's fields as a map. Called repeatedly, so implementations should cache it.
    fn data(&self) -> &Data;

    /// Whether the import has this function. Called when a policy accesses a member that is not in the data.
    fn has_function(&self, name: &str) -> bool {
        let _ = name;
        false
    }

    /// Calls a function of the import. An error aborts the policy.
    fn call(&self, function: &str, args: &[Data]) -> Result<Data, HostError> {
        let _ = args;
        Err(format!("there is no function `{function}`").into())
    }
}

/// An import that is data only.
impl Import for Data {
    fn data(&self) -> &Data {
        self
    }
}

/// A test host with a fixed clock and no network access.
#[derive(Debug, Clone, Copy)]
pub struct FixedHost {
    /// Nanoseconds since 1970.
    pub now: i128,
}

impl Host for FixedHost {
    fn now(&self) -> i128 {
        self.now
    }
}

/// A host with the system clock and no network access.
#[derive(Debug, Clone, Copy, Default)]
pub struct SystemHost;

impl Host for SystemHost {
    fn now(&self) -> i128 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH);
        since.map_or(0, |since| i128::try_from(since.as_nanos()).unwrap_or(i128::MAX))
    }
}

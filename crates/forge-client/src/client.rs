//! Authenticated requests about one repository.

use std::sync::Mutex;
use std::time::Duration;

use reqwest::header::HeaderValue;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::Instant;
use vcs_types::{Connection, Credentials, Secret};
use webhooks::EgressPolicy;

use crate::error::Error;
use crate::quota::{Quota, lock};
use crate::tokens::{Installation, Purpose};
use crate::transport::{Request, Response, Transport};

const MAX_PAGES: usize = 100;
/// How long a redirect is remembered. Another repository can take the old name, and git then fetches that one.
const REDIRECT_TTL: Duration = Duration::from_mins(10);

/// How an API divides its lists into pages.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Paging {
    /// The query parameter that sets the size.
    pub(crate) parameter: &'static str,
    /// The largest size that the forge allows.
    pub(crate) size: usize,
}

/// Sends the requests about one repository.
#[derive(Debug)]
pub(crate) struct Client {
    paging: Paging,
    /// The repository's API path under its configured name.
    root: String,
    /// The last redirect target of `root`, and when it was seen.
    moved: Mutex<Option<(String, Instant)>>,
    pub(crate) login: Login,
    transport: Transport,
    /// The hosts of this forge and of its public service.
    hosts: Vec<String>,
}

#[derive(Debug)]
pub(crate) enum Login {
    Token(Secret),
    App(Box<Installation>),
}

/// One page of a list.
#[derive(Debug, Clone)]
pub(crate) struct Page<T> {
    pub(crate) items: Vec<T>,
    etag: Option<HeaderValue>,
    /// How many items the forge sent.
    length: usize,
    has_next: bool,
    /// Whether the reader needs no later page.
    is_enough: bool,
}

impl<T> Page<T> {
    /// A whole list that cannot be revalidated.
    pub(crate) const fn only(items: Vec<T>) -> Self {
        Self { length: items.len(), items, etag: None, has_next: false, is_enough: false }
    }
}

impl Client {
    pub(crate) fn new(
        connection: &Connection,
        identifier: &str,
        reach: Option<EgressPolicy>,
        root: String,
        paging: Paging,
    ) -> Self {
        let transport =
            Transport::new(&connection.site.api_url, reach, Quota::of_repository(connection, identifier));
        let login = match &connection.credentials {
            Credentials::Token(token) => Login::Token(token.clone()),
            Credentials::App(app) => {
                let transport = transport.with_quota(Quota::of_app(connection));
                Login::App(Box::new(Installation::new(app.clone(), identifier, transport)))
            }
        };
        let hosted =
            connection.site.kind.profile().hosted.and_then(|hosted| hosted.url.strip_prefix("https://"));
        let hosts = connection.site.url.host_str().into_iter().chain(hosted).map(str::to_owned).collect();
        Self { paging, root, moved: Mutex::default(), login, transport, hosts }
    }

    pub(crate) fn write_delay(&self, allowance: usize) -> Duration {
        self.transport.quota.write_delay(allowance)
    }

    pub(crate) fn forge_time(&self) -> Option<jiff::Timestamp> {
        self.transport.clock.latest()
    }

    /// Whether the forge commits with this address what users do in its web interface.
    pub(crate) fn is_own_address(&self, address: &str) -> bool {
        let domain = address.strip_prefix("noreply@").or_else(|| address.strip_prefix("no-reply@"));
        let is_within = |host: &str, domain| {
            host.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
        };
        domain.is_some_and(|domain| self.hosts.iter().any(|host| is_within(host, domain)))
    }

    pub(crate) async fn token(&self, purpose: Purpose) -> Result<Secret, Error> {
        match &self.login {
            Login::Token(token) => Ok(token.clone()),
            Login::App(installation) => installation.token(purpose).await,
        }
    }

    /// Reads a document below the repository's path.
    pub(crate) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Error> {
        self.send(Request::Get, path).await?.json()
    }

    /// Reads a document below the API's root.
    pub(crate) async fn get_from_site<T: DeserializeOwned>(&self, path: &str) -> Result<T, Error> {
        self.send_to(Request::Get, path).await?.json()
    }

    /// Sends a GraphQL query with at most one variable, `$id`, and returns its complete `data`.
    pub(crate) async fn query(&self, query: &str, id: Option<&str>) -> Result<Value, Error> {
        let body = json!({ "query": query, "variables": id.map_or(json!({}), |id| json!({ "id": id })) });
        // Relative to the REST API's root, which is the host's own on github.com.
        let response = self.send_to(Request::Query(&body), "../graphql").await?;
        self.transport.data_of(&response, &self.token(Purpose::Api).await?)
    }

    /// Sends a request to a path below the repository's own.
    pub(crate) async fn send(&self, request: Request<'_>, path: &str) -> Result<Response, Error> {
        match self.send_below_root(request, path).await {
            // GitLab redirects only the reads of a renamed project.
            Err(error) if error.has_status(405) => {
                match self.send_below_root(Request::Get, "").await?.moved_to {
                    Some(_) => self.send_below_root(request, path).await,
                    None => Err(error),
                }
            }
            response => response,
        }
    }

    async fn send_below_root(&self, request: Request<'_>, path: &str) -> Result<Response, Error> {
        let moved = lock(&self.moved).clone().filter(|(_, at)| at.elapsed() < REDIRECT_TTL);
        let root = moved.as_ref().map_or(&self.root, |(root, _)| root);
        let response = self.send_to(request, &format!("{root}{path}")).await?;
        if let Some(root) = response.moved_to.as_ref().and_then(|to| to.strip_suffix(path.split('?').next()?))
        {
            *lock(&self.moved) = Some((root.to_owned(), Instant::now()));
        }
        Ok(response)
    }

    /// Sends a request to a path below the API's root.
    pub(crate) async fn send_to(&self, request: Request<'_>, path: &str) -> Result<Response, Error> {
        match (self.transport.send(request, path, &self.token(Purpose::Api).await?).await, &self.login) {
            (Err(error), Login::App(installation)) if error.has_status(401) => {
                installation.suspect(Purpose::Api).await;
                self.transport.send(request, path, &self.token(Purpose::Api).await?).await
            }
            (response, _) => response,
        }
    }

    /// Reads every page of a list. `path` ends with `?` or `&`.
    pub(crate) async fn list<T: DeserializeOwned + Clone>(&self, path: &str) -> Result<Vec<T>, Error> {
        Ok(self.pages(path, &[], Some).await?.into_iter().flat_map(|page| page.items).collect())
    }

    /// Reads every page, with conditional requests for the `known` ones. GitHub charges no quota for unchanged pages.
    pub(crate) async fn pages<D: DeserializeOwned, T: Clone>(
        &self,
        path: &str,
        known: &[Page<T>],
        read: fn(D) -> Option<T>,
    ) -> Result<Vec<Page<T>>, Error> {
        self.pages_until(path, known, read, |_| false).await
    }

    /// Like [`Self::pages`], but stops at the page whose last item `is_enough`.
    pub(crate) async fn pages_until<D: DeserializeOwned, T: Clone>(
        &self,
        path: &str,
        known: &[Page<T>],
        read: fn(D) -> Option<T>,
        is_enough: impl Fn(&D) -> bool,
    ) -> Result<Vec<Page<T>>, Error> {
        let Paging { parameter, size } = self.paging;
        let (mut pages, mut seen) = (Vec::new(), 0);
        for index in 0..MAX_PAGES {
            let known = known.get(index);
            let request = known.and_then(|page| page.etag.as_ref()).map_or(Request::Get, Request::Revalidate);
            let response =
                self.send(request, &format!("{path}{parameter}={size}&page={}", index + 1)).await?;
            let page = match known.filter(|_| response.is_unmodified()) {
                Some(known) => known.clone(),
                None => {
                    let (documents, etag) = (response.json::<Vec<D>>()?, response.etag());
                    // A full page can gain a successor without changing its ETag.
                    let has_next = response.has_next_page() || (etag.is_some() && documents.len() == size);
                    let (length, is_enough) = (documents.len(), documents.last().is_some_and(&is_enough));
                    Page {
                        items: documents.into_iter().filter_map(read).collect(),
                        length,
                        etag,
                        has_next,
                        is_enough,
                    }
                }
            };
            seen += page.length;
            // Some of Gitea's lists have no `Link` header.
            let lacks_items = page.length > 0 && response.total_count().is_some_and(|total| seen < total);
            let has_next = !page.is_enough && (page.has_next || response.has_next_page() || lacks_items);
            pages.push(page);
            if !has_next {
                return Ok(pages);
            }
        }
        Err(Error::Unexpected(format!("a list with more than {MAX_PAGES} pages")))
    }
}

/// Percent-encodes a branch name, which has no spaces, for a path or a query.
pub(crate) fn encoded(branch: &str) -> String {
    url::form_urlencoded::byte_serialize(branch.as_bytes()).collect()
}

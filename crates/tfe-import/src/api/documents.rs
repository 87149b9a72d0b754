//! Reads, lists and writes JSON:API documents.

use std::collections::HashSet;

use reqwest::{Method, Response};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::transport::{Api, AttemptError, RESPONSE_TIMEOUT, next_chunk};
use crate::document::{Resource, elements};
use crate::error::{Error, Result};

const MEDIA_TYPE: &str = "application/vnd.api+json";
const MAX_DOCUMENT_BYTES: usize = 64 << 20;

impl Api {
    pub(crate) async fn call(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Value> {
        let url = self.url(path)?;
        let action = format!("{method} {}", url.path());
        let attempt = async || {
            let response = match body {
                None => self.follow(&url, MEDIA_TYPE).await?,
                Some(body) => {
                    let request = self.request(method.clone(), &url).header("content-type", MEDIA_TYPE);
                    self.send(request.body(body.to_string()), RESPONSE_TIMEOUT).await?
                }
            };
            self.read(response, &action).await
        };
        self.retry(&action, attempt).await
    }

    pub(super) async fn read(&self, mut response: Response, action: &str) -> Result<Value, AttemptError> {
        let mut bytes = Vec::new();
        while let Some(chunk) = next_chunk(&mut response).await? {
            bytes.extend_from_slice(&chunk);
            if bytes.len() > MAX_DOCUMENT_BYTES {
                return Err(Error::Check(format!("the response to {action} exceeds 64 MiB")).into());
            }
        }
        let document: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        match response.status().as_u16() {
            200..300 => Ok(document),
            401 => Err(Error::Unauthorized(self.name().into()).into()),
            status => {
                let mut message = format!("{} refused {action} with {status}", self.name());
                for error in elements(&document["errors"]).iter().take(3) {
                    let reason = error["detail"].as_str().or(error["title"].as_str()).or(error.as_str());
                    let reason = reason.unwrap_or_default().replace(&self.token, "(token)");
                    message += &format!(": {reason:.500}");
                }
                Err(Error::Refused { status, message }.into())
            }
        }
    }

    fn data<T: DeserializeOwned>(&self, document: &Value, path: &str) -> Result<T> {
        // The parser's message could quote a secret.
        let malformed = |_| Error::Check(format!("{} returned no JSON:API document for {path}", self.name()));
        T::deserialize(&document["data"]).map_err(malformed)
    }

    pub(crate) async fn get(&self, path: &str) -> Result<Resource> {
        self.data(&self.call(Method::GET, path, None).await?, path)
    }

    pub(crate) async fn post(&self, path: &str, body: &Value) -> Result<Value> {
        self.call(Method::POST, path, Some(body)).await
    }

    pub(crate) async fn patch(&self, path: &str, body: &Value) -> Result<()> {
        self.call(Method::PATCH, path, Some(body)).await.map(drop)
    }

    /// Creates a resource in a collection. If a retry is rejected as a duplicate, `is_it` finds the existing resource.
    pub(crate) async fn create(
        &self,
        list: &str,
        body: &Value,
        is_it: &dyn Fn(&Resource) -> bool,
    ) -> Result<Resource> {
        match self.post(list.split('?').next().unwrap_or(list), body).await {
            Err(error @ Error::Refused { status: 409 | 422, .. }) => {
                self.list(list).await?.into_iter().find(is_it).ok_or(error)
            }
            other => self.data(&other?, list),
        }
    }

    pub(crate) async fn list(&self, path: &str) -> Result<Vec<Resource>> {
        for _ in 0..3 {
            if let Some(all) = self.read_pages(path).await? {
                return Ok(all);
            }
        }
        Err(Error::Check(format!("the pages of {path} in {} keep changing or repeating", self.name())))
    }

    /// Reads all pages. Returns `None` if the list changed between pages, which can hide an item.
    async fn read_pages(&self, path: &str) -> Result<Option<Vec<Resource>>> {
        let separator = if path.contains('?') { '&' } else { '?' };
        let (mut all, mut seen, mut first_total) = (Vec::new(), HashSet::new(), None);
        for number in 1..=10_000 {
            // Links are not followed, because they name another host behind a proxy.
            let page = format!("{path}{separator}page%5Bsize%5D=100&page%5Bnumber%5D={number}");
            let document = self.call(Method::GET, &page, None).await?;
            let items: Vec<Resource> = self.data(&document, path)?;
            let pagination = &document["meta"]["pagination"];
            let total = pagination["total-count"].as_u64();
            if *first_total.get_or_insert(total) != total || items.iter().any(|one| seen.contains(&one.id)) {
                break;
            }
            seen.extend(items.iter().map(|one| one.id.clone()));
            all.extend(items);
            if pagination["next-page"].is_null() && document["links"]["next"].is_null() {
                return Ok(Some(all));
            }
        }
        Ok(None)
    }
}

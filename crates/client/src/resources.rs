//! Requests that are the same for every type of resource.

use reqwest::Method;
use serde::Serialize;
use serde_json::{Value, json};
use url::Url;
use wire::Attributes;

use crate::document::FromDocument;
use crate::http::Query;
use crate::{Client, ClientError};

/// The body that creates or changes a resource of type `A`.
pub(crate) fn body<A: Attributes>(attributes: &impl Serialize, relationships: Value) -> Value {
    json!({ "data": { "type": A::TYPE, "attributes": attributes, "relationships": relationships } })
}

/// A relationship to one resource.
pub(crate) fn to_one<A: Attributes>(id: &str) -> Value {
    json!({ "data": { "type": A::TYPE, "id": id } })
}

impl Client {
    /// The items of all pages of a list.
    pub(crate) async fn all<T: FromDocument>(
        &self,
        url: Url,
        query: &Query<'_>,
    ) -> Result<Vec<T>, ClientError> {
        let (mut all, mut next) = (Vec::new(), Some(1));
        while let Some(number) = next {
            let paging = [("page[number]", number.to_string()), ("page[size]", "100".to_owned())];
            let page = self.list(url.clone(), &[query, &paging].concat()).await?;
            next = page.next_page().filter(|next| *next > number);
            all.extend(page.items);
        }
        Ok(all)
    }

    pub(crate) async fn delete(&self, url: Url) -> Result<(), ClientError> {
        self.response_body(self.request(Method::DELETE, &url), &url).await.map(drop)
    }

    /// Changes a to-many relationship.
    pub(crate) async fn relate(
        &self,
        method: Method,
        url: Url,
        items: Vec<Value>,
    ) -> Result<(), ClientError> {
        self.response_body(self.with_body(method, &url, &json!({ "data": items })), &url).await.map(drop)
    }
}

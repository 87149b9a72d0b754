//! Middleware that every form passes. It runs the handler once and to its end, and always answers with a redirect.
//!
//! So a reload or Back repeats nothing, and a second click gets the answer of the first. A handler returns a redirect, with an
//! [`Outcome`] if there is something to say. Any other response is a refusal, which the form's page then shows.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{FromRequest as _, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use futures::FutureExt as _;
use jiff::Timestamp;
use sha2::{Digest as _, Sha256};

use crate::answers::{Answer, Submission};
use crate::fields::Submitted;
use crate::outcome::{Notice, Outcome};
use crate::problem::{Problem, Result};
use crate::redirects::{page_of_form, with_outcome};
use crate::{Site, form_key, session};

pub(crate) async fn submit(State(site): State<Site>, request: Request, next: Next) -> Result<Response> {
    if request.method() != Method::POST {
        return Ok(next.run(request).await);
    }
    let (head, body) = request.into_parts();
    let read = Bytes::from_request(Request::from_parts(head.clone(), body), &()).await;
    let body = read.as_ref().ok().cloned().unwrap_or_default();
    let fields = Submitted::parse(&body);
    let session = session::cookie_of_session(&head.headers).to_owned();
    // Without its key, a form cannot be told from an equal one that was meant.
    let salt = if fields.get(form_key::NAME).is_some() { String::new() } else { form_key::generate()? };
    let digest =
        Sha256::new().chain_update(format!("{salt} {session} {} ", head.uri)).chain_update(&body).finalize();
    let id = hex::encode(&digest[..16]);
    let submission = Submission { id: id.clone(), session, bytes: body.len() };
    let answer = site.answers().once(submission, Timestamp::now(), |is_repeated| {
        // Signing in or out twice does no harm.
        let is_foreign = fields.get(form_key::NAME).is_some_and(|key| form_key::is_foreign(&key));
        let is_in_doubt = (is_repeated || is_foreign) && !head.uri.path().starts_with("/app/sign-");
        let form = Form {
            id,
            page: page_of_form(&head.headers, &head.uri),
            path: head.uri.path().to_owned(),
            fields,
        };
        // A second click closes the connection of the first, which must not stop the handler halfway.
        let handled = async_util::spawn(async move {
            match read {
                Ok(_) if is_in_doubt => {
                    let why = if is_foreign {
                        "The daemon has restarted since this form was loaded."
                    } else {
                        "This form was sent before."
                    };
                    let advice = "Check whether it has acted already, and if not, send it again.";
                    Problem::new(StatusCode::CONFLICT, format!("{why} {advice}")).into_response()
                }
                Ok(body) => next.run(Request::from_parts(head, Body::from(body))).await,
                Err(_) => Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "The form is larger than 2 MB.")
                    .into_response(),
            }
        });
        let failed = |_| {
            Problem::new(
                StatusCode::INTERNAL_SERVER_ERROR,
                "The request was interrupted. Check what it has done.",
            )
            .into_response()
        };
        handled.map(move |response| form.answer(response.unwrap_or_else(failed))).boxed()
    });
    Ok((StatusCode::SEE_OTHER, answer.await.headers).into_response())
}

struct Form {
    id: String,
    /// The address of the page that it was on.
    page: String,
    path: String,
    fields: Submitted,
}

impl Form {
    fn answer(self, mut response: Response) -> Answer {
        let is_redirect = response.status().is_redirection();
        let unreadable =
            || Outcome::of(vec![Notice::bad("Not done: the form could not be read. Send it again.")]);
        let mut outcome =
            response.extensions_mut().remove::<Outcome>().or_else(|| (!is_redirect).then(unreadable));
        let mut headers = if is_redirect { response.headers().clone() } else { axum::http::HeaderMap::new() };
        if let Some(outcome) = &mut outcome {
            let page =
                headers.get(header::LOCATION).and_then(|page| page.to_str().ok()).unwrap_or(&self.page);
            let location = HeaderValue::try_from(with_outcome(page, &self.id));
            headers.insert(header::LOCATION, location.unwrap_or(HeaderValue::from_static("/app")));
            if outcome.notices.iter().any(|notice| notice.is_error) {
                outcome.refused = Some((self.path, self.fields));
            }
        }
        Answer { headers, outcome: outcome.map(Arc::new) }
    }
}

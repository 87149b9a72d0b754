//! The `http` import. The host decides whether to send each request.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::{Call, Functions, Methods};
use crate::data::show;
use crate::data::{Data, DataMap, Key};
use crate::error::Error;
use crate::host::HttpRequest;
use crate::value::display;
use crate::value::{Map, Receiver, Value};

/// All functions except `request` delegate to the default client.
pub(super) const FUNCTIONS: Functions = &[
    (&["request"], |call| call.with_one(new_request)),
    (&["accept_status_codes"], |call| accept_status_codes(call, &client())),
    (&["get"], |call| get(call, &client())),
    (&["post"], |call| post(call, &client())),
    (&["send"], |call| send(call, &client())),
    (&["with_retries"], |call| with_retries(call, &client())),
    (&["with_timeout"], |call| with_timeout(call, &client())),
    (&["without_certificate_verification"], |call| without_certificate_verification(call, &client())),
];

pub(super) const CLIENT_METHODS: Methods = &[
    (&["accept_status_codes"], accept_status_codes),
    (&["get"], get),
    (&["post"], post),
    (&["send"], send),
    (&["with_retries"], with_retries),
    (&["with_timeout"], with_timeout),
    (&["without_certificate_verification"], without_certificate_verification),
];

pub(super) const REQUEST_METHODS: Methods = &[
    (&["with_basic_auth"], with_basic_auth),
    (&["with_body"], with_body),
    (&["with_header"], with_header),
    (&["with_method"], with_method),
];

/// Headers whose values are masked in all output.
const CREDENTIALS: [&str; 2] = ["Authorization", "Proxy-Authorization"];

const MAX_RETRIES: i64 = 10;
const MAX_TIMEOUT: i64 = 30;

fn object<const N: usize>(entries: [(&str, Data); N], receiver: Receiver) -> Map {
    let entries = entries.into_iter().map(|(name, data)| (Key::from(name), data)).collect();
    Map::object(DataMap::new(entries), receiver)
}

fn client() -> Map {
    object(
        [
            ("accepted_status_codes", Data::list([Data::Int(200)])),
            ("certificate_verification", Data::Bool(true)),
            ("retries", Data::Int(1)),
            ("timeout", Data::Int(10)),
        ],
        Receiver::HttpClient,
    )
}

pub(super) fn constant(name: &str) -> Option<Value> {
    match name {
        "client" => Some(Value::Map(client())),
        "methodGet" => Some(Value::str("GET")),
        "methodPost" => Some(Value::str("POST")),
        // The default client's settings are also top-level members.
        "accepted_status_codes" | "certificate_verification" | "retries" | "timeout" => {
            client().get_name(name.as_bytes())
        }
        _ => None,
    }
}

fn request(url: &str) -> Map {
    object(
        [
            ("body", "".into()),
            ("headers", Data::map::<&str>([])),
            ("method", "GET".into()),
            ("url", url.into()),
        ],
        Receiver::HttpRequest,
    )
}

fn new_request(call: &Call<'_, '_>, url: &Value) -> Result<Value, Error> {
    let url = call.text(url)?;
    call.eval.meter.text(url.len())?;
    Ok(Value::Map(request(&url)))
}

/// A copy of an object with one member changed.
fn with(call: &Call<'_, '_>, map: &Map, name: &str, value: Value) -> Result<Value, Error> {
    let mut entries: BTreeMap<Key, Value> = call.entries(map)?.into_iter().collect();
    entries.insert(Key::from(name), value);
    Ok(Value::Map(map.owned_like(entries)))
}

fn accept_status_codes(call: &mut Call<'_, '_>, map: &Map) -> Result<Value, Error> {
    call.with(|call, [codes]| {
        for code in call.list(&codes)? {
            if !matches!(code, Value::Int(100..=599)) {
                return Err(call.error("needs a list of status codes"));
            }
        }
        with(call, map, "accepted_status_codes", codes)
    })
}

fn with_retries(call: &mut Call<'_, '_>, map: &Map) -> Result<Value, Error> {
    call.with(|call, [count]| with(call, map, "retries", within(call, count, 0, MAX_RETRIES)?))
}

fn with_timeout(call: &mut Call<'_, '_>, map: &Map) -> Result<Value, Error> {
    call.with(|call, [seconds]| with(call, map, "timeout", within(call, seconds, 1, MAX_TIMEOUT)?))
}

fn without_certificate_verification(call: &mut Call<'_, '_>, map: &Map) -> Result<Value, Error> {
    call.with(|call, []| with(call, map, "certificate_verification", Value::Bool(false)))
}

fn within(call: &Call<'_, '_>, value: Value, min: i64, max: i64) -> Result<Value, Error> {
    match value {
        Value::Int(number) if (min..=max).contains(&number) => Ok(value),
        Value::Int(number) => Err(call.error(format!("takes {min} to {max}, not {number}"))),
        other => Err(call.type_error("an int", &other)),
    }
}

fn with_body(call: &mut Call<'_, '_>, map: &Map) -> Result<Value, Error> {
    call.with(|call, [body]| with(call, map, "body", Value::Str(call.string(&body)?)))
}

fn with_method(call: &mut Call<'_, '_>, map: &Map) -> Result<Value, Error> {
    call.with(|call, [method]| match &*call.text(&method)? {
        "GET" | "POST" => with(call, map, "method", method.clone()),
        other => Err(call.error(format!("takes GET or POST, not `{}`", show::excerpt_of(other)))),
    })
}

fn with_basic_auth(call: &mut Call<'_, '_>, map: &Map) -> Result<Value, Error> {
    call.with(|call, [user, password]| {
        let (user, password) = (call.text(&user)?, call.text(&password)?);
        call.eval.meter.check_memory(2 * (user.len() + password.len()))?;
        let credentials = format!("Basic {}", STANDARD.encode(format!("{user}:{password}")));
        let credentials = call.result(credentials)?;
        set_header(call, map, "Authorization", credentials)
    })
}

fn with_header(call: &mut Call<'_, '_>, map: &Map) -> Result<Value, Error> {
    call.with(|call, [name, value]| {
        let (name, value) = (call.text(&name)?, Value::Str(call.string(&value)?));
        set_header(call, map, &name, value)
    })
}

fn set_header(call: &mut Call<'_, '_>, map: &Map, name: &str, value: Value) -> Result<Value, Error> {
    call.eval.meter.text(name.len())?;
    if CREDENTIALS.iter().any(|header| name.eq_ignore_ascii_case(header)) {
        // Credentials are secret even when base64-encoded.
        let credentials = call.text(&value)?.into_owned();
        call.eval.meter.look_up(&Key::from(&*credentials))?;
        call.eval.meter.text(credentials.len())?;
        call.eval.credentials.insert(credentials);
    }
    let mut headers: BTreeMap<Key, Value> = match map.get_name(b"headers") {
        Some(Value::Map(headers)) => call.entries(&headers)?.into_iter().collect(),
        _ => BTreeMap::new(),
    };
    headers.insert(Key::from(name), value);
    with(call, map, "headers", Value::Map(Map::owned(headers)))
}

fn get(call: &mut Call<'_, '_>, client: &Map) -> Result<Value, Error> {
    call.with(|call, [target]| exchange(call, client, target, Some("GET")))
}

fn post(call: &mut Call<'_, '_>, client: &Map) -> Result<Value, Error> {
    call.with(|call, [target]| exchange(call, client, target, Some("POST")))
}

fn send(call: &mut Call<'_, '_>, client: &Map) -> Result<Value, Error> {
    call.with(|call, [target]| exchange(call, client, target, None))
}

/// Sends a request and returns the response. If `method` is set, it overrides the request's, and `target` may be a URL.
fn exchange(call: &Call<'_, '_>, client: &Map, target: Value, method: Option<&str>) -> Result<Value, Error> {
    let target = match target {
        Value::Str(_) if method.is_some() => new_request(call, &target)?,
        other => other,
    };
    let Value::Map(request) = &target else { return Err(call.type_error("a URL or a request", &target)) };
    let text = |map: &Map, name: &str| match map.get_name(name.as_bytes()) {
        Some(Value::Str(text)) => {
            call.eval.meter.check_memory(text.len())?;
            Ok::<_, Error>(text.to_text().into_owned())
        }
        _ => Ok(String::new()),
    };
    let number = |name: &str| match client.get_name(name.as_bytes()) {
        Some(Value::Int(number)) => u64::try_from(number).unwrap_or(0),
        _ => 0,
    };
    let mut headers = BTreeMap::from([("Accept".to_owned(), "*/*".to_owned())]);
    if let Some(Value::Map(map)) = request.get_name(b"headers") {
        for (key, value) in call.entries(&map)? {
            let value = display::show(&value);
            call.eval.meter.text(value.len())?;
            headers.insert(show::show_key(&key), value);
        }
    }
    let method = match method {
        Some(method) => method.to_owned(),
        None => text(request, "method")?,
    };
    let body = text(request, "body")?;
    let request = HttpRequest {
        method,
        url: text(request, "url")?,
        headers,
        body: (!body.is_empty()).then_some(body),
        timeout: number("timeout").min(MAX_TIMEOUT as u64),
        retries: number("retries").min(MAX_RETRIES as u64),
        verify_certificate: !matches!(client.get_name(b"certificate_verification"), Some(Value::Bool(false))),
        proxy: call.eval.bindings.setting("http", "proxy_address").and_then(Data::as_str).map(str::to_owned),
    };
    let response = call.eval.host.http(&request).map_err(|why| call.error(format!("failed: {why}")))?;
    let accepted = match client.get_name(b"accepted_status_codes") {
        Some(Value::List(codes)) => codes
            .snapshot(&call.eval.meter)?
            .iter()
            .any(|code| matches!(code, Value::Int(code) if *code == i64::from(response.status))),
        _ => response.status == 200,
    };
    if !accepted {
        return Err(call
            .error(format!("got the status {} from {}", response.status, show::excerpt_of(&request.url)))
            .note("list the status in `accept_status_codes` to handle the response yourself"));
    }
    call.eval.meter.check_memory(response.body.len())?;
    let mut headers: BTreeMap<String, String> = BTreeMap::new();
    for (name, value) in response.headers {
        let all = headers.entry(canonical(&name)).or_default();
        all.push_str(if all.is_empty() { "" } else { ", " });
        all.push_str(&value);
    }
    let headers = headers.into_iter().map(|(name, value)| (Key::from(name), Data::from(value)));
    Ok(Value::from_data(&Data::map([
        ("body", Data::Str(response.body.into())),
        ("headers", Data::map(headers)),
        ("status_code", Data::Int(response.status.into())),
    ])))
}

/// Canonicalizes a header name, as in `Content-Type`, because headers are case-insensitive but map keys are not.
fn canonical(name: &str) -> String {
    let mut starts = true;
    let letter = |letter: char| {
        let first = std::mem::replace(&mut starts, letter == '-');
        if first { letter.to_ascii_uppercase() } else { letter.to_ascii_lowercase() }
    };
    name.chars().map(letter).collect()
}

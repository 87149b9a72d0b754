//! The `http` import: requests to the host, and response handling.

use std::collections::BTreeMap;
use std::sync::Mutex;

use sentinel::{Data, Environment, Evaluator, Host, HostError, HttpRequest, HttpResponse, Outcome, compile};

use crate::spec;

spec! {
    http_is_off_unless_host_allows_it: "import \"http\" ;; http.get(\"https://example.com\")" => "error: http is off for this policy set";
    defaults_of_client: "import \"http\"\nc = http.client ;; [c.timeout, c.retries, c.accepted_status_codes, c.certificate_verification]" => "[10, 1, [200], true]";
    settings_of_client: "import \"http\"\nc = http.with_timeout(5).with_retries(3).accept_status_codes([200, 404]).without_certificate_verification() ;; [c.timeout, c.retries, c.accepted_status_codes, c.certificate_verification]" => "[5, 3, [200, 404], false]";
    setting_returns_new_client: "import \"http\"\na = http.client\nb = a.with_timeout(5) ;; [a.timeout, b.timeout]" => "[10, 5]";
    too_many_retries_are_error: "import \"http\" ;; http.with_retries(11)" => "error: takes 0 to 10, not 11";
    rejects_excessive_timeout: "import \"http\" ;; http.with_timeout(31)" => "error: takes 1 to 30, not 31";
    requests_have_headers: "import \"http\"\no = http.request(\"http://x\").with_header(\"Foo\", \"bar\")\nn = o.with_header(\"Foo\", o.headers[\"Foo\"] + \",baz\") ;; [o.headers, n.headers, n.url]" => "[{\"Foo\": \"bar\"}, {\"Foo\": \"bar,baz\"}, \"http://x\"]";
    requests_have_basic_auth: "import \"http\" ;; http.request(\"u\").with_basic_auth(\"Aladdin\", \"OpenSesame\").headers.Authorization is \"Basic QWxhZGRpbjpPcGVuU2VzYW1l\"" => "true";
    requests_have_body: "import \"http\" ;; http.request(\"u\").with_body(\"b\").body" => "\"b\"";
    names_of_methods: "import \"http\" ;; [http.methodGet, http.methodPost]" => "[\"GET\", \"POST\"]";
}

/// A host that records requests and returns a canned response.
#[derive(Default)]
struct StubHost {
    requests: Mutex<Vec<HttpRequest>>,
    status: u16,
}

impl Host for StubHost {
    fn now(&self) -> i128 {
        0
    }

    fn http(&self, request: &HttpRequest) -> Result<HttpResponse, HostError> {
        self.requests.lock().unwrap().push(request.clone());
        let headers = [("x-test", "yes"), ("content-type", "text/plain"), ("ETAG", "1"), ("etag", "2")];
        let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        Ok(HttpResponse { status: self.status, headers, body: b"{\"a\": 1}".to_vec() })
    }
}

fn run(host: &StubHost, source: &str) -> Outcome {
    let mut environment = Environment::default();
    environment.configure("http", Data::map([("proxy_address", "http://proxy:3128".into())]));
    let unit = compile("p.sentinel", format!("import \"http\"\nimport \"json\"\n{source}")).unwrap();
    Evaluator::new().environment(environment.clone()).host(host).evaluate(&unit).outcome
}

#[test]
fn response_has_status_headers_and_body() {
    let host = StubHost { status: 200, ..StubHost::default() };
    let source = "r = http.get(\"https://x/y\")\nmain = rule { r.status_code is 200 and r.headers[\"X-Test\"] is \"yes\" and json.unmarshal(r.body).a is 1 }";
    assert!(run(&host, source).passed());
}

/// Map keys are case-sensitive and HTTP/2 lowercases headers, so policies need a canonical form.
#[test]
fn response_header_names_are_canonicalized() {
    let host = StubHost { status: 200, ..StubHost::default() };
    let source = "r = http.get(\"https://x\")\nmain = keys(r.headers) is [\"Content-Type\", \"Etag\", \"X-Test\"] and r.headers.Etag is \"1, 2\"";
    assert!(run(&host, source).passed());
}

#[test]
fn host_receives_all_request_options() {
    let host = StubHost { status: 200, ..StubHost::default() };
    let source = "req = http.request(\"https://x\").with_header(\"K\", \"v\").with_body(\"b\")\nr = http.with_timeout(3).with_retries(0).without_certificate_verification().post(req)\nmain = true";
    assert!(run(&host, source).passed());
    let asked = host.requests.lock().unwrap();
    let expected = HttpRequest {
        method: "POST".into(),
        url: "https://x".into(),
        headers: BTreeMap::from([("Accept".into(), "*/*".into()), ("K".into(), "v".into())]),
        body: Some("b".into()),
        timeout: 3,
        retries: 0,
        verify_certificate: false,
        proxy: Some("http://proxy:3128".into()),
    };
    assert_eq!(asked[..], [expected]);
}

#[test]
fn basic_auth_is_masked_in_output() {
    let host = StubHost { status: 200, ..StubHost::default() };
    let unit = "import \"http\"\nreq = http.request(\"https://x\").with_basic_auth(\"u\", \"pw\")\nlonger = http.request(\"https://x\").with_basic_auth(\"u\", \"pwpw12\")\nprint([req, longer.headers])\nhttp.send(req)\nmain = rule { req.headers.Authorization is \"Basic dTpwdw==\" and error(req.headers) }";
    let unit = compile("p.sentinel", unit).unwrap();
    let ended = Evaluator::new().host(&host).evaluate(&unit);
    let hidden = "{\"Authorization\": \"(sensitive value)\"}";
    let shown = format!(
        "[{{\"body\": \"\", \"headers\": {hidden}, \"method\": \"GET\", \"url\": \"https://x\"}} {hidden}]\n{hidden}\n"
    );
    assert_eq!(ended.trace.print, shown);
    assert!(matches!(&ended.outcome, Outcome::Errored(error) if error.message() == hidden));
    assert_eq!(host.requests.lock().unwrap()[0].headers["Authorization"], "Basic dTpwdw==");
}

#[test]
fn header_token_is_masked_in_trace() {
    let host = StubHost { status: 200, ..StubHost::default() };
    let unit = "import \"http\"\nreq = http.request(\"https://x\").with_header(\"authorization\", \"token t0p-secret\")\nprint(req)\nheaders = rule { req.headers }\nmain = rule { [headers] }";
    let unit = compile("p.sentinel", unit).unwrap();
    let ended = Evaluator::new().host(&host).evaluate(&unit);
    let shown = format!("{:?}{}", ended.outcome, ended.text());
    assert!(!shown.contains("t0p-secret"), "{shown}");
    assert_eq!(shown.matches("\"authorization\": \"(sensitive value)\"").count(), 4, "{shown}");
}

#[test]
fn unaccepted_status_is_error() {
    let host = StubHost { status: 404, ..StubHost::default() };
    let Outcome::Errored(error) = run(&host, "r = http.get(\"https://x\")\nmain = true") else {
        panic!("no error")
    };
    assert!(error.message().contains("got the status 404"), "{error}");
    let accepted = "r = http.accept_status_codes([404]).get(\"https://x\")\nmain = r.status_code is 404";
    assert!(run(&host, accepted).passed());
}

#[test]
fn send_takes_requests_only() {
    let host = StubHost { status: 200, ..StubHost::default() };
    assert!(run(&host, "r = http.send(http.request(\"https://x\"))\nmain = r.status_code is 200").passed());
    assert!(matches!(run(&host, "r = http.send(\"https://x\")\nmain = true"), Outcome::Errored(_)));
}

#[test]
fn import_exposes_default_client_settings() {
    crate::support::check("import \"http\" ;; [http.retries, http.timeout]", "[1, 10]");
}

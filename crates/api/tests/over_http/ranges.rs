//! Range requests for downloads and logs.

use axum::http::Method;
use lifecycle::Stage;

use crate::support::{Seeding, Server, TestResponse, request};

async fn get(server: &Server, path: &str, headers: &[(&'static str, &str)]) -> TestResponse {
    let mut request = request(Method::GET, "owner", path, None);
    for (name, value) in headers {
        request.headers_mut().insert(*name, value.parse().unwrap());
    }
    server.send(request).await
}

#[tokio::test]
async fn downloads_and_logs_support_ranges() {
    // Spans several chunks. The log omits two bytes to make room for its markers.
    let content: Vec<u8> = (0..60_000).flat_map(|line| format!("{line:9}\n").into_bytes()).collect();
    let seeding = Seeding::begin().await;
    let run = seeding.planned("network", &content).await;
    let server = seeding.start().await;
    server.write_log(run.id, Stage::Plan, &content[2..]);
    let plan = format!("/api/v2/plans/{}", run.id.plan());
    let document = server.get("owner", &plan).await.ok(200);
    let log = document["data"]["attributes"]["log-read-url"].as_str().unwrap();
    for path in [&format!("{plan}/json-output"), log] {
        let whole = get(&server, path, &[]).await;
        assert_eq!(whole.headers["accept-ranges"], "bytes");
        for (range, first, last) in [
            ("0-0", 0, 0),
            ("7-300000", 7, 300_000),
            ("5-", 5, 599_999),
            ("-3", 599_997, 599_999),
            ("9-999999", 9, 599_999),
        ] {
            let part = get(&server, path, &[("range", &format!("bytes={range}"))]).await;
            assert_eq!(part.status, 206, "{range}");
            assert_eq!(part.headers["content-range"], format!("bytes {first}-{last}/600000"));
            assert!(part.bytes == whole.bytes[first..=last], "{range} of {path}");
        }
        for range in ["bytes=0-1,5-6", "lines=1-2", "bytes=x"] {
            assert!(get(&server, path, &[("range", range)]).await.bytes == whole.bytes, "{range}");
        }
        let past = get(&server, path, &[("range", "bytes=600000-")]).await;
        past.ok(416);
        assert_eq!(past.headers["content-range"], "bytes */600000");
    }
}

#[tokio::test]
async fn if_range_requires_matching_etag() {
    let seeding = Seeding::begin().await;
    let run = seeding.planned("network", b"{}").await;
    let server = seeding.start().await;
    let path = format!("/api/v2/plans/{}/json-output", run.id.plan());
    let whole = get(&server, &path, &[]).await;
    for (known, rest) in [(whole.headers["etag"].to_str().unwrap(), "}"), ("\"another\"", "{}")] {
        assert_eq!(get(&server, &path, &[("range", "bytes=1-"), ("if-range", known)]).await.text(), rest);
    }
}

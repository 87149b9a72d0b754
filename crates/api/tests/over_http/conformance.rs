//! Checks docs/reference/api-coverage.md against the served operations.

use std::collections::HashSet;

use crate::support::{Seeding, request};

const LIST: &str = include_str!("../../../../docs/reference/api-coverage.md");

#[tokio::test]
async fn operations_match_coverage_document() {
    let server = Seeding::begin().await.start().await;
    let starred = |path: &str| {
        let parts: Vec<_> =
            path.split('/').map(|part| if part.starts_with('{') { "*" } else { part }).collect();
        parts.join("/")
    };
    let served: HashSet<_> =
        api::operations().iter().map(|one| (one.method.to_string(), starred(one.path))).collect();
    let mut all = HashSet::new();
    for section in LIST.split("\n## ").skip(1) {
        let (verdict, count) = section.lines().next().unwrap().split_once(": ").unwrap();
        let is_routed = verdict == "Served";
        let before = all.len();
        for (path, methods) in
            section.lines().filter_map(|row| row.strip_prefix("| `")?.strip_suffix(" |")?.split_once("` | "))
        {
            for method in methods.split(' ') {
                let operation = (method.to_owned(), format!("/api/v2{path}"));
                assert_eq!(served.contains(&operation), is_routed, "{method} {path}");
                if !is_routed {
                    let asked =
                        request(method.parse().unwrap(), "owner", &operation.1.replace('*', "acme"), None);
                    let words = server.send(asked).await.ok(404)["errors"][0]["detail"].to_string();
                    let is_plain = ["no such endpoint", "not support this method", "not found"]
                        .iter()
                        .any(|plain| words.contains(plain));
                    assert_eq!(is_plain, verdict == "Out of scope", "{method} {path}: {words}");
                }
                all.insert(operation);
            }
        }
        assert_eq!((all.len() - before).to_string(), count, "{verdict}");
    }
    assert_eq!(all.len(), 380);
}

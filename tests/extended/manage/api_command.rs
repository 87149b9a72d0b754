//! `signalbox api`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use serde_json::{Value, json};

use super::{each, fails, json_of, ok, piped};
use crate::support::Setup;

const WORKSPACES: &str = "api organizations/{organization}/workspaces";

#[test]
fn sends_fields_and_files_and_paginates() {
    let world = Setup::new().start();
    let created = json_of(
        &world,
        &format!("{WORKSPACES} -f data[attributes][name]=123 -F data[attributes][auto-apply]=true"),
    );
    assert_eq!(created["data"]["attributes"]["auto-apply"], true);
    let body = "\u{feff}{\"data\": {\"attributes\": {\"name\": \"app\"}}}\r\n";
    assert_eq!(piped(&world, "owner", &format!("{WORKSPACES} --input -"), body).0, 0);
    let patch = "api -X patch workspaces/{workspace} -w app -F data[attributes][description]=@-";
    assert_eq!(piped(&world, "owner", patch, "a & b").0, 0);
    assert_eq!(json_of(&world, "workspace show app")["description"], "a & b");

    let pages = ok(&world, &format!("{WORKSPACES}?page[number]=1 --paginate -F page[size]=1"));
    let pages = serde_json::Deserializer::from_str(&pages).into_iter::<Value>();
    let names: Vec<_> = pages.map(|page| each(&each(&page.unwrap()["data"], "attributes"), "name")).collect();
    assert_eq!(names, [json!(["123"]), json!(["app"])]);

    assert!(ok(&world, "api -i -X DELETE workspaces/{workspace} -w app").starts_with("HTTP 204"));
    let (status, stdout, stderr) = piped(&world, "reader", "api /api/signalbox/v1/config", "");
    assert!(status == 1 && stdout.contains("\"errors\"") && stderr.contains("HTTP 404"), "{stdout}{stderr}");
    fails(&world, "owner", "api ping --paginate -X POST", 2, "only with GET");
    fails(&world, "owner", "api ping -H Host:other", 2, "cannot be set");
}

#[test]
fn never_contacts_other_origins() {
    let world = Setup::new().build();
    let [daemon, other] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [address, elsewhere] = [&daemon, &other].map(|listener| listener.local_addr().unwrap());
    for url in [format!("http://{elsewhere}/api/v2/ping"), format!("//{elsewhere}/api/v2/ping")] {
        fails(&world, "owner", &format!("api {url} --address {address}"), 2, "outside the daemon");
    }
    let redirects = std::thread::spawn(move || {
        let (connection, _) = daemon.accept().unwrap();
        BufReader::new(&connection).lines().find(|line| line.as_ref().unwrap().is_empty());
        write!(
            &connection,
            "HTTP/1.1 307 Moved\r\nlocation: http://{elsewhere}/\r\ncontent-length: 0\r\n\r\n"
        )
        .unwrap();
    });
    fails(&world, "owner", &format!("api ping --address {address}"), 1, "HTTP 307");
    redirects.join().unwrap();
    other.set_nonblocking(true).unwrap();
    assert!(other.accept().is_err());
}

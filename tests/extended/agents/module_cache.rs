//! An agent has a module cache of its own.

use crate::module_cache::{GitServer, applies_from_cache, calling};
use crate::support::agents::{Agent, IN_POOL, setup};

#[tokio::test]
async fn agent_downloads_a_module_once() {
    let server = GitServer::start();
    server.release("r", "released");
    let world = calling(calling(setup(), &server, "first", IN_POOL), &server, "second", IN_POOL).start();
    let _agent = Agent::start(&world, "agent").await;
    assert!(applies_from_cache(&world, "first").await && applies_from_cache(&world, "second").await);
    assert_eq!(server.downloads(), 1);
}

//! Histories of a repository with pull requests and dependent workspaces. Git and the forge are simulated too.

mod actions;
mod changes;
mod executor;
mod forge;
mod generate;
mod oracle;
mod outside;
mod ports;
mod reports;
mod repository;
mod revisions;
mod scenarios;
mod settings;
mod terraform;
mod verify;
mod world;

#[test]
fn random_git_histories() {
    crate::search::run(10, &generate::history(), |(setup, actions)| {
        let mut world = world::World::new(setup);
        world.perform(&actions).recover_and_verify();
        world.oracle.counts.clone()
    });
}

//! Fixed histories, so that each rule is exercised whatever the seed. The oracle checks them like any other history.

mod claims;
mod comments;
mod controls;
mod currency;
mod expect;
mod git;
mod layouts;
mod machines;
mod pauses;
mod remedies;
mod reviews;
mod rollouts;
mod upkeep;

//! Every state of staging and of production downstream of it, with three users, under the product's own functions.
//!
//! Production sees only staging's reasons that spread. So staging is searched first, and production is then searched under every
//! change of those reasons that staging can make, in any order.

mod checks;
mod product;
mod steps;

use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::Hash;

use self::product::{Rule, Rules};
use self::steps::{Place, Space, Step, Upstream};

/// Searches breadth first, and returns the number of states, or the shortest way to a fault.
fn search<S: Clone + Eq + Hash>(
    start: S,
    mut steps: impl FnMut(&S) -> Vec<Step<S>>,
) -> Result<usize, String> {
    let mut ways = vec![(0, String::new())];
    let mut known = HashSet::from([start.clone()]);
    let mut next = VecDeque::from([(0, start)]);
    while let Some((place, state)) = next.pop_front() {
        for Step { name, after, fault } in steps(&state) {
            if let Some(fault) = fault {
                let earlier = std::iter::successors(Some(place), |place| Some(ways[*place].0));
                let mut names =
                    Vec::from_iter(earlier.take_while(|place| *place > 0).map(|place| &ways[place].1[..]));
                names.reverse();
                return Err(format!("{fault}: {}; {name}", names.join("; ")));
            }
            if !known.contains(&after) {
                known.insert(after.clone());
                next.push_back((ways.len(), after));
                ways.push((place, name));
            }
        }
    }
    Ok(known.len())
}

/// Returns the number of states of each workspace.
fn explore(rules: Rules) -> Result<[usize; 2], String> {
    let mut changes = HashMap::<Upstream, HashMap<_, String>>::new();
    let of_staging = search(Space::default(), |space| {
        let steps = space.steps(Place::Staging, &Upstream::default(), rules);
        for step in &steps {
            let change = (step.after.0.as_upstream(), step.after.1);
            changes
                .entry(space.as_upstream())
                .or_default()
                .entry(change)
                .or_insert_with(|| step.name.clone());
        }
        steps.into_iter().map(|step| step.map(|(after, _)| after)).collect()
    })?;
    let of_production = search((Upstream::default(), Space::default()), |(upstream, space)| {
        let own = space.steps(Place::Production, upstream, rules);
        let mut steps =
            Vec::from_iter(own.into_iter().map(|step| step.map(|(after, _)| (upstream.clone(), after))));
        for ((later, news), name) in &changes[upstream] {
            let after = (later.clone(), space.after_upstream(upstream, later, *news, rules));
            steps.push(Step { name: format!("{name} in staging"), after, fault: None });
        }
        steps
    })?;
    Ok([of_staging, of_production])
}

#[test]
fn no_state_has_an_unwelcome_apply() {
    let [staging, production] = explore(Rules(None)).unwrap();
    println!("{staging} states of staging, and {production} of production");
    assert!(staging > 1000 && production > 1000);
}

#[test]
fn every_rule_is_needed() {
    for rule in Rule::ALL {
        println!(
            "without {rule:?}: {}",
            explore(Rules(Some(rule))).expect_err(&format!("{rule:?} is needless"))
        );
    }
}

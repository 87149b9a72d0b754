//! Applying a review's lines to the old value gives the new value, in its order.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use review::{Line, LineKind};
use serde_json::{Map, Value, json};

use crate::completeness::{diff, lines, visible};
use crate::reading::values;

/// The attribute that holds a list of blocks. `hosts` is a list of strings, and `tags` is a map.
const BLOCKS: &str = "rule";

/// Makes each choice from a list of numbers, so that a failure can be shrunk.
struct Choices(std::vec::IntoIter<usize>);

impl Choices {
    fn below(&mut self, limit: usize) -> usize {
        self.0.next().unwrap_or(0) % limit.max(1)
    }

    fn word(&mut self) -> Value {
        ["a", "b", "c", "d", "e", "f"][self.below(6)].into()
    }

    /// Blocks are often alike, or equal, and only some have a name.
    fn block(&mut self, depth: usize) -> Value {
        let hosts = Vec::from_iter((0..self.below(4)).map(|_| self.word()));
        let mut block = json!({ "access": self.word(), "port": self.below(3), "hosts": hosts, "tags": { "team": self.word() } });
        if self.below(3) > 0 {
            block["name"] = format!("n{}", self.below(20)).into();
        }
        if depth > 0 {
            block[BLOCKS] = (0..self.below(6)).map(|_| self.block(depth - 1)).collect();
        }
        block
    }

    fn edit_list(&mut self, list: &mut Vec<Value>, new: impl Fn(&mut Self) -> Value) {
        for _ in 0..self.below(4) {
            let action = self.below(4);
            let taken = (action > 0 && !list.is_empty()).then(|| list.remove(self.below(list.len())));
            if action != 1 {
                let item = taken.unwrap_or_else(|| new(self));
                list.insert(self.below(list.len() + 1), item);
            }
        }
    }

    fn edit(&mut self, block: &mut Value, depth: usize) {
        match self.below(8) {
            0 => block["port"] = (3 + self.below(3)).into(),
            1 => block["access"] = self.word(),
            2 => block["tags"][["team", "tier"][self.below(2)]] = self.word(),
            3 => drop(block["tags"].as_object_mut().unwrap().remove("team")),
            4 => self.edit_list(block["hosts"].as_array_mut().unwrap(), Self::word),
            _ => {}
        }
        if let Some(Value::Array(blocks)) = block.get_mut(BLOCKS) {
            blocks.iter_mut().for_each(|inner| self.edit(inner, depth - 1));
            self.edit_list(blocks, |choices| choices.block(depth - 1));
        }
    }
}

/// Each line of the outermost depth, with the lines that belong to it.
fn nested(lines: &[Line]) -> impl Iterator<Item = (&Line, &[Line])> {
    let depth = lines.first().map_or(0, |line| line.depth);
    lines.chunk_by(move |_, next| next.depth > depth).map(|group| (&group[0], &group[1..]))
}

fn parse(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|_| panic!("{text} is no value"))
}

fn apply(block: &mut Value, lines: &[Line]) {
    let mut items = Vec::new();
    for (line, inner) in nested(lines).filter(|(line, _)| line.kind.is_change()) {
        if line.text.starts_with(BLOCKS) && !line.text.split("  ").next().unwrap().contains(" = ") {
            items.push((line, inner));
        } else if let Some((paths, values)) = line.text.split_once(" = ") {
            let new = (line.kind != LineKind::Removed).then(|| parse(values.rsplit(" -> ").next().unwrap()));
            for path in paths.split(", ") {
                let (parent, key) = match path.split_once('.') {
                    Some((map, key)) => (&mut block[map], key),
                    None => (&mut *block, path),
                };
                match &new {
                    Some(new) => parent[key] = new.clone(),
                    None => drop(parent.as_object_mut().unwrap().remove(key).unwrap()),
                }
            }
        } else {
            let kept = inner.iter().filter(|line| line.kind != LineKind::Removed);
            block[&line.text] = kept.flat_map(|line| line.text.split([',', '\n'])).map(parse).collect();
        }
    }
    if !items.is_empty() {
        block[BLOCKS] = apply_to_list(block[BLOCKS].as_array().cloned().unwrap_or_default(), &items).into();
    }
}

/// A removed block has its old index, and every other its new one. The blocks that are not marked keep their order.
fn apply_to_list(old: Vec<Value>, items: &[(&Line, &[Line])]) -> Vec<Value> {
    let index = |line: &Line| {
        let digits =
            line.text.strip_prefix(BLOCKS).unwrap().strip_prefix('[').and_then(|rest| rest.split_once(']'));
        digits.map_or(0, |(digits, _)| digits.parse::<usize>().unwrap())
    };
    let (mut old, mut placed) = (Vec::from_iter(old.into_iter().map(Some)), Vec::new());
    for (line, _) in items {
        match (line.kind, line.note.split_once("from position ")) {
            (LineKind::Removed, _) => drop(old[index(line)].take().unwrap()),
            (LineKind::Added, _) => placed.push((index(line), Value::Object(Map::new()))),
            (_, Some((_, from))) => {
                assert_ne!(from, index(line).to_string(), "a block moves to its own position");
                placed.push((index(line), old[from.parse::<usize>().unwrap()].take().unwrap()));
            }
            _ => {}
        }
    }
    let mut new = Vec::from_iter(old.into_iter().flatten());
    placed.sort_by_key(|(index, _)| *index);
    placed.into_iter().for_each(|(index, block)| new.insert(index, block));
    for (line, inner) in items.iter().filter(|(line, _)| line.kind != LineKind::Removed) {
        apply(&mut new[index(line)], inner);
    }
    new
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(69), cases: 500, ..ProptestConfig::default() })]

    #[test]
    fn applied_edits_give_the_new_value(choices in prop::collection::vec(0..60_usize, 600)) {
        let mut choices = Choices(choices.into_iter());
        let before = choices.block(2);
        let mut after = before.clone();
        choices.edit(&mut after, 2);
        let lines = lines(json!({ "before": before, "after": after }));

        let mut applied = before;
        apply(&mut applied, &lines);

        prop_assert_eq!(applied, after, "{:#?}", visible(&lines));
    }
}

#[test]
fn rule_that_passes_edited_ones_is_named() {
    let rule = |name: &str, port: u8| json!({ "name": name, "port": port });
    let before = json!([rule("deny-all", 0), rule("web", 1), rule("db", 2)]);
    let after = json!([rule("web", 3), rule("db", 4), rule("deny-all", 0)]);

    let shown = visible(&diff(before, after));

    let headings = Vec::from_iter(shown.iter().filter(|line| line.starts_with('~')));
    assert_eq!(
        headings,
        [
            "~ x[0]  name = \"web\"",
            "~ x[1]  name = \"db\"",
            "~ x[2]  name = \"deny-all\", port = 0 # moved from position 0"
        ]
    );
}

#[test]
fn sorted_list_still_reports_its_order() {
    let rule = |access: &str, name: &str| json!({ "access": access, "name": name });
    let (before, after) =
        (json!([rule("allow", "a"), rule("deny", "b")]), json!([rule("allow", "b"), rule("deny", "a")]));

    let listed = values(json!({ "before": { "x": before }, "after": { "x": after } }));

    assert!(listed.iter().any(|value| value.contains("(position)")), "{listed:?}");
}

//! Caches recent plan reviews. Approvers request the same review repeatedly, and a large plan takes about 100 ms to
//! read.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use ::review::Review;
use store::Digest;

/// The limit on cached changes across all reviews, about 10 MB.
const MAX_CHANGES: usize = 50_000;
const MAX_ENTRIES: usize = 16;

/// Reviews keyed by plan digest, newest first. Plans are immutable.
#[derive(Debug, Default)]
pub(crate) struct Reviews(Mutex<VecDeque<(Digest, Arc<Review>)>>);

fn changes(review: &Review) -> usize {
    review.changes.len() + review.drift.len() + review.outputs.len()
}

impl Reviews {
    pub(crate) fn get(&self, plan: Digest) -> Option<Arc<Review>> {
        let kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        kept.iter().find(|(digest, _)| *digest == plan).map(|(_, review)| Arc::clone(review))
    }

    pub(crate) fn insert(&self, plan: Digest, review: &Arc<Review>) {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        kept.retain(|(digest, _)| *digest != plan);
        kept.push_front((plan, Arc::clone(review)));
        while kept.len() > MAX_ENTRIES
            || kept.iter().map(|(_, review)| changes(review)).sum::<usize>() > MAX_CHANGES
        {
            kept.pop_back();
        }
    }
}

#[cfg(test)]
mod tests {
    use ::review::{OutputAction, OutputChange};

    use super::*;

    fn review(changes: usize) -> Arc<Review> {
        let change = OutputChange { name: "url".into(), action: OutputAction::Create };
        Arc::new(Review { outputs: vec![change; changes], ..Review::default() })
    }

    fn digest(of: usize) -> Digest {
        Digest::of(of.to_string().as_bytes())
    }

    #[test]
    fn evicts_oldest_reviews_at_capacity() {
        let reviews = Reviews::default();
        for number in 0..MAX_ENTRIES + 1 {
            reviews.insert(digest(number), &review(1));
        }
        assert!(reviews.get(digest(0)).is_none());
        assert!(reviews.get(digest(1)).is_some() && reviews.get(digest(MAX_ENTRIES)).is_some());
        reviews.insert(digest(100), &review(MAX_CHANGES));
        assert!(reviews.get(digest(MAX_ENTRIES)).is_none() && reviews.get(digest(100)).is_some());
        reviews.insert(digest(101), &review(MAX_CHANGES + 1));
        assert!(reviews.get(digest(101)).is_none(), "one that is larger than all may be is never kept");
    }
}

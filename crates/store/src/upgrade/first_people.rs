//! Step 14. Up to format 6, nothing recorded who the users were, nor what a token was made with.

use crate::db::Db;
use crate::record::{ACCOUNTS, Person, Token, Tracked as _};
use crate::{Error, sql};

/// Records the present users, and those that only the history still names. A token counts as made with all of its creator's
/// credentials.
pub(crate) async fn record(db: &mut Db, mut people: Vec<Person>) -> Result<(), Error> {
    for mut token in sql::objects::readable::<Token>(db).await? {
        let creator = people.iter().find(|person| person.name == token.data.created_by);
        if let Some(creator) = creator.filter(|_| token.data.made_with.is_empty()) {
            token.data.made_with = creator.credentials().collect();
            sql::objects::update(db, &token).await?;
        }
    }
    let mut former = sql::people::names_in_use(db).await?;
    former.retain(|name| people.iter().all(|person| person.name != *name));
    for name in former {
        // No block's name has an `@`.
        let address = name.contains('@').then(|| name.clone());
        people.push(Person { is_created: address.is_some(), name, address, ..Person::default() });
    }
    sql::tracked::write(db, &Vec::from_iter(people.iter().map(|person| person.saved(ACCOUNTS)))).await
}

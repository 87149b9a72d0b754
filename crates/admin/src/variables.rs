//! API-managed variables of workspaces and variable sets.

use std::collections::BTreeMap;

use engine::{Ignored, Refusal, StoredVariables, variable_text};
use lifecycle::id::{OrganizationId, PolicySetId, VariableId, VariableSetId};
use store::{Digest, Object, ObjectFilter, Origin, Variable, VariableCategory, VariableValue, Workspace};

use crate::Admin;
use runner::variables::{is_name, literal};

/// The attributes to set on a variable. `None` leaves an attribute unchanged.
#[derive(Debug, Clone, Default)]
pub struct VariableChange {
    /// The variable's name.
    pub key: Option<String>,
    /// The category. Defaults to a Terraform variable.
    pub category: Option<VariableCategory>,
    /// The variable's description.
    pub description: Option<String>,
    /// Whether the value is an HCL literal.
    pub hcl: Option<bool>,
    /// The new value.
    pub value: Option<String>,
    /// The value was `null`. That empties a plain variable, and keeps a sensitive one, which reads as `null`.
    pub clears_value: bool,
    /// Whether the value becomes write-only. This cannot be undone.
    pub sensitive: Option<bool>,
}

/// A variable with its sensitive value withheld.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VariableView {
    /// The variable's ID.
    pub id: VariableId,
    /// The variable's name.
    pub key: String,
    /// Whether this is a Terraform or an environment variable.
    pub category: VariableCategory,
    /// The variable's description.
    pub description: String,
    /// Whether the value is an HCL literal.
    pub hcl: bool,
    /// The value, or `None` if it is sensitive.
    pub value: Option<String>,
    /// The time of the last update, or `None` for a config file variable.
    pub updated_at: Option<jiff::Timestamp>,
    /// Why runs do not get this value, if that was looked up.
    pub ignored: Option<String>,
}

impl From<&Object<Variable>> for VariableView {
    fn from(variable: &Object<Variable>) -> Self {
        let Variable { key, category, description, hcl, value, project: _ } = variable.data.clone();
        let value = match value {
            VariableValue::Clear(text) => Some(text),
            VariableValue::Sensitive(_) | VariableValue::Unlisted(_) => None,
        };
        Self {
            id: variable.id,
            key,
            category,
            description,
            hcl,
            value,
            updated_at: Some(variable.updated_at),
            ignored: None,
        }
    }
}

pub(crate) fn invalid(pointer: &'static str, detail: impl Into<String>) -> Refusal {
    Refusal::Invalid { pointer, detail: detail.into() }
}

pub(crate) const KEY: &str = "/data/attributes/key";

/// Rejects variables that Terraform would not accept, or that would change the meaning of a plan.
fn check(variable: &Variable, value: &str) -> Result<(), Refusal> {
    let key = variable.key.as_str();
    if key.is_empty() {
        return Err(invalid(KEY, "Key can't be blank: a variable needs a name"));
    }
    if variable.category == VariableCategory::Env {
        config::check_environment_size(key, value).map_err(|why| invalid("/data/attributes/value", why))?;
    }
    match variable.category {
        VariableCategory::Terraform if !is_name(key) => {
            let why = "has letters, digits, _ and -";
            Err(invalid(KEY, format!("{key:.80?} is not the name of a terraform variable: it {why}")))
        }
        VariableCategory::Terraform if variable.hcl => literal(value)
            .map(drop)
            .map_err(|why| invalid("/data/attributes/value", format!("the value of {key} {why}"))),
        VariableCategory::Terraform => Ok(()),
        VariableCategory::Env if key.contains(['=', '\0']) => {
            Err(invalid(KEY, "the name of an environment variable must not contain = or a NUL"))
        }
        VariableCategory::Env if value.contains('\0') => {
            Err(invalid("/data/attributes/value", "an environment variable can't contain a NUL"))
        }
        VariableCategory::Env => match config::forbidden_environment(key) {
            Some(why) => Err(invalid(KEY, format!("{key} can't be set for a run: {why}"))),
            None => lifecycle::cli_args::parse(key, value).map(drop).map_err(|why| {
                invalid("/data/attributes/value", format!("{key} can't be set for a run: {why}"))
            }),
        },
    }
}

pub(crate) fn map_key_conflict(error: Refusal) -> Refusal {
    match error {
        Refusal::Invalid { pointer: "/data/attributes/name", .. }
        | Refusal::Failed(store::Error::Exists(_)) => {
            invalid(KEY, "Key has already been taken: there is a variable of that name and category here")
        }
        other => other,
    }
}

impl Admin {
    /// Returns the workspace's own variables, from the API and the config file, sorted by name.
    pub async fn variables_of(&self, workspace: &Workspace) -> Result<Vec<VariableView>, store::Error> {
        let own: Vec<Object<Variable>> =
            self.store().all_matching(&ObjectFilter::within(workspace.id)).await?;
        if workspace.origin == Origin::Api {
            return Ok(own.iter().map(VariableView::from).collect());
        }
        let view = |variable: &Object<Variable>| {
            let mut view = VariableView::from(variable);
            if Ignored::by_move(&variable.data, workspace).is_some() {
                view.description.clear();
                view.value.iter_mut().for_each(String::clear);
            }
            view
        };
        let mut all = self.variables_of_block(workspace);
        all.extend(own.iter().map(view));
        all.sort_by(|one, other| (one.category, &one.key).cmp(&(other.category, &other.key)));
        Ok(all)
    }

    /// Like [`Self::variables_of`], and says which of them have no effect.
    pub async fn listed_variables(&self, workspace: &Workspace) -> Result<Vec<VariableView>, store::Error> {
        let mut all = self.variables_of(workspace).await?;
        for (ignored, why) in self.stored_variables(workspace).await?.ignored {
            if let Some(view) = all.iter_mut().find(|view| view.id == ignored.id) {
                view.ignored = Some(why.to_string());
            }
        }
        Ok(all)
    }

    /// Returns the stored variables that reach the workspace.
    pub async fn stored_variables(&self, workspace: &Workspace) -> Result<StoredVariables, store::Error> {
        self.port().stored_variables(workspace).await
    }

    fn variables_of_block(&self, workspace: &Workspace) -> Vec<VariableView> {
        let config = self.engine.config();
        let of_file =
            config.workspaces.get(&workspace.name).filter(|_| workspace.origin == Origin::ConfigFile);
        let Some(of_file) = of_file else { return Vec::new() };
        let shown = |category, key: &String, hcl, value: Option<String>| VariableView {
            id: config_variable_id(workspace, category, key),
            key: key.clone(),
            category,
            description: String::new(),
            hcl,
            value: value
                .filter(|_| !of_file.unlisted.contains(&(category == VariableCategory::Env, key.clone()))),
            updated_at: None,
            ignored: None,
        };
        let env = |key, value| shown(VariableCategory::Env, key, false, value);
        let terraform = |key, hcl, value| shown(VariableCategory::Terraform, key, hcl, value);
        let clear = of_file.variables.iter().map(|(key, value)| {
            let (text, hcl) = variable_text(value);
            terraform(key, hcl, Some(text))
        });
        clear
            .chain(
                of_file
                    .sensitive_variables
                    .iter()
                    .map(|(key, value)| terraform(key, !value.expose().is_string(), None)),
            )
            .chain(of_file.environment.iter().map(|(key, value)| env(key, Some(value.clone()))))
            .chain(of_file.sensitive_environment.keys().map(|key| env(key, None)))
            .collect()
    }

    /// Returns the variables that take effect, each with its variable set if it is inherited.
    pub async fn effective_variables(
        &self,
        workspace: &Workspace,
    ) -> Result<Vec<(Option<VariableSetId>, VariableView)>, store::Error> {
        let stored = self.stored_variables(workspace).await?;
        let stored =
            stored.by_precedence().into_iter().map(|one| (one.parent.parse().ok(), VariableView::from(one)));
        let of_block = self.variables_of_block(workspace).into_iter().map(|one| (None, one));
        // Later variables take precedence.
        let mut counting = BTreeMap::new();
        for (set, variable) in stored.chain(of_block) {
            counting.insert((variable.category, variable.key.clone()), (set, variable));
        }
        let mut all = Vec::from_iter(counting.into_values());
        all.sort_by_key(|(set, _)| set.is_some());
        Ok(all)
    }

    /// Creates a parameter of a policy set.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the key is invalid or taken, or an HCL value is not a literal.
    pub async fn create_variable(
        &self,
        organization: OrganizationId,
        parent: PolicySetId,
        change: VariableChange,
    ) -> Result<Object<Variable>, Refusal> {
        let new = self.apply_variable_change(None, change).await?;
        self.put_variable(organization, parent.to_string(), None, new).await
    }

    /// Updates a parameter of a policy set.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] for an invalid attribute, or [`Refusal::Conflict`] after a concurrent update.
    pub async fn change_variable(
        &self,
        variable: &Object<Variable>,
        change: VariableChange,
    ) -> Result<Object<Variable>, Refusal> {
        let changed = self.apply_variable_change(Some(&variable.data), change).await?;
        self.put_variable(variable.organization, variable.parent.clone(), Some(variable), changed).await
    }

    /// Stores a variable in place of `before`, or as a new one.
    pub(crate) async fn put_variable(
        &self,
        organization: OrganizationId,
        parent: String,
        before: Option<&Object<Variable>>,
        variable: Variable,
    ) -> Result<Object<Variable>, Refusal> {
        let name = Some(variable.object_name());
        let stored = match before.cloned() {
            None => {
                self.create_object(Object::new(organization, parent, name, variable, self.engine.now())).await
            }
            Some(Object { id, data: before, .. }) => {
                let change = move |object: &mut Object<Variable>| {
                    if object.data != before {
                        return Err(Refusal::Conflict(
                            "another request changed the variable; try again".to_owned(),
                        ));
                    }
                    object.name = name;
                    object.data = variable;
                    Ok(())
                };
                self.update_object(id, change).await
            }
        };
        let stored = stored.map_err(map_key_conflict)?;
        // It can change which files a workspace of the config file reads.
        if stored.data.project.is_some() || stored.parent.parse::<VariableSetId>().is_ok() {
            self.port().invalidate_automation();
        }
        Ok(stored)
    }

    /// Applies and validates `change`, storing a sensitive value as a blob.
    pub(crate) async fn apply_variable_change(
        &self,
        before: Option<&Variable>,
        change: VariableChange,
    ) -> Result<Variable, Refusal> {
        let known = match before {
            Some(before) => self.store().blobs().variable_value(before).await?,
            None => String::new(),
        };
        let was_sensitive = before.is_some_and(Variable::is_sensitive);
        if was_sensitive && change.sensitive == Some(false) {
            let why = "a sensitive variable stays sensitive; delete it and create it again";
            return Err(invalid("/data/attributes/sensitive", why));
        }
        let is_sensitive = was_sensitive || change.sensitive.unwrap_or_default();
        let text = match change.value {
            Some(text) => text,
            None if change.clears_value && !was_sensitive => String::new(),
            None => known.clone(),
        };
        let mut variable = Variable {
            key: change.key.or_else(|| Some(before?.key.clone())).unwrap_or_default(),
            category: change
                .category
                .or_else(|| Some(before?.category))
                .unwrap_or(VariableCategory::Terraform),
            description: change.description.or_else(|| Some(before?.description.clone())).unwrap_or_default(),
            hcl: change.hcl.or_else(|| Some(before?.hcl)).unwrap_or_default(),
            value: VariableValue::Clear(String::new()),
            project: None,
        };
        check(&variable, &text)?;
        variable.value = match before {
            _ if !is_sensitive => VariableValue::Clear(text),
            Some(before) if was_sensitive && text == known => before.value.clone(),
            _ => VariableValue::Sensitive(self.store().blobs().put_secret(&text).await?),
        };
        Ok(variable)
    }
}

/// Derives a stable ID for a config file variable.
fn config_variable_id(workspace: &Workspace, category: VariableCategory, key: &str) -> VariableId {
    let digest = Digest::of(format!("variable/{}/{}/{key}", workspace.id, category.as_str()).as_bytes());
    VariableId::from_entropy(std::array::from_fn(|index| digest.as_bytes()[index]))
}

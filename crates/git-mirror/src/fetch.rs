//! Brings a mirror up to date.

use std::ffi::OsString;
use std::sync::atomic::Ordering;
use std::time::Duration;

use vcs_types::Refs;

use crate::git::{Error, LOCAL_TIME_LIMIT, Mirror, run};

/// How to reach the remote repository.
pub struct Access {
    /// The URL, without a password.
    pub url: String,
    /// Git's environment, which may hold credentials.
    pub environment: Vec<(String, OsString)>,
    /// The timeout for each Git command.
    pub time_limit: Duration,
    /// Whether HTTP redirects are followed.
    pub follow_redirects: bool,
}

impl Mirror {
    /// Fetches all branches and tags. Finding the default branch costs another request.
    pub async fn fetch(&self, access: &Access, with_default_branch: bool) -> Result<Refs, Error> {
        let _guard = self.writing.lock().await;
        if !self.is_damaged.load(Ordering::SeqCst) {
            let fetched = self.try_fetch(access, with_default_branch).await;
            if !fetched.as_ref().is_err_and(Error::shows_damage) {
                return fetched;
            }
        }
        self.remove().await?;
        self.is_damaged.store(false, Ordering::SeqCst);
        self.try_fetch(access, with_default_branch).await
    }

    async fn remove(&self) -> Result<(), Error> {
        let path = self.path().to_owned();
        async_util::spawn_blocking(move || files::remove_tree(&path))
            .await
            .map_err(std::io::Error::from)??;
        Ok(())
    }

    /// Git cannot fetch across object formats. Assuming SHA-1 saves most repositories a request.
    async fn try_fetch(&self, access: &Access, with_default_branch: bool) -> Result<Refs, Error> {
        self.create("sha1").await?;
        let fetched = self.update(access, with_default_branch).await;
        if !fetched.as_ref().is_err_and(Error::shows_other_object_format) {
            return fetched;
        }
        let is_sha1 = self.text(&["rev-parse", "--show-object-format"]).await? == "sha1";
        self.remove().await?;
        self.create(if is_sha1 { "sha256" } else { "sha1" }).await?;
        self.update(access, with_default_branch).await
    }

    async fn update(&self, access: &Access, with_default_branch: bool) -> Result<Refs, Error> {
        let default_branch =
            async { if with_default_branch { self.default_branch(access).await } else { Ok(None) } };
        let fetch = self.fetch_refs(access, &["+refs/heads/*:refs/heads/*", "+refs/tags/*:refs/tags/*"]);
        let (fetched, default_branch) = tokio::join!(fetch, default_branch);
        fetched?;
        let format = "--format=%(refname) %(objecttype) %(objectname) %(*objecttype) %(*objectname)";
        let listed =
            self.text(&["for-each-ref", "--sort=version:refname", "--sort=creatordate", format]).await?;
        self.answers.keep_while(&listed);
        let mut refs = Refs { default_branch: default_branch?, ..Refs::default() };
        for line in listed.lines() {
            if let [name, "commit", commit, ..] | [name, "tag", _, "commit", commit] =
                line.split(' ').collect::<Vec<_>>()[..]
            {
                refs.add(name, commit);
            }
        }
        Ok(refs)
    }

    async fn create(&self, object_format: &str) -> Result<(), Error> {
        // Written last, so it shows that the repository is complete.
        let attributes = self.path().join("info/attributes");
        if !attributes.exists() {
            // An interrupted attempt may have used the other format.
            self.remove().await?;
            tokio::fs::DirBuilder::new().recursive(true).mode(0o700).create(self.path().join("info")).await?;
            self.text(&["init", "--quiet", "--bare", "--template=", "--object-format", object_format])
                .await?;
            tokio::fs::write(attributes, "* -export-ignore -export-subst\n").await?;
        }
        Ok(())
    }

    /// Queries the remote's default branch. This needs no mirror on disk.
    pub async fn default_branch(&self, access: &Access) -> Result<Option<String>, Error> {
        let listed = self.remote(access, &["ls-remote", "--symref", "--", &access.url, "HEAD"]).await?;
        let branch =
            |line: &str| Some(line.strip_prefix("ref: refs/heads/")?.strip_suffix("\tHEAD")?.to_owned());
        Ok(String::from_utf8_lossy(&listed).lines().find_map(branch))
    }

    /// Fetches the commits of one ref, without storing the ref. Git keeps them for two weeks.
    pub async fn fetch_commits(&self, access: &Access, reference: &str) -> Result<(), Error> {
        let _guard = self.writing.lock().await;
        self.fetch_refs(access, &[reference]).await
    }

    /// Whether a commit or ref declares submodules, which a mirror does not fetch.
    ///
    /// # Errors
    /// If the mirror lacks the revision.
    pub async fn has_submodules(&self, revision: &str) -> Result<bool, Error> {
        // Not `read`: a mirror that does not exist yet is not damaged.
        let command = self.command(&["ls-tree", "--", revision, ".gitmodules"]);
        Ok(!run(command, &[], LOCAL_TIME_LIMIT).await?.is_empty())
    }

    /// Packs objects and removes old unreachable ones, if there are many.
    pub async fn compact(&self) -> Result<(), Error> {
        let _guard = self.writing.lock().await;
        // Other commands disable collection, so this restores git's default threshold.
        self.text(&["-c", "gc.auto=6700", "-c", "gc.autoDetach=false", "gc", "--auto", "--quiet"])
            .await
            .map(drop)
    }

    async fn fetch_refs(&self, access: &Access, refspecs: &[&str]) -> Result<(), Error> {
        let fetch =
            ["fetch", "--quiet", "--prune", "--no-tags", "--no-recurse-submodules", "--update-shallow"];
        self.remote(access, &[&fetch[..], &["--", &access.url], refspecs].concat()).await.map(drop)
    }

    async fn remote(&self, access: &Access, arguments: &[&str]) -> Result<Vec<u8>, Error> {
        let mut settings = vec!["-c", "http.lowSpeedLimit=1", "-c", "http.lowSpeedTime=120"];
        if !access.follow_redirects {
            settings.extend(["-c", "http.followRedirects=false"]);
        }
        let arguments = [&settings, arguments].concat();
        let mut command = match access.environment.iter().rfind(|(name, _)| name == "PATH") {
            Some((_, search_path)) => self.command_in(search_path, &arguments),
            None => self.command(&arguments),
        };
        command.envs([("SSH_ASKPASS", "false"), ("SSH_ASKPASS_REQUIRE", "force")]);
        command.envs(access.environment.iter().map(|(name, value)| (name, value)));
        command.envs([("GIT_TERMINAL_PROMPT", "0"), ("LC_ALL", "C")]);
        run(command, &[], access.time_limit).await
    }
}

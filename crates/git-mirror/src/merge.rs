//! Computes the result of merging a pull request.

use std::path::Path;
use std::time::Duration;

use crate::git::{Error, Mirror, run};

const TIME_LIMIT: Duration = Duration::from_secs(120);

impl Mirror {
    /// The commit that merges `head` into `base`; `None` if they conflict or share no history. It is `head` if that
    /// contains `base`. Otherwise it has the author, date and subject of `head`, so the same arguments give the same
    /// hash.
    pub async fn merge(&self, base: &str, head: &str) -> Result<Option<String>, Error> {
        if self.distance(head, base).await? == 0 {
            return Ok(Some(head.to_owned()));
        }
        let tree = match self.text(&["merge-tree", "--write-tree", "--no-messages", base, head]).await {
            // Only a conflict fails without a message.
            Err(Error::Failed(why)) if why.is_empty() || why.contains("unrelated histories") => None,
            Err(Error::Failed(why)) if why.starts_with("usage:") => {
                self.merge_in_work_tree(base, head).await?
            }
            tree => Some(tree?),
        };
        let Some(tree) = tree else { return Ok(None) };
        let format = "--format=author %an <%ae> %at +0000%ncommitter Signalbox <> %ct +0000%n%n%s";
        let details = self.text(&["log", "-1", format, head, "--"]).await?;
        let commit = format!("tree {tree}\nparent {base}\nparent {head}\n{details}\n");
        let hash = self.read(&["hash-object", "-w", "-t", "commit", "--stdin"], commit.as_bytes()).await?;
        Ok(Some(String::from_utf8_lossy(&hash).trim().to_owned()))
    }

    /// Git before 2.38 merges only in a work tree. This one is sparse, and includes no path.
    async fn merge_in_work_tree(&self, base: &str, head: &str) -> Result<Option<String>, Error> {
        let _guard = self.writing.lock().await;
        let scratch = self.path().join("merge");
        remove(&scratch).await?;
        let (git_dir, work_tree) = (scratch.join("git"), scratch.join("tree"));
        tokio::fs::create_dir_all(git_dir.join("info")).await?;
        tokio::fs::create_dir(&work_tree).await?;
        for (name, line) in [("HEAD", base), ("commondir", "../.."), ("info/sparse-checkout", "!/*")] {
            tokio::fs::write(git_dir.join(name), format!("{line}\n")).await?;
        }
        let git = |arguments: &[&str]| {
            let mut command = self.command(&[]);
            for setting in [
                "core.sparseCheckout=true",
                "core.symlinks=false",
                "user.name=Signalbox",
                "user.email=signalbox",
            ] {
                command.args(["-c", setting]);
            }
            command.arg("--git-dir").arg(&git_dir).arg("--work-tree").arg(&work_tree);
            command.current_dir(&work_tree).args(arguments);
            run(command, &[], TIME_LIMIT)
        };
        git(&["read-tree", "-m", "-u", base]).await?;
        let tree = match git(&["merge", "--quiet", "--no-ff", "--no-commit", head]).await {
            Ok(_) => Some(String::from_utf8_lossy(&git(&["write-tree"]).await?).trim().to_owned()),
            Err(Error::Failed(why))
                if git_dir.join("MERGE_HEAD").exists() || why.contains("unrelated histories") =>
            {
                None
            }
            Err(error) => return Err(error),
        };
        remove(&scratch).await?;
        Ok(tree)
    }
}

async fn remove(directory: &Path) -> std::io::Result<()> {
    match tokio::fs::remove_dir_all(directory).await {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

//! The arguments of `signalbox user`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum UserCommand {
    /// List the users, with their teams and when each was last active
    List,
    /// Show a user's tokens, locks and runs, and the approval rules that need them
    Show {
        /// The user's name or email address
        user: String,
    },
    /// Cut a user off at once, without editing the config file
    ///
    /// Revokes their sessions and API tokens, and ends their confirmations of plans that still wait. Their tokens in the config
    /// file and their single sign-on are refused until `user resume`. Names the locks and runs that they leave behind, and the
    /// approval rules that now have too few approvers.
    Suspend {
        /// The user's name or email address
        user: String,
    },
    /// Let a suspended user back in
    ///
    /// Their tokens in the config file and their single sign-on work again. What the suspension revoked stays revoked.
    Resume {
        /// The user's name or email address
        user: String,
    },
}

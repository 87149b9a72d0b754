//! Carries an agent's requests to the engine, as the HTTP API does, with the faults of its machine.

use std::collections::HashSet;
use std::io::{Read as _, Seek as _, Write};
use std::sync::{Arc, Mutex};

use agent::{Daemon, Failure, Reply};
use engine::{AgentCaller, AgentError, Engine, JobInput};
use lifecycle::Stage;
use runner::protocol::{Grant, Poll, PollResponse, Receipt, Report, Ticket, VERSION};
use runner::transfer::Outgoing;
use tokio::runtime::Handle;
use tokio::task::JoinSet;

use super::machine::{Fault, Machine};
use crate::settings::POOL_TOKEN;

const LAUNCH_APPLY: &str = "launch apply";

/// The daemon, while it is up.
pub type Address = Arc<Mutex<Option<(Handle, Engine)>>>;

pub struct Link {
    pub machine: Arc<Machine>,
    pub address: Address,
    /// The kinds of request whose last reply was lost.
    pub lost: Mutex<HashSet<&'static str>>,
}

impl Link {
    fn request<'a, A: Clone + Send + 'a, T: Send + 'static, F>(
        &'a self,
        kind: &'static str,
        arguments: A,
        call: fn(Engine, AgentCaller, A) -> F,
    ) -> Reply<'a, T>
    where
        F: Future<Output = Result<T, AgentError>> + Send + 'static,
    {
        Box::pin(async move {
            let unreachable = || Failure::Transient("cannot reach the daemon".to_owned());
            let is_cut = || self.machine.fault() == Some(Fault::Partition);
            let mut polls = JoinSet::new();
            let other = {
                let (daemon, engine) =
                    self.address.lock().unwrap().clone().filter(|_| !is_cut()).ok_or_else(unreachable)?;
                let key = std::fs::read_to_string(self.machine.data_dir().join("agent.key")).unwrap();
                let caller = engine.authenticate_agent(POOL_TOKEN, VERSION, &key).unwrap();
                if self.machine.fault() == Some(Fault::DuplicatedRequests) {
                    daemon.spawn(call(engine.clone(), caller, arguments.clone()));
                }
                // Only a poll ends when the agent disconnects.
                if kind == "poll" {
                    polls.spawn_on(call(engine, caller, arguments), &daemon);
                    None
                } else {
                    Some(daemon.spawn(call(engine, caller, arguments)))
                }
            };
            let reply = match other {
                Some(task) => task.await,
                None => polls.join_next().await.unwrap(),
            };
            let mut lost = self.lost.lock().unwrap();
            let is_lost = match self.machine.fault() {
                // An agent repeats all downloads of a job if one fails, so alternating would never let it reach the launch.
                Some(Fault::LostReplies) if kind == "download" => !lost.contains(kind),
                Some(Fault::LostReplies) => !lost.remove(kind),
                Some(Fault::LostLaunchReplies) => kind == LAUNCH_APPLY,
                _ => is_cut(),
            };
            if is_lost {
                self.machine.outside.lock().lost_launch_replies += usize::from(kind == LAUNCH_APPLY);
                lost.insert(kind);
                return Err(unreachable());
            }
            reply.map_err(|_| unreachable())?.map_err(|error| match error {
                AgentError::Withdrawn => Failure::Withdrawn,
                AgentError::Unauthorized | AgentError::Rejected(_) => Failure::Rejected(error.to_string()),
                AgentError::Store(_) | AgentError::Stage(_) => Failure::Transient(error.to_string()),
            })
        })
    }

    fn put(&self, kind: &'static str, ticket: Ticket, content: &Outgoing) -> Reply<'_, ()> {
        if self.machine.fault() == Some(Fault::BodyLimit) && ticket.stage == Stage::Apply {
            return Box::pin(async { Err(Failure::TooLarge) });
        }
        let bytes = match content {
            Outgoing::Bytes(bytes) => bytes.to_vec(),
            Outgoing::File(file) => read(file),
        };
        self.request(kind, (kind, ticket, bytes), |engine, caller, (kind, ticket, bytes)| async move {
            let Some(mut file) = engine.begin_job_file(caller, ticket).await? else { return Ok(()) };
            file.write_all(&bytes).unwrap();
            match kind {
                "checkpoint" => engine.store_checkpoint(caller, ticket, file).await,
                _ => Ok(file.finish(true).map(drop)?),
            }
        })
    }
}

fn read(mut file: &std::fs::File) -> Vec<u8> {
    let mut bytes = Vec::new();
    file.rewind().and_then(|()| file.read_to_end(&mut bytes)).unwrap();
    bytes
}

impl Daemon for Link {
    fn poll<'a>(&'a self, poll: &'a Poll) -> Reply<'a, PollResponse> {
        // As if every machine had its data at the same path, so that any agent can apply any plan.
        let poll = Poll { data_dir: "/data".to_owned(), ..poll.clone() };
        self.request(
            "poll",
            poll,
            |engine, caller, poll| async move { engine.poll_for_agent(caller, poll).await },
        )
    }

    fn start(&self, ticket: Ticket) -> Reply<'_, Grant> {
        self.request("start", ticket, |engine, caller, ticket| async move {
            engine.start_job(caller, ticket).await
        })
    }

    fn launch<'a>(&'a self, ticket: Ticket, execution: &'a str) -> Reply<'a, ()> {
        self.request(
            if ticket.stage == Stage::Apply { LAUNCH_APPLY } else { "launch plan" },
            (ticket, execution.to_owned()),
            |engine, caller, (ticket, execution)| async move {
                engine.launch_job(caller, ticket, execution).await
            },
        )
    }

    fn download<'a>(
        &'a self,
        ticket: Ticket,
        digest: &'a str,
        into: &'a mut (dyn Write + Send),
    ) -> Reply<'a, ()> {
        let input = self.request(
            "download",
            (ticket, digest.to_owned()),
            |engine, caller, (ticket, digest)| async move {
                engine.job_input(caller, ticket, &digest.try_into().unwrap()).await
            },
        );
        Box::pin(async move {
            match input.await? {
                JobInput::Blob(blob) => std::io::copy(&mut blob.reader(), into),
                JobInput::File(mut file) => std::io::copy(&mut file, into),
            }
            .unwrap();
            Ok(())
        })
    }

    fn upload<'a>(&'a self, ticket: Ticket, content: &'a Outgoing) -> Reply<'a, ()> {
        self.put("upload", ticket, content)
    }

    fn checkpoint<'a>(&'a self, ticket: Ticket, state: &'a Outgoing) -> Reply<'a, ()> {
        self.put("checkpoint", ticket, state)
    }

    fn append_log(&self, ticket: Ticket, offset: u64, chunk: Vec<u8>) -> Reply<'_, u64> {
        self.request("log", (ticket, offset, chunk), |engine, caller, (ticket, offset, chunk)| async move {
            engine.append_job_log(caller, ticket, offset, chunk).await
        })
    }

    fn end<'a>(&'a self, ticket: Ticket, report: &'a Report) -> Reply<'a, Receipt> {
        self.request(
            "end",
            (ticket, report.clone(), self.machine.outside.clone()),
            |engine, caller, (ticket, report, outside)| async move {
                let before = engine.store().job(ticket.run, Stage::Apply).await?.and_then(|job| job.result);
                let receipt = engine.end_job(caller, ticket, report).await?;
                if ticket.stage == Stage::Apply && receipt == Receipt::Stored && before.is_none() {
                    outside.lock().ledger.result_arrived(ticket.run);
                }
                Ok(receipt)
            },
        )
    }
}

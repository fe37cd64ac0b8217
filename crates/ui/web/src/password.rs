// SPDX-License-Identifier: GPL-2.0-or-later
//! Logins through PAM, which may take several requests: a prompt other than that for the password goes to the user.
//!
//! PAM's conversation blocks, so each login has a thread.

use crate::app::lock;
use crate::reply::ApiError;
use crate::session::{Proof, secret};
use hyper::StatusCode;
use remote::login::{ADMINISTRATORS, Accounts, Applicant, Grant, Prompt};
use std::collections::VecDeque;
use std::ffi::CStr;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const SERVICE: &CStr = c"systole";
/// Logins that PAM works on at a time. Hashing a password takes CPU time and memory.
const WORKING_MAX: usize = 4;
/// The time that a login waits for its turn.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(30);
/// Logins that wait for their users. The oldest makes room, so that abandoned ones keep nobody out.
const WAITING_MAX: usize = 64;
/// The time that a user has for an answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(120);

/// The result of a request that has not failed.
#[derive(Debug)]
pub enum Progress {
    /// The token continues the login.
    Asked {
        prompt: Prompt,
        token: String,
    },
    Done(Proof),
}

enum Step {
    Asked(Prompt),
    Done(Result<Proof, ApiError>),
}

/// The server's end of a conversation. Dropping it ends the thread.
struct Exchange {
    /// The thread holds the permit until its next step.
    answers: mpsc::Sender<(String, OwnedSemaphorePermit)>,
    steps: UnboundedReceiver<Step>,
}

/// The logins in progress.
pub struct PasswordLogins {
    accounts: Arc<dyn Accounts>,
    turns: Arc<Semaphore>,
    /// By token, oldest first.
    waiting: Mutex<VecDeque<(String, Exchange)>>,
}

fn refused(why: impl Into<String>) -> ApiError {
    ApiError::new(StatusCode::UNAUTHORIZED, why)
}

impl PasswordLogins {
    pub fn new(accounts: Arc<dyn Accounts>) -> PasswordLogins {
        PasswordLogins { accounts, turns: Arc::new(Semaphore::new(WORKING_MAX)), waiting: Mutex::default() }
    }

    /// Begins a login. With an empty password, every prompt goes to the user.
    pub async fn begin(&self, user: String, password: String, host: IpAddr) -> Result<Progress, ApiError> {
        let ((answers, answered), (stepped, steps)) = (mpsc::channel(), unbounded_channel());
        let mut relay =
            Relay { password, password_prompt: None, turn: Some(self.turn().await?), answered, stepped };
        let accounts = Arc::clone(&self.accounts);
        let converse = move || {
            let result = authenticate(accounts, &user, host, &mut |prompt| relay.answer(prompt));
            // The client may have gone.
            let _ = relay.stepped.send(Step::Done(result));
        };
        std::thread::Builder::new().name("login".into()).spawn(converse).map_err(|_| ApiError::busy())?;
        self.step(Exchange { answers, steps }).await
    }

    /// Continues a login with the answer to its prompt. A token is good for one answer.
    pub async fn answer(&self, token: &str, answer: String) -> Result<Progress, ApiError> {
        let expired = || refused("this login has expired: start again");
        let (_, exchange) = {
            let mut waiting = lock(&self.waiting);
            let at = waiting.iter().position(|(known, _)| crate::session::is_same(known, token));
            at.and_then(|at| waiting.remove(at)).ok_or_else(expired)?
        };
        exchange.answers.send((answer, self.turn().await?)).map_err(|_| expired())?;
        self.step(exchange).await
    }

    async fn turn(&self) -> Result<OwnedSemaphorePermit, ApiError> {
        let turn = tokio::time::timeout(QUEUE_TIMEOUT, Arc::clone(&self.turns).acquire_owned()).await;
        turn.ok().and_then(Result::ok).ok_or_else(ApiError::busy)
    }

    async fn step(&self, mut exchange: Exchange) -> Result<Progress, ApiError> {
        match exchange.steps.recv().await.ok_or_else(|| refused("authentication failed"))? {
            Step::Done(result) => result.map(Progress::Done),
            Step::Asked(prompt) => {
                let (token, mut waiting) = (secret(), lock(&self.waiting));
                if waiting.len() >= WAITING_MAX {
                    waiting.pop_front();
                }
                waiting.push_back((token.clone(), exchange));
                Ok(Progress::Asked { prompt, token })
            }
        }
    }
}

/// The thread's end of a conversation.
struct Relay {
    password: String,
    /// The first secret prompt. Each module of a stack may repeat it, as `pam_unix` and `pam_sss` do.
    password_prompt: Option<String>,
    turn: Option<OwnedSemaphorePermit>,
    answered: mpsc::Receiver<(String, OwnedSemaphorePermit)>,
    stepped: UnboundedSender<Step>,
}

impl Relay {
    fn answer(&mut self, prompt: Prompt) -> Option<String> {
        if prompt.is_secret
            && !self.password.is_empty()
            && *self.password_prompt.get_or_insert_with(|| prompt.text.clone()) == prompt.text
        {
            return Some(self.password.clone());
        }
        // Without a turn, the user has failed to answer already.
        drop(self.turn.take()?);
        self.stepped.send(Step::Asked(prompt)).ok()?;
        let (answer, turn) = self.answered.recv_timeout(ANSWER_TIMEOUT).ok()?;
        self.turn = Some(turn);
        Some(answer)
    }
}

fn authenticate(
    accounts: Arc<dyn Accounts>,
    user: &str,
    host: IpAddr,
    answer: &mut dyn FnMut(Prompt) -> Option<String>,
) -> Result<Proof, ApiError> {
    let (since, account) = (Instant::now(), accounts.find(user));
    // Authenticate first, to avoid revealing which users exist.
    let applicant = Applicant { service: SERVICE, user, host };
    accounts.authenticate(applicant, answer).map_err(|error| refused(error.to_string()))?;
    // Some directory services know a user only after the first authentication.
    let account = account.or_else(|| accounts.find(user)).ok_or_else(|| refused("there is no such user"))?;
    if account.uid != 0 && !account.is_administrator {
        let why =
            format!("{user} is not in the group {ADMINISTRATORS}, whose members administer the cluster");
        return Err(ApiError::new(StatusCode::FORBIDDEN, why));
    }
    Ok(Proof::new(Grant { account, service: SERVICE.to_owned(), host }, accounts, since))
}

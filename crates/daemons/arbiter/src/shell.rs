// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole arbiter`: connects the state machine to Corosync, the witness, the disk and the CIB.

use crate::core::{Action, Answer, Arbiter, GROUP, Input, Pact, Record, RingSettings, Sight, Swap};
use crate::files::Files;
use crate::observer::{self, Observer};
use crate::pulse::{self, Pulse};
use cluster::corosync::{Map, has_quorum_device};
use cluster::{Address, Cluster, ClusterEvent};
use model::witness::{Place, Ruling};
use model::{ExitCode, Level};
use runtime::{Clock, Environment, Log};
use std::ffi::OsString;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, sleep_until, timeout};
use witness_store::{Error, Store, Version};
use xml::Element;

const PROGRAM: &str = "systole-arbiter";
const JOIN_PAUSE: Duration = Duration::from_millis(200);
const SAVE_PAUSE: Duration = Duration::from_secs(1);
const SETTINGS_INTERVAL: Duration = Duration::from_secs(10);

type Inputs = mpsc::UnboundedSender<Input>;

pub fn main(args: Vec<OsString>) -> ExitCode {
    if args.len() > 1 {
        eprintln!("{PROGRAM} takes no arguments. pacemaker.service starts it; see 'systole witness --help'");
        return ExitCode::USAGE;
    }
    let environment = Environment::load(PROGRAM);
    let log = Log::open(&environment.log, &environment.local_node_name(), PROGRAM);
    let files = Files::below(&environment.paths.root);
    let result = files
        .load()
        .map_err(|error| {
            format!("Cannot read {}: {error}. Delete it while both nodes are online", files.pact.display())
        })
        .and_then(|pact| {
            if pact.is_none() {
                files
                    .publish(None)
                    .map_err(|error| format!("Cannot delete {}: {error}", files.ruling.display()))?;
                observer::await_witness();
            }
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()
                .map_err(|error| error.to_string())?;
            let result = runtime.block_on(serve(&environment, &log, files, pact));
            // A save may hang.
            runtime.shutdown_background();
            result
        });
    result.map_or_else(
        |problem| {
            log.write("arbiter", Level::Error, &problem);
            ExitCode::ERROR
        },
        |()| ExitCode::OK,
    )
}

/// Corosync admits this user only after pacemakerd has asked it to, so every failure is retried.
async fn join(environment: &Environment) -> (Box<dyn Cluster>, u32, RingSettings) {
    loop {
        if let Some(settings) = read_settings().await
            && let Ok(mut group) =
                cluster::join(&Address::Corosync, &environment.local_node_name(), GROUP).await
            && let ClusterEvent::Joined { local } = group.next().await
        {
            return (group, local.id, settings);
        }
        sleep(JOIN_PAUSE).await;
    }
}

async fn read_settings() -> Option<RingSettings> {
    let mut map = Map::open().await.ok()?;
    Some(RingSettings {
        detection: runtime::ring_change_time(&mut map).await?,
        has_quorum_device: has_quorum_device(&mut map).await.ok()?,
    })
}

async fn serve(environment: &Environment, log: &Log, files: Files, pact: Option<Pact>) -> Result<(), String> {
    let (mut group, local, settings) = join(environment).await;
    let mut terminations = signal(SignalKind::terminate()).map_err(|error| error.to_string())?;
    let ((inputs, mut incoming), (report, reported)) = (mpsc::unbounded_channel(), watch::channel(None));
    let observer =
        Observer { local, options: environment.client_options(), inputs: inputs.clone(), report: reported };
    std::thread::spawn(move || observer.run());
    tokio::spawn(follow_settings(inputs.clone()));
    let (requests, asked) = mpsc::unbounded_channel();
    tokio::spawn(attend_witness(asked, inputs.clone()));
    let (clock, (high, low)) = (Clock::default(), uuid::Uuid::new_v4().as_u64_pair());
    let last = cluster::arbitration::read_ruling(&environment.paths.root);
    let mut core = Arbiter::new(local, high ^ low, pact, last, clock.now().instant);
    let mut pulse = Pulse::start();
    let mut broken = None;
    let (mut input, mut published) = (Input::Settings(settings), None::<Option<Ruling>>);
    loop {
        let now = clock.now().instant;
        let actions = core.handle(now, input);
        let problem = core.check_invariants().err();
        if let Some(problem) = problem.filter(|_| problem != broken) {
            log.write("arbiter", Level::Error, &format!("Internal error: {problem}"));
        }
        broken = problem;
        // The peer must not learn of a change before this node's daemons can.
        if published.replace(core.ruling()) != Some(core.ruling()) {
            files
                .publish(core.ruling())
                .map_err(|error| format!("Cannot write {}: {error}", files.ruling.display()))?;
        }
        report.send_replace(core.report());
        for action in actions {
            match action {
                Action::Send(statement) => {
                    let text = serde_json::to_string(&statement).map_err(|error| error.to_string())?;
                    group
                        .queue(None, &Element::new("statement").with_attr("json", text))
                        .map_err(|error| error.to_string())?;
                    group.release();
                }
                Action::Save(pact) => {
                    drop(tokio::spawn(save(files.clone(), pact, log.clone(), inputs.clone())))
                }
                Action::Ask(place, swap, limit) => {
                    requests.send((place, swap, limit)).map_err(|error| error.to_string())?
                }
                Action::CancelWaitForAll => drop(tokio::spawn(cancel_wait_for_all(log.clone()))),
                Action::Log(level, text) => log.write("arbiter", level, &text),
                Action::Exit => return Ok(()),
            }
        }
        pulse.beat();
        let due = core.next_timeout(now).into_iter().chain([now + pulse::INTERVAL]).min().unwrap_or(now);
        input = tokio::select! {
            event = group.next() => input_of(event)?,
            Some(input) = incoming.recv() => input,
            _ = terminations.recv() => {
                let has_cib = ipc::Client::connect("cib_ro", &environment.client_options()).await.is_ok();
                Input::Stop { has_cib }
            }
            () = sleep_until(clock.std_instant(due).into()) => Input::Tick,
        };
    }
}

/// Fails when Corosync is lost. The service manager then starts another arbiter.
fn input_of(event: ClusterEvent) -> Result<Input, String> {
    match event {
        ClusterEvent::Membership(membership) => Ok(Input::Membership(membership)),
        ClusterEvent::Message { from, message } => {
            let statement = message.attr("json").and_then(|text| serde_json::from_str(text).ok());
            Ok(statement.map_or(Input::Tick, |statement| Input::Statement(from.id, statement)))
        }
        ClusterEvent::Lost { reason } | ClusterEvent::Misconfigured { reason } => Err(reason),
        ClusterEvent::Joined { .. } | ClusterEvent::Named { .. } | ClusterEvent::QuorumUnknown => {
            Ok(Input::Tick)
        }
    }
}

async fn follow_settings(inputs: Inputs) {
    loop {
        sleep(SETTINGS_INTERVAL).await;
        if read_settings().await.is_some_and(|settings| inputs.send(Input::Settings(settings)).is_err()) {
            return;
        }
    }
}

async fn save(files: Files, pact: Option<Pact>, log: Log, inputs: Inputs) {
    for attempt in 0_u64.. {
        let (copy, pact) = (files.clone(), pact.clone());
        let Err(error) = tokio::task::spawn_blocking(move || copy.save(pact))
            .await
            .unwrap_or_else(|error| Err(error.into()))
        else {
            break;
        };
        if attempt == 0 {
            log.write(
                "arbiter",
                Level::Error,
                &format!("Cannot write {} (will try again): {error}", files.pact.display()),
            );
        }
        sleep(SAVE_PAUSE).await;
    }
    // The receiver is dropped only when the process exits.
    drop(inputs.send(Input::Saved));
}

/// See `votequorum_refresh_config` in Corosync's `exec/votequorum.c`.
async fn cancel_wait_for_all(log: Log) {
    let is_set = async { Map::open().await.ok()?.set_byte("quorum.cancel_wait_for_all", 1).await.ok()?.ok() };
    if is_set.await.is_none() {
        log.write(
            "arbiter",
            Level::Error,
            "Cannot end Corosync's wait_for_all: DLM will not see this node's quorum",
        );
    }
}

/// Makes the requests one after the other, on one connection.
async fn attend_witness(mut asked: mpsc::UnboundedReceiver<(Place, Option<Swap>, Duration)>, inputs: Inputs) {
    let mut open = None;
    while let Some((place, swap, limit)) = asked.recv().await {
        let answer = match timeout(limit, ask(&mut open, place, swap, limit)).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(Error::Conflict)) => Answer::Conflict,
            Ok(Err(error)) => Answer::Failed(error.to_string()),
            Err(_) => Answer::Failed(format!("no answer within {} s", limit.as_secs())),
        };
        if inputs.send(Input::Answer(answer)).is_err() {
            return;
        }
    }
}

async fn ask(
    open: &mut Option<(Place, Store)>,
    place: Place,
    swap: Option<Swap>,
    limit: Duration,
) -> Result<Answer, Error> {
    let (_, store) = match open.take().filter(|(known, _)| *known == place) {
        Some(known) => open.insert(known),
        None => open.insert((place.clone(), Store::new(&place)?)),
    };
    // That leaves time to repeat the request on a new connection.
    store.set_silence(limit * 2 / 3);
    Ok(match swap {
        Some(swap) => Answer::Written(
            store.write(&swap.record.to_bytes(), swap.expected.map(Version).as_ref()).await?.0,
        ),
        None => {
            let (bytes, version) = store.read().await?.unzip();
            Answer::Read(Sight {
                record: bytes.as_deref().and_then(Record::from_bytes),
                version: version.map(|it| it.0),
            })
        }
    })
}

// SPDX-License-Identifier: GPL-2.0-or-later
//! A mock systemd on a private D-Bus, in a temporary directory. A unit's name determines its behaviour.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};
use tempfile::TempDir;
use zbus::object_server::SignalEmitter;
use zbus::{Connection, ObjectPath, OwnedObjectPath, fdo, interface};

/// The mock's unit files and their service types.
const UNITS: [(&str, &str); 9] = [
    ("good.service", "notify"),
    ("plain.service", "simple"),
    ("slow.service", "notify"),
    ("broken.service", "notify"),
    ("short-lived.service", "simple"),
    ("once.service", "oneshot"),
    ("stubborn.service", "simple"),
    ("masked.service", ""),
    ("many@.service", "simple"),
];

/// The mock systemd and its bus daemon.
pub struct Systemd {
    folder: TempDir,
    bus: Child,
    log: Log,
    faults: Arc<Faults>,
    connection: Connection,
}

impl Drop for Systemd {
    fn drop(&mut self) {
        let _ = self.bus.kill();
        let _ = self.bus.wait();
    }
}

/// The faults that clients see when systemd re-executes.
#[derive(Default)]
struct Faults {
    /// No signal is sent.
    drops_signals: AtomicBool,
    /// Every other call of a method or property is executed, but answered with `NoReply`.
    drops_replies: AtomicBool,
    unanswered: Mutex<BTreeSet<&'static str>>,
    /// `generated.service` exists from then on.
    has_reloaded: AtomicBool,
    /// `limited.service` may be started once until it is reset.
    is_at_start_limit: AtomicBool,
    /// The next request of a start is not executed.
    drops_request: AtomicBool,
    /// Whether `once.service` is referenced. Otherwise it is unloaded after each run, and its time is lost.
    is_held: AtomicBool,
    last_run_us: AtomicU64,
    /// The last start of each unit has failed its assertions.
    has_refused: AtomicBool,
}

impl Faults {
    fn reply<T>(&self, member: &'static str, reply: T) -> fdo::Result<T> {
        let mut unanswered = self.unanswered.lock().unwrap();
        if self.drops_replies.load(SeqCst) && !unanswered.remove(member) {
            unanswered.insert(member);
            return Err(fdo::Error::NoReply("Message recipient disconnected".into()));
        }
        Ok(reply)
    }
}

/// The requests that the mock has received.
type Log = Arc<Mutex<Vec<String>>>;

impl Systemd {
    /// Reports a skip, and returns `None`, without the real bus daemon.
    pub async fn new() -> Option<Systemd> {
        dev_support::installed("dbus-daemon", "dbus-daemon").then_some(())?;
        let folder = tempfile::tempdir().unwrap();
        let socket = folder.path().join("bus");
        std::fs::create_dir(folder.path().join("run")).unwrap();
        let settings = format!(
            "<busconfig><listen>unix:path={}</listen><auth>EXTERNAL</auth><policy context='default'>\
             <allow send_destination='*'/><allow receive_sender='*'/><allow own='*'/></policy></busconfig>",
            socket.display()
        );
        let file = folder.path().join("bus.conf");
        std::fs::write(&file, settings).unwrap();
        let mut command = Command::new("dbus-daemon");
        command.arg(format!("--config-file={}", file.display())).args(["--nofork", "--nopidfile"]);
        let mut bus = command.stdin(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        // The socket file exists before the bus listens.
        while std::os::unix::net::UnixStream::connect(&socket).is_err() {
            assert!(bus.try_wait().unwrap().is_none(), "dbus-daemon has ended at once");
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let log = Log::default();
        let faults = Arc::<Faults>::default();
        let manager = Manager {
            log: Arc::clone(&log),
            faults: Arc::clone(&faults),
            states: BTreeMap::new(),
            details: BTreeMap::new(),
            queued: BTreeSet::new(),
            last_job: 0,
            drop_ins: DropIns { folder: folder.path().join("run"), loaded: Arc::default() },
        };
        let connection = zbus::connection::Builder::address(address(folder.path()).as_str())
            .name("org.freedesktop.systemd1")
            .serve_at("/org/freedesktop/systemd1", manager)
            .build()
            .await
            .unwrap();
        Some(Systemd { folder, bus, log, faults, connection })
    }

    pub fn drop_signals(&self) {
        self.faults.drops_signals.store(true, SeqCst);
    }

    pub fn drop_replies(&self) {
        self.faults.drops_replies.store(true, SeqCst);
    }

    pub fn drop_request(&self) {
        self.faults.drops_request.store(true, SeqCst);
    }

    pub fn note_refusal(&self) {
        self.faults.has_refused.store(true, SeqCst);
    }

    pub fn is_held(&self) -> bool {
        self.faults.is_held.load(SeqCst)
    }

    /// Leaves systemd's name without an owner for a while.
    pub async fn vanish(&self, span: Duration) {
        self.connection.release_name("org.freedesktop.systemd1").await.unwrap();
        tokio::time::sleep(span).await;
        self.connection.request_name("org.freedesktop.systemd1").await.unwrap();
    }

    /// Changes a loaded unit as if an administrator or its process had, and signals the change.
    pub async fn change(&self, name: &str, active: &'static str, sub: &'static str, has_job: bool) {
        let server = self.connection.object_server();
        let manager = server.interface::<_, Manager>("/org/freedesktop/systemd1").await.unwrap();
        let unit = server.interface::<_, Unit>(path_of(name)).await.unwrap();
        {
            let mut manager = manager.get_mut().await;
            manager.details.insert(name.to_owned(), (sub, has_job));
            manager.queued.remove(name);
            manager.states[name].set(active, "success");
        }
        if !self.faults.drops_signals.load(SeqCst) {
            unit.get().await.active_state_changed(unit.signal_emitter()).await.unwrap();
        }
    }

    /// Queues a start job that waits for another unit. The unit's state does not change.
    pub async fn queue_start(&self, name: &str) {
        let server = self.connection.object_server();
        let manager = server.interface::<_, Manager>("/org/freedesktop/systemd1").await.unwrap();
        manager.get_mut().await.queued.insert(name.to_owned());
    }

    /// Lets the job of [`Systemd::queue_start`] run, as it has since just after the boot.
    pub async fn run_since_boot(&self, name: &str) {
        let server = self.connection.object_server();
        let manager = server.interface::<_, Manager>("/org/freedesktop/systemd1").await.unwrap();
        manager.get_mut().await.load_unit(name.to_owned(), &self.connection).await.unwrap();
        self.faults.last_run_us.store(1, SeqCst);
    }

    /// Whether the job of [`Systemd::queue_start`] is still there.
    pub async fn is_queued(&self, name: &str) -> bool {
        let server = self.connection.object_server();
        let manager = server.interface::<_, Manager>("/org/freedesktop/systemd1").await.unwrap();
        manager.get().await.queued.contains(name)
    }

    pub fn stop_bus(&mut self) {
        self.bus.kill().unwrap();
    }

    pub fn units(&self) -> agents::systemd::Units {
        agents::systemd::Units::at(&address(self.folder.path()), self.settings(), self.root())
    }

    /// The root of the guard's files.
    pub fn root(&self) -> PathBuf {
        self.folder.path().join("root")
    }

    /// The runtime unit directory.
    pub fn settings(&self) -> PathBuf {
        self.folder.path().join("run")
    }

    /// Returns and clears the request log.
    pub fn asked(&self) -> String {
        std::mem::take(&mut *self.log.lock().unwrap()).join(" ")
    }

    /// Like [`Systemd::asked`], without the reloads. A deferred one can come between any two requests.
    pub fn jobs(&self) -> String {
        Vec::from_iter(self.asked().split(' ').filter(|request| *request != "reload")).join(" ")
    }
}

fn address(folder: &Path) -> String {
    format!("unix:path={}", folder.join("bus").display())
}

struct Manager {
    log: Log,
    faults: Arc<Faults>,
    states: BTreeMap<String, State>,
    /// Each unit's `SubState`, and whether it has a job.
    details: BTreeMap<String, (&'static str, bool)>,
    /// The units whose start job waits.
    queued: BTreeSet<String>,
    last_job: u32,
    drop_ins: DropIns,
}

/// The cluster's drop-ins on disk, and the modification times of those that are loaded.
#[derive(Clone)]
struct DropIns {
    folder: PathBuf,
    loaded: Arc<Mutex<BTreeMap<String, Option<SystemTime>>>>,
}

impl DropIns {
    fn path(&self, unit: &str) -> PathBuf {
        self.folder.join(format!("{unit}.d/50-pacemaker.conf"))
    }

    fn modified(&self, unit: &str) -> Option<SystemTime> {
        self.path(unit).metadata().and_then(|file| file.modified()).ok()
    }

    fn load(&self, unit: &str) {
        self.loaded.lock().unwrap().insert(unit.to_owned(), self.modified(unit));
    }
}

/// An entry of `ListJobs`.
type Job = (u32, String, String, String, OwnedObjectPath, OwnedObjectPath);

/// An entry of `ListUnitsByNames`.
type Listed = (String, String, String, String, String, String, OwnedObjectPath, u32, String, OwnedObjectPath);

/// A unit's state, shared with the tasks that change it.
#[derive(Clone)]
struct State(Arc<Mutex<(&'static str, &'static str)>>);

impl State {
    fn set(&self, active: &'static str, result: &'static str) {
        *self.0.lock().unwrap() = (active, result);
    }
}

fn known(name: &str) -> Option<&'static str> {
    let stem = name.strip_suffix(".service").or(name.strip_suffix(".timer")).unwrap_or_default();
    if matches!(name, "generated.service" | "limited.service" | "good.timer" | "stubborn.timer")
        || matches!(stem, "umbrella" | "protected")
    {
        return Some("notify");
    }
    let template = name.split_once('@').map(|(stem, _)| format!("{stem}@.service"));
    let file = template.unwrap_or_else(|| name.to_owned());
    UNITS.iter().find(|(known, _)| *known == file).map(|(_, kind)| *kind)
}

fn path_of(name: &str) -> OwnedObjectPath {
    let name: String = name.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect();
    format!("/org/freedesktop/systemd1/unit/{name}").try_into().unwrap()
}

#[derive(Debug, zbus::DBusError)]
#[zbus(prefix = "org.freedesktop")]
enum Refusal {
    #[zbus(error)]
    Bus(zbus::Error),
    #[zbus(name = "systemd1.NoSuchUnit")]
    NoSuchUnit(String),
    #[zbus(name = "systemd1.OnlyByDependency")]
    OnlyByDependency(String),
    #[zbus(name = "DBus.Error.NoReply")]
    NoReply(String),
}

#[interface(name = "org.freedesktop.systemd1.Manager")]
impl Manager {
    fn subscribe(&self) {}

    fn reload(&self) -> fdo::Result<()> {
        self.faults.reply("Reload", ())?;
        self.log.lock().unwrap().push("reload".to_owned());
        self.states.keys().for_each(|unit| self.drop_ins.load(unit));
        self.faults.has_reloaded.store(true, SeqCst);
        Ok(())
    }

    fn reset_failed_unit(&self, name: &str) {
        self.faults.is_at_start_limit.fetch_and(name != "limited.service", SeqCst);
    }

    /// All jobs have the same ID.
    fn cancel_job(&mut self, id: u32) {
        self.log.lock().unwrap().push(format!("cancel:{id}"));
        self.queued.clear();
    }

    fn list_jobs(&self) -> fdo::Result<Vec<Job>> {
        let busy = self.details.iter().filter(|(_, (_, has_job))| *has_job);
        let job =
            |unit: &String| (1, unit.clone(), "stop".into(), "running".into(), path_of("job"), path_of(unit));
        let state = if self.faults.last_run_us.load(SeqCst) == 0 { "waiting" } else { "running" };
        let start =
            |unit: &String| (1, unit.clone(), "start".into(), state.into(), path_of("job"), path_of(unit));
        self.faults
            .reply("ListJobs", busy.map(|(unit, _)| job(unit)).chain(self.queued.iter().map(start)).collect())
    }

    fn list_unit_files(&self) -> Vec<(String, String)> {
        let mut files: Vec<_> =
            UNITS.iter().map(|(name, _)| (format!("/lib/systemd/system/{name}"), "static".into())).collect();
        files.push(("/lib/systemd/system/all.target".into(), "static".into()));
        files.push(("/lib/systemd/system/Early.timer".into(), "enabled".into()));
        files
    }

    async fn load_unit(
        &mut self,
        name: String,
        #[zbus(connection)] connection: &Connection,
    ) -> fdo::Result<OwnedObjectPath> {
        let path = path_of(&name);
        if let Entry::Vacant(place) = self.states.entry(name.clone()) {
            let state = State(Arc::new(Mutex::new(("inactive", "success"))));
            let kind = known(&name).unwrap_or_default();
            let server = connection.object_server();
            server
                .at(
                    &path,
                    Unit {
                        name,
                        state: state.clone(),
                        faults: Arc::clone(&self.faults),
                        drop_ins: self.drop_ins.clone(),
                    },
                )
                .await
                .unwrap();
            server.at(&path, Service { kind, state: state.clone() }).await.unwrap();
            place.insert(state);
        }
        self.faults.reply("LoadUnit", path)
    }

    async fn list_units_by_names(
        &mut self,
        names: Vec<String>,
        #[zbus(connection)] connection: &Connection,
    ) -> fdo::Result<Vec<Listed>> {
        let mut units = Vec::new();
        for name in names {
            let path = self.load_unit(name.clone(), connection).await?;
            let active = self.states[&name].0.lock().unwrap().0.to_owned();
            let (sub, has_job) = self.details.get(&name).copied().unwrap_or_default();
            let job_type = if self.queued.contains(&name) { "start" } else { "" };
            let (none, root) = (String::new, "/".try_into().unwrap());
            units.push((
                name,
                none(),
                "loaded".into(),
                active,
                sub.into(),
                none(),
                path,
                (has_job || !job_type.is_empty()).into(),
                job_type.into(),
                root,
            ));
        }
        Ok(units)
    }

    async fn start_unit(
        &mut self,
        name: String,
        mode: String,
        #[zbus(connection)] connection: &Connection,
    ) -> Result<OwnedObjectPath, Refusal> {
        self.begin("start", name, &mode, connection)
    }

    async fn stop_unit(
        &mut self,
        name: String,
        mode: String,
        #[zbus(connection)] connection: &Connection,
    ) -> Result<OwnedObjectPath, Refusal> {
        self.begin("stop", name, &mode, connection)
    }

    #[zbus(signal)]
    async fn job_removed(
        emitter: &SignalEmitter<'_>,
        id: u32,
        job: ObjectPath<'_>,
        unit: &str,
        result: &str,
    ) -> zbus::Result<()>;
}

impl Manager {
    fn begin(
        &mut self,
        action: &'static str,
        name: String,
        mode: &str,
        connection: &Connection,
    ) -> Result<OwnedObjectPath, Refusal> {
        assert_eq!(mode, "replace");
        if self.faults.drops_request.swap(false, SeqCst) {
            return Err(Refusal::NoReply("Message recipient disconnected".into()));
        }
        if (action, &*name) == ("start", "once.service") && self.faults.is_held.load(SeqCst) {
            self.faults.last_run_us.fetch_add(1, SeqCst);
        }
        self.log.lock().unwrap().push(format!("{action}:{name}"));
        if (action, &*name) == ("stop", "protected.service") {
            return Err(Refusal::OnlyByDependency("Operation refused".into()));
        }
        let state = self.states.get(&name).filter(|_| known(&name).is_some()).cloned();
        let state = state.ok_or_else(|| Refusal::NoSuchUnit(format!("Unit {name} not found.")))?;
        self.queued.remove(&name);
        self.last_job += 1;
        let (id, connection) = (self.last_job, connection.clone());
        let job: OwnedObjectPath = format!("/org/freedesktop/systemd1/job/{id}").try_into().unwrap();
        let (path, faults) = (job.clone(), Arc::clone(&self.faults));
        let is_silent = faults.drops_signals.load(SeqCst);
        let is_refused =
            (action, &*name) == ("start", "limited.service") && faults.is_at_start_limit.swap(true, SeqCst);
        tokio::spawn(async move {
            let change = async |active, result, after_ms| {
                tokio::time::sleep(Duration::from_millis(after_ms)).await;
                state.set(active, result);
                if is_silent {
                    return;
                }
                let unit = connection.object_server().interface::<_, Unit>(path_of(&name)).await.unwrap();
                unit.get().await.active_state_changed(unit.signal_emitter()).await.unwrap();
            };
            let done = match (action, &*name) {
                _ if is_refused => "failed",
                ("start", "slow.service") => {
                    change("activating", "success", 0).await;
                    change("active", "success", 400).await;
                    "done"
                }
                ("start", "broken.service") => {
                    change("failed", "exit-code", 0).await;
                    "failed"
                }
                ("start", "once.service")
                | ("stop", "good.service" | "slow.service" | "plain.service" | "many@1.service")
                | ("stop", "good.timer" | "stubborn.timer" | "protected.timer") => {
                    change("inactive", "success", 20).await;
                    "done"
                }
                ("stop", "stubborn.service") => {
                    change("deactivating", "success", 0).await;
                    return;
                }
                ("start", _) => {
                    change("active", "success", 0).await;
                    "done"
                }
                _ => "done",
            };
            if is_silent {
                return;
            }
            let emitter = SignalEmitter::new(&connection, "/org/freedesktop/systemd1").unwrap();
            Manager::job_removed(&emitter, 999, path_of("other").as_ref(), &name, "canceled").await.unwrap();
            Manager::job_removed(&emitter, id, job.as_ref(), &name, done).await.unwrap();
            if action == "start" && name == "short-lived.service" {
                change("failed", "exit-code", 30).await;
            }
        });
        faults.reply(action, path).map_err(|error| Refusal::NoReply(error.to_string()))
    }
}

struct Unit {
    faults: Arc<Faults>,
    name: String,
    state: State,
    drop_ins: DropIns,
}

impl Unit {
    /// Returns the time of the loaded drop-in. Nothing refers to `plain.service`, so it is loaded anew while inactive.
    fn loaded_drop_in(&self) -> Option<SystemTime> {
        if self.name == "plain.service" && self.state.0.lock().unwrap().0 == "inactive" {
            self.drop_ins.load(&self.name);
        }
        self.drop_ins.loaded.lock().unwrap().get(&self.name).copied().flatten()
    }
}

#[interface(name = "org.freedesktop.systemd1.Unit")]
impl Unit {
    fn r#ref(&self) {
        self.faults.is_held.store(true, SeqCst);
    }

    fn unref(&self) {
        self.faults.is_held.store(false, SeqCst);
        self.faults.last_run_us.store(0, SeqCst);
    }

    #[zbus(property)]
    fn inactive_exit_timestamp_monotonic(&self) -> fdo::Result<u64> {
        self.faults.reply("InactiveExitTimestampMonotonic", self.faults.last_run_us.load(SeqCst))
    }

    #[zbus(property)]
    fn drop_in_paths(&self) -> fdo::Result<Vec<String>> {
        let path = self.loaded_drop_in().map(|_| self.drop_ins.path(&self.name).display().to_string());
        self.faults.reply("DropInPaths", path.into_iter().collect())
    }

    #[zbus(property)]
    fn triggers(&self) -> Vec<String> {
        Vec::from_iter(self.name.strip_suffix(".timer").map(|stem| format!("{stem}.service")))
    }

    #[zbus(property)]
    fn triggered_by(&self) -> Vec<String> {
        let kind = if self.name == "activated.service" { "socket" } else { "timer" };
        Vec::from_iter(self.name.strip_suffix(".service").map(|stem| format!("{stem}.{kind}")))
    }

    /// `good.service` needs `plain.service`, through a unit that is no resource.
    #[zbus(property)]
    fn required_by(&self) -> Vec<&str> {
        Vec::from_iter((self.name == "plain.service").then_some("many@2.service"))
    }

    #[zbus(property)]
    fn wanted_by(&self) -> Vec<&str> {
        Vec::from_iter((self.name == "many@2.service").then_some("good.service"))
    }

    #[zbus(property)]
    fn bound_by(&self) -> Vec<&str> {
        Vec::new()
    }

    #[zbus(property)]
    fn before(&self) -> Vec<&str> {
        self.required_by()
    }

    #[zbus(property)]
    fn consists_of(&self) -> Vec<&str> {
        Vec::from_iter((self.name == "umbrella.service").then_some("many@1.service"))
    }

    /// As in systemd, this is false before the first start.
    #[zbus(property)]
    fn assert_result(&self) -> bool {
        false
    }

    #[zbus(property)]
    fn assert_timestamp_monotonic(&self) -> u64 {
        self.faults.has_refused.load(SeqCst).into()
    }

    #[zbus(property)]
    fn need_daemon_reload(&self) -> fdo::Result<bool> {
        self.faults.reply("NeedDaemonReload", self.loaded_drop_in() != self.drop_ins.modified(&self.name))
    }

    #[zbus(property)]
    fn id(&self) -> fdo::Result<String> {
        self.faults.reply("Id", self.name.clone())
    }

    /// A unit has a job for as long as it is between states.
    #[zbus(property)]
    fn job(&self) -> fdo::Result<(u32, OwnedObjectPath)> {
        let is_busy = self.state.0.lock().unwrap().0.ends_with("activating");
        self.faults.reply("Job", (u32::from(is_busy), "/".try_into().unwrap()))
    }

    #[zbus(property)]
    fn description(&self) -> String {
        format!("The <{}>", self.name)
    }

    #[zbus(property)]
    fn load_state(&self) -> String {
        match known(&self.name) {
            _ if self.name == "generated.service" && !self.faults.has_reloaded.load(SeqCst) => "not-found",
            None => "not-found",
            Some("") => "masked",
            Some(_) => "loaded",
        }
        .to_owned()
    }

    #[zbus(property)]
    fn active_state(&self) -> String {
        self.state.0.lock().unwrap().0.to_owned()
    }
}

struct Service {
    kind: &'static str,
    state: State,
}

#[interface(name = "org.freedesktop.systemd1.Service")]
impl Service {
    #[zbus(property)]
    fn r#type(&self) -> String {
        self.kind.to_owned()
    }

    #[zbus(property)]
    fn remain_after_exit(&self) -> bool {
        false
    }

    #[zbus(property)]
    fn result(&self) -> String {
        self.state.0.lock().unwrap().1.to_owned()
    }
}

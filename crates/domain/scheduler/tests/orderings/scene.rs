// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds a cluster of three nodes in which each resource is about to change in a given way.

use scheduler::Cluster;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Primitive,
    Group,
    Clone,
    Promotable,
    /// Promotable, with `interleave` and `notify`.
    Interleaved,
}

impl Kind {
    pub const ALL: [Kind; 5] =
        [Kind::Primitive, Kind::Group, Kind::Clone, Kind::Promotable, Kind::Interleaved];

    pub fn is_promotable(self) -> bool {
        matches!(self, Kind::Promotable | Kind::Interleaved)
    }
}

/// Unless the state says otherwise, a resource is on `n1`, or promoted there with another instance on `n2`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Steady,
    /// Stopped everywhere.
    Begins,
    /// `target-role=Stopped`.
    Ends,
    /// The resource's highest role is banned from `n1`.
    Moves,
    /// The resource's monitor on `n1` has failed.
    Failed,
    /// On `n3` instead of `n1`, which has to be fenced.
    Lost,
}

impl State {
    pub const ALL: [State; 6] =
        [State::Steady, State::Begins, State::Ends, State::Moves, State::Failed, State::Lost];
}

#[derive(Default)]
pub struct Scene {
    resources: String,
    constraints: String,
    /// By node.
    histories: [String; 3],
    has_lost_node: bool,
}

const AGENT: &str = "class='ocf' provider='pacemaker' type='Stateful'";

fn record(id: &str, operation: &str, interval_ms: u32, (call, code, expected): (u32, u32, u32)) -> String {
    format!(
        "<lrm_rsc_op id='{id}_{operation}_{interval_ms}' operation='{operation}' interval='{interval_ms}' call-id='{call}' \
         rc-code='{code}' op-status='0' transition-key='1:1:{expected}:x' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/>"
    )
}

impl Scene {
    pub fn new(constraints: &str) -> Scene {
        Scene { constraints: constraints.to_owned(), ..Scene::default() }
    }

    pub fn add(&mut self, id: &str, kind: Kind, state: State) {
        let mut settings = match kind {
            Kind::Primitive | Kind::Group => vec![],
            Kind::Clone => vec![("clone-max", "2")],
            Kind::Promotable => vec![("clone-max", "2"), ("promotable", "true")],
            Kind::Interleaved => {
                vec![("clone-max", "2"), ("promotable", "true"), ("interleave", "true"), ("notify", "true")]
            }
        };
        settings.extend((state == State::Ends).then_some(("target-role", "Stopped")));
        let pairs = settings
            .iter()
            .map(|(name, value)| format!("<nvpair id='{id}-{name}' name='{name}' value='{value}'/>"));
        let meta = format!("<meta_attributes id='{id}-meta'>{}</meta_attributes>", String::from_iter(pairs));
        let (tag, members) = match kind {
            Kind::Primitive => ("primitive", vec![id.to_owned()]),
            Kind::Group => ("group", vec![format!("{id}-r"), format!("{id}-s")]),
            _ => ("clone", vec![format!("{id}-r")]),
        };
        let role = if kind.is_promotable() { "role='Promoted'" } else { "" };
        let primitive = |id: &String, meta: &str| {
            let monitor = format!("<op id='{id}-op' name='monitor' interval='9s' {role}/>");
            format!("<primitive id='{id}' {AGENT}>{meta}<operations>{monitor}</operations></primitive>")
        };
        self.resources += &match kind {
            Kind::Primitive => primitive(&members[0], &meta),
            _ => format!(
                "<{tag} id='{id}'>{meta}{}</{tag}>",
                String::from_iter(members.iter().map(|it| primitive(it, "")))
            ),
        };
        let first = if state == State::Moves { "-INFINITY" } else { "20" };
        for (node, score) in [("n1", first), ("n2", "10")] {
            self.constraints +=
                &format!("<rsc_location id='{id}-{node}' rsc='{id}' {role} node='{node}' score='{score}'/>");
        }
        self.has_lost_node |= state == State::Lost;
        members.iter().for_each(|member| self.add_history(member, kind, state));
    }

    /// Adds a bundle with one container and no primitive, which is `Steady` or `Begins`.
    pub fn add_bundle(&mut self, id: &str, state: State) {
        self.resources += &format!("<bundle id='{id}'><podman image='i' replicas='1'/></bundle>");
        self.add_history(&format!("{id}-podman-0"), Kind::Primitive, state);
    }

    fn add_history(&mut self, id: &str, kind: Kind, state: State) {
        let home = if state == State::Lost { 2 } else { 0 };
        for (node, history) in self.histories.iter_mut().enumerate() {
            let is_second = node == 1 && !matches!(kind, Kind::Primitive | Kind::Group);
            let records = if state == State::Begins || node != home && !is_second {
                record(id, "monitor", 0, (1, 7, 7))
            } else if is_second && kind.is_promotable() {
                record(id, "start", 0, (1, 0, 0))
            } else {
                let (operation, expected) = if kind.is_promotable() { ("promote", 8) } else { ("start", 0) };
                let code = if state == State::Failed && node == home { expected + 1 } else { expected };
                record(id, operation, 0, (1, 0, 0)) + &record(id, "monitor", 9_000, (2, code, expected))
            };
            *history += &format!("<lrm_resource id='{id}' {AGENT}>{records}</lrm_resource>");
        }
    }

    pub fn cluster(&self) -> Cluster {
        let state = |(index, history): (usize, &String)| {
            let (name, is_up) = (format!("n{}", index + 1), index < 2 || !self.has_lost_node);
            format!(
                "<node_state id='{name}' uname='{name}' in_ccm='{is_up}' crmd='{}' join='member' expected='member'>\
                 <lrm id='{name}'><lrm_resources>{history}</lrm_resources></lrm></node_state>",
                if is_up { "online" } else { "offline" }
            )
        };
        let text = format!(
            "<cib have-quorum='1' dc-uuid='n2'><configuration><crm_config/><nodes><node id='n1' uname='n1'/>\
             <node id='n2' uname='n2'/><node id='n3' uname='n3'/></nodes><resources>\
             <primitive id='power' class='stonith' type='fence_lab'/>{}</resources><constraints>{}</constraints>\
             </configuration><status>{}</status></cib>",
            self.resources,
            self.constraints,
            String::from_iter(self.histories.iter().enumerate().map(state)),
        );
        scheduler::unpack(&xml::parse(&text).unwrap(), model::WallTime::from_secs(1_700_000_000)).0
    }
}

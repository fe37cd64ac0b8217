// SPDX-License-Identifier: GPL-2.0-or-later
//! Logins by password: their end, further prompts, and a proxy.

use super::*;

const LOG_IN: &str = "POST /api/v1/session";

#[test]
fn a_session_and_its_stream_end_with_the_account() {
    fn edit(directory: &Directory, change: fn(&mut Account)) {
        change(lock(&directory.accounts).get_mut("viewer").unwrap());
    }
    let ends: [fn(&Directory); 5] = [
        |directory| edit(directory, |account| account.is_administrator = false),
        |directory| edit(directory, |account| account.password = Some(2)),
        |directory| edit(directory, |account| account.uid = 99),
        |directory| drop(lock(&directory.accounts).remove("viewer")),
        |directory| lock(&directory.expired).extend(["viewer".to_owned()]),
    ];
    for end in ends {
        let node = Node::new();
        let site = node.serve(None, |_| {});
        let [streaming, asking, other] = ["viewer", "viewer", "auditor"].map(|user| site.log_in(user));
        let mut stream = site.get("/api/v1/watch", &streaming);
        end(&site.directory);
        site.wait_for("/api/v1/state", &asking, |answer| answer.status == 401);
        while stream.next_event().is_some() {}
        assert_eq!(
            site.ask("POST /api/v1/do", &streaming, &json!({"action": "maintenance-all"})).status,
            401
        );
        assert_eq!(site.get("/api/v1/state", &other).status, 200);
    }
}

#[test]
fn a_second_prompt_goes_to_the_user() {
    let node = Node::new();
    let site = node.serve(None, |_| {});
    let begin = || {
        let asked = site.ask(LOG_IN, "", &json!({"user": "otp", "password": "pw"}));
        assert!(asked.status == 401 && !asked.head.contains("set-cookie"), "{asked:?}");
        assert_eq!((&asked.json()["prompt"], &asked.json()["secret"]), (&json!("Code: "), &json!(true)));
        asked.json()["login"].take()
    };
    let answer = |login: &Value, code: &str| site.ask(LOG_IN, "", &json!({"login": login, "answer": code}));
    let (first, second) = (begin(), begin());
    assert_eq!([answer(&first, "999").status, answer(&first, "123").status], [401, 401]);
    assert_eq!(site.get("/api/v1/session", &answer(&second, "123").cookie()).json()["user"], "otp");
    assert_eq!(site.ask(LOG_IN, "", &json!({"user": "otp"})).json()["prompt"], "Password: ");
}

#[test]
fn a_proxy_works_only_with_its_url() {
    let node = Node::new();
    let credentials = json!({"user": "viewer", "password": "pw"});
    let through = |client: &str| {
        format!("Host: ha.example\r\nOrigin: https://ha.example\r\nX-Forwarded-For: {client}\r\n")
    };
    let direct = node.serve(None, |_| {});
    assert_eq!(direct.ask(LOG_IN, &through("192.0.2.1"), &credentials).status, 403);
    assert_eq!(direct.ask(LOG_IN, "X-Forwarded-For: 192.0.2.1\r\n", &credentials).status, 200);
    assert_eq!(*lock(&direct.directory.hosts), [IpAddr::from([127, 0, 0, 1])].into());

    let site = node.serve(None, |app| app.public_url = "https://ha.example".parse().ok());
    // More logins than one address may make.
    let clients: BTreeSet<IpAddr> = (1..20).map(|number| [192, 0, 2, number].into()).collect();
    for client in &clients {
        let answer = site.ask(LOG_IN, &through(&format!("198.51.100.1, {client}")), &credentials);
        assert!(answer.head.contains("; Secure"), "{answer:?}");
    }
    assert_eq!(*lock(&site.directory.hosts), clients);
    let elsewhere = "Host: ha.example\r\nOrigin: https://other.example\r\n";
    assert_eq!(site.ask(LOG_IN, elsewhere, &credentials).status, 403);
    assert!(site.get("/api/v1/watch", &site.log_in("viewer")).head.contains("x-accel-buffering: no"));
}

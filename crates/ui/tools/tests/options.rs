// SPDX-License-Identifier: GPL-2.0-or-later
//! The tools' options, against those of Pacemaker's releases.

#[test]
fn every_option_of_every_supported_release_is_accepted() {
    let tools = [
        tools::attrd_updater::command(),
        tools::cibadmin::command(),
        tools::cibsecret::command(),
        tools::crm_attribute::command(),
        tools::crm_diff::command(),
        tools::crm_error::command(),
        tools::crm_failcount::command(),
        tools::crm_master::command(),
        tools::crm_mon::command(),
        tools::crm_node::command(),
        tools::crm_resource::command(),
        tools::crm_rule::command(),
        tools::crm_shadow::command(),
        tools::crm_simulate::command(),
        tools::crm_standby::command(),
        tools::crm_ticket::command(),
        tools::crm_verify::command(),
        tools::crmadmin::command(),
        tools::iso8601::command(),
        tools::stonith_admin::command(),
    ];
    for line in include_str!("pacemaker-options.txt").lines().filter(|line| !line.starts_with('#')) {
        let (name, options) = line.split_once(' ').unwrap();
        let tool = tools.iter().find(|tool| tool.get_name() == name).unwrap();
        for option in options.split(' ') {
            // The parser must get past the option, to the unknown one.
            let words = format!("{name} {} --unknown", option.replace('=', " 1"));
            let error = tool.clone().try_get_matches_from(words.split(' ')).unwrap_err();
            let refused = error.get(clap::error::ContextKind::InvalidArg).map(ToString::to_string);
            assert_eq!(refused.as_deref(), Some("--unknown"), "{words}");
        }
    }
}

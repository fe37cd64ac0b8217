// SPDX-License-Identifier: GPL-2.0-or-later
//! Defines the short-lived structs that borrow parts of the plan.

/// Defines such a struct, and a `new` that takes its borrows in order. `owns` adds scratch state with its initial values,
/// and `uses` adds methods that lend the borrows to shared handlers.
macro_rules! handler {
    (
        $(#[$doc:meta])*
        struct $name:ident { $($part:ident: &$($access:ident)?),+ }
        $(owns { $($(#[$field_doc:meta])* $field:ident: $type:ty = $initial:expr,)+ })?
        $(uses $($method:ident),+)?
    ) => {
        $(#[$doc])*
        pub(crate) struct $name<'a> {
            $($part: &'a $($access)? handler!(@type $part),)+
            $($($(#[$field_doc])* $field: $type,)+)?
        }

        impl<'a> $name<'a> {
            pub(crate) fn new($($part: &'a $($access)? handler!(@type $part)),+) -> Self {
                Self { $($part,)+ $($($field: $initial,)+)? }
            }

            $($(handler!(@$method);)+)?
        }
    };
    (@type cluster) => { crate::Cluster };
    (@type status) => { crate::plan::Status };
    (@type placement) => { crate::plan::Placement };
    (@type actions) => { crate::plan::ActionGraph };
    (@type cache) => { crate::plan::ConfigCache };
    (@type report) => { crate::plan::Report };
    (@resolver) => {
        handler!(@lend resolver, crate::resolve::Resolver<'_>, cluster status placement cache report);
    };
    (@factory) => {
        handler!(@lend factory, crate::action::factory::ActionFactory<'_>, cluster status placement actions cache report);
    };
    (@notifier) => {
        handler!(@lend notifier, crate::action::notify::Notifier<'_>, cluster status placement actions cache report);
    };
    (@colocations) => {
        handler!(@lend colocations, crate::plan::colocate::ColocationBuilder<'_>, cluster status placement actions report);
    };
    (@lend $method:ident, $handler:ty, $($part:ident)+) => {
        fn $method(&mut self) -> $handler {
            <$handler>::new($(self.$part),+)
        }
    };
}

pub(crate) use handler;

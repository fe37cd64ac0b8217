// SPDX-License-Identifier: GPL-2.0-or-later
//! Divides a core's methods by the components that they may change.

/// Defines a handler as a set of borrowed components, and gives each listed owner a method that lends them.
#[macro_export]
macro_rules! handlers {
    ($($(#[$doc:meta])* $name:ident $fields:tt as $method:ident for $($owner:ty),+;)+) => {$(
        $crate::handlers!(@define $(#[$doc])* $name $fields);
        $($crate::handlers!(@lend $name $fields $method $owner);)+
    )+};
    (@define $(#[$doc:meta])* $name:ident { mut [$($rw:ident: $rw_type:ty),*], [$($ro:ident: $ro_type:ty),*] }) => {
        $(#[$doc])*
        pub(super) struct $name<'a> {
            $(pub $rw: &'a mut $rw_type,)*
            $(pub $ro: &'a $ro_type,)*
        }
    };
    (@lend $name:ident { mut [$($rw:ident: $rw_type:ty),*], [$($ro:ident: $ro_type:ty),*] } $method:ident $owner:ty) => {
        impl $owner {
            pub fn $method(&mut self) -> $name<'_> {
                $name { $($rw: &mut self.$rw,)* $($ro: &self.$ro,)* }
            }
        }
    };
}

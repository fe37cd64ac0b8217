// SPDX-License-Identifier: GPL-2.0-or-later
//! The parts that every command repeats.

/// Defines a command's `command()` from its `Options`, and with a function that does the work, its `main()`.
#[macro_export]
macro_rules! entry_points {
    ($($work:expr)?) => {
        /// Returns the command-line definition, for the man page and completion.
        pub fn command() -> clap::Command {
            $crate::command_line::documentation::<Options>()
        }
        $(
            /// Runs the program; the first argument is its name.
            pub fn main(args: Vec<std::ffi::OsString>) -> model::ExitCode {
                $crate::command_line::main(&args, $work)
            }
        )?
    };
}

/// In an `impl Tool`, names the field with the common options, and the one for quiet output.
#[macro_export]
macro_rules! shared_options {
    ($($common:ident).+ $(, $($quiet:ident).+)?) => {
        fn common(&self) -> &$crate::command_line::CommonOptions {
            &self.$($common).+
        }
        $(fn is_quiet(&self) -> bool {
            self.$($quiet).+
        })?
    };
}

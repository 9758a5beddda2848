//! The image's `ENTRYPOINT`. It replaces itself with the container's command, so the image behaves like Apache's, which has
//! no `ENTRYPOINT`, except that `docker run IMAGE --version` and `--help` reach `ottla`.

use std::io::ErrorKind;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitCode};

use logging::output::complain;

/// The exit codes of shells and of `docker run`.
const EXIT_NOT_EXECUTABLE: u8 = 126;
const EXIT_NOT_FOUND: u8 = 127;

/// Returns whether this process runs in the image, whichever command started it.
pub(crate) fn is_in_image() -> bool {
    Path::new("/usr/libexec/entrypoint/ottla").is_symlink()
}

/// Runs the container's command. Returns `None` if the program is not the launcher, or if the arguments are for `ottla`.
pub(crate) fn maybe_launch() -> Option<ExitCode> {
    let mut arguments = std::env::args_os();
    arguments.next().filter(|program| Path::new(program).ends_with("entrypoint/ottla"))?;
    let Some(command) = arguments.next() else { return Some(super::run(&[])) };
    // Other options would start a broker without the container's defaults, and so outside its volume.
    if matches!(command.to_str(), Some("--version" | "-V" | "--help" | "-h")) {
        return None;
    }
    let error = Command::new(&command).args(arguments).exec();
    complain(&format!("error: failed to run {}: {error}", command.display()));
    if error.kind() != ErrorKind::NotFound {
        return Some(ExitCode::from(EXIT_NOT_EXECUTABLE));
    }
    complain(
        "    start the command with a program, such as ottla or kafka-topics.sh; scripts need the image with a shell",
    );
    Some(ExitCode::from(EXIT_NOT_FOUND))
}

use std::process::ExitCode;

fn main() -> ExitCode {
    // Tested here because a static build sets the feature for this crate only.
    if cfg!(target_feature = "crt-static") {
        platform::resolver::avoid_shared_libraries();
    }
    ottla::main(env!("OTTLA_COMMIT"))
}

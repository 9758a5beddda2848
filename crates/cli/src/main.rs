use std::process::ExitCode;

use config::{JavaProperties, KRB5_CONF_PROPERTY};

fn main() -> ExitCode {
    // Tested here because a static build sets the feature for this crate only.
    if cfg!(target_feature = "crt-static") {
        platform::resolver::avoid_shared_libraries();
    }
    if storage::fs::access::is_arbitrary_user() {
        platform::process::unmask_group_write();
    }
    let environment: Vec<(String, String)> = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect();
    let java = JavaProperties::of_server(&environment);
    if let Some(path) = java.get(KRB5_CONF_PROPERTY).filter(|path| !path.is_empty()) {
        platform::gssapi::use_config_file(path);
    }
    ottla::main(env!("OTTLA_COMMIT"))
}

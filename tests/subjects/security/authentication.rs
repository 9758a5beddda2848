//! Authentication with SASL and TLS, by real clients and by malicious ones.

mod audit;
mod clients;
mod delegation_tokens;
mod existing_certificates;
mod identity_provider;
mod kerberos;
mod raw;
mod renewal;
mod revocation;
mod tls;
mod tokens;

use tests::broker_process::BrokerProcess;

const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";

/// Starts a broker whose only listener requires SASL. `admin` can authenticate with PLAIN.
fn start(more: &[&str]) -> BrokerProcess {
    let users = format!(
        "listener.name.sasl_plaintext.plain.sasl.jaas.config={PLAIN_MODULE} required user_admin=\"admin-secret\" \
         user_bob=\"bob-secret\";"
    );
    let own = [
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        &users,
    ];
    BrokerProcess::start(&[&own, more].concat())
}

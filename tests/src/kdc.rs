//! An MIT Kerberos KDC on a free loopback port. It and its clients use no system configuration and no DNS.

use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpStream};
use std::process::{Child, Command};

use tempfile::TempDir;

use crate::ports::free_ports;
use crate::tool::Tool;
use crate::wait::until;

pub const REALM: &str = "OTTLA.TEST";

/// A running KDC; killed when dropped.
#[derive(Debug)]
pub struct Kdc {
    dir: TempDir,
    child: Option<Child>,
}

impl Kdc {
    /// Starts a KDC with these principals, each with a keytab. The tickets of a principal with the attribute
    /// `+requires_preauth` have about 60 KB, like those of an Active Directory user in many groups.
    #[must_use]
    pub fn start(principals: &[&str]) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-kdc-").tempdir().expect("a temporary directory");
        let mut kdc = Self { dir, child: None };
        let port = free_ports(1);
        kdc.write_configuration(port);
        kdc.tool("/usr/sbin/kdb5_util").args(["create", "-s", "-P", "master-secret"]).succeeds();
        let commands = principals.iter().map(|principal| format!("addprinc -randkey {principal}"));
        let exports = principals
            .iter()
            .map(|principal| format!("ktadd -norandkey -k {} {principal}", kdc.keytab(principal)));
        kdc.administer(&commands.chain(exports).collect::<Vec<_>>());
        let log = File::create(kdc.path("kdc.log")).expect("a log file");
        let mut command = Command::new("/usr/sbin/krb5kdc");
        command.arg("-n").envs(kdc.environment()).stdout(log.try_clone().expect("a handle")).stderr(log);
        kdc.child = Some(command.spawn().expect("krb5kdc"));
        until("the KDC listens", || TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok());
        kdc
    }

    fn write_configuration(&self, port: u16) {
        let client = format!(
            "[libdefaults]\ndefault_realm = {REALM}\ndns_lookup_kdc = false\ndns_lookup_realm = false\n\
             dns_canonicalize_hostname = false\nqualify_shortname = \"\"\nrdns = false\nudp_preference_limit = 1\n\
             spake_preauth_groups = edwards25519\n\
             [realms]\n{REALM} = {{\nkdc = 127.0.0.1:{port}\n}}\n"
        );
        fs::write(self.path("krb5.conf"), client).expect("krb5.conf");
        // The KDC copies these into every ticket that is obtained with pre-authentication.
        let padding: String =
            (0..60).map(|index| format!("spake_preauth_indicator = {index:01000}\n")).collect();
        let server = format!(
            "[kdcdefaults]\nkdc_listen = \"\"\nkdc_tcp_listen = 127.0.0.1:{port}\n[logging]\ndefault = STDERR\n\
             [realms]\n{REALM} = {{\ndatabase_name = {}\nkey_stash_file = {}\n{padding}}}\n",
            self.path("database"),
            self.path("stash"),
        );
        fs::write(self.path("kdc.conf"), server).expect("kdc.conf");
    }

    /// Returns the path of a file in the KDC's directory.
    #[must_use]
    pub fn path(&self, name: &str) -> String {
        self.dir.path().join(name.replace('/', "_")).display().to_string()
    }

    #[must_use]
    pub fn keytab(&self, principal: &str) -> String {
        self.path(&format!("{principal}.keytab"))
    }

    /// Returns a JAAS entry that uses the principal's keytab.
    #[must_use]
    pub fn jaas(&self, principal: &str) -> String {
        format!(
            "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab=\"{}\" \
             principal=\"{principal}@{REALM}\";",
            self.keytab(principal)
        )
    }

    /// Returns the `KAFKA_OPTS` that select this KDC.
    #[must_use]
    pub fn java_option(&self) -> String {
        format!("-Djava.security.krb5.conf={}", self.path("krb5.conf"))
    }

    /// Runs commands of `kadmin`.
    pub fn administer(&self, commands: &[String]) {
        self.tool("/usr/sbin/kadmin.local").args(["-p", "test"]).stdin(commands.join("\n") + "\n").succeeds();
    }

    /// Runs `kinit`, and returns the path of the principal's new ticket cache.
    #[must_use]
    pub fn kinit(&self, principal: &str) -> String {
        let cache = self.path(&format!("{principal}.cache"));
        self.tool("kinit").args(["-k", "-t", &self.keytab(principal), "-c", &cache, principal]).succeeds();
        cache
    }

    /// Returns a command that uses this KDC. Its default ticket cache is empty.
    #[must_use]
    pub fn tool(&self, program: &str) -> Tool {
        self.configure(Tool::new(program))
    }

    /// Like [`Self::tool`], for an existing command.
    #[must_use]
    pub fn configure(&self, tool: Tool) -> Tool {
        self.environment().iter().fold(tool, |tool, (name, value)| tool.env(name, value))
    }

    fn environment(&self) -> [(&'static str, String); 4] {
        [
            ("KRB5_CONFIG", self.path("krb5.conf")),
            ("KRB5_KDC_PROFILE", self.path("kdc.conf")),
            ("KRB5CCNAME", self.path("empty.cache")),
            ("KRB5_CLIENT_KTNAME", self.path("empty.keytab")),
        ]
    }

    /// Stops the KDC. Its files remain.
    pub fn stop(&mut self) {
        if let Some(mut child) = self.child.take() {
            drop(child.kill());
            drop(child.wait());
        }
    }
}

impl Drop for Kdc {
    fn drop(&mut self) {
        self.stop();
        if std::thread::panicking() {
            eprintln!("--- KDC\n{}", fs::read_to_string(self.path("kdc.log")).unwrap_or_default());
        }
    }
}

//! Kerberos through the GSSAPI of the system's MIT library. It is loaded on first use, so only Kerberos users
//! need it.
//!
//! Any call may read files, and an initiator's calls may wait for the KDC.
#![allow(unsafe_code)]

mod call;
mod library;

use std::ffi::{CStr, CString, c_int};
use std::ptr::{null, null_mut};

pub use call::{Error, ErrorKind};
use call::{ObjectKind, Output, Owned, call, input, loaded};
use library::{Library, Oid, OidSet, Store, StoreEntry};

use crate::system::{Selected, System as _};

/// The environment variable that lists the library's configuration files.
pub const CONFIG_VARIABLE: &str = "KRB5_CONFIG";

/// 1.2.840.113554.1.2.2, the only mechanism that SASL GSSAPI allows.
const KERBEROS: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";
const PRINCIPAL_NAME: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01";
const SERVICE_NAME: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04";
const CONTINUE_NEEDED: u32 = 1;
/// Mutual authentication (2), sequence checks (8) and integrity (32), as RFC 4752 asks of a client.
const INITIATOR_FLAGS: u32 = 2 | 8 | 32;

#[derive(Clone, Copy, Debug)]
pub enum Name<'a> {
    /// `primary[/instance][@REALM]`. Without `@`, the realm is the default one.
    Principal(&'a str),
    /// `service@host`, with the host canonicalized as krb5.conf says. An acceptor may omit `@host`.
    Service(&'a str),
}

#[derive(Clone, Copy, Debug)]
pub enum Usage {
    Initiate = 1,
    Accept = 2,
}

/// The keys of a service, or the tickets of a client.
#[derive(Debug)]
pub struct Credential(Owned);

/// An established security context.
#[derive(Debug)]
pub struct Context(Owned);

/// A client's context that awaits the server's proof of identity.
#[derive(Debug)]
pub struct Initiation {
    context: Owned,
    credential: Credential,
    target: Owned,
}

/// Selects the library's configuration file, for which it has no other interface than the environment. Call
/// this first in `main`, before any thread is started.
#[allow(clippy::disallowed_methods)]
pub fn use_config_file(path: &str) {
    // SAFETY: the process has only one thread so far.
    unsafe { std::env::set_var(CONFIG_VARIABLE, path) };
}

/// Returns `default_realm` from the library's configuration, if it is set.
///
/// # Errors
/// The library is missing, or its configuration is invalid.
pub fn default_realm() -> Result<Option<String>, Error> {
    let library = loaded()?;
    let (mut context, mut text) = (null_mut(), null_mut());
    // SAFETY: the context and the string are used only after a successful call, and each is freed once.
    unsafe {
        if (library.krb5_init_context)(&mut context) != 0 {
            return Err(Error::other("krb5.conf, or a file that it includes, is unreadable or malformed"));
        }
        let realm = ((library.krb5_get_default_realm)(context, &mut text) == 0).then(|| {
            let realm = CStr::from_ptr(text).to_string_lossy().into_owned();
            (library.krb5_free_default_realm)(context, text);
            realm
        });
        (library.krb5_free_context)(context);
        Ok(realm)
    }
}

/// Returns the name of a replay cache that is in memory and shared by the whole process, or `None` if it
/// cannot be created, as in the portable implementation.
#[must_use]
pub fn memory_replay_cache() -> Option<String> {
    Selected::memory_file().map(|path| format!("file2:{path}"))
}

impl Credential {
    /// Acquires the credential of `name`, or the default one. `store` has locations under MIT's keys: `keytab`
    /// and `rcache` for an acceptor, `client_keytab` and `ccache` for an initiator.
    ///
    /// # Errors
    /// The library is missing, or there is no such credential, or it has expired.
    pub fn acquire(usage: Usage, name: Option<Name<'_>>, store: &[(&CStr, &str)]) -> Result<Self, Error> {
        let library = loaded()?;
        let name = name.map(|name| import(library, name)).transpose()?;
        let name_handle = name.as_ref().map_or(null_mut(), |name| name.handle);
        let values: Result<Vec<_>, _> = store.iter().map(|(_, value)| CString::new(*value)).collect();
        let values = values.map_err(|_| Error::other("a path contains a NUL character"))?;
        let entries = store.iter().zip(&values);
        let entries: Vec<_> = entries
            .map(|((key, _), value)| StoreEntry { key: key.as_ptr(), value: value.as_ptr() })
            .collect();
        let store = Store { count: entries.len() as u32, entries: entries.as_ptr() };
        let kerberos = oid(KERBEROS);
        let mechanisms = OidSet { count: 1, oids: &kerberos };
        let mut credential = Owned::new(library, ObjectKind::Credential);
        // Asking for the lifetime makes the library find or obtain the tickets now, rather than on first use.
        let mut lifetime_s = 0;
        // SAFETY: everything that the arguments point to outlives the call. The name and the store may be null.
        call(library, |minor| unsafe {
            (library.gss_acquire_cred_from)(
                minor,
                name_handle,
                0,
                &mechanisms,
                usage as c_int,
                if entries.is_empty() { null() } else { &store },
                &mut credential.handle,
                null(),
                &mut lifetime_s,
            )
        })?;
        if matches!(usage, Usage::Initiate) && lifetime_s == 0 {
            return Err(Error {
                kind: ErrorKind::TicketExpired,
                message: "the ticket has expired".to_owned(),
            });
        }
        Ok(Self(credential))
    }

    /// Verifies a client's first token. Returns the context and the reply, which is empty unless the client
    /// asked for mutual authentication.
    ///
    /// # Errors
    /// The token does not authenticate a client to this credential.
    pub fn accept(&self, token: &[u8]) -> Result<(Context, Vec<u8>), Error> {
        let library = self.0.library;
        let (mut context, mut reply) = (Owned::new(library, ObjectKind::Context), Output::new(library));
        // SAFETY: the credential is live, the token outlives the call, and the null arguments are optional.
        let status = call(library, |minor| unsafe {
            (library.gss_accept_sec_context)(
                minor,
                &mut context.handle,
                self.0.handle,
                &input(token),
                null(),
                null(),
                null(),
                &mut reply.buffer,
                null(),
                null(),
                null(),
            )
        })?;
        // Kerberos needs one token. The library asks for more if it does not recognize the token's type.
        if status != 0 {
            return Err(Error::other("the token is not a Kerberos authentication request"));
        }
        Ok((Context(context), reply.bytes().to_vec()))
    }

    /// Obtains a ticket for `target`, and returns the first token for it.
    ///
    /// # Errors
    /// No ticket could be obtained.
    pub fn initiate(self, target: Name<'_>) -> Result<(Initiation, Vec<u8>), Error> {
        let library = self.0.library;
        let context = Owned::new(library, ObjectKind::Context);
        let mut initiation = Initiation { context, credential: self, target: import(library, target)? };
        let (_, token) = initiation.step(&[])?;
        Ok((initiation, token))
    }
}

impl Initiation {
    /// Verifies the server's reply.
    ///
    /// # Errors
    /// The server did not prove that it has the target's key.
    pub fn finish(mut self, reply: &[u8]) -> Result<Context, Error> {
        let (status, _) = self.step(reply)?;
        if status & CONTINUE_NEEDED != 0 {
            return Err(Error::other("the server did not complete mutual authentication"));
        }
        Ok(Context(self.context))
    }

    fn step(&mut self, received: &[u8]) -> Result<(u32, Vec<u8>), Error> {
        let library = self.context.library;
        let mut token = Output::new(library);
        // SAFETY: the credential and the name are live, the context is null or live, the token outlives the
        // call, and the null arguments are optional.
        let status = call(library, |minor| unsafe {
            (library.gss_init_sec_context)(
                minor,
                self.credential.0.handle,
                &mut self.context.handle,
                self.target.handle,
                &oid(KERBEROS),
                INITIATOR_FLAGS,
                0,
                null(),
                &input(received),
                null(),
                &mut token.buffer,
                null(),
                null(),
            )
        })?;
        Ok((status, token.bytes().to_vec()))
    }
}

impl Context {
    /// Returns the principals of the client and of the service.
    ///
    /// # Errors
    /// A name is not UTF-8.
    pub fn principals(&self) -> Result<(String, String), Error> {
        let Owned { library, handle, .. } = self.0;
        let [mut client, mut service] = [(); 2].map(|()| Owned::new(library, ObjectKind::Name));
        // SAFETY: the context is live, and the null arguments are optional.
        call(library, |minor| unsafe {
            let (client, service) = (&mut client.handle, &mut service.handle);
            (library.gss_inquire_context)(
                minor,
                handle,
                client,
                service,
                null(),
                null(),
                null(),
                null(),
                null(),
            )
        })?;
        Ok((display(&client)?, display(&service)?))
    }

    /// Protects the integrity of a message, without encrypting it.
    ///
    /// # Errors
    /// The library failed.
    pub fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let Owned { library, handle, .. } = self.0;
        let mut token = Output::new(library);
        // SAFETY: the context is live, the message outlives the call, and the null argument is optional.
        call(library, |minor| unsafe {
            (library.gss_wrap)(minor, handle, 0, 0, &input(message), null(), &mut token.buffer)
        })?;
        Ok(token.bytes().to_vec())
    }

    /// Verifies a token that the peer has wrapped, and returns its message.
    ///
    /// # Errors
    /// The token is malformed or forged.
    pub fn unwrap_token(&mut self, token: &[u8]) -> Result<Vec<u8>, Error> {
        let Owned { library, handle, .. } = self.0;
        let mut message = Output::new(library);
        // The library rotates the bytes of some tokens in place, although they are an input.
        let mut token = token.to_vec();
        let token = library::Buffer { len: token.len(), bytes: token.as_mut_ptr() };
        // SAFETY: the context is live, the copy outlives the call, and the null arguments are optional.
        call(library, |minor| unsafe {
            (library.gss_unwrap)(minor, handle, &token, &mut message.buffer, null(), null())
        })?;
        Ok(message.bytes().to_vec())
    }
}

fn oid(bytes: &'static [u8]) -> Oid {
    Oid { len: bytes.len() as u32, bytes: bytes.as_ptr() }
}

fn import(library: &'static Library, name: Name<'_>) -> Result<Owned, Error> {
    let (text, name_type) = match name {
        Name::Principal(text) => (text, oid(PRINCIPAL_NAME)),
        Name::Service(text) => (text, oid(SERVICE_NAME)),
    };
    let mut name = Owned::new(library, ObjectKind::Name);
    // SAFETY: the text and the type outlive the call, which copies them.
    call(library, |minor| unsafe {
        (library.gss_import_name)(minor, &input(text.as_bytes()), &name_type, &mut name.handle)
    })?;
    Ok(name)
}

fn display(name: &Owned) -> Result<String, Error> {
    let library = name.library;
    let mut text = Output::new(library);
    // SAFETY: the library checks the name for null, and the null argument is optional.
    call(library, |minor| unsafe {
        (library.gss_display_name)(minor, name.handle, &mut text.buffer, null())
    })?;
    // A lossy conversion could give two principals the same name.
    String::from_utf8(text.bytes().to_vec()).map_err(|_| Error::other("the principal's name is not UTF-8"))
}

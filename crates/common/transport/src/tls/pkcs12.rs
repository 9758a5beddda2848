//! Reader for PKCS12 keystores (RFC 7292). Errors are messages for the user.

use cms::content_info::ContentInfo;
use cms::encrypted_data::EncryptedData;
use der::asn1::{ObjectIdentifier, OctetString};
use der::oid::db::rfc5911::ID_ENCRYPTED_DATA;
use der::{AnyRef, Decode, SliceReader};
use hmac::digest::core_api::BlockSizeUser;
use hmac::digest::{Digest, FixedOutputReset};
use hmac::{Mac, SimpleHmac};
use pkcs12::cert_type::CertBag;
use pkcs12::kdf::{Pkcs12KeyType, derive_key};
use pkcs12::mac_data::MacData;
use pkcs12::pbe_params::Pbes2Params;
use pkcs12::pfx::Pfx;
use pkcs12::safe_bag::SafeBag;
use rustls::pki_types::PrivateKeyDer;

use super::contents::Contents;
use super::encryption::{self, Pbkdf2, UNSUPPORTED};

pub(super) const BROKEN: &str = "it is not a valid PKCS12 store in DER encoding";
const MAC_MISMATCH: &str = "the password is wrong, or the file is damaged: its MAC does not match";

const SHA1: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.14.3.2.26");
const SHA256: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.101.3.4.2.1");
const SHA384: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.101.3.4.2.2");
const SHA512: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.101.3.4.2.3");
const SHA224: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.101.3.4.2.4");
const SHA512_224: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.101.3.4.2.5");
const SHA512_256: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.101.3.4.2.6");
const PBMAC1: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.5.14");
/// The attribute with which Java marks a trusted certificate entry.
const TRUSTED_BY_JAVA: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.113894.746875.1.1");
/// The attribute that links a key to its own certificate.
const LOCAL_KEY_ID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.9.21");

/// Verifies the store's MAC and reads a keystore, or without a `key_password` a truststore.
///
/// As in Java, the MAC is skipped if the store has none or if no store password is configured.
pub(super) fn read(
    bytes: &[u8],
    password: Option<&str>,
    key_password: Option<&str>,
) -> Result<Contents, &'static str> {
    let store: Pfx = decode(bytes)?;
    let parts = data(&store.auth_safe)?;
    if let (Some(mac), Some(password)) = (&store.mac_data, password)
        && !mac_matches(mac, &parts, password)?
    {
        return Err(MAC_MISMATCH);
    }
    let mut all = Vec::new();
    for part in decode::<Vec<ContentInfo>>(&parts)? {
        let bags = match part.content_type {
            ID_ENCRYPTED_DATA => decrypted_data(&part, password.unwrap_or_default())?,
            _ => data(&part)?,
        };
        all.extend(decode::<Vec<SafeBag>>(&bags)?);
    }
    // Java does not trust the issuers in a key's chain. Stores from other tools mark nothing as trusted, so all
    // their certificates count.
    if key_password.is_none() && all.iter().any(|bag| has_attribute(bag, TRUSTED_BY_JAVA)) {
        all.retain(|bag| has_attribute(bag, TRUSTED_BY_JAVA) || has_attribute(bag, LOCAL_KEY_ID));
    }
    let mut contents = Contents::default();
    all.iter().try_for_each(|bag| add(&mut contents, bag, key_password))?;
    Ok(contents)
}

fn has_attribute(bag: &SafeBag, id: ObjectIdentifier) -> bool {
    bag.bag_attributes
        .as_ref()
        .is_some_and(|attributes| attributes.iter().any(|attribute| attribute.oid == id))
}

/// Decodes the first DER value and ignores what follows, such as a newline at the end of the file.
fn decode<'a, T: Decode<'a>>(der: &'a [u8]) -> Result<T, &'static str> {
    SliceReader::new(der).and_then(|mut reader| T::decode(&mut reader)).map_err(|_| BROKEN)
}

fn data(part: &ContentInfo) -> Result<Vec<u8>, &'static str> {
    part.content.decode_as().map(OctetString::into_bytes).map_err(|_| BROKEN)
}

fn decrypted_data(part: &ContentInfo, password: &str) -> Result<Vec<u8>, &'static str> {
    let info = part.content.decode_as::<EncryptedData>().map_err(|_| BROKEN)?.enc_content_info;
    encryption::decrypt(&info.content_enc_alg, info.encrypted_content.ok_or(BROKEN)?.as_bytes(), password)
}

fn add(contents: &mut Contents, bag: &SafeBag, key_password: Option<&str>) -> Result<(), &'static str> {
    // `bag_value` includes the explicit tag around the value.
    let value = decode::<AnyRef<'_>>(&bag.bag_value)?.value();
    match (bag.bag_id, key_password) {
        (pkcs12::PKCS_12_KEY_BAG_OID, Some(_)) => {
            contents.keys.push(PrivateKeyDer::Pkcs8(value.to_vec().into()));
        }
        (pkcs12::PKCS_12_PKCS8_KEY_BAG_OID, Some(password)) => {
            contents.keys.push(encryption::decrypt_key(value, password)?);
        }
        (pkcs12::PKCS_12_CERT_BAG_OID, _) => {
            contents.certificates.push(decode::<CertBag>(value)?.cert_value.into_bytes().into());
        }
        _ => {}
    }
    Ok(())
}

fn mac_matches(mac: &MacData, data: &[u8], password: &str) -> Result<bool, &'static str> {
    let matches = match mac.mac.algorithm.oid {
        SHA1 => hmac_matches::<sha1::Sha1>,
        SHA224 => hmac_matches::<sha2::Sha224>,
        SHA256 => hmac_matches::<sha2::Sha256>,
        SHA384 => hmac_matches::<sha2::Sha384>,
        SHA512 => hmac_matches::<sha2::Sha512>,
        SHA512_224 => hmac_matches::<sha2::Sha512_224>,
        SHA512_256 => hmac_matches::<sha2::Sha512_256>,
        PBMAC1 => return pbmac1_matches(mac, data, password),
        _ => return Err(UNSUPPORTED),
    };
    encryption::iterations(mac.iterations)?;
    Ok(encryption::pkcs12_passwords(password).iter().any(|password| matches(mac, data, password)))
}

fn hmac_matches<D>(mac: &MacData, data: &[u8], password: &[u8]) -> bool
where
    D: Digest + FixedOutputReset + BlockSizeUser,
{
    let (salt, key_len) = (mac.mac_salt.as_bytes(), <D as Digest>::output_size());
    let key = derive_key::<D>(password, salt, Pkcs12KeyType::Mac, mac.iterations, key_len);
    <SimpleHmac<D> as Mac>::new_from_slice(&key)
        .is_ok_and(|hmac| hmac.chain_update(data).verify_slice(mac.mac.digest.as_bytes()).is_ok())
}

/// Verifies a MAC whose key is derived with PBKDF2 (RFC 9579).
fn pbmac1_matches(mac: &MacData, data: &[u8], password: &str) -> Result<bool, &'static str> {
    /// The minimum that the RFC recommends. A short key would make a forged MAC easy to guess.
    const KEY_LEN_MIN: u8 = 20;
    // The parameters have the same structure as those of PBES2, with a MAC in place of the cipher.
    let Pbes2Params { kdf, encryption: scheme } = encryption::parameters(&mac.mac.algorithm)?;
    let kdf = Pbkdf2::parse(&kdf)?;
    let key_len = kdf.key_len.filter(|len| *len >= KEY_LEN_MIN).ok_or(BROKEN)?;
    let (algorithm, _) = encryption::hmac_algorithm(scheme.oid)?;
    let key = aws_lc_rs::hmac::Key::new(algorithm, &kdf.derive(password, key_len.into())?);
    Ok(aws_lc_rs::hmac::verify(&key, data, mac.mac.digest.as_bytes()).is_ok())
}

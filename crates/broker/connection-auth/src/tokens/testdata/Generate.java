// Writes jwks.json, and tokens.tsv with Apache Kafka's verdict on each token. Run it in this directory:
//
//     java -cp "$HOME/.cache/ottla/kafka-4.4.0/lib/*" Generate.java

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.*;
import java.security.interfaces.*;
import java.security.spec.*;
import java.util.*;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.oauthbearer.*;

/** JSON is written with single quotes here. */
public class Generate {
    static final String CLAIMS = "'sub':'app','iss':'issuer','aud':'kafka','iat':1700000000,'exp':4000000000";
    static final List<String> KEYS = new ArrayList<>();
    static final Map<String, String> TOKENS = new LinkedHashMap<>();

    public static void main(String[] args) throws Exception {
        KeyPair rsa = pair("RSA", new RSAKeyGenParameterSpec(2048, RSAKeyGenParameterSpec.F4));
        KeyPair ec = pair("EC", new ECGenParameterSpec("secp256r1"));
        algorithms(rsa, ec);
        keys(rsa, ec);
        headers(ec);
        claims(ec);
        record();
    }

    static void algorithms(KeyPair rsa, KeyPair ec) throws Exception {
        key("rsa", jwk(rsa));
        key("ec", jwk(ec));
        for (String alg : List.of("RS256", "RS384", "RS512", "PS256", "PS384", "PS512")) token(alg, alg, "rsa", rsa.getPrivate());
        token("ES256", "ES256", "ec", ec.getPrivate());
        withKey("ES384", "ES384", pair("EC", new ECGenParameterSpec("secp384r1")));
        KeyPair p521 = pair("EC", new ECGenParameterSpec("secp521r1"));
        withKey("ES512", "ES512", p521);
        withKey("Ed25519", "EdDSA", pair("Ed25519", NamedParameterSpec.ED25519));
        withKey("Ed448", "EdDSA", pair("Ed448", NamedParameterSpec.ED448));
        byte[] secret = "not a secret: ".repeat(5).getBytes(StandardCharsets.UTF_8);
        key("oct", "'kty':'oct','k':'" + b64(secret) + "'");
        for (String alg : List.of("HS256", "HS384", "HS512")) token(alg, alg, "oct", new SecretKeySpec(secret, "HMAC"));
        key("short", "'kty':'oct','k':'" + b64(Arrays.copyOf(secret, 31)) + "'");
        token("short HMAC key", "HS256", "short", new SecretKeySpec(secret, 0, 31, "HMAC"));
        token("public key as HMAC key", "HS256", "rsa", new SecretKeySpec(rsa.getPublic().getEncoded(), "HMAC"));
        token("algorithm of another curve", "ES256", "ES512", p521.getPrivate());
        withKey("1024-bit RSA", "RS256", pair("RSA", new RSAKeyGenParameterSpec(1024, RSAKeyGenParameterSpec.F4)));
        for (String alg : List.of("none", "None", "")) TOKENS.put("unsigned, alg '" + alg + "'", encode("'alg':'" + alg + "'") + "." + encode(CLAIMS) + ".");
        TOKENS.put("signature of zeros", TOKENS.get("ES256").replaceAll("[^.]*$", b64(new byte[64])));
    }

    static void keys(KeyPair rsa, KeyPair ec) throws Exception {
        byte[] modulus = ((RSAPublicKey) rsa.getPublic()).getModulus().toByteArray();
        withKey("leading zeros", "RS256", rsa, "'kty':'RSA','e':'AAEAAQ','n':'" + b64(modulus) + "'");
        withKey("standard base64", "RS256", rsa, "'kty':'RSA','e':'AQAB','n':'" + Base64.getEncoder().encodeToString(modulus) + "'");
        // Java's signed encoding makes this x too short and this y too long.
        KeyPair odd;
        ECPoint w;
        do {
            odd = pair("EC", new ECGenParameterSpec("secp256r1"));
            w = ((ECPublicKey) odd.getPublic()).getW();
        } while (w.getAffineX().bitLength() > 247 || w.getAffineY().bitLength() < 256);
        withKey("coordinate lengths", "ES256", odd,
            "'kty':'EC','crv':'P-256','x':'" + b64(w.getAffineX().toByteArray()) + "','y':'" + b64(w.getAffineY().toByteArray()) + "'");
        for (String member : List.of("'use':'sig'", "'use':'enc'", "'key_ops':['verify']", "'key_ops':['sign']", "'key_ops':['encrypt']",
                "'alg':'ES256'", "'alg':'ES384'", "'alg':'EC'", "'x5c':[]", "'x5t':'AAAA'"))
            withKey("key with " + member.replace("'", ""), "ES256", ec, jwk(ec) + "," + member);
        KEYS.addAll(List.of("{'kid':'future','kty':'AKP','pub':'AAAA'}", "{'kid':'broken','kty':'RSA'}"));
        key("shared", jwk(rsa));
        key("shared", jwk(odd));
        key("shared", jwk(ec));
        token("shared kid, first of its type", "ES256", "shared", odd.getPrivate());
        token("shared kid, second of its type", "ES256", "shared", ec.getPrivate());
        token("unknown kid", "ES256", "unknown", ec.getPrivate());
        token("kid of another key", "ES256", "ec", odd.getPrivate());
        TOKENS.put("no kid, first key", sign("'alg':'ES256'", CLAIMS, ec.getPrivate()));
        TOKENS.put("no kid, later key", sign("'alg':'ES256'", CLAIMS, odd.getPrivate()));
        KeyPair foreign = pair("EC", new ECGenParameterSpec("secp256r1"));
        TOKENS.put("key in the header", sign("'alg':'ES256','jwk':{" + jwk(foreign) + "}", CLAIMS, foreign.getPrivate()));
    }

    static void headers(KeyPair ec) throws Exception {
        for (String member : List.of("'typ':'at+jwt'", "'x':1", "'crit':['x'],'x':1", "'crit':[]", "'crit':'x'", "'crit':['b64'],'b64':true",
                "'crit':['b64'],'b64':false", "'kid':'ec'"))
            TOKENS.put("header with " + member, sign("'alg':'ES256','kid':'ec'," + member, CLAIMS, ec.getPrivate()));
        TOKENS.put("numeric kid", sign("'alg':'ES256','kid':1", CLAIMS, ec.getPrivate()));
        TOKENS.put("padded signature", TOKENS.get("ES256") + "==");
    }

    static void claims(KeyPair ec) throws Exception {
        // Each member replaces the default of that name. A name alone removes it.
        for (String member : List.of("'aud':['x','kafka']", "'aud':['x']", "'aud':'x kafka'", "'aud':[]", "'aud'", "'iss':'issuer/'", "'iss'",
                "'exp':4000000000.5", "'exp':'4000000000'", "'exp':1700000001", "'exp'", "'nbf':1700000000", "'nbf':3900000000", "'nbf':'3900000000'",
                "'nbf':null", "'iat':3900000000", "'iat':4000000001", "'iat':-1", "'iat':'x'", "'iat'", "'sub':' app\\t'", "'sub':'app\\u00a0'",
                "'sub':' '", "'sub':1", "'sub'", "'sub':'a','sub':'b'", "'scope':'a b'", "'scope':['a','b']", "'scope':''", "'scope':['a','a']")) {
            List<String> claims = new ArrayList<>(List.of(CLAIMS.split(",")));
            claims.removeIf(claim -> claim.startsWith(member.split(":")[0]));
            if (member.contains(":")) claims.add(member);
            TOKENS.put((member.contains(":") ? "claim " : "without ") + member, sign("'alg':'ES256','kid':'ec'", String.join(",", claims), ec.getPrivate()));
        }
    }

    static void record() throws Exception {
        Path jwks = Files.writeString(Path.of("jwks.json"), ("{'keys':[\n" + String.join(",\n", KEYS) + "\n]}\n").replace('\'', '"'));
        String url = jwks.toAbsolutePath().toUri().toString();
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
        Map<String, String> settings = Map.of("sasl.oauthbearer.jwks.endpoint.url", url,
            "sasl.oauthbearer.expected.audience", "kafka", "sasl.oauthbearer.expected.issuer", "issuer");
        BrokerJwtValidator validator = new BrokerJwtValidator();
        validator.configure(new AbstractConfig(new ConfigDef().withClientSaslSupport(), settings).values(), "OAUTHBEARER", List.of(
            new AppConfigurationEntry(OAuthBearerLoginModule.class.getName(), AppConfigurationEntry.LoginModuleControlFlag.REQUIRED, Map.of())));
        List<String> lines = new ArrayList<>();
        TOKENS.forEach((name, token) -> {
            String user;
            try {
                user = validator.validate(token).principalName();
            } catch (RuntimeException e) {
                user = "-";
            }
            lines.add(name + "\t" + user + "\t" + token);
        });
        Files.write(Path.of("tokens.tsv"), lines);
    }

    static KeyPair pair(String type, AlgorithmParameterSpec spec) throws Exception {
        KeyPairGenerator generator = KeyPairGenerator.getInstance(type);
        generator.initialize(spec);
        return generator.generateKeyPair();
    }

    static String jwk(KeyPair pair) throws Exception {
        String json = org.jose4j.jwk.JsonWebKey.Factory.newJwk(pair.getPublic()).toJson();
        return json.substring(1, json.length() - 1).replace('"', '\'');
    }

    static void key(String kid, String members) {
        KEYS.add("{'kid':'" + kid + "'," + members + "}");
    }

    static void withKey(String name, String alg, KeyPair pair) throws Exception {
        withKey(name, alg, pair, jwk(pair));
    }

    static void withKey(String name, String alg, KeyPair pair, String members) throws Exception {
        key(name, members);
        token(name, alg, name, pair.getPrivate());
    }

    static void token(String name, String alg, String kid, Key key) throws Exception {
        TOKENS.put(name, sign("'alg':'" + alg + "','kid':'" + kid + "'", CLAIMS, key));
    }

    /** The header must begin with the algorithm. */
    static String sign(String header, String claims, Key key) throws Exception {
        String alg = header.split("'")[3], bits = alg.substring(2), signed = encode(header) + "." + encode(claims);
        byte[] bytes = signed.getBytes(StandardCharsets.UTF_8);
        if (alg.startsWith("HS")) {
            Mac mac = Mac.getInstance("HmacSHA" + bits);
            mac.init(key);
            return signed + "." + b64(mac.doFinal(bytes));
        }
        Signature signer = Signature.getInstance(switch (alg.substring(0, 2)) {
            case "RS" -> "SHA" + bits + "withRSA";
            case "PS" -> "RSASSA-PSS";
            case "ES" -> "SHA" + bits + "withECDSAinP1363Format";
            default -> alg;
        });
        if (alg.startsWith("PS"))
            signer.setParameter(new PSSParameterSpec("SHA-" + bits, "MGF1", new MGF1ParameterSpec("SHA-" + bits), Integer.parseInt(bits) / 8, 1));
        signer.initSign((PrivateKey) key);
        signer.update(bytes);
        return signed + "." + b64(signer.sign());
    }

    static String encode(String members) {
        return b64(("{" + members + "}").replace('\'', '"').getBytes(StandardCharsets.UTF_8));
    }

    static String b64(byte[] bytes) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }
}

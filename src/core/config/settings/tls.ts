/** Declares the broker settings of TLS. */
import { live, none, restart } from "../config-entry.js"

export const tlsSettings = [
  restart("ssl.allow.dn.changes", "boolean", "false", { text: "Allows a new certificate with another subject." }),
  restart("ssl.allow.san.changes", "boolean", "false", {
    text: "Allows a new certificate with other alternative names.",
  }),
  restart("ssl.cipher.suites", "list", "", {
    text: "TLS cipher suites; empty allows all with forward secrecy and AEAD.",
    updateMode: "per-broker",
  }),
  restart("ssl.client.auth", "string", "none", {
    text: "Whether clients need a certificate: `required`, `requested` or `none`.",
    valid: "[required, requested, none]",
    updateMode: "per-broker",
  }),
  restart("ssl.enabled.protocols", "list", "TLSv1.2,TLSv1.3", {
    text: "TLS versions that clients may use.",
    updateMode: "per-broker",
  }),
  restart("ssl.endpoint.identification.algorithm", "string", "https", {
    text: "How the host name in a server's certificate is verified; empty disables it.",
    updateMode: "per-broker",
  }),
  none("ssl.engine.factory.class", "class", null, {
    text: "Java class that makes TLS engines.",
    updateMode: "per-broker",
  }),
  live("ssl.key.password", "password", null, { text: "Password of the private key.", updateMode: "per-broker" }),
  none("ssl.keymanager.algorithm", "string", "SunX509", {
    text: "Algorithm of Java's key manager.",
    updateMode: "per-broker",
  }),
  live("ssl.keystore.certificate.chain", "password", null, {
    text: "Certificate chain in PEM format.",
    updateMode: "per-broker",
  }),
  live("ssl.keystore.key", "password", null, { text: "Private key in PEM format.", updateMode: "per-broker" }),
  live("ssl.keystore.location", "string", null, {
    text: "File with the node's certificate and private key.",
    updateMode: "per-broker",
  }),
  live("ssl.keystore.password", "password", null, {
    text: "Password of the file with the certificate and private key.",
    updateMode: "per-broker",
  }),
  none("ssl.keystore.type", "string", "JKS", {
    text: "Not needed: the content shows whether the key store is PKCS12 or PEM.",
    updateMode: "per-broker",
    isDetected: true,
  }),
  restart("ssl.principal.mapping.rules", "string", "DEFAULT", {
    text: "Rules that convert the subject of a client's certificate to a user name.",
  }),
  none("ssl.protocol", "string", "TLSv1.3", { text: "TLS version that is used by default.", updateMode: "per-broker" }),
  none("ssl.provider", "string", null, { text: "Java security provider for TLS.", updateMode: "per-broker" }),
  none("ssl.secure.random.implementation", "string", null, {
    text: "Java random number generator for TLS.",
    updateMode: "per-broker",
  }),
  none("ssl.trustmanager.algorithm", "string", "PKIX", {
    text: "Algorithm of Java's trust manager.",
    updateMode: "per-broker",
  }),
  live("ssl.truststore.certificates", "password", null, {
    text: "Trusted certificates in PEM format.",
    updateMode: "per-broker",
  }),
  live("ssl.truststore.location", "string", null, {
    text: "File with the trusted certificates.",
    updateMode: "per-broker",
  }),
  live("ssl.truststore.password", "password", null, {
    text: "Password of the file with the trusted certificates.",
    updateMode: "per-broker",
  }),
  none("ssl.truststore.type", "string", "JKS", {
    text: "Not needed: the content shows whether the trust store is PKCS12 or PEM.",
    updateMode: "per-broker",
    isDetected: true,
  }),
] as const

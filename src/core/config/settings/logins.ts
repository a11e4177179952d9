/** Declares the broker settings of SASL and delegation tokens. */
import { none, restart } from "../config-entry.js"

export const loginSettings = [
  restart("connection.failed.authentication.delay.ms", "int", "100", {
    text: "Delay before a connection is closed after a failed authentication.",
    valid: "[0,...]",
  }),
  restart("connections.max.reauth.ms", "long", "0", {
    text: "Longest time a SASL session is valid before the client must authenticate again.",
  }),
  restart("delegation.token.expiry.check.interval.ms", "long", "3600000", {
    text: "Time between removals of expired delegation tokens.",
    valid: "[1,...]",
  }),
  restart("delegation.token.expiry.time.ms", "long", "86400000", {
    text: "How long a delegation token is valid before it must be renewed.",
    valid: "[1,...]",
  }),
  restart("delegation.token.max.lifetime.ms", "long", "604800000", {
    text: "Longest lifetime of a delegation token, including renewals.",
    valid: "[1,...]",
  }),
  restart("delegation.token.secret.key", "password", null, {
    text: "Secret with which delegation tokens are signed; equal on all nodes.",
  }),
  restart("ottla.initial.users", "password", null, {
    text: "SCRAM users of a new cluster, written as for `kafka-storage.sh --add-scram` and separated by semicolons.",
  }),
  none("sasl.client.callback.handler.class", "class", null, {
    text: "Java class that supplies credentials for SASL connections between nodes.",
  }),
  restart("sasl.enabled.mechanisms", "list", "GSSAPI", {
    text: "SASL mechanisms that clients may use.",
    updateMode: "per-broker",
  }),
  restart("sasl.jaas.config", "password", null, {
    text: "Login configuration of SASL connections.",
    updateMode: "per-broker",
  }),
  none("sasl.kerberos.kinit.cmd", "string", "/usr/bin/kinit", {
    text: "Path of Kerberos' `kinit`.",
    updateMode: "per-broker",
  }),
  none("sasl.kerberos.min.time.before.relogin", "long", "60000", {
    text: "Shortest time between two Kerberos logins.",
    updateMode: "per-broker",
  }),
  none("sasl.kerberos.principal.to.local.rules", "list", "DEFAULT", {
    text: "Rules that convert Kerberos principals to user names.",
    updateMode: "per-broker",
  }),
  none("sasl.kerberos.service.name", "string", null, {
    text: "Kerberos principal of the broker.",
    updateMode: "per-broker",
  }),
  none("sasl.kerberos.ticket.renew.jitter", "double", "0.05", {
    text: "Random part of the time at which a Kerberos ticket is renewed.",
    updateMode: "per-broker",
  }),
  none("sasl.kerberos.ticket.renew.window.factor", "double", "0.8", {
    text: "Part of a Kerberos ticket's lifetime after which it is renewed.",
    updateMode: "per-broker",
  }),
  none("sasl.login.callback.handler.class", "class", null, {
    text: "Java class that supplies credentials for the SASL login.",
  }),
  none("sasl.login.class", "class", null, { text: "Java class that performs the SASL login." }),
  none("sasl.login.connect.timeout.ms", "int", null, { text: "Time limit for connecting to an OAuth provider." }),
  restart("sasl.login.read.timeout.ms", "int", null, { text: "Time limit for reading from an OAuth provider." }),
  none("sasl.login.refresh.buffer.seconds", "short", "300", {
    text: "Shortest remaining lifetime of a credential when it is refreshed.",
    updateMode: "per-broker",
  }),
  none("sasl.login.refresh.min.period.seconds", "short", "60", {
    text: "Shortest time between two refreshes of a credential.",
    updateMode: "per-broker",
  }),
  none("sasl.login.refresh.window.factor", "double", "0.8", {
    text: "Part of a credential's lifetime after which it is refreshed.",
    updateMode: "per-broker",
  }),
  none("sasl.login.refresh.window.jitter", "double", "0.05", {
    text: "Random part of the time at which a credential is refreshed.",
    updateMode: "per-broker",
  }),
  none("sasl.login.retry.backoff.max.ms", "long", "10000", {
    text: "Longest pause between attempts to reach an OAuth provider.",
  }),
  none("sasl.login.retry.backoff.ms", "long", "100", {
    text: "First pause between attempts to reach an OAuth provider.",
  }),
  restart("sasl.mechanism.controller.protocol", "string", "GSSAPI", {
    text: "SASL mechanism of connections to controllers.",
  }),
  restart("sasl.mechanism.inter.broker.protocol", "string", "GSSAPI", {
    text: "SASL mechanism of connections between brokers.",
    updateMode: "per-broker",
  }),
  none("sasl.oauthbearer.assertion.algorithm", "string", "RS256", {
    text: "Algorithm that signs an OAuth assertion.",
    valid: "(case insensitive) [ES256, RS256]",
  }),
  none("sasl.oauthbearer.assertion.claim.aud", "string", null, { text: "Claim `aud` of an OAuth assertion." }),
  none("sasl.oauthbearer.assertion.claim.exp.seconds", "int", "300", {
    text: "Seconds after which an OAuth assertion expires.",
    valid: "[0,...,86400]",
  }),
  none("sasl.oauthbearer.assertion.claim.iss", "string", null, { text: "Claim `iss` of an OAuth assertion." }),
  none("sasl.oauthbearer.assertion.claim.jti.include", "boolean", "false", {
    text: "Adds a claim `jti` to an OAuth assertion.",
  }),
  none("sasl.oauthbearer.assertion.claim.nbf.seconds", "int", "60", {
    text: "Seconds in the past from which an OAuth assertion is valid.",
    valid: "[0,...,3600]",
  }),
  none("sasl.oauthbearer.assertion.claim.sub", "string", null, { text: "Claim `sub` of an OAuth assertion." }),
  none("sasl.oauthbearer.assertion.file", "string", null, { text: "File with a complete OAuth assertion." }),
  none("sasl.oauthbearer.assertion.private.key.file", "string", null, {
    text: "File with the private key that signs an OAuth assertion.",
  }),
  none("sasl.oauthbearer.assertion.private.key.passphrase", "password", null, {
    text: "Passphrase of the private key that signs an OAuth assertion.",
  }),
  none("sasl.oauthbearer.assertion.template.file", "string", null, {
    text: "File with the fixed parts of an OAuth assertion.",
  }),
  restart("sasl.oauthbearer.client.credentials.client.id", "string", null, {
    text: "Client id for the OAuth provider.",
  }),
  restart("sasl.oauthbearer.client.credentials.client.secret", "password", null, {
    text: "Client secret for the OAuth provider.",
  }),
  restart("sasl.oauthbearer.clock.skew.seconds", "int", "30", {
    text: "Accepted difference between the clocks of the broker and the OAuth provider.",
  }),
  restart("sasl.oauthbearer.expected.audience", "list", "", { text: "Audiences of which a token must name one." }),
  restart("sasl.oauthbearer.expected.issuer", "string", null, { text: "Issuer that a token must name." }),
  restart("sasl.oauthbearer.jwks.endpoint.refresh.ms", "long", "3600000", {
    text: "Time between refreshes of the keys of the OAuth provider.",
  }),
  none("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "long", "10000", {
    text: "Longest pause between attempts to read the keys of the OAuth provider.",
  }),
  none("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "long", "100", {
    text: "First pause between attempts to read the keys of the OAuth provider.",
  }),
  restart("sasl.oauthbearer.jwks.endpoint.url", "string", null, { text: "Address of the keys of the OAuth provider." }),
  none(
    "sasl.oauthbearer.jwt.retriever.class",
    "class",
    "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever",
    { text: "Java class that gets a token." },
  ),
  none(
    "sasl.oauthbearer.jwt.validator.class",
    "class",
    "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
    { text: "Java class that verifies a token." },
  ),
  restart("sasl.oauthbearer.scope", "string", null, { text: "Scope that is requested for a token." }),
  none("sasl.oauthbearer.scope.claim.name", "string", "scope", {
    text: "Name of the claim with the scope of a token.",
  }),
  restart("sasl.oauthbearer.sub.claim.name", "string", "sub", { text: "Name of the claim with the user of a token." }),
  restart("sasl.oauthbearer.token.endpoint.url", "string", null, {
    text: "Address where the OAuth provider issues tokens.",
  }),
  restart("sasl.server.callback.handler.class", "class", null, {
    text: "Java class that verifies credentials of clients.",
  }),
  restart("sasl.server.max.receive.size", "int", "524288", {
    text: "Largest request before a client is authenticated.",
    unsetValue: "65536",
  }),
] as const

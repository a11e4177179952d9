import assert from "node:assert/strict"
import { test } from "node:test"
import { formatProperties } from "../../../core/config/properties.js"
import { loadServerConfig, type ServerConfig } from "../../../core/config/server-config.js"
import { checkListeners } from "../../node/start-checks.js"
import { parseJaas } from "../../../core/security/sasl/jaas.js"
import { type ImageSettings, imageSettings } from "./image-settings.js"

type Texts = Record<string, string>

const image = (variables: Texts, mounted = "", files: Texts = {}, overrides: Texts = {}): ImageSettings =>
  imageSettings({
    variables,
    mounted,
    overrides,
    exists: (path) => path in files,
    isWritable: (path) => path in files && files[path] !== "read-only",
    read: (path) => files[path] ?? assert.fail(path),
  })

function configOf(variables: Texts): ServerConfig {
  const { config, errors } = loadServerConfig({ properties: formatProperties(image(variables).settings) })
  return config ?? assert.fail(errors.join())
}

test("one, two and three underscores of a variable are a dot, an underscore and a hyphen", () => {
  assert.equal(image({ KAFKA_A_B__C___D: "x=y\\n" }).settings["a.b_c-d"], "x=y\n")
})

test("variables for Java and for other programs are no settings", () => {
  const variables = { KAFKA_HEAP_OPTS: "-Xmx1G", KAFKA_JMX_PORT: "1", KAFKA_LOG4J_ROOT_LOGLEVEL: "warn", HOME: "/" }
  assert.deepEqual(image(variables), { ...image({}), logLevel: "warn" })
})

test("a variable has priority over the mounted file, and an empty list of listeners is not set", () => {
  const { settings } = image({ KAFKA_NODE_ID: "7", KAFKA_ADVERTISED_LISTENERS: "" }, "node.id=1\nlisteners=A://:1")
  assert.deepEqual(
    [settings["node.id"], settings.listeners, settings["advertised.listeners"]],
    ["7", "A://:1", undefined],
  )
})

test("without listeners, the advertised ports are opened on all addresses", () => {
  const { settings } = image({ KAFKA_ADVERTISED_LISTENERS: "A://kafka:1,B://[::1]:2" })
  assert.equal(settings.listeners, "A://0.0.0.0:1,B://0.0.0.0:2")
})

const [volume, withRoles, withoutRoles] = ["/var/lib/kafka/data", "/tmp/kafka-logs", "/tmp/kraft-combined-logs"]
const roles = { KAFKA_PROCESS_ROLES: "broker,controller" }

/** The directory of a container that has its volume, and folders with data, empty ones and read-only ones. */
function directoryOf(variables: Texts, folders: Record<string, "data" | "empty" | "read-only">): string | undefined {
  const files = Object.entries({ [volume]: "empty", ...folders }).flatMap(([path, state]) => [
    [path, state],
    ...(state === "data" ? [[`${path}/meta.properties`, ""]] : []),
  ])
  return image(variables, "", Object.fromEntries(files)).settings["log.dir"]
}

test("new data is in the image's volume, unless a setting names a directory", () => {
  for (const variables of [{}, roles]) assert.equal(directoryOf(variables, {}), volume)
  assert.deepEqual(configOf({ KAFKA_LOG_DIRS: "/a" }).logDirs, ["/a"])
  assert.deepEqual(configOf({ KAFKA_LOG_DIR: "/a" }).logDirs, ["/a"])
  assert.equal(directoryOf({ KAFKA_LOG_DIRS: "/a" }, { [volume]: "data", [withRoles]: "data" }), undefined)
})

test("data is found in the volume and in both folders of Kafka's image, whatever the roles", () => {
  const empty = { [withRoles]: "empty", [withoutRoles]: "empty" } as const
  for (const variables of [{}, roles])
    for (const path of [volume, withRoles, withoutRoles])
      assert.equal(directoryOf(variables, { ...empty, [path]: "data" }), path)
})

test("an empty folder of Kafka's image is a mount, and gets the new data", () => {
  for (const path of [withRoles, withoutRoles]) assert.equal(directoryOf(roles, { [path]: "empty" }), path)
})

test("a volume or a mount that the node may not write to is refused, unless the data is in another folder", () => {
  for (const path of [volume, withRoles, withoutRoles]) {
    const refusal = new RegExp(`cannot write to ${path}: .*KAFKA_LOG_DIRS`)
    for (const variables of [{}, roles])
      assert.throws(() => directoryOf(variables, { [withRoles]: "empty", [path]: "read-only" }), refusal)
    assert.equal(directoryOf({ KAFKA_LOG_DIRS: "/a" }, { [path]: "read-only" }), undefined)
  }
  assert.equal(directoryOf(roles, { [volume]: "read-only", [withRoles]: "data" }), withRoles)
})

test("data in the volume and in /tmp is refused, and between the folders in /tmp the roles decide", () => {
  for (const path of [withRoles, withoutRoles])
    assert.throws(() => directoryOf(roles, { [volume]: "data", [path]: "data" }), /each have data.*KAFKA_LOG_DIRS/)
  const both = { [withRoles]: "data", [withoutRoles]: "data" } as const
  assert.deepEqual([directoryOf(roles, both), directoryOf({}, both)], [withRoles, withoutRoles])
})

test("a volume that is metadata.log.dir does not compete with the partitions in /tmp", () => {
  const variables = { ...roles, KAFKA_METADATA_LOG_DIR: `${volume}/` }
  assert.equal(directoryOf(variables, { [volume]: "data", [withRoles]: "data" }), withRoles)
  assert.equal(directoryOf(variables, { [volume]: "data" }), volume)
})

test("without a volume the data is where Kafka's image has it, and only a folder in /tmp gives a warning", () => {
  assert.deepEqual(configOf({}).logDirs, [withoutRoles])
  assert.match(image({}).warnings.join(), /kraft-combined-logs/)
  assert.deepEqual([...image({}, "", { [volume]: "" }).warnings, ...image({ KAFKA_LOG_DIR: "/a" }).warnings], [])
})

test("PLAINTEXT is served with a warning, and the HTTP API stays on loopback", () => {
  assert.match(checkListeners(configOf({}), { insecure: false }).join(), /PLAINTEXT has no authentication/)
  assert.equal(configOf({}).httpListeners[0]?.host, "127.0.0.1")
  const strict = configOf({ KAFKA_OTTLA_INSECURE_LISTENERS_ENABLE: "false" })
  assert.throws(() => checkListeners(strict, { insecure: false }), /--insecure/)
})

test("ACLs apply only with an authorizer or super users", () => {
  assert.equal(configOf({}).security.policy.isEnforced, false)
  assert.equal(configOf({ KAFKA_SUPER_USERS: "User:a" }).security.policy.isEnforced, true)
})

test("stores and their passwords come from the folder of secrets", () => {
  const variables = { KAFKA_SSL_KEYSTORE_FILENAME: "a.jks", KAFKA_SSL_KEY_CREDENTIALS: "key" }
  assert.deepEqual(image(variables, "", { "/etc/kafka/secrets/key": "secret\n" }).settings, {
    ...image({}).settings,
    "ssl.keystore.location": "/etc/kafka/secrets/a.jks",
    "ssl.key.password": "secret",
  })
})

test("a listener takes its logins from its setting, its section of the JAAS file, or KafkaServer", () => {
  const file = `KafkaServer { // a comment;
      x.PlainLoginModule required /* user_old="1" */ user_a="};//";
      x.ScramLoginModule required; };
    b.KafkaServer { x.PlainLoginModule required user_b=two; };
    KafkaClient { x.PlainLoginModule required user_client="3"; };`
  const variables = {
    KAFKA_OPTS: "-Xss1m -Djava.security.auth.login.config=/jaas",
    KAFKA_LISTENERS: "A://:1,B://:2,C://:3",
    KAFKA_LISTENER_NAME_C_PLAIN_SASL_JAAS_CONFIG: "x.PlainLoginModule required user_c=own;",
  }
  const { settings } = image(variables, "", { "/jaas": file })
  const logins = (prefix: string): string =>
    [...parseJaas(settings[`listener.name.${prefix}.sasl.jaas.config`]!).options].join()
  const found = ["a.plain", "a.scram-sha-512", "b.plain", "c.plain"].map(logins)
  assert.deepEqual(found, ["user_a,};//", "", "user_b,two", "user_c,own"])
})

test("a setting of --set changes the defaults as its variable does", () => {
  const variables = { KAFKA_SUPER_USERS: "User:a", KAFKA_LISTENERS: "PLAINTEXT://:1", KAFKA_LOG_DIRS: "/a" }
  const overrides = { "super.users": "User:a", listeners: "PLAINTEXT://:1", "log.dirs": "/a" }
  assert.deepEqual(image({}, "", {}, overrides), image(variables))
})

test("a secret that Kafka's image ignores replaces no setting, and a password file may be missing", () => {
  assert.deepEqual(image({ KAFKA_SSL_KEY_CREDENTIALS: "b" }), image({}))
  const trusted = (more: Texts): string | undefined =>
    image({ KAFKA_SSL_TRUSTSTORE_FILENAME: "a", ...more }, "ssl.truststore.location=/own", {
      "/etc/kafka/secrets/a": "",
    }).settings["ssl.truststore.location"]
  const [tls, mutual] = [{ KAFKA_ADVERTISED_LISTENERS: "SSL://a:1" }, { KAFKA_SSL_CLIENT_AUTH: "required" }]
  assert.deepEqual([tls, mutual, { ...tls, ...mutual }].map(trusted), ["/own", "/own", "/etc/kafka/secrets/a"])
})

function passwordsOf(options: string, flags = ""): string[] {
  const variables = { KAFKA_OPTS: `${flags} -Djava.security.auth.login.config=/jaas`, KAFKA_LISTENERS: "A://:1" }
  const { settings } = image(variables, "", { "/jaas": `KafkaServer { x.PlainLoginModule required ${options}; };` })
  return [...parseJaas(settings["listener.name.a.plain.sasl.jaas.config"]!).options.values()]
}

test("the name of a Java property in a JAAS file never becomes a password", () => {
  assert.deepEqual(passwordsOf(`user_a="\${pw}" user_b="\${/}\${{x}}"`, '-Dpw=old -Dpw=a"\\='), ['a"\\=', `/\${{x}}`])
  for (const flags of ["", "-Dpw="]) assert.throws(() => passwordsOf(`user_a="\${pw}"`, flags), /-Dpw=/)
})

test("a comment directly after a word of a JAAS file adds no login", () => {
  assert.deepEqual(passwordsOf('user_a=one// user_old="1"\n user_b=two/* user_old="1" */'), ["one", "two"])
})

test("the last of two JAAS files applies", () => {
  assert.deepEqual(passwordsOf("user_a=one", "-Djava.security.auth.login.config=/old"), ["one"])
})

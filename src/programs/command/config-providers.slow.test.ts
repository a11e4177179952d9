import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { clientProperties } from "../cli/kafka/tool-properties.js"
import { loadServerConfig } from "../../core/config/server-config.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import { chosenProperties } from "./connection/connection.js"
import { gatewayAccess } from "../server/gateway-access.js"
import type { GatewayStartOptions } from "../server/gateway-start.js"
import { unusedText } from "./connection/client-properties.js"
import { readOptions } from "../cli/kafka/options.js"
import { sourceProperties } from "../cli/mirror/source.js"
import { readSettings } from "../server/server-settings.js"

function keyOf(variable: string, ...parameters: string[]) {
  const classes = ["File", "Directory", "EnvVar"].map(
    (name) => `config.providers.${name}.class=org.apache.kafka.common.config.provider.${name}ConfigProvider`,
  )
  const set = [
    "config.providers=File,Directory,EnvVar,vault",
    ...classes,
    ...parameters.map((each) => `config.providers.${variable.split(":")[0]}.param.${each}`),
    `delegation.token.secret.key=<\${${variable}}>`,
  ]
  const { config, warnings } = loadServerConfig(readSettings(process, { set }))
  assert.deepEqual(warnings, [])
  return config!.string("delegation.token.secret.key")
}

test("a variable gets its value from a file, a folder or the environment, and a missing value is an error", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "ottla-"))
  t.after(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, "secrets"), "\ufeffkey=a$&\r\n")
  assert.equal(keyOf(`File:${folder}/secrets:key`), "<a$&>")
  assert.equal(keyOf(`Directory:${folder}:secrets`), "<key=a$&>")
  assert.equal(keyOf("EnvVar:PATH"), `<${process.env.PATH}>`)
  assert.throws(() => keyOf(`File:${folder}/secrets:other`), /has no value/)
  assert.throws(() => keyOf(`Directory:${folder}:other`), /cannot be read/)
  assert.throws(() => keyOf("vault:a:b"), /config.providers.vault.class/)
})

test("variables work in every file of client properties, and a profile stores them without their values", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "ottla-"))
  t.after(() => rmSync(folder, { recursive: true }))
  const [secrets, commandConfig] = [join(folder, "secrets"), join(folder, "client.properties")]
  const variable = (key: string): string => `\${file:${secrets.replaceAll("\\", "/")}:${key}}`
  writeFileSync(secrets, "address=127.0.0.1:1\nprotocol=SASL_PLAINTEXT\npassword=hidden\npath=ca.pem")
  const lines = [
    "config.providers=file",
    "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
    `bootstrap.servers=${variable("address")}`,
    `security.protocol=${variable("protocol")}`,
    `ssl.truststore.location=${variable("path")}`,
    "sasl.mechanism=PLAIN",
    `sasl.jaas.config=PlainLoginModule required username="a" password="${variable("password")}";`,
    `of.another.program=${variable("missing")}`,
  ]
  writeFileSync(commandConfig, lines.join("\n"))
  const ofTool = clientProperties(process, readOptions({}, ["--command-config", commandConfig]))
  for (const properties of [
    ofTool,
    chosenProperties(process, { commandConfig }),
    sourceProperties(process, { sourceConfig: commandConfig }),
  ])
    assert.match(properties.get("sasl.jaas.config")!, /password="hidden"/)
  assert.match(unusedText(ofTool)!, /\[of.another.program\]/)
  const { bootstrap, access } = await gatewayAccess(createNodeEnv(), { commandConfig } as GatewayStartOptions, true)
  assert.deepEqual([bootstrap, access?.anonymous], [["127.0.0.1:1"], undefined])

  const env = { HOME: folder, XDG_CONFIG_HOME: folder, APPDATA: folder }
  const ottla = (...args: string[]): string =>
    spawnSync(process.execPath, ["dist/ottla.js", ...args], { env, encoding: "utf8" }).output.join("")
  const saved = readFileSync(
    ottla("profile", "set", "p", "--command-config", commandConfig).split(" is in ")[1]!.trim(),
    "utf8",
  )
  assert.doesNotMatch(saved, /hidden|127\.0/)
  assert.match(saved, /location=\$\{/)
  writeFileSync(secrets, "")
  assert.match(ottla("topic", "list", "--profile", "p"), /bootstrap.servers: .* has no value/)
})

test("a provider reads only what its parameters allow, and a key can have a colon", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "ottla-"))
  t.after(() => rmSync(folder, { recursive: true }))
  const [open, closed] = [join(folder, "a"), join(folder, "ab")]
  for (const each of [open, closed]) {
    mkdirSync(each)
    writeFileSync(join(each, "f"), "k=1\nk\\:l=2")
  }
  for (const variable of [
    `File:${closed}/f:k`,
    `File:${open}/../ab/f:k`,
    `Directory:${closed}:f`,
    `Directory:${open}:../ab/f`,
  ])
    assert.throws(() => keyOf(variable, `allowed.paths=${open}`), /allowed.paths does not/)
  for (const paths of ["", `${open}/`, `${closed},${open}/f`])
    assert.equal(keyOf(`File:${open}/f:k`, `allowed.paths=${paths}`), "<1>")
  for (const pattern of ["", "PAT", "P|H", "(?!PATH).*", "("])
    assert.throws(() => keyOf("EnvVar:PATH", `allowlist.pattern=${pattern}`), /cannot be read/)
  for (const pattern of ["^PA.*", "(?i)path"])
    assert.equal(keyOf("EnvVar:PATH", `allowlist.pattern=${pattern}`), `<${process.env.PATH}>`)
  assert.equal(keyOf(`File:${open}/f:k:l`), "<2>")
})

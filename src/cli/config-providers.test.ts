import assert from "node:assert/strict"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { loadServerConfig } from "../config/server-config.js"
import { readSettings } from "./server-settings.js"

function keyOf(variable: string) {
  const classes = ["File", "Directory", "EnvVar"].map(
    (name) => `config.providers.${name}.class=org.apache.kafka.common.config.provider.${name}ConfigProvider`,
  )
  const set = [
    "config.providers=File,Directory,EnvVar,vault",
    ...classes,
    `delegation.token.secret.key=<\${${variable}}>`,
  ]
  const { config, warnings } = loadServerConfig(readSettings({ set }))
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

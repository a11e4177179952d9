/**
 * Runs libraries that attach to kafkajs, with kafkajs and with Ottla installed as the manual says. Each program in
 * `kafkajs-attached/` prints lists as JSON, which must be equal.
 */
import assert from "node:assert/strict"
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { createRequire } from "node:module"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pack } from "./packed.js"
import * as facade from "../../src/client/kafkajs/index.js"
import type { Check, CheckContext } from "../check.js"
import { npmPackages, repository, run, runOk } from "../work.js"

const packages = [
  "kafkajs@2.2.4",
  "@opentelemetry/instrumentation-kafkajs@0.36.0",
  "@opentelemetry/sdk-metrics@3.2.0",
  "@opentelemetry/sdk-trace@3.2.0",
  "@opentelemetry/core@3.2.0",
  "@opentelemetry/context-async-hooks@3.2.0",
  "dd-trace@6.24.0",
  "@msgpack/msgpack@3.1.5",
  "@sentry/node@11.31.0",
  "@mia-platform/kafka-healthchecker@0.2.0",
  "@christiangalsterer/kafkajs-prometheus-exporter@3.2.1",
]
const tracers = ["opentelemetry.cjs", "dd-trace.cjs", "sentry.mjs"]
const programs = [...tracers, "health.mjs", "prometheus.mjs", "files.cjs"]
const warningCode = "OTTLA_KAFKAJS_NOT_TRACED"

interface Outcome {
  readonly lists: Record<string, unknown[]>
  readonly warnings: number
}

async function outcomeOf(context: CheckContext, cwd: string, program: string, kind: string): Promise<Outcome> {
  const topic = context.topic(`attached-${program.split(".")[0]}-${kind}`)
  const args = [program, context.bootstrap, topic]
  const { code, stdout, stderr } = await run(process.execPath, args, { cwd, timeoutMs: 90_000 })
  assert.equal(code, 0, `${program} with ${kind}: ${stderr}`)
  return { lists: JSON.parse(stdout.replaceAll(topic, "TOPIC")), warnings: stderr.split(warningCode).length - 1 }
}

async function compare(context: CheckContext, cwd: string): Promise<string> {
  const env = { npm_config_ignore_scripts: "true", npm_config_audit: "false" }
  const shell = (lines: string): Promise<string> => runOk("sh", ["-ec", lines], { cwd, env, timeoutMs: 300_000 })
  const expected = new Map<string, Outcome>()
  for (const program of programs) expected.set(program, await outcomeOf(context, cwd, program, "kafkajs"))

  const { file } = await pack()
  await shell(`npm pkg set 'overrides.kafkajs=$kafkajs'; npm install 'kafkajs@file:${file}'`)
  for (const program of tracers)
    assert.equal((await outcomeOf(context, cwd, program, "renamed")).warnings, 1, `${program}: warnings`)

  const manual = readFileSync(join(repository, "docs/build/kafkajs.md"), "utf8")
  await shell(`${/```sh\n(.*?)```/s.exec(manual)![1]!.replace(/\/path\/to\/\S+/, `'${file}'`)}npm ci`)
  const exported = Object.keys(createRequire(join(cwd, "package.json"))("kafkajs"))
  assert.deepEqual([...exported, "default"].sort(), Object.keys(facade).sort())
  const figures: string[] = []
  for (const [program, theirs] of expected) {
    assert.deepEqual(await outcomeOf(context, cwd, program, "ottla"), theirs)
    const counts = Object.entries(theirs.lists).map(([name, list]) => {
      const { length } = name === "headers" ? list.flat() : list
      assert.ok(length > 0, `${program} has no ${name}`)
      return `${length} ${name}`
    })
    figures.push(`${program.split(".")[0]} ${counts.join(", ")}`)
  }
  return `equal: ${figures.join("; ")}. Ottla's own package under that name warns of ${tracers.length} tracers`
}

export const kafkajsAttached: Check = {
  name: "kafkajs-attached",
  about: "OpenTelemetry, dd-trace, Sentry, a health checker and an exporter, with kafkajs 2.2.4 and with Ottla",
  needsCalm: "the events of two runs are compared",
  async run(context) {
    const installed = await npmPackages("kafkajs-attached", packages)
    const project = mkdtempSync(join(tmpdir(), "ottla-attached-"))
    try {
      for (const from of [installed, join(repository, "compat/clients/kafkajs-attached")])
        cpSync(from, project, { recursive: true, verbatimSymlinks: true })
      return await compare(context, project)
    } finally {
      rmSync(project, { recursive: true, force: true })
    }
  },
}

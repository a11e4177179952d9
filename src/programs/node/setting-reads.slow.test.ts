import assert from "node:assert/strict"
import { once } from "node:events"
import { readdirSync, readFileSync } from "node:fs"
import { test } from "node:test"
import { Worker } from "node:worker_threads"
import { configTables } from "../../core/config/config-tables.js"
import { defaultLogConfig } from "../../core/config/log-config.js"
import type { SettingReads } from "./fixtures/setting-reads.js"

/** Settings whose readers the observed node does not run, with the folder that must name them. */
const readElsewhere: Readonly<Record<string, string>> = {
  "config.providers": "programs/command",
  "errors.deadletterqueue.auto.create.topics.enable": "core/config",
  "errors.deadletterqueue.copy.record.enable": "core/config",
  "errors.deadletterqueue.group.enable": "core/config",
  "errors.deadletterqueue.topic.name.prefix": "core/config",
  "follower.replication.throttled.rate": "programs/node",
  "leader.replication.throttled.rate": "programs/node",
  "mirror.replication.throttled.rate": "programs/node",
  "mirror.support.unclean.leader.election": "broker/replication",
  "offsets.retention.minutes": "broker/requests",
  "ottla.balancer.broker.absence.ms": "programs/node/balancer",
  "ottla.balancer.delay.ms": "programs/node/balancer",
  "ottla.balancer.enable": "programs/node/balancer",
  "ottla.balancer.replaced.brokers": "programs/node/balancer",
  "ottla.balancer.throttle.bytes.per.second": "programs/node/balancer",
  "ottla.query.count.max": "programs/server",
  "ottla.query.memory.bytes": "programs/server",
  "ottla.query.secret": "programs/server",
  "ottla.query.state.dir": "programs/server",
  "ottla.query.tables.bytes": "programs/server",
  "ottla.queue.results": "core/config",
  "ottla.queue.results.of": "core/config",
  "ottla.queue.unique.keys.max": "broker/share",
  "ssl.allow.dn.changes": "core/security",
  "ssl.allow.san.changes": "core/security",
  // It has only one valid value, which the start checks.
  "group.share.assignors": "core/config",
}

/** Without tests and the declarations of settings. */
const codeIn = (folder: string): string =>
  readdirSync(`src/${folder}`, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts") && !/\.test\.|fixtures|^settings[\\/]/.test(path))
    .map((path) => readFileSync(`src/${folder}/${path}`, "utf8"))
    .join()

test("each setting with an effect is read, and each live one is read again after a change", async () => {
  const worker = new Worker(new URL("./fixtures/setting-reads.js", import.meta.url))
  const [{ read, readAgain }] = (await once(worker, "message")) as [SettingReads]
  const problems: string[] = []
  for (const [scope, table] of Object.entries(configTables))
    for (const { name, effect } of table) {
      const folder = readElsewhere[name]
      if (effect === "none" || (folder !== undefined && codeIn(folder).includes(`"${name}"`))) continue
      if (!read.has(name)) problems.push(`${scope} ${name} is never read`)
      else if (effect === "live" && !readAgain.has(`${scope} ${name}`))
        problems.push(`${scope} ${name} is not read again after a change`)
    }
  assert.ok(problems.length === 0, problems.join("\n"))
})

test("each value that is read for a log is used", () => {
  const code = codeIn("broker")
  assert.deepEqual(
    Object.keys(defaultLogConfig).filter((field) => !code.includes(field)),
    [],
  )
})

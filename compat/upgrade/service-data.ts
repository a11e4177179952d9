/** Writes and checks the kinds of data that exist since 59bd54e: keys, queries, redrives, delays and backups. */
import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { run, runOk } from "../../verify/harness/processes.js"
import { eventually } from "../../verify/harness/until.js"
import { expectEqual } from "../work.js"
import { receive } from "./broker-data.js"
import { saveQuery } from "./query-data.js"
import { type DataKind, numbered, type Stage, succeeded, waitFor, waitMsMax } from "./stage.js"

const patiently = { everyMs: 1_000, withinMs: waitMsMax }

const idempotencyKeys: DataKind = async (old) => {
  const send = (stage: Stage): Promise<Response> =>
    eventually(
      "the request with a key succeeds",
      () => stage.post("/topics/keyed/messages", { valueText: "once" }, { "idempotency-key": "order-1" }),
      patiently,
    )
  await old.createTopic("keyed")
  await send(old)
  return async (now) => {
    expectEqual((await send(now)).headers.get("idempotency-replayed"), "true", "the header Idempotency-Replayed")
    await now.expectValues("keyed", ["once"])
  }
}

const storedQueries: DataKind = async (old) => {
  const sql = `CREATE STREAM prices (net BIGINT) WITH (KAFKA_TOPIC = 'prices');
    CREATE STREAM doubled WITH (KAFKA_TOPIC = 'doubled') AS SELECT net * 2 AS gross FROM prices;`
  await saveQuery(old, ["prices", "doubled"], sql)
  await old.send("prices", ['{"net":1}'])
  await old.expectValues("doubled", ['{"GROSS":2}'])
  return async (now) => {
    await now.send("prices", ['{"net":2}'])
    await now.expectValues("doubled", ['{"GROSS":2}', '{"GROSS":4}'])
  }
}

const redrives: DataKind = async (old) => {
  const group = { group: "redriven" }
  const config = { ...group, topics: ["failing"], from: "earliest" } as const
  await old.createTopic("failing")
  await old.send("failing", ["first", "second"])
  const stop = new AbortController()
  const working = old.client
    .queue(config)
    .run(() => Promise.reject(new Error("it fails")), { retry: { attempts: 1 }, signal: stop.signal })
  await waitFor("both jobs are dead letters", async () => (await old.client.deadLetters(group).count()) === 2)
  stop.abort()
  await working
  expectEqual((await old.client.deadLetters(group).redrive({ max: 1 })).sent, 1, "dead letters sent back")
  return async (now) => {
    expectEqual((await now.client.deadLetters(group).redrive()).sent, 1, "dead letters that were still open")
    await using queue = now.client.queue(config)
    const jobs = (await receive(queue, 2)).map(({ record }) => String(record.value))
    expectEqual(jobs.sort(), ["first", "second"], "jobs that were sent back")
  }
}

const waitingRetries: DataKind = async (old) => {
  const config = { group: "retrying", topics: ["retried"], from: "earliest" } as const
  await old.createTopic("retried")
  await old.send("retried", ["in an hour"])
  await using worker = old.client.queue(config)
  await (await receive(worker, 1))[0]!.release({ delay: "1h" })
  return async (now) => {
    await now.send("retried", ["new"])
    await using queue = now.client.queue(config)
    expectEqual(String((await receive(queue, 1))[0]!.record.value), "new", "the first job that is due")
  }
}

const backups: DataKind = async (old) => {
  const values = numbered(3)
  const setInterval = (ms: number): Promise<string> =>
    old.command("config", "set", "broker", `ottla.remote.backup.interval.ms=${ms}`)
  const { store } = old.cluster
  succeeded(await old.admin.createTopics([{ name: "saved", assignments: [[1]] }]))
  await old.send("saved", values)
  await setInterval(10_000)
  // The first object creates the folder of the store.
  const paths = (): string[] => (existsSync(store) ? readdirSync(store, { recursive: true, encoding: "utf8" }) : [])
  await waitFor("the release has stored a backup", () => paths().some((path) => /manifests.\d[\d-]*$/.test(path)))
  // No later version writes a backup.
  await setInterval(0)
  return async (now) => {
    const program = join(now.root, "dist/ottla.js")
    const bootstrap = await now.cluster.startRestored(now.root, (flags) =>
      runOk(process.execPath, [program, "cluster", "restore", ...flags, "--from", store]),
    )
    const recover = [program, "cluster", "recover", "--accept-missing", "-b", bootstrap]
    await using client = now.connect({ bootstrap })
    await waitFor("the saved partition has a leader", async () => {
      // Its exit code is 1, because some partitions had replicas only on the other nodes.
      await run(process.execPath, recover)
      return succeeded(await client.admin().describeTopics(["saved"]))[0]!.partitions[0]!.leader === 1
    })
    const restored: string[] = []
    for await (const { value } of client.consumer({ topics: ["saved"], until: "latest" })) restored.push(String(value))
    expectEqual(restored, values, "records of the restored cluster")
  }
}

export const serviceData: Readonly<Record<string, DataKind>> = {
  "idempotency keys": idempotencyKeys,
  "stored queries": storedQueries,
  redrives,
  "waiting retries": waitingRetries,
  backups,
}

/**
 * `npm run compat -- manual-restore`: runs the commands of docs/operate/restore.md with MinIO. Three nodes under load
 * are killed and lose all their files. An exactly-once application, a group and a queue must continue afterwards.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { Client } from "../../src/client/index.js"
import { eventually } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { Machines, sections } from "../cluster/machines.js"
import { expect, expectEqual, freePort } from "../work.js"
import { S3Server } from "./s3-servers.js"

const intervalMs = 30_000
const loadMs = 55_000
const ids = [1, 2, 3]
const schema = JSON.stringify({ type: "record", name: "Order", fields: [{ name: "id", type: "long" }] })
const numberOf = ({ value }: { readonly value: unknown }): number => Number(String(value))

/** The readers of `orders`. Each map has the wall time at which a number was processed. */
class Applications {
  readonly client: Client
  readonly billed = new Map<number, number>()
  readonly worked = new Map<number, number>()
  readonly running: Promise<unknown>
  readonly #stop = new AbortController()

  constructor(bootstrap: string) {
    const client = new Client({ bootstrap, logger: {} })
    const { signal } = this.#stop
    const reading = { topics: ["orders"], from: "earliest" } as const
    const bill = async (): Promise<void> => {
      for (const consumer = client.consumer({ ...reading, group: "billing" }); !signal.aborted; await consumer.commit())
        for (const record of await consumer.poll()) this.billed.set(numberOf(record), Date.now())
    }
    const copying = client.producer({ transactionalId: "copier" }).process(
      client.consumer({ ...reading, group: "copier", autoCommit: false }),
      async (records, transaction) => {
        for (const topic of ["copies", "table"])
          await transaction.sendAll(records.map(({ key, value }) => ({ topic, key, value })))
      },
      { signal },
    )
    const working = client
      .queue({ ...reading, group: "workers" })
      .run((job) => void this.worked.set(numberOf(job), Date.now()), { signal })
    this.client = client
    this.running = Promise.all([bill(), copying, working])
    // They fail when the cluster is lost.
    this.running.catch(() => {})
  }

  async numbersIn(topic: string): Promise<number[]> {
    const numbers: number[] = []
    for await (const record of this.client.consumer({
      topics: [topic],
      from: "earliest",
      until: "latest",
      isolationLevel: "read_committed",
    }))
      numbers.push(numberOf(record))
    return numbers.sort((a, b) => a - b)
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.client.close().catch(() => {})
  }
}

const orders = (from: number) =>
  Array.from({ length: 10 }, (_, at) => ({
    topic: "orders",
    key: String(from + at),
    value: String(from + at).padEnd(1000),
  }))

async function startCluster(httpPort: number): Promise<Machines> {
  const [machines, s3] = [await Machines.prepare(), await S3Server.start("minio")]
  for (const id of ids)
    machines.configure(id, [
      `node.id=${id}`,
      `log.dirs=${machines.dataOf(id)}`,
      `listeners=PLAINTEXT://127.0.0.1:${machines.port(id, 2)},CONTROLLER://127.0.0.1:${machines.port(id, 3)}`,
      `controller.quorum.voters=${ids.map((each) => `${each}@127.0.0.1:${machines.port(each, 3)}`).join()}`,
      ...(id === 1 ? [`ottla.http.listeners=http://127.0.0.1:${httpPort}`] : []),
      ...Object.entries(s3.brokerSettings()).map((setting) => setting.join("=")),
    ])
  const tiered = "--partitions 3 -c remote.storage.enable=true -c segment.bytes=1048576 -c local.retention.ms=1s"
  await machines.sh(
    "the cluster",
    `systemctl start ottla@1 ottla@2 ottla@3
until ottla topic create orders ${tiered}; do sleep 1; done
ottla topic create copies ${tiered}
ottla topic create table -c cleanup.policy=compact`,
  )
  return machines
}

export const manualRestore: Check = {
  name: "manual-restore",
  about: "the commands of docs/operate/restore.md after all disks of three nodes are lost",
  needsBroker: false,
  async run() {
    const httpPort = await freePort()
    const machines = await startCluster(httpPort)
    const [save, restore, takeOver] = sections("docs/operate/restore.md", machines.adapt)
    await machines.sh(save!.title, save!.commands)
    const subject = `http://127.0.0.1:${httpPort}/subjects/orders-value/versions`
    await fetch(subject, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ schema }),
    })
    const before = new Applications(machines.bootstrap)
    const acknowledgedMs: number[] = []
    const producer = before.client.producer({ compression: "none" })
    for (const endMs = Date.now() + loadMs; Date.now() < endMs; await sleep(20))
      for (const _ of await producer.sendAll(orders(acknowledgedMs.length))) acknowledgedMs.push(Date.now())
    const lostMs = Date.now()
    machines.killAll()
    await machines.sh(
      "the loss",
      `systemctl stop ottla@1 ottla@2 ottla@3\nrm -rf ${ids.map((id) => machines.dataOf(id)).join(" ")}`,
    )
    await before.stop()

    const output = await machines.sh(restore!.title, restore!.commands)
    await machines.sh(takeOver!.title, takeOver!.commands)
    const completeMs = Date.parse(/^orders +3 +(\S+)/m.exec(output)?.[1] ?? "")
    expect(completeMs >= lostMs - intervalMs, `the backup is older than the interval:\n${output}`)
    const after = new Applications(machines.bootstrap)
    await after.client.producer().sendAll(orders(acknowledgedMs.length))
    const stored = await after.numbersIn("orders")
    const present = new Set(stored)
    expect(
      acknowledgedMs.every((ms, number) => ms >= completeMs || present.has(number)),
      "a record before the printed time is missing",
    )
    const haveContinued = async (): Promise<void> => {
      await sleep(1000)
      for (const name of ["billed", "worked"] as const)
        expect(
          stored.every((number) => before[name].has(number) || after[name].has(number)),
          `not all orders are ${name}`,
        )
      for (const topic of ["copies", "table"])
        expect((await after.numbersIn(topic)).join() === stored.join(), `${topic} differs from orders`)
    }
    await Promise.race([after.running, eventually("the applications continue", haveContinued, { withinMs: 120_000 })])
    for (const name of ["billed", "worked"] as const) {
      const early = [...before[name]].filter(([, ms]) => ms < lostMs - intervalMs)
      expect(
        early.length > 0 && early.every(([number]) => !after[name].has(number)),
        `old orders were ${name} again, or never`,
      )
    }
    expectEqual(((await (await fetch(`${subject}/1`)).json()) as { schema: string }).schema, schema, "the schema")
    await after.stop()
    await machines.sh("the end", "systemctl stop ottla@1 ottla@2 ottla@3")
    const old = acknowledgedMs.filter((ms) => ms < completeMs).length
    return `complete up to ${((lostMs - completeMs) / 1000).toFixed(1)} s before the loss: ${old} of ${old} records; transactions exactly once; group, queue and schema continue`
  },
}

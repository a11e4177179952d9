/**
 * librdkafka and Ottla's client write to one topic, and a group of each reads it. Their history must keep the rules of
 * `verify/checkers/history`.
 */
import { join } from "node:path"
import type { ConsumerRecord } from "../../../src/client/index.js"
import { until } from "../../../verify/harness/until.js"
import { auditor } from "../../cluster/auditor.js"
import { violationsOf } from "../../cluster/check-run.js"
import { ClientProcess } from "../../cluster/client-process.js"
import { payloadBytes, payloadOf } from "../../cluster/payload.js"
import { type ClientEvent, nowUs, Recorder } from "../../cluster/recorder.js"
import { repository } from "../../work.js"
import type { Login, Site } from "../site.js"
import { byPartition, numbersBelow, patience, repeat, tickMs, type Work, type WorkContext } from "../work.js"

const topic = "purchases"
const partitions = 4
const readers = ["ottla-reader", "librdkafka-reader"] as const

/** Also tells the ledger of each write, and keeps the positions of the readers. */
class History extends Recorder {
  readonly #positions = new Map<string, number[]>()

  constructor(private readonly context: WorkContext) {
    super()
  }

  positionsOf(reader: string): number[] {
    if (!this.#positions.has(reader)) this.#positions.set(reader, new Array<number>(partitions).fill(0))
    return this.#positions.get(reader)!
  }

  override note(client: string, event: ClientEvent, atUs: number = nowUs()): void {
    if (event.kind === "acked") this.context.wrote(client, event.partition, atUs)
    if (event.kind === "read") {
      const { partition, offset } = event
      const positions = this.positionsOf(client)
      // A member that joins its group again goes back to the committed offset. No reader may skip a record.
      if (positions[partition] === 0) super.note(client, { kind: "at", partition, offset: 0 }, atUs)
      else if (offset < positions[partition]!) super.note(client, { kind: "at", partition, offset }, atUs)
      positions[partition] = offset + 1
    }
    super.note(client, event, atUs)
  }

  async follow(reader: string, records: AsyncIterable<ConsumerRecord>): Promise<void> {
    for await (const { partition, offset, value } of records)
      this.note(reader, { kind: "read", partition, offset: Number(offset), payload: String(value) })
  }
}

async function startLibrdkafka(
  site: Site,
  login: Login,
  role: "produce" | "read",
  history: History,
): Promise<ClientProcess> {
  const name = role === "read" ? readers[1] : "librdkafka"
  const settings = {
    "bootstrap.servers": site.bootstrap,
    "security.protocol": "SASL_SSL",
    "ssl.ca.location": site.caFile,
    "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.username": login.username,
    "sasl.password": login.password,
    // As in "When clients write again" of docs/reference/clusters.md. The defaults wait a minute for a lost machine.
    "socket.timeout.ms": role === "read" ? 2000 : 1000,
    "socket.connection.setup.timeout.ms": 1000,
  }
  const program = join(repository, "compat/production/works/librdkafka.py")
  const values = [partitions, tickMs, payloadBytes, settings].map((value) => JSON.stringify(value))
  const args = [program, role, name, topic, ...values]
  const started = await ClientProcess.start({ name, command: site.programs.python, args }, history)
  started.onLine((line, stream) => stream === "stderr" && site.log(name, line))
  return started
}

export const orders: Work = {
  async start(context) {
    const { site, watch } = context
    await site.createTopic(topic, partitions)
    const login = await site.createUser(topic)
    const client = await site.connect(login)
    const history = new History(context)
    const producer = client.producer()
    const stopWrites = repeat(context, partitions, async (round, partition) => {
      const number = round * partitions + partition
      history.note("ottla", { kind: "sent", number, partition })
      const { offset } = await producer.send({ topic, partition, value: payloadOf("ottla", number) })
      history.note("ottla", { kind: "acked", number, partition, offset: Number(offset) })
    })
    void watch(history.follow(readers[0], client.consumer({ group: topic, topics: [topic], from: "earliest" })))
    const otherProducer = await startLibrdkafka(site, login, "produce", history)
    const otherReader = await startLibrdkafka(site, login, "read", history)
    return {
      progress() {
        for (const each of [otherProducer, otherReader]) each.expectFine()
        return Object.assign({}, ...readers.map((reader) => byPartition(reader, history.positionsOf(reader))))
      },
      async stop() {
        await Promise.all([stopWrites(), otherProducer.stop()])
      },
      async judge() {
        await history.follow(auditor, client.consumer({ topics: [topic], from: "earliest", until: "latest" }))
        const ends = history.positionsOf(auditor)
        for (const partition of numbersBelow(partitions))
          history.note(auditor, { kind: "drained", partition, from: 0, to: ends[partition]! })
        for (const reader of readers)
          await until(`${reader} has all records`, () => history.positionsOf(reader).join() === ends.join(), patience)
        await Promise.all([otherReader.stop(), client.close()])
        const [sent, acknowledged] = [history.count("sent"), history.count("acked")]
        const violations = violationsOf(history, topic, partitions)
        if (acknowledged < sent) violations.push(`${sent - acknowledged} records were not acknowledged`)
        return { summary: `${acknowledged} records of two producers, read by two groups`, violations }
      },
    }
  },
}

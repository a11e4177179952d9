/** Plays a scenario with a broker in the simulated world, and compares each kind of query with its answer. */
import assert from "node:assert/strict"
import type { Producer } from "../../src/client/producer/producer.js"
import { type BrokerWorld, brokerPort, inBrokerWorld } from "../../src/programs/node/fixtures/broker-world.js"
import type { SqlRow } from "../../src/streams/sql/queries.js"
import { jsonOf } from "./fields.js"
import type { Answers } from "./postgres.js"
import type { SourceRecord } from "./records.js"
import { type Answer, differenceOf, rowText } from "./rows.js"
import { resultName, type Scenario, type Step } from "./scenario.js"
import { SqlProcess } from "./sql-process.js"

export type Mode = "saved" | "push" | "pull"

/** What a query has now. */
interface Seen {
  readonly rows: readonly string[]
  readonly process: SqlProcess
}

/** It includes the time after which the session and the transaction of a killed process end. */
const catchUpMsMax = 40_000
/** A right result must still be right after this time. */
const quietMs = 1_000
const lookMsMin = 300
const shownNotesMax = 4

/** Waiting costs CPU time, so groups are faster than by default. */
const settings = {
  "group.streams.initial.rebalance.delay.ms": "0",
  "group.streams.assignment.interval.ms": "0",
  "group.streams.min.heartbeat.interval.ms": "500",
  "group.streams.heartbeat.interval.ms": "500",
  "group.streams.min.session.timeout.ms": "2000",
  "group.streams.session.timeout.ms": "2000",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "log.retention.ms": "-1",
}

class Play {
  /** The first one of each mode. */
  readonly failures = new Map<Mode, string>()
  readonly #user: SqlProcess
  readonly #producer: Producer
  #saved: SqlProcess | undefined
  #push: SqlProcess | undefined
  #pushed = new Map<string | number, string>()

  constructor(
    private readonly broker: BrokerWorld,
    private readonly scenario: Scenario,
    private readonly answers: Answers,
  ) {
    this.#user = this.#processOn("user")
    this.#producer = this.#user.client.producer({ linger: 0 })
  }

  #processOn(name: string): SqlProcess {
    const { world, node } = this.broker
    return new SqlProcess(world.nodes.get(name) ?? world.addNode(name), [`${node.address}:${brokerPort}`])
  }

  async run(): Promise<void> {
    const { query, steps, statements } = this.scenario
    for (const { name, firstPartitions } of query.relation.sources) await this.broker.createTopic(name, firstPartitions)
    for (const step of steps) await this.#take(step)
    if (query.isOnlyPulled) await this.#declare()
    // A pull query does not wait for the query that writes its table.
    const withinMs = query.relation.writer === undefined ? 0 : catchUpMsMax
    await this.#judge("pull", () => this.#pull(statements.pull), this.answers.pull, withinMs)
  }

  async #take(step: Step): Promise<void> {
    switch (step.kind) {
      case "write":
        return this.#write(step.records)
      case "wait":
        return this.broker.passTime(step.ms)
      case "add partitions":
        return this.#addPartitions()
      case "start":
        return this.#start()
      case "stop":
      case "kill":
        if (step.kind === "kill") this.#saved!.node.crash("kill")
        else await this.#saved!.stop()
        return this.#push!.stop()
      case "compare":
        return this.#compare(this.answers.continuous.get(step.written)!)
    }
  }

  /** The records of one topic are acknowledged before those of the next one are sent. */
  async #write(records: readonly SourceRecord[]): Promise<void> {
    const sending: Promise<unknown>[] = []
    for (const [index, { n, source, partition, key, timeMs, fields }] of records.entries()) {
      const value = fields && jsonOf(source, n, fields)
      sending.push(this.#producer.send({ topic: source.name, partition, key, value, timestamp: timeMs }))
      if (records[index + 1]?.source !== source) await Promise.all(sending.splice(0))
    }
  }

  async #addPartitions(): Promise<void> {
    for (const { name, partitions, firstPartitions } of this.scenario.query.relation.sources) {
      if (partitions === firstPartitions) continue
      const [result] = await this.#user.client.admin().createPartitions([{ name, count: partitions }])
      assert.ifError(result!.error)
    }
  }

  async #declare(): Promise<void> {
    await this.#user.run(this.scenario.statements.declarations)
    assert.deepEqual(this.#user.errors, [])
  }

  /** A command resumes by the same statements, and a service by itself. A push query reads everything again. */
  async #start(): Promise<void> {
    const { runner, statements } = this.scenario
    const earlier = this.#saved
    const saved = this.#processOn("saved")
    this.#saved = saved
    saved.errors.push(...(earlier?.errors ?? []))
    if (earlier === undefined) await this.#declare()
    if (runner === "command") void saved.run(statements.saved)
    else {
      saved.startService()
      if (earlier === undefined) await saved.run(statements.saved)
    }
    if (earlier === undefined) await this.#untilDefined(saved)

    const pushed = new Map<string | number, string>()
    this.#pushed = pushed
    this.#push = this.#processOn("push")
    void this.#push.run(statements.push, (row) => {
      // With EMIT FINAL, a window that is sent again is a further row.
      const id = this.scenario.query.emit === "FINAL" ? undefined : row.id
      if (row.isDeleted) pushed.delete(row.id!)
      else pushed.set(id ?? pushed.size, this.#textOf(row))
    })
  }

  async #untilDefined(saved: SqlProcess): Promise<void> {
    for (let waitedMs = 0; waitedMs < catchUpMsMax && saved.errors.length === 0; waitedMs += lookMsMin) {
      if ((await this.#pull(`DESCRIBE ${resultName}`)).process.errors.length === 0) return
      await this.broker.passTime(Math.min(lookMsMin, 20 + waitedMs))
    }
  }

  #textOf({ values }: SqlRow): string {
    const { columns } = this.scenario.query
    return rowText(
      columns,
      columns.map((_, index) => values[`C${index}`]),
    )
  }

  async #pull(text: string): Promise<Seen> {
    const process = this.#user
    const rows: string[] = []
    process.errors.length = 0
    process.notes.clear()
    await process.run(text, (row) => rows.push(this.#textOf(row)))
    return { rows, process }
  }

  async #compare(answer: Answer): Promise<void> {
    const names = this.scenario.query.columns.map((_, index) => `c${index}`)
    const readSaved = async (): Promise<Seen> => {
      const { rows, process } = await this.#pull(`SELECT ${names.join(", ")} FROM ${resultName}`)
      return { rows, process: this.#saved!.errors.length === 0 && process.errors.length > 0 ? process : this.#saved! }
    }
    const readPush = async (): Promise<Seen> => ({ rows: [...this.#pushed.values()], process: this.#push! })
    for (const withinMs of [catchUpMsMax, 0]) {
      await Promise.all([
        this.#judge("saved", readSaved, answer, withinMs),
        this.#judge("push", readPush, answer, withinMs),
      ])
      if (withinMs > 0) await this.broker.passTime(quietMs)
    }
  }

  /** Looks until the rows are right, the query has failed, or the time is over. */
  async #judge(mode: Mode, read: () => Promise<Seen>, answer: Answer, withinMs: number): Promise<void> {
    const { world } = this.broker
    for (const startMs = world.nowMs; !this.failures.has(mode);) {
      const { rows, process } = await read()
      const [error] = process.errors
      const problem = error === undefined ? differenceOf(rows, answer) : `it has failed: ${error}`
      if (problem === undefined) return
      const waitedMs = world.nowMs - startMs
      if (error === undefined && waitedMs < withinMs) await world.sleep(Math.max(lookMsMin, waitedMs / 2))
      else this.failures.set(mode, [problem, ...[...process.notes].slice(-shownNotesMax)].join("\n"))
    }
  }
}

/** Returns what was wrong, by mode. Rejects if the simulation itself fails. */
export async function play(scenario: Scenario, answers: Answers): Promise<ReadonlyMap<Mode, string>> {
  let failures: ReadonlyMap<Mode, string> = new Map()
  const story = async (broker: BrokerWorld): Promise<void> => {
    const played = new Play(broker, scenario, answers)
    await played.run()
    failures = played.failures
  }
  await inBrokerWorld(story, { seed: scenario.seed, settings })
  return failures
}

/**
 * Kills brokers with `kill -9` while workers use a queue, and checks the deliveries afterwards.
 *
 * The workers always release some records and release others once. No accepted record may return, no record may be
 * lost, and none may be delivered more often than its limit or twice with the same count. With Kafka's dead
 * letters, they also reject records, and each record that is not accepted must have a letter.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { Client } from "../../src/client/index.js"
import { Cluster } from "../../verify/harness/cluster.js"
import { until } from "../../verify/harness/until.js"
import { type Address, withClient } from "../../verify/harness/wire-client.js"
import { expect } from "../work.js"
import { alter, groupSettings, letterTopic, topicSettings } from "./letter-steps.js"
import { accept, batchOf, coordinatorOf, createQueue, joinGroup, newMemberId, numbers } from "./setup.js"
import { type Queue, reject, release, shareSettings, topicMetadata, untilFinished } from "./setup.js"
import { type Delivery, Worker } from "./worker.js"

const deliveryLimit = 5
const workerCount = 5
/** Each worker takes at most this many records every `pauseMs`, so the records last through all kills. */
const recordsPerPoll = 4
const pauseMs = 10
const recordsPerKill = 10_000

const isAlwaysReleased = (offset: number): boolean => offset % 97 === 0
const isRejected = (offset: number): boolean => offset % 3 === 0

export class History {
  /** By offset. */
  readonly #counts = new Map<number, number[]>()
  readonly #acceptedWith = new Map<number, number>()
  readonly #maybeAccepted = new Set<number>()
  deliveries = 0

  delivered({ offset, count }: Delivery): void {
    this.#counts.set(offset, [...(this.#counts.get(offset) ?? []), count])
    this.deliveries++
  }

  accepted({ offset, count }: Delivery, isConfirmed: boolean): void {
    this.#maybeAccepted.add(offset)
    if (isConfirmed && !this.#acceptedWith.has(offset)) this.#acceptedWith.set(offset, count)
  }

  /** A kill can cost a record one delivery: it is counted, and no worker receives it. */
  problems(records: number, kills: number): string[] {
    return numbers(records).flatMap((offset) => {
      const counts = this.#counts.get(offset) ?? []
      const problem = counts.some((count) => count > (this.#acceptedWith.get(offset) ?? count))
        ? "returned after it was accepted"
        : counts.some((count) => count > deliveryLimit) || new Set(counts).size < counts.length
          ? "was delivered too often"
          : !this.#maybeAccepted.has(offset) && counts.length < Math.max(1, deliveryLimit - kills)
            ? "is lost"
            : undefined
      return problem === undefined ? [] : [`record ${offset} ${problem}; its delivery counts: ${counts.join(" ")}`]
    })
  }
}

class Load {
  readonly history = new History()
  /** When acknowledgements were confirmed. */
  readonly confirmedMs: number[] = []
  isHurried = false
  #isOver = false
  readonly #working: Promise<unknown>

  constructor(
    addresses: readonly Address[],
    queue: Queue,
    private readonly rejects: boolean,
  ) {
    this.#working = Promise.all(numbers(workerCount).map(() => this.#work(new Worker(addresses, queue))))
    this.#working.catch(() => {})
  }

  async #work(worker: Worker): Promise<void> {
    while (!this.#isOver) {
      const deliveries = await worker.poll({ maxRecords: this.isHurried ? 400 : recordsPerPoll, isStrict: true })
      if (deliveries.length === 0) continue
      for (const delivery of deliveries) this.history.delivered(delivery)
      if (!this.isHurried) await sleep(pauseMs)
      const fails = ({ offset, count }: Delivery) => isAlwaysReleased(offset) || (offset % 7 === 0 && count === 1)
      const acknowledgements = deliveries.map((each) => ({
        offset: each.offset,
        type: fails(each) ? release : this.rejects && isRejected(each.offset) ? reject : accept,
      }))
      const isConfirmed = await worker.acknowledge(acknowledgements)
      for (const delivery of deliveries) if (!fails(delivery)) this.history.accepted(delivery, isConfirmed)
      if (isConfirmed) this.confirmedMs.push(performance.now())
    }
    worker.close()
  }

  /** Resolves when the workers make progress, with the longest time without a confirmation since `sinceMs`. */
  async longestGapMs(sinceMs: number): Promise<number> {
    const wanted = this.confirmedMs.length + 10 * workerCount
    await until("the workers continue", () => this.confirmedMs.length >= wanted)
    const times = [sinceMs, ...this.confirmedMs.filter((ms) => ms > sinceMs)]
    return Math.max(...times.slice(1).map((ms, at) => ms - times[at]!))
  }

  async end(): Promise<void> {
    this.#isOver = true
    await this.#working
  }
}

export interface KillResult {
  readonly deliveries: number
  /** For each kill in a cluster. The leader of the partition and the share coordinator are killed in turn. */
  readonly gapsMs: readonly number[]
  /** How many letters there are. */
  readonly letters: string | undefined
}

async function withOttlaClient<T>({ host, port }: Address, use: (client: Client) => Promise<T>): Promise<T> {
  await using client = new Client({ bootstrap: `${host}:${port}`, logger: {} })
  return await use(client)
}

async function enableLetters(client: Client, replicationFactor: number): Promise<void> {
  const admin = client.admin()
  await admin.createTopics([{ name: letterTopic, partitions: 1, replicationFactor, configs: topicSettings }])
  await alter(admin, "group", "jobs", groupSettings)
}

/** A kill can use up the deliveries of any record, so others may have letters too. */
async function checkLetters(client: Client, records: number): Promise<string> {
  const letters = await client.deadLetters({ group: "jobs", deadLetterTopic: letterTopic }).peek({ max: 2 * records })
  const offsets = new Set(letters.map(({ origin }) => Number(origin.offset)))
  const lost = numbers(records).filter(
    (offset) => (isRejected(offset) || isAlwaysReleased(offset)) && !offsets.has(offset),
  )
  expect(lost.length === 0, `${lost.length} failed records have no letter: ${lost.slice(0, 10).join(" ")}`)
  return `${offsets.size} letters, none lost, ${letters.length - offsets.size} repeated`
}

/** Errors: throws if the deliveries break a rule. */
export async function killUnderLoad(
  nodeCount: number,
  kills: number,
  home?: string,
  hasLetters = false,
): Promise<KillResult> {
  await using cluster = await Cluster.create({ count: nodeCount, home, settings: shareSettings })
  await cluster.start()
  const addresses = cluster.nodes.map(({ address }) => address)
  const first = addresses[0]!
  const records = (kills + 1) * recordsPerKill
  const queue = await withClient(first, async (client) => {
    const created = await createQueue(client, "jobs", { replicas: nodeCount })
    const batches = numbers(records / 50).map(() => batchOf(numbers(50).map(String)))
    for (const batch of batches) await client.produceToLeader("jobs", 0, batch)
    await joinGroup(client, created, newMemberId())
    return created
  })
  if (hasLetters) await withOttlaClient(first, (client) => enableLetters(client, nodeCount))
  const load = new Load(addresses, queue, hasLetters)
  let letters: string | undefined
  const gapsMs: number[] = []
  try {
    for (let kill = 0; kill < kills; kill++) {
      await load.longestGapMs(0)
      const victim = await victimOf(first, queue, kill % 2 === 0 ? "leader" : "coordinator")
      const killedMs = performance.now()
      cluster.expectAlive()
      await cluster.node(victim).kill()
      if (nodeCount > 1) gapsMs.push(await load.longestGapMs(killedMs))
      await cluster.start()
      await untilInSync(first, nodeCount)
    }
    load.isHurried = true
    await withClient(first, (client) => untilFinished(client, queue))
    cluster.expectAlive()
    if (hasLetters) letters = await withOttlaClient(first, (client) => checkLetters(client, records))
  } finally {
    await load.end()
  }
  const problems = load.history.problems(records, kills)
  expect(problems.length === 0, `${problems.length} records break a rule:\n${problems.slice(0, 10).join("\n")}`)
  return { deliveries: load.history.deliveries, gapsMs, letters }
}

const victimOf = (address: Address, { name, topicId }: Queue, role: "leader" | "coordinator") =>
  withClient(address, async (client) =>
    role === "leader"
      ? (await topicMetadata(client, name)).topics[0]!.partitions[0]!.leaderId
      : (await coordinatorOf(client, `${name}:${topicId}:0`, 2)).nodeId,
  )

const untilInSync = (address: Address, nodeCount: number) =>
  until("all replicas are in sync", () =>
    withClient(address, async (client) => {
      for (const name of ["jobs", "__share_group_state"]) {
        const { partitions } = (await topicMetadata(client, name)).topics[0]!
        if (partitions.some(({ isrNodes }) => isrNodes.length < nodeCount)) return undefined
      }
      return true
    }),
  )

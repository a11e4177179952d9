/**
 * `npm run compat -- pages pages-kafka`: 1,000 pages follow a key each while instances and a broker are killed, leaders
 * move, partitions are added and transactions abort. Pages also lose their connections all the time.
 *
 * At the end kcat reads the log. Each page must have the committed records of its key since its start, once and in the
 * order of each partition.
 */
import { Client } from "../../src/client/index.js"
import type { Cluster, NodeProcess } from "../../verify/harness/cluster.js"
import { kafkaVersion } from "../../verify/harness/kafka-process.js"
import { until } from "../../verify/harness/until.js"
import type { Check, CheckContext } from "../check.js"
import { ClusterView } from "../cluster/view.js"
import { SeededRandom } from "../random.js"
import { succeeded } from "../upgrade/stage.js"
import { expect, expectEqual, freePort, pathOf, runOk } from "../work.js"
import { threeBrokers } from "./brokers.js"
import { EventSource } from "./event-source.js"
import { Instance } from "./instance.js"
import { metadataMaxAgeMs, Writers } from "./writers.js"

const topic = "events"
const keys = Array.from({ length: 1000 }, (_, index) => `key-${index}`)
/** Each tenth page reads from the gateway. */
const pagesPerGatewayPage = 10
const partitions = { first: 6, later: 9 }
const dropEveryMs = 20
const awayMsMax = 2000
/** The pages get so many records between two faults. */
const stepRecords = 1000
const settleMs = 30_000

interface Stored {
  readonly partition: number
  readonly offset: number
  readonly valueText: string
}

interface Page {
  readonly key: string
  readonly events: EventSource
  readonly records: Stored[]
  readonly reloads: string[]
}

function openPage(key: string, nextUrl: () => string): Page {
  const page: Page = { key, events: new EventSource(nextUrl), records: [], reloads: [] }
  const on = (type: string, take: (data: string) => unknown): void =>
    page.events.addEventListener(type, (event) => take((event as MessageEvent).data))
  for (const type of ["message", "record"]) on(type, (data) => page.records.push(JSON.parse(data)))
  on("reload", (data) => page.reloads.push(data))
  return page
}

async function readLog(bootstrap: string, isolation: string): Promise<(Stored & { key: string })[]> {
  const options = ["-X", `isolation.level=${isolation}`, "-f", "%k %p %o %s\\n"]
  const text = await runOk("kcat", ["-b", bootstrap, "-C", "-t", topic, "-e", "-q", ...options])
  return Array.from(text.matchAll(/^(\S+) (\d+) (\d+) (\S+)$/gm), ([, key, partition, offset, valueText]) => ({
    ...{ key: key!, partition: Number(partition), offset: Number(offset), valueText: valueText! },
  }))
}

/** The sort is stable, so it keeps the order within each partition. */
const byPartition = (records: readonly Stored[]): string[] =>
  records
    .toSorted((a, b) => a.partition - b.partition)
    .map(({ partition, offset, valueText }) => `${partition}/${offset} ${valueText}`)

const countOf = (records: readonly Stored[], writer: string): number =>
  records.filter(({ valueText }) => valueText.startsWith(writer)).length

class Site {
  readonly pages: Page[] = []
  readonly #random = new SeededRandom(2)
  readonly #view: ClusterView
  #writers: Writers | undefined
  #drops: NodeJS.Timeout | undefined

  constructor(
    private readonly client: Client,
    private readonly bootstrap: string,
    private readonly brokers: Cluster<NodeProcess>,
    private readonly instances: readonly [Instance, Instance, gateway: Instance],
  ) {
    this.#view = new ClusterView(bootstrap)
  }

  async run(): Promise<string> {
    const { client, instances } = this
    await this.brokers.start()
    succeeded(await client.admin().createTopics([{ name: topic, partitions: partitions.first }]))
    await this.#sendToEachKey("earlier")
    await Promise.all(instances.map((instance) => instance.start()))
    await this.#openPages()
    const writers = (this.#writers = new Writers(client, this.bootstrap, topic, keys))
    const drop = ({ events }: Page): void => events.drop(this.#random.int(awayMsMax))
    this.#drops = setInterval(() => drop(this.pages[this.#random.int(keys.length)]!), dropEveryMs)

    await this.#step()
    await this.#killDuring(instances[0], () => this.#step())
    const moves = await this.#moveLeaders()
    await this.#step()
    // The pages of this instance return with positions that lack the new partitions.
    await this.#killDuring(instances[2], () => this.#killDuring(instances[1], () => this.#addPartitions()))
    const leader = this.brokers.node((await this.#view.inSync(topic))[0]!.leader)
    // All pages of an instance return while partitions have no leader.
    await this.#killDuring(leader, () => this.#killDuring(instances[0], () => this.#step()))
    await this.#view.inSync(topic)

    await writers.finish()
    clearInterval(this.#drops)
    // A record that a page would get again after its return comes before its last one.
    for (const page of this.pages) drop(page)
    await this.#sendToEachKey("last")
    return `${await this.#compare()}; 4 instances and a broker killed, ${moves} leaders moved`
  }

  async close(): Promise<void> {
    clearInterval(this.#drops)
    for (const { events } of this.pages) events.close()
    await Promise.all([this.#writers, ...this.instances].map((each) => each?.kill()))
    await this.client.close()
    await this.brokers.kill()
  }

  #sendToEachKey(value: string): Promise<unknown> {
    return this.client.producer().sendAll(keys.map((key) => ({ topic, key, value })))
  }

  /** Half of the pages of the application begin at a position that another process has taken. */
  async #openPages(): Promise<void> {
    const positions = await Promise.all(keys.map((key) => this.client.position({ topic, key })))
    for (const [index, key] of keys.entries()) {
      const from = index % 2 === 1 ? `&from=${positions[index]}` : ""
      const next = (): Instance => this.instances[index % pagesPerGatewayPage === 0 ? 2 : this.#random.int(2)]!
      this.pages.push(openPage(key, () => next().streamUrl(key) + from))
    }
    await this.#until("each page has a position", () => this.pages.every(({ events }) => events.lastEventId))
  }

  /** Fails at once if a process has ended, or a page has got an error status or `reload`. */
  #until(what: string, isMet: () => boolean): Promise<unknown> {
    const read = (): boolean => {
      for (const each of [this.#writers, ...this.instances]) each?.expectAlive()
      for (const { key, events, reloads } of this.pages) {
        expect(events.refusal === undefined, `until ${what}: the page of ${key} has got ${events.refusal}`)
        expect(reloads.length === 0, `until ${what}: the page of ${key} has got reload ${reloads[0]}`)
      }
      return isMet()
    }
    return until(what, read)
  }

  /** Waits until the pages have got more records, and transactions have committed and aborted. */
  async #step(): Promise<void> {
    const received = (): number => this.pages.reduce((sum, { records }) => sum + records.length, 0)
    const [records, transactions] = [received() + stepRecords, this.#writers!.transactions + 3]
    await this.#until("more records arrive", () => received() >= records && this.#writers!.transactions >= transactions)
  }

  async #killDuring(victim: Pick<Instance, "kill" | "start">, during: () => Promise<void>): Promise<void> {
    await victim.kill()
    await during()
    await victim.start()
    await this.#step()
  }

  async #moveLeaders(): Promise<number> {
    const before = await this.#view.inSync(topic)
    const turned = before.map(({ partition, replicas, leader }) => ({
      ...{ topic, partition, replicas: [...replicas.filter((id) => id !== leader), leader] },
    }))
    succeeded(await this.client.admin().alterPartitionReassignments(turned))
    await this.#view.until(
      topic,
      "the order is new",
      (each) => each.replicas[0] === turned[each.partition]!.replicas[0],
    )
    await this.#view.electPreferred()
    await this.#view.until(topic, "the leaders are new", ({ leader, replicas }) => leader === replicas[0])
    return before.length
  }

  async #addPartitions(): Promise<void> {
    succeeded(await this.client.admin().createPartitions([{ name: topic, count: partitions.later }]))
    const isNew = ({ partition }: Stored): boolean => partition >= partitions.first
    await this.#until("a page has a record of a new partition", () => this.pages.some((p) => p.records.some(isNew)))
  }

  async #compare(): Promise<string> {
    const { pages, bootstrap } = this
    // The markers of the last transaction can follow its end by a moment.
    const log = await until("the log has the last records", async () => {
      const all = await readLog(bootstrap, "read_committed")
      return countOf(all, "last") === keys.length && all.filter(({ valueText }) => valueText !== "earlier")
    })
    const expected = new Map(keys.map((key): [string, Stored[]] => [key, []]))
    for (const record of log) expected.get(record.key)!.push(record)
    const endMs = performance.now() + settleMs
    const hasEnough = ({ key, records }: Page): boolean => records.length >= expected.get(key)!.length
    await this.#until("the pages have all records", () => pages.every(hasEnough) || performance.now() > endMs)
    const textsOf = ({ key, records }: Page): string[][] => [byPartition(records), byPartition(expected.get(key)!)]
    const wrong = pages.filter((page) => new Set(textsOf(page).map(String)).size > 1)
    if (wrong.length > 0) {
      const [got, stored] = textsOf(wrong[0]!)
      throw new Error(`${wrong.length} pages differ from the log. ${wrong[0]!.key} has\n${got}\ninstead of\n${stored}`)
    }

    const aborted = countOf(await readLog(bootstrap, "read_uncommitted"), "aborted")
    const added = log.filter(({ partition }) => partition >= partitions.first)
    expectEqual(countOf(log, "aborted"), 0, "the aborted records that kcat reads as committed")
    expect(aborted > 0, "the log has no aborted record")
    for (const writer of ["plain", "committed", "librdkafka"])
      expect(countOf(added, writer) > 0, `the added partitions have no record of the writer "${writer}"`)
    const returns = pages.reduce((sum, { events }) => sum + events.streams - 1, 0)
    return [
      `${pages.length} pages have the ${log.length} committed records of their keys once, after ${returns} reconnections`,
      `${countOf(log, "librdkafka")} are from librdkafka, ${added.length} in added partitions, and ${aborted} more were aborted`,
    ].join("; ")
  }
}

async function run(against: CheckContext["against"]): Promise<string> {
  await pathOf("kcat")
  const brokers = await threeBrokers(against)
  const { bootstrap } = brokers
  const site = new Site(new Client({ bootstrap, logger: {}, metadataMaxAge: metadataMaxAgeMs }), bootstrap, brokers, [
    Instance.application(bootstrap, topic, await freePort(), "node"),
    Instance.application(bootstrap, topic, await freePort(), "response"),
    Instance.gateway(bootstrap, topic, await freePort()),
  ])
  return site.run().finally(() => site.close())
}

export const pageChecks: readonly Check[] = [
  { name: "pages", about: "followers of keys over HTTP, kcat", needsBroker: false, run: ({ against }) => run(against) },
  { name: "pages-kafka", about: `Apache Kafka ${kafkaVersion}, kcat`, needsBroker: false, run: () => run("kafka") },
]

/** Declares the rows of `npm run bench -- streams`: their inputs, and one run of each. */
import { join } from "node:path"
import type { Client } from "../../src/client/index.js"
import { settleDisk } from "../../verify/harness/machine.js"
import { type Guarantee, type Launch, type Library, type Mark, runApplication } from "./libraries.js"
import {
  type Check,
  checkCounts,
  checkJoin,
  checkLookups,
  checkStateless,
  type Input,
  partitions,
  verify,
  write,
} from "./records.js"

export interface Bench {
  readonly client: Client
  readonly bootstrap: string
  readonly work: string
}

/** Of the measured part of one run. */
export interface Result extends Mark {
  readonly records: number
}

export interface Row {
  readonly name: string
  readonly title: string
  /** Ottla's stores. Each gets a line, and Java runs once for all. */
  readonly states: readonly Launch["state"][]
  /** Writes the input, unless an earlier row has done so. */
  prepare(): Promise<unknown>
  run(library: Library, state: Launch["state"]): Promise<Result>
}

const between = (from: Mark, to: Mark, records: number): Result => ({
  ...{ records, peakBytes: to.peakBytes },
  ...{ seconds: to.seconds - from.seconds, cpuSeconds: to.cpuSeconds - from.cpuSeconds },
})

/** `share`: of the records and keys of a full run. */
export function inputsOf(share: number) {
  const startMs = (Math.floor(Date.now() / 60_000) - 10) * 60_000
  const input = (topic: string, records: number, keys: number, valueBytes = 100): Input => ({
    ...{ topic, records: records * share, keys: keys * share, valueBytes, startMs },
    perMinute: 1_500_000 * share,
  })
  return {
    events: input("events", 4_000_000, 100_000),
    visits: input("visits", 2_000_000, 1_000_000),
    orders: input("orders", 2_000_000, 100_000),
    rows: { ...input("rows", 100_000, 100_000, 90), startMs: startMs - 60_000 },
    few: { ...input("few", 0, 0), records: 1000, keys: 1000 },
    changelog: {
      ...input("restore-rows-changelog", 1_000_000, 1_000_000, 1000),
      configs: { "cleanup.policy": "compact" },
    },
  }
}

/** The share of the records that is processed before the measurement starts. */
export const warmingShare = 0.4

export function rowsOf({ client, bootstrap, work }: Bench, share: number): Row[] {
  const { events, visits, orders, rows, few, changelog } = inputsOf(share)
  const admin = client.admin()
  const written = new Set<Input>()
  const prepare =
    (...inputs: Input[]) =>
    async () => {
      for (const input of inputs)
        if (!written.has(input)) await write(client, input, input === rows || input === changelog)
      for (const input of inputs) written.add(input)
    }
  let applications = 0

  /** Runs a new application, checks its results and deletes what it has written. */
  async function checked(
    library: Library,
    given: Pick<Launch, "work" | "guarantee" | "state"> & Partial<Pick<Launch, "protocol">>,
    { topic: input, records }: Input,
    check: Check,
    meanwhile?: (output: string) => Promise<(startMs: number) => Promise<void>>,
  ) {
    const id = given.work === "restore" ? "restore" : `${given.work}-${++applications}`
    const output = `${id}-output`
    await admin.createTopics([{ name: output, partitions }])
    settleDisk()
    const warming = Math.round(records * warmingShare)
    const directory = join(work, "state")
    const launch: Launch = { protocol: "classic", ...given, bootstrap, id, directory, warming, records, input }
    const marks = await runApplication(library, launch, await meanwhile?.(output))
    await verify(client, output, check)
    const [deleted] = await admin.deleteGroups([id])
    if (deleted?.error !== undefined) throw deleted.error
    const topics = (await admin.listTopics()).map(({ name }) => name)
    await admin.deleteTopics(topics.filter((name) => name.startsWith(`${id}-`) && name !== changelog.topic))
    return { ...marks, measured: records - warming }
  }

  const loads = [
    { work: "stateless", title: "map and filter", inputs: [events], check: () => checkStateless(events) },
    {
      work: "asynchronous",
      title: "map and filter, asynchronous",
      inputs: [events],
      check: () => checkStateless(events),
    },
    { work: "count", title: "count in windows", inputs: [visits], check: () => checkCounts(visits) },
    { work: "join", title: "stream-table join", inputs: [orders, rows], check: () => checkJoin(orders, rows) },
  ] as const

  const rateRows = (guarantee: Guarantee): Row[] =>
    loads
      .filter(({ work }) => work !== "asynchronous" || guarantee === "at_least_once")
      .map(({ work, title, inputs, check }) => ({
        ...(guarantee === "at_least_once"
          ? { name: work, title }
          : { name: `${work}-exactly-once`, title: `${title}, exactly-once` }),
        states: ["memory"],
        prepare: prepare(...inputs),
        async run(library, state) {
          const { warm, done, measured } = await checked(library, { work, guarantee, state }, inputs[0], check())
          return between(warm, done, measured)
        },
      }))

  const firstResult: Row = {
    ...{ name: "first-result", title: "first result of the count, exactly-once" },
    states: ["memory"],
    prepare: prepare(few),
    async run(library, state) {
      let seconds = Number.NaN
      const watch = async (output: string) => {
        const consumer = client.consumer({ topics: [output], from: "earliest", isolationLevel: "read_committed" })
        return async (startMs: number) => {
          await consumer[Symbol.asyncIterator]().next()
          seconds = (performance.now() - startMs) / 1000
          await consumer.close()
        }
      }
      const launch = { work: "count", guarantee: "exactly_once", state, protocol: "streams" } as const
      const { done } = await checked(library, launch, few, checkCounts(few), watch)
      return { ...done, seconds, records: Number.NaN }
    },
  }

  const restore: Row = {
    ...{ name: "restore", title: `restore of ${share} GB`, states: ["memory", "disk"] },
    prepare: prepare(few, changelog),
    async run(library, state) {
      const launch = { work: "restore", guarantee: "at_least_once", state } as const
      const { restoring, done } = await checked(library, launch, few, checkLookups(few, changelog))
      return between(restoring, done, changelog.records)
    },
  }

  return [...rateRows("at_least_once"), ...rateRows("exactly_once"), firstResult, restore]
}

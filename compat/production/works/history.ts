/**
 * Gives the cluster the files of six days of traffic, and at the end must find all their records and state.
 *
 * They are a long active segment, and logs of coordinators and a changelog that are far larger than their state. The
 * nodes are stopped meanwhile, so this work must be the first.
 */
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { AgedLog, batchesOf, MiB } from "../../../verify/harness/aged-log.js"
import type { Client } from "../../../src/client/index.js"
import { buildBatch } from "../../../src/core/protocol/record-batch.js"
import { eventually, until } from "../../../verify/harness/until.js"
import { succeeded } from "../../upgrade/stage.js"
import { expectEqual } from "../../work.js"
import type { Site } from "../site.js"
import { numbersBelow, patience, type Work } from "../work.js"
import { isInPlace, placedValue } from "./placed-value.js"

/** Of the user, its topic, its group and its transactional id. */
const name = "history"
const changelog = `${name}-counts-changelog`
const place = { topic: name, partition: 0 }
const recordCount = 8_000
const valueBytes = 1_000
const recordEveryMs = 65_000
const keys = numbersBelow(100).map((key) => `page-${key}`)
const lastCount = 1_000
const stateLogBytes = 2 * MiB

async function coordinatorState({ admin }: Site): Promise<string> {
  const [committed] = await admin.listGroupOffsets(name)
  const { producerId, producerEpoch, state } = succeeded(await admin.describeTransactions([name]))[0]!
  return `offset ${committed?.offset}, producer ${producerId} in epoch ${producerEpoch}, ${state}`
}

/** Writes the first records of each log. Returns the state of the coordinators. */
async function begin(site: Site, client: Client, firstMs: number): Promise<string> {
  await site.createTopic(name, 1)
  await site.createTopic(changelog, 1, { "cleanup.policy": "compact", "segment.bytes": String(MiB) })
  await client.producer().send({ ...place, value: placedValue(0, 0, valueBytes), timestamp: firstMs })
  await client
    .producer({ transactionalId: name })
    .transaction((open) => open.sendAll(keys.map((key) => ({ topic: changelog, key, value: "0" }))))
  succeeded(await site.admin.alterGroupOffsets(name, [{ ...place, offset: 1n }]))
  const ifComplete = (state: string): string | false => /complete/i.test(state) && state
  return until("the transaction is complete", () => coordinatorState(site).then(ifComplete), patience)
}

function writeHistory(directories: readonly string[], firstMs: number): void {
  const open = (folder: string): AgedLog => new AgedLog(directories.map((directory) => join(directory, folder)))
  const events = open(`${name}-0`)
  for (let offset = 1; offset < recordCount; offset++) {
    const value = placedValue(0, offset, valueBytes)
    events.append(buildBatch({ records: [{ value }], timestamp: firstMs + offset * recordEveryMs }))
  }
  events.close()
  const counts = open(`${changelog}-0`)
  for (let count = 1; count <= lastCount; count++) {
    const records = keys.map((key) => ({ key: Buffer.from(key), value: Buffer.from(String(count)) }))
    counts.append(buildBatch({ records, timestamp: Date.now() }))
  }
  counts.close()
  const stateLogs = readdirSync(directories[0]!)
    .filter((folder) => /^__(consumer_offsets|transaction_state)-/.test(folder))
    .map((folder) => ({ folder, batches: batchesOf(join(directories[0]!, folder)) }))
    .filter(({ batches }) => batches.some((batch) => batch.includes(name)))
  expectEqual(stateLogs.length, 2, "logs of coordinators with a history")
  for (const { folder, batches } of stateLogs) open(folder).repeat(batches, stateLogBytes).close()
}

export const history: Work = {
  async start({ site }) {
    const firstMs = Date.now() - recordCount * recordEveryMs
    const login = await site.createUser(name)
    const writer = await site.connect(login)
    const state = await begin(site, writer, firstMs).finally(() => writer.close())
    const directories = site.machines.map(({ node }) => node!.options.dataDirectory)
    await Promise.all(site.machines.map(({ node }) => node!.stop()))
    writeHistory(directories, firstMs)
    await Promise.all(site.machines.map((machine) => site.start(machine)))
    await eventually("the preferred replicas lead", async () => succeeded(await site.admin.electLeaders()), patience)
    // This record ends the segment with the history, so that it can be compacted.
    await using later = await site.connect(login)
    await later.producer().send({ topic: changelog, key: "later", value: "0" })
    return {
      progress: () => ({}),
      async stop() {},
      async judge() {
        await using client = await site.connect(login)
        const whole = (topic: string) => client.consumer({ topics: [topic], from: "earliest", until: "latest" })
        let intact = 0
        for await (const record of whole(name)) if (isInPlace(record, valueBytes)) intact++
        const counts: string[] = []
        for await (const { key, value } of whole(changelog)) counts.push(`${key} ${value}`)
        const middle = recordCount / 2
        const at = { timestamp: firstMs + middle * recordEveryMs }
        const { offset } = succeeded(await site.admin.listOffsets([{ ...place, at }]))[0]!
        const stateNow = await coordinatorState(site)
        const lastCounts = [...keys.map((key) => `${key} ${lastCount}`), "later 0"]
        const violations = [
          intact !== recordCount && `${intact} of ${recordCount} old records are intact`,
          Number(offset) !== middle && `a search by time gives offset ${offset}, not ${middle}`,
          !isDeepStrictEqual(counts, lastCounts) && "the old changelog is not compacted to its last counts",
          stateNow !== state && `the coordinators had ${state}`,
        ].filter((each) => each !== false)
        return { summary: `${intact} old records, ${counts.length} counts; ${stateNow}`, violations }
      },
    }
  },
}

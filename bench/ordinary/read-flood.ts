/**
 * Runs a flood while five groups read every record. It ends when the slowest group has them all.
 *
 * A group has a light reader for each leader, which does not decompress, and commits its offsets every second.
 */
import { setTimeout as pause } from "node:timers/promises"
import { Client } from "../../src/client/index.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { readingGroups } from "../rows.js"
import { host } from "../systems.js"
import type { Flood } from "./flood.js"
import { leadersOf } from "./leaders.js"
import { endsOf, follow } from "./light-reader.js"
import type { Run } from "./shape.js"

const commitEveryMs = 1000
const catchUpMsMax = 120_000

export function readFlood(flood: Flood, topic: string, admin: WireClient): Run {
  return async (seconds, measured) => {
    const leaders = await leadersOf(admin, topic)
    await using committer = new Client({ bootstrap: `${host}:${leaders[0]!.port}` })
    const groups = Array.from({ length: readingGroups }, (_, index) => ({
      id: `readers-${index}`,
      offsets: new Map<number, number>(),
      records: 0,
    }))
    const commit = ({ id, offsets }: (typeof groups)[number]): Promise<unknown> =>
      committer.admin().alterGroupOffsets(
        id,
        [...offsets].map(([partition, offset]) => ({ topic, partition, offset: BigInt(offset) })),
      )
    const clients: WireClient[] = []
    let failure: unknown
    const fail = (error: unknown): void => {
      failure ??= error
    }
    const commits = setInterval(() => void Promise.all(groups.map(commit)).catch(fail), commitEveryMs)
    try {
      for (const group of groups) {
        for (const { port, partitions } of leaders) {
          const client = await WireClient.connect({ host, port })
          clients.push(client)
          const from = await endsOf(client, topic, partitions)
          for (const { partition, fetchOffset } of from) group.offsets.set(partition, fetchOffset)
          follow(client, topic, from, (partition, nextOffset) => {
            group.records += nextOffset - group.offsets.get(partition)!
            group.offsets.set(partition, nextOffset)
          }).catch(fail)
        }
        await commit(group)
      }
      await measured(async () => {
        const startMs = performance.now()
        const { records } = await flood(leaders, { seconds })
        for (; groups.some((group) => group.records < records); await pause(1)) {
          if (failure !== undefined) throw failure
          if (performance.now() - startMs > seconds * 1000 + catchUpMsMax) throw new Error("a group does not catch up")
        }
        return { records, seconds: (performance.now() - startMs) / 1000 }
      })
    } finally {
      clearInterval(commits)
      for (const client of clients) client.close()
    }
  }
}

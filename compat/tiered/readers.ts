/** Reads a whole topic with Ottla's consumer or with Java's, and checks the search by time. */
import type { Client } from "../../src/client/index.js"
import { kafkaTool } from "../kafka.js"
import { expect } from "../work.js"
import type { ReadRecord } from "./history.js"
import { succeeded } from "./succeeded.js"

export type Isolation = "read_uncommitted" | "read_committed"

const readMsMax = 90_000
const searchesPerPartition = 12

export async function readAll(client: Client, topic: string, isolationLevel: Isolation): Promise<ReadRecord[]> {
  await using consumer = client.consumer({ topics: [topic], until: "latest", isolationLevel })
  const signal = AbortSignal.timeout(readMsMax)
  const records: ReadRecord[] = []
  for await (const { partition, offset, timestamp, value } of consumer.records({ signal }))
    records.push({ partition, offset: Number(offset), timestamp, value: String(value) })
  expect(!signal.aborted, `${topic} was not read within ${readMsMax} ms; ${records.length} records arrived`)
  return records
}

/** Reads the first `count` committed records. Errors: `Skip` without Java. */
export async function readWithJava(bootstrap: string, topic: string, count: number): Promise<ReadRecord[]> {
  const printed = ["timestamp", "partition", "offset"].flatMap((name) => ["--formatter-property", `print.${name}=true`])
  const output = await kafkaTool(
    "kafka-console-consumer",
    [
      ...["--bootstrap-server", bootstrap, "--topic", topic, "--from-beginning", "--isolation-level", "read_committed"],
      ...["--max-messages", String(count), "--timeout-ms", "30000", ...printed],
    ],
    { timeoutMs: readMsMax },
  )
  return [...output.matchAll(/^CreateTime:(\d+)\tPartition:(\d+)\tOffset:(\d+)\t(.*)$/gm)].map((line) => ({
    timestamp: Number(line[1]),
    partition: Number(line[2]),
    offset: Number(line[3]),
    value: line[4]!,
  }))
}

/** `records`: all of the topic, also the aborted ones. A search can also find the marker of a transaction. */
export async function checkSearchByTime(client: Client, topic: string, records: readonly ReadRecord[]): Promise<void> {
  for (const partition of new Set(records.map((each) => each.partition))) {
    const own = records.filter((each) => each.partition === partition)
    const times = Array.from(
      { length: searchesPerPartition },
      (_, index) => own[Math.floor((index * own.length) / searchesPerPartition)]!.timestamp,
    )
    const queries = times.map((timestamp) => ({ topic, partition, at: { timestamp } }))
    for (const [index, found] of succeeded(await client.admin().listOffsets(queries)).entries()) {
      const [timeMs, offset] = [times[index]!, Number(found.offset)]
      const wanted = own.find(({ timestamp }) => timestamp >= timeMs)!.offset
      const isMarker = offset >= 0 && offset < wanted && !own.some((each) => each.offset === offset)
      expect(
        (offset === wanted || isMarker) && found.timestamp >= timeMs,
        `the search for ${timeMs} in ${topic}-${partition} finds ${offset} with the time ${found.timestamp} instead of ${wanted}`,
      )
    }
  }
}

/** Writes the input of each topology, and checks its results. Each record follows from its number. */
import type { Client, ConsumerRecord } from "../../src/client/index.js"

export const partitions = 4
const recordsPerCall = 10_000
/** A prime. Keys that follow each other are far apart in a store. */
const keyStep = 7919

export interface Input {
  readonly topic: string
  readonly records: number
  readonly keys: number
  readonly valueBytes: number
  /** Time of the first record, and the number of records in each minute. */
  readonly startMs: number
  readonly perMinute: number
  readonly configs?: Readonly<Record<string, string>>
}

const filling = "abcdefghij".repeat(100)
const numbered = (number: number, bytes: number): string =>
  String(number).padStart(10, "0") + filling.slice(0, bytes - 10)
const keyNumber = ({ keys }: Input, index: number): number => (index * keyStep) % keys
const numberIn = (key: Buffer, end = key.length): number => Number(key.toString("latin1", "key-".length, end))

/** A value starts with the number of its record, or with that of its key if the records are the rows of a table. */
export async function write(client: Client, input: Input, isTable = false): Promise<void> {
  const { topic, records, valueBytes, startMs, perMinute, configs = {} } = input
  await client.admin().createTopics([{ name: topic, partitions, configs }])
  const producer = client.producer({ batchBytes: 256 << 10 })
  for (let first = 0; first < records; first += recordsPerCall)
    await producer.sendAll(
      Array.from({ length: Math.min(recordsPerCall, records - first) }, (_, at) => {
        const index = first + at
        const key = keyNumber(input, index)
        const timestamp = startMs + Math.floor((index * 60_000) / perMinute)
        return { topic, key: `key-${key}`, value: numbered(isTable ? key : index, valueBytes), timestamp }
      }),
    )
  await producer.close()
}

/** Gets each result, and at the end tells how many are missing or wrong. */
export interface Check {
  add(record: ConsumerRecord): void
  wrong(): number
}

/** `expected` returns the value of the one result of a record, or undefined if it has none. */
function eachOnce(input: Input, numberOf: (record: ConsumerRecord) => number, expected: Expected): Check {
  const seen = new Uint8Array(input.records)
  let wrong = 0
  return {
    add(record) {
      const index = numberOf(record)
      if (seen[index] !== 0 || record.value?.toString("latin1") !== expected(index)) wrong++
      seen[index] = 1
    },
    wrong: () => seen.reduce((sum, was, index) => sum + (was === 0 && expected(index) !== undefined ? 1 : 0), wrong),
  }
}

type Expected = (index: number) => string | undefined

const valueNumber = ({ value }: ConsumerRecord): number => Number(value?.toString("latin1", 0, 10))

export const checkStateless = (input: Input): Check =>
  eachOnce(input, valueNumber, (index) =>
    index % 10 === 0 ? undefined : numbered(index, input.valueBytes).toUpperCase(),
  )

export const checkJoin = (input: Input, table: Input): Check =>
  eachOnce(input, valueNumber, (index) => numbered(index, 10) + numbered(keyNumber(input, index), table.valueBytes))

/** `input` has each of its keys once. */
export const checkLookups = (input: Input, table: Input): Check =>
  eachOnce(
    input,
    ({ key }) => numberIn(key!),
    (key) => numbered(key, table.valueBytes),
  )

/** Only the last count of a key and window matters, because a cache can leave out the others. */
export function checkCounts(input: Input): Check {
  const { records, keys, startMs, perMinute } = input
  const counts = new Int32Array(Math.ceil(records / perMinute) * keys)
  let strays = 0
  return {
    add({ key, value }) {
      const end = key!.length - 8
      const at = ((key!.readUIntBE(end + 2, 6) - startMs) / 60_000) * keys + numberIn(key!, end)
      if (counts[at] === undefined) strays++
      else counts[at] = value!.readInt32BE(4)
    },
    wrong() {
      for (let index = 0; index < records; index++)
        counts[Math.floor(index / perMinute) * keys + keyNumber(input, index)]!--
      return counts.reduce((sum, difference) => sum + (difference === 0 ? 0 : 1), strays)
    },
  }
}

/** Reads the committed records of a topic. Throws if a result is missing, repeated or wrong. */
export async function verify(client: Client, topic: string, check: Check): Promise<void> {
  const consumer = client.consumer({
    topics: [topic],
    from: "earliest",
    until: "latest",
    isolationLevel: "read_committed",
  })
  for await (const records of consumer.batches()) for (const record of records) check.add(record)
  await consumer.close()
  const wrong = check.wrong()
  if (wrong > 0) throw new Error(`${wrong} results in ${topic} are missing, repeated or wrong`)
}

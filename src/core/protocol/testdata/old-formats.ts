/**
 * Bytes that Apache Kafka 4.3.1 (MemoryRecordsBuilder) wrote in message formats 0 and 1, with the records that it reads
 * from them: five records from offset 100 on.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"

export interface OldEntries {
  readonly name: string
  readonly magic: 0 | 1
  readonly bytes: Buffer
  /** Offset, timestamp, key, value. */
  readonly records: readonly (readonly [number, number, string | null, string | null])[]
}

interface Stored extends Omit<OldEntries, "name" | "bytes"> {
  readonly codec: string
  readonly timestamps: string
  readonly bytes: string
}

const path = join(process.cwd(), "src/core/protocol/testdata/old-formats.json")

export const oldEntries: readonly OldEntries[] = (JSON.parse(readFileSync(path, "utf8")) as Stored[]).map(
  ({ magic, codec, timestamps, bytes, records }) => ({
    ...{ magic, records, bytes: Buffer.from(bytes, "base64") },
    name: `format ${magic}, ${codec}, ${timestamps}`,
  }),
)

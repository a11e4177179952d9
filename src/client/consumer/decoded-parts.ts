/** Decodes the records of a poll with the codecs of their topics. */
import type { ReadTopics } from "../options/read-topics.js"
import type { ConsumerRecord } from "../record.js"

/** The records of one partition. */
export interface DecodedPart {
  readonly records: ConsumerRecord[]
  /** The results for those before the first failure. */
  readonly decoded: unknown[]
  failure: { readonly error: unknown } | undefined
}

/** The records of a partition must be adjacent. A failure at the first record of a part ends all decoding. */
export async function decodeParts(
  typedTopics: ReadTopics["typedTopics"],
  records: readonly ConsumerRecord[],
): Promise<DecodedPart[]> {
  const parts: DecodedPart[] = []
  let last: ConsumerRecord | undefined
  for (const record of records) {
    if (record.partition === last?.partition && record.topic === last.topic) parts.at(-1)!.records.push(record)
    else parts.push({ records: [record], decoded: [], failure: undefined })
    last = record
  }
  for (const part of parts) {
    const typed = typedTopics.get(part.records[0]!.topic)
    try {
      for (const record of part.records) part.decoded.push(typed === undefined ? record : await typed.decode(record))
    } catch (error) {
      part.failure = { error }
      if (part.decoded.length === 0) break
    }
  }
  return parts
}

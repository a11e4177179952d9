/** Counts the words of all lines in a topic. Start it in several processes, and they share the partitions. */
import { long, Streams, string, topic, topology } from "ottla/streams"

export const lines = topic("lines", { key: string, value: string })
export const wordCounts = topic("word-counts", { key: string, value: long })

export const wordCount = topology()
export const counts = wordCount
  .stream(lines)
  .flatMapValues((line) => line?.toLowerCase().match(/\p{L}+/gu) ?? [])
  .groupBy((word) => word)
  .count({ store: "counts" })
counts.to(wordCounts)

export const wordCountApplication = (bootstrap: string): Streams =>
  new Streams(wordCount, { group: "word-count", bootstrap })

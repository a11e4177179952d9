/** Runs a stream application of the release during the upgrade, and checks that it counts each record exactly once. */
import type * as ottlaStreams from "ottla/streams"
import { importFrom } from "../../verify/promises/releases.js"
import { expectEqual } from "../work.js"
import { Feed, type Load } from "./feed.js"
import { quietLogger, type Stage } from "./stage.js"

const [input, output] = ["stream-load", "stream-load-counts"]

/** The last digit of the round. Each partition has records with each key, so they need a repartition. */
const keyOf = (text: string): string => /(\d)-\d+$/.exec(text)![1]!

export async function streamLoad(old: Stage, cleanup: AsyncDisposableStack): Promise<Load> {
  const { Streams, string, topic, topology } = await importFrom<typeof ottlaStreams>(old.root, "dist/streams.mjs")
  const feed = await Feed.start(old.client, input)
  await old.createTopic(output)
  const codecs = { key: string, value: string }
  const graph = topology()
  graph
    .stream(topic(input, codecs))
    .groupBy((value) => keyOf(value!), { key: string, value: string })
    .count({ store: "counts" })
    .toStream()
    .mapValues((count) => String(count))
    .to(topic(output, codecs))
  const { bootstrap } = old.cluster
  const streams = cleanup.use(new Streams(graph, { group: "stream-load", bootstrap, logger: quietLogger }))
  void feed.watch("the stream application", streams.run())
  const progress = feed.countOf(old.client, output)
  return {
    advance: () => feed.advance(progress),
    stop: () => feed.stop(progress).then(() => streams.close()),
    async expectKept(stage) {
      const results = await stage.read(output)
      const resultsByKey = Map.groupBy(results, ({ key }) => String(key))
      for (const [key, records] of Map.groupBy(feed.acknowledged, keyOf)) {
        const counts = (resultsByKey.get(key) ?? []).map(({ value }) => Number(String(value)))
        const wrong = counts.findIndex((count, index) => count !== index + 1)
        if (wrong >= 0) expectEqual(counts[wrong], wrong + 1, `a count of the key ${key}`)
        expectEqual(counts.length, records.length, `the last count of the key ${key}`)
      }
      expectEqual(results.length, feed.acknowledged.length, "the number of counts")
      return `${results.length} exactly-once counts of a stream application`
    },
  }
}

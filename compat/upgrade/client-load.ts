/** Produces and consumes with the release's client, and checks that the upgrade loses and repeats nothing. */
import { Feed, type Load, recordText, textsOf } from "./feed.js"
import { optionsFor } from "./option-names.js"
import type { Stage } from "./stage.js"

const topic = "load"

export async function clientLoad({ client, root }: Stage): Promise<Load> {
  const feed = await Feed.start(client, topic, { roundRecords: 60, roundPauseMs: 20 })
  const consumed = new Set<string>()
  async function consume(): Promise<void> {
    const options = optionsFor(root, "consumer", { group: "load", topics: [topic], from: "earliest" })
    for await (const record of client.consumer(options)) consumed.add(recordText(record, record.value))
  }
  void feed.watch("the consumer", consume())
  return {
    advance: () => feed.advance(() => consumed.size),
    stop: () => feed.stop(() => consumed.size),
    async expectKept(stage) {
      feed.expectAll(textsOf(await stage.read(topic)), "stored records of the load")
      feed.expectAll([...consumed], "consumed records of the load")
      return `${consumed.size} acknowledged records`
    },
  }
}

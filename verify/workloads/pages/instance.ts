/** One process of an application that serves pages and event streams, and the rule for its number of consumers. */
import { ClientCore } from "../../../src/client/core.js"
import { addedPartitionsMs, gapWaitMs } from "../../../src/client/follow/consumer-config.js"
import { TopicEnds } from "../../../src/client/follow/topic-end.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SchemaRecords } from "../../../src/services/gateway/records/schema-records.js"
import { StreamFeeds } from "../../../src/services/gateway/records/stream-feeds.js"
import { type PagesSite, requestTimeoutMs } from "./site.js"

/** As in the gateway. */
const readAheadBytes = 256 << 10

const outputTexts: SchemaRecords["outputTexts"] = (records, { value }) =>
  records.map((record) => ({ record, form: value }))

export class Instance {
  readonly client: ClientCore
  readonly feeds: StreamFeeds
  readonly ends: TopicEnds
  /** Each function breaks the connection of one visitor. */
  readonly visits = { pages: new Set<() => void>(), streams: new Set<() => void>() }
  isDead = false
  #streamConsumers = 0

  constructor(
    private readonly site: PagesSite,
    readonly machine: SimulatedNode,
  ) {
    const { cluster } = site
    const env = { ...machine.env, network: cluster.networkFor(machine.env.network) }
    const options = { bootstrap: cluster.bootstrap, requestTimeout: requestTimeoutMs }
    this.client = new ClientCore(env, options)
    this.ends = new TopicEnds(env, new ClientCore(env, options))
    this.feeds = new StreamFeeds({
      schemaRecords: { outputTexts } as SchemaRecords,
      reader: (topic, partitions, { isWhole, isolation, role }) => {
        // The gateway looks for added partitions once a minute, which would make each such seed long.
        const own = new ClientCore(env, { ...options, metadataMaxAge: addedPartitionsMs })
        const consumer = own.consumer({
          partitions: partitions.map((partition) => ({ topic, partition })),
          ...(isWhole && { topics: [topic] }),
          ...(role === "gaps" && { maxWait: gapWaitMs }),
          ...{ from: "earliest", isolationLevel: isolation },
          ...{ maxBytes: readAheadBytes, maxPartitionBytes: readAheadBytes, bufferBytes: readAheadBytes },
        })
        this.#streamConsumers++
        const close = (): Promise<void> => {
          this.#streamConsumers--
          return own.close()
        }
        return { consumer, close }
      },
    })
  }

  crash(how: "kill" | "power"): void {
    this.isDead = true
    this.machine.crash(how)
    for (const leave of [...this.visits.pages, ...this.visits.streams]) leave()
  }

  /** Call it between two events. */
  checkConsumers(): void {
    if (this.isDead) return
    const { pages, streams } = this.visits
    const { addsPartitions, removal } = this.site.options
    // Streams share a reader only if they have begun with the same partitions of the same topic.
    const feeds = addsPartitions || removal === "recreate" ? streams.size : Math.min(1, streams.size)
    if (this.client.openCount > 2 * Math.min(1, pages.size))
      this.site.violated(`${this.machine.name} has ${this.client.openCount} consumers for ${pages.size} followers`)
    if (this.#streamConsumers > 2 * feeds)
      this.site.violated(`${this.machine.name} has ${this.#streamConsumers} consumers for ${streams.size} streams`)
  }
}
